//! Renders the SLO, monitor, label and region tables of an HTML report.

use super::{charts, corrected_percent, render_table};
use crate::reports::figures::{ReportChecks, ReportStats};
use crate::reports::model::Report;
use crate::reports::text::{
    NO_VALUE, format_coverage, format_duration, format_failing_time, format_latency,
    format_percent, format_target, format_time_spent,
};
use hyperverge_control_core::objective::ObjectiveStatus;
use maud::{Html, html};

const STATS_HEADINGS: [&str; 10] = [
    "Uptime",
    "Check success rate",
    "Downtime",
    "Degraded",
    "Maintenance",
    "No data",
    "Outages",
    "p50",
    "p95",
    "p99",
];

pub(super) fn render_objectives(report: &Report) -> Html {
    let headings =
        ["SLO", "Result", "Achieved", "Budget used", "Error budget", "Budget left", "Trend"];
    render_table("SLOs", &headings, &report.objectives, |row| {
        let budget = &row.budget;
        let is_at_risk = budget.below_target && budget.status.is(ObjectiveStatus::Met);
        let class = if is_at_risk { "unknown".to_owned() } else { budget.status.to_string() };
        html! {
            th scope="row" { (row.title.as_ref().unwrap_or(&row.name)) small { (format_target(row)) } }
            td {
                span class={ "result " (class) } { (budget.status_text()) }
                @if let Some(coverage) = format_coverage(report, row) { small { (coverage) } }
            }
            td { (corrected_percent(budget.achieved, budget.measured)) }
            td {
                (format_duration(budget.bad_seconds))
                @if budget.unknown_seconds >= 1.0 { small { (format_duration(budget.unknown_seconds)) " no data" } }
            }
            td { (format_duration(budget.allowed_seconds)) }
            td {
                @match budget.left {
                    Some(left) if left >= 0.0 => { ((left * 100.0).floor()) "%" }
                    Some(_) => "exhausted",
                    None => (NO_VALUE),
                }
            }
            td { (charts::budget_sparkline(&row.curve)) }
        }
    })
}

pub(super) fn render_monitors(report: &Report) -> Html {
    render_table(
        "Services",
        &[&["Service"], &STATS_HEADINGS[..]].concat(),
        &report.monitors,
        |row| {
            html! {
                th scope="row" {
                    (row.title.as_ref().unwrap_or(&row.name))
                    @if row.deleted_at.is_some() { span class="quiet" { " (deleted)" } }
                    small {
                        @if row.title.is_some() { (row.name) " " }
                        @if let Some(target) = &row.target { (target) }
                    }
                    (charts::status_strip(&row.day_times))
                }
                (stats_cells(&row.figures))
            }
        },
    )
}

pub(super) fn render_labels(report: &Report) -> Html {
    render_table("Groups", &[&["Group"], &STATS_HEADINGS[..]].concat(), &report.labels, |row| {
        let count = row.figures.monitors;
        html! {
            th scope="row" { (row.label) ": " (row.value) small { (count) " service" @if count > 1 { "s" } } }
            (stats_cells(&row.figures))
        }
    })
}

pub(super) fn render_regions(report: &Report) -> Html {
    let headings =
        ["Region", "Check success rate", "Checks", "Failed", "p50", "p95", "p99", "Response time"];
    let max_p99_ms =
        report.regions.iter().filter_map(|row| row.checks.p99_ms).fold(0.001, f64::max);
    render_table("Regions", &headings, &report.regions, |row| {
        let counts = &row.checks.counts;
        html! {
            th scope="row" { (row.region) }
            td { b { (format_percent(counts.good_share)) } }
            td { (counts.total) }
            td { (counts.failed) }
            (quantile_cells(&row.checks))
            td { (charts::quantile_bars(&row.checks, max_p99_ms)) }
        }
    })
}

fn stats_cells(stats: &ReportStats) -> Html {
    html! {
        td { (corrected_percent(stats.time.uptime, stats.measured.uptime)) }
        td { (stats.checks.counts.good_share.map_or(NO_VALUE.to_owned(), |ratio| format_percent(Some(ratio)))) }
        td { (format_failing_time(stats, stats.time.down)) }
        td { (format_failing_time(stats, stats.time.degraded)) }
        td {
            (format_time_spent(stats, stats.time.maintenance))
            @if let Some(excluded) = stats.time.excluded { small { (format_time_spent(stats, excluded)) " excluded" } }
        }
        td {
            (format_time_spent(stats, stats.time.unknown))
            @if stats.unchecked_seconds >= 1.0 { small { (format_time_spent(stats, stats.unchecked_seconds)) " not monitored" } }
        }
        td { (stats.outages) }
        (quantile_cells(&stats.checks))
    }
}

fn quantile_cells(checks: &ReportChecks) -> Html {
    html! { @for ms in [checks.p50_ms, checks.p95_ms, checks.p99_ms] { td { (format_latency(ms)) } } }
}
