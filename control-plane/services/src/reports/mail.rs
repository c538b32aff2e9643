//! Renders the body of a report email: the key statistics, in plain text and HTML.

use super::model::{Report, ReportObjective};
use super::text::{amount, coverage, percent, promise};
use crate::look::light;
use crate::look::mail::{Mail, Tone, list};
use hyperverge_control_core::objective::ObjectiveStatus;
use maud::{Markup, html};

/// Maximum number of SLOs listed in an email. Missed SLOs are listed first.
const NAMED: usize = 20;
const ATTACHED: &str =
    "The attached page has the whole report. The CSV file has a row for each service.";

pub fn mail_text(report: &Report) -> String {
    let Report { title, period, time_zone, .. } = report;
    let mut lines = vec![format!("{title}: {period} ({time_zone})\n")];
    lines.extend(figures(report).iter().map(|(name, value)| format!("{name}: {value}")));
    lines.push(String::new());
    lines.extend(named_objectives(report).map(|it| {
        format!("{} ({}): {}, {}", name(it), promise(it), it.budget.status, achieved(report, it))
    }));
    lines.push(format!("\n{ATTACHED}\n\n-- \n{}\n", footer(report)));
    lines.join("\n")
}

pub fn mail_html(report: &Report) -> String {
    let quiet = light("color:var(--text-3)");
    let objectives = Vec::from_iter(named_objectives(report).map(|it| {
        html! {
            (result(it))
            b { (name(it)) }
            div style=(quiet) { (achieved(report, it)) ". Target: " (promise(it)) }
        }
    }));

    let body = html! {
        div style="margin-top:16px" {
            @for (name, value) in figures(report) {
                div style="display:inline-block;width:50%;margin-bottom:16px;vertical-align:top" {
                    div style=(quiet) { (name) }
                    div style="padding-right:12px;font-size:22px;line-height:1.3;font-weight:700" { (value) }
                }
            }
        }
        (list("SLOs", &objectives))
        p style=(quiet) { (ATTACHED) }
    };

    let label = &format!("{} ({})", report.period, report.time_zone);
    Mail { tone: Tone::Neutral, label, title: &report.title, body, footer: &footer(report) }.html()
}

fn figures(Report { total, corrections, .. }: &Report) -> Vec<(&'static str, String)> {
    let mut figures = vec![
        ("Services", total.monitors.to_string()),
        ("Average uptime", percent(total.time.uptime)),
    ];
    if !corrections.is_empty() {
        figures.push(("Measured, before corrections", percent(total.measured.uptime)));
    }
    if total.checks.counts.failed > 0 {
        figures.push(("Good checks", percent(total.checks.counts.good_share)));
    }

    let of_time = if total.monitors > 1 { " of the time" } else { "" };
    for (name, seconds) in [("Degraded", total.time.degraded), ("Without data", total.time.unknown)]
    {
        if seconds > 0.0 {
            figures.push((name, format!("{}{of_time}", amount(total, seconds))));
        }
    }

    figures.push(("Outages", total.outages.to_string()));
    figures
}

fn named_objectives(report: &Report) -> impl Iterator<Item = &ReportObjective> {
    let mut objectives = Vec::from_iter(&report.objectives);
    objectives.sort_by_key(|it| it.budget.left.is_none_or(|left| left >= 0.0));
    objectives.into_iter().take(NAMED)
}

fn name(objective: &ReportObjective) -> &str {
    objective.title.as_ref().unwrap_or(&objective.name)
}

fn achieved(report: &Report, objective: &ReportObjective) -> String {
    let coverage = coverage(report, objective).map(|text| format!(", {text}")).unwrap_or_default();
    format!("{}{coverage}", percent(objective.budget.achieved))
}

fn result(objective: &ReportObjective) -> Markup {
    let status = &objective.budget.status;
    let colours = light(if status.is(ObjectiveStatus::Met) {
        "background:var(--up-ground);color:var(--up)"
    } else if status.is(ObjectiveStatus::Missed) {
        "background:var(--alarm);color:var(--on-alarm)"
    } else {
        "background:var(--sunken);color:var(--text-2)"
    });
    let shape =
        "margin-right:8px;padding:2px 10px;border-radius:12px;font-size:13px;font-weight:600;";
    html! { span style={ (shape) (colours) } { (status) } " " }
}

fn footer(Report { organisation, .. }: &Report) -> String {
    let sender =
        if organisation.is_empty() { "the operator of these services" } else { organisation };
    format!("Sent by HyperVerge for {sender}. Ask them to change or stop this report.")
}
