//! Renders the SLO, monitor, label and region tables of an HTML report.

use super::{charts, corrected, table};
use crate::reports::figures::{ReportChecks, ReportFigures};
use crate::reports::model::Report;
use crate::reports::text::{NONE, amount, coverage, duration, latency, percent, promise};
use maud::{Markup, html};

const FIGURES: [&str; 10] = [
    "Uptime",
    "Good checks",
    "Down",
    "Degraded",
    "Maintenance",
    "No data",
    "Outages",
    "p50",
    "p95",
    "p99",
];

pub(super) fn objectives(report: &Report) -> Markup {
    let head = ["SLO", "Result", "Achieved", "Bad time", "Allowed", "Budget left", "Over time"];
    table("SLOs", &head, &report.objectives, |row| {
        let budget = &row.budget;
        html! {
            th scope="row" { (row.title.as_ref().unwrap_or(&row.name)) small { (promise(row)) } }
            td {
                span class={ "result " (budget.status) } { (budget.status) }
                @if let Some(coverage) = coverage(report, row) { small { (coverage) } }
            }
            td { (corrected(budget.achieved, budget.measured)) }
            td {
                (duration(budget.bad_seconds))
                @if budget.unknown_seconds >= 1.0 { small { (duration(budget.unknown_seconds)) " no data" } }
            }
            td { (duration(budget.allowed_seconds)) }
            td {
                @match budget.left {
                    Some(left) if left >= 0.0 => { ((left * 100.0).floor()) "%" }
                    Some(_) => "none",
                    None => (NONE),
                }
            }
            td { (charts::budget(&row.curve)) }
        }
    })
}

pub(super) fn monitors(report: &Report) -> Markup {
    table("Services", &[&["Service"], &FIGURES[..]].concat(), &report.monitors, |row| {
        html! {
            th scope="row" {
                (row.title.as_ref().unwrap_or(&row.name))
                @if row.deleted_at.is_some() { span class="quiet" { " (deleted)" } }
                small {
                    @if row.title.is_some() { (row.name) " " }
                    @if let Some(target) = &row.target { (target) }
                }
                (charts::strip(&row.day_times))
            }
            (figures(&row.figures))
        }
    })
}

pub(super) fn labels(report: &Report) -> Markup {
    table("Groups", &[&["Group"], &FIGURES[..]].concat(), &report.labels, |row| {
        let count = row.figures.monitors;
        html! {
            th scope="row" { (row.label) ": " (row.value) small { (count) " service" @if count > 1 { "s" } } }
            (figures(&row.figures))
        }
    })
}

pub(super) fn regions(report: &Report) -> Markup {
    let head = ["Checked from", "Good checks", "Checks", "Failed", "p50", "p95", "p99", "Compared"];
    let slowest = report.regions.iter().filter_map(|it| it.checks.p99_ms).fold(0.001, f64::max);
    table("Regions", &head, &report.regions, |row| {
        let counts = &row.checks.counts;
        html! {
            th scope="row" { (row.region) }
            td { b { (percent(counts.good_share)) } }
            td { (counts.total) }
            td { (counts.failed) }
            (quantiles(&row.checks))
            td { (charts::quantiles(&row.checks, slowest)) }
        }
    })
}

fn figures(all: &ReportFigures) -> Markup {
    html! {
        td { (corrected(all.time.uptime, all.measured.uptime)) }
        td { (all.checks.counts.good_share.map_or(NONE.to_owned(), |share| percent(Some(share)))) }
        td { (amount(all, all.time.down)) }
        td { (amount(all, all.time.degraded)) }
        td {
            (amount(all, all.time.maintenance))
            @if let Some(excluded) = all.time.excluded { small { (amount(all, excluded)) " excluded" } }
        }
        td {
            (amount(all, all.time.unknown))
            @if all.unchecked_seconds >= 1.0 { small { (amount(all, all.unchecked_seconds)) " not checked" } }
        }
        td { (all.outages) }
        (quantiles(&all.checks))
    }
}

fn quantiles(checks: &ReportChecks) -> Markup {
    html! { @for ms in [checks.p50_ms, checks.p95_ms, checks.p99_ms] { td { (latency(ms)) } } }
}
