//! Renders the body of a report email: the key statistics, in plain text and HTML.

use super::model::{Report, ReportObjective};
use super::text::{
    format_coverage, format_failing_time, format_percent, format_target, format_time_spent,
};
use crate::theme::inline_css_vars;
use crate::theme::mail::{HtmlEmail, Tone, render_list};
use hyperverge_control_core::objective::ObjectiveStatus;
use maud::{Html, html};

/// Maximum number of SLOs listed in an email. Missed SLOs are listed first.
const MAX_LISTED_OBJECTIVES: usize = 20;
const ATTACHMENT_NOTE: &str =
    "The full report is attached, along with a CSV file of results for each service.";

pub fn render_email_text(report: &Report) -> String {
    let Report { title, period, time_zone, .. } = report;
    let mut lines = vec![format!("{title}: {period} ({time_zone})\n")];
    lines.extend(key_stats(report).iter().map(|(name, value)| format!("{name}: {value}")));
    lines.push(String::new());
    lines.extend(listed_objectives(report).map(|objective| {
        format!(
            "{} ({}): {}, {}",
            display_name(objective),
            format_target(objective),
            objective.budget.status,
            format_achieved(report, objective)
        )
    }));
    lines.push(format!("\n{ATTACHMENT_NOTE}\n\n-- \n{}\n", footer(report)));
    lines.join("\n")
}

pub fn render_email_html(report: &Report) -> String {
    let muted_style = inline_css_vars("color:var(--text-3)");
    let objectives = Vec::from_iter(listed_objectives(report).map(|objective| {
        html! {
            (status_badge(objective))
            b { (display_name(objective)) }
            div style=(muted_style) { (format_achieved(report, objective)) ". Target: " (format_target(objective)) }
        }
    }));

    let body = html! {
        div style="margin-top:16px" {
            @for (name, value) in key_stats(report) {
                div style="display:inline-block;width:50%;margin-bottom:16px;vertical-align:top" {
                    div style=(muted_style) { (name) }
                    div style="padding-right:12px;font-size:22px;line-height:1.3;font-weight:700" { (value) }
                }
            }
        }
        (render_list("SLOs", &objectives))
        p style=(muted_style) { (ATTACHMENT_NOTE) }
    };

    let label = &format!("{} ({})", report.period, report.time_zone);
    HtmlEmail { tone: Tone::Neutral, label, title: &report.title, body, footer: &footer(report) }
        .render()
}

fn key_stats(Report { total, corrections, .. }: &Report) -> Vec<(&'static str, String)> {
    let mut stats = vec![
        ("Services", total.monitors.to_string()),
        ("Average uptime", format_percent(total.time.uptime)),
    ];
    if !corrections.is_empty() {
        stats.push(("Uptime before corrections", format_percent(total.measured.uptime)));
    }
    if total.checks.counts.failed > 0 {
        stats.push(("Check success rate", format_percent(total.checks.counts.good_share)));
    }

    let suffix = if total.monitors > 1 { " of the time" } else { "" };
    if total.time.degraded > 0.0 {
        stats.push(("Degraded", format_failing_time(total, total.time.degraded) + suffix));
    }
    if total.time.unknown > 0.0 {
        stats.push(("No data", format_time_spent(total, total.time.unknown) + suffix));
    }

    stats.push(("Outages", total.outages.to_string()));
    stats
}

fn listed_objectives(report: &Report) -> impl Iterator<Item = &ReportObjective> {
    let mut objectives = Vec::from_iter(&report.objectives);
    objectives
        .sort_by_key(|objective| objective.budget.left.is_none_or(|remaining| remaining >= 0.0));
    objectives.into_iter().take(MAX_LISTED_OBJECTIVES)
}

fn display_name(objective: &ReportObjective) -> &str {
    objective.title.as_ref().unwrap_or(&objective.name)
}

fn format_achieved(report: &Report, objective: &ReportObjective) -> String {
    let coverage =
        format_coverage(report, objective).map(|text| format!(", {text}")).unwrap_or_default();
    format!("{}{coverage}", format_percent(objective.budget.achieved))
}

fn status_badge(objective: &ReportObjective) -> Html {
    let status = &objective.budget.status;
    let colours = inline_css_vars(if status.is(ObjectiveStatus::Met) {
        "background:var(--up-ground);color:var(--up)"
    } else if status.is(ObjectiveStatus::Missed) {
        "background:var(--alarm);color:var(--on-alarm)"
    } else {
        "background:var(--sunken);color:var(--text-2)"
    });
    let badge_style =
        "margin-right:8px;padding:2px 10px;border-radius:12px;font-size:13px;font-weight:600;";
    html! { span style={ (badge_style) (colours) } { (status) } " " }
}

fn footer(Report { organisation, .. }: &Report) -> String {
    let sender = if organisation.is_empty() { "your service provider" } else { organisation };
    format!(
        "Sent by HyperVerge on behalf of {sender}. Contact them to change this report or \
     unsubscribe."
    )
}
