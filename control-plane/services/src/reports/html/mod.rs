//! Renders a report as a self-contained HTML page, with no scripts or external resources.

mod charts;
mod events;
mod tables;

use super::model::Report;
use super::text::{amount, duration, latency, percent};
use crate::look::light;
use hyperverge_control_core::calendar::Calendar;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use std::sync::LazyLock;

/// The page's inline style sheet, which the Content Security Policy must allow.
pub static STYLE: LazyLock<String> = LazyLock::new(|| light(include_str!("report.css")));

pub fn html(report: &Report) -> String {
    let calendar = Calendar::new(Some(&report.time_zone));
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (report.title) ": " (report.period) }
                style { (PreEscaped(STYLE.as_str())) }
            }
            body {
                header {
                    p class="quiet" { (report.organisation) }
                    h1 { (report.title) }
                    p { (report.period) span class="quiet" { " · times in " (report.time_zone) } }
                }
                main {
                    @if report.monitors.is_empty() {
                        p { "No service matched in this period. A label counts only for the time in which a service had it." }
                    } @else {
                        (summary(report))
                        @if let Some(until) = report.checks_until {
                            p class="quiet" { "Checks after " (events::moment(&calendar, until)) " count for uptime, but not for response times and regions." }
                        }
                        (tables::objectives(report))
                        section class="whole" {
                            h2 { "Uptime by day" }
                            div class="scrolls" tabindex="0" { (charts::days(&report.days)) }
                        }
                        (tables::labels(report))
                        (tables::monitors(report))
                        (tables::regions(report))
                        (events::outages(report, &calendar))
                        (events::corrections(report, &calendar))
                    }
                }
                footer {
                    p {
                        "Uptime is the share of time in which a service was not down. A degraded service was slow, or failed "
                        "a part of its checks. Maintenance, excluded time and time without data count neither as up nor as down. "
                        "For several services, figures are shares of all their time. An SLO fails whenever one of its services does. "
                        "Half of the successful checks were faster than p50, and 95% were faster than p95."
                    }
                    p { "Made by HyperVerge on " (calendar.to_local(report.created_at.into()).strftime("%-d %B %Y")) "." }
                }
            }
        }
    };
    page.into_string()
}

fn summary(Report { total, .. }: &Report) -> Markup {
    let without_data = total.time.unknown + total.unchecked_seconds;
    html! {
        dl {
            div {
                dt { @if total.monitors == 1 { "Uptime" } @else { "Average uptime" } }
                dd { (corrected(total.time.uptime, total.measured.uptime)) }
            }
            div { dt { "Outages" } dd { (total.outages) } }
            div { dt { "Mean time to acknowledge" } dd { (duration(total.mean_seconds_to_acknowledge)) } }
            div { dt { "Mean time to recover" } dd { (duration(total.mean_seconds_to_recover)) } }
            div { dt { "Good checks" } dd { (percent(total.checks.counts.good_share)) } }
            div { dt { "Down" } dd { (amount(total, total.time.down)) } }
            div { dt { "Degraded" } dd { (amount(total, total.time.degraded)) } }
            div { dt { "Maintenance" } dd { (amount(total, total.time.maintenance)) } }
            div { dt { "No data, or not checked" } dd { (amount(total, without_data)) } }
            div { dt { "Response time, p95" } dd { (latency(total.checks.p95_ms)) } }
        }
    }
}

/// Renders a percentage, followed by the measured value if a correction changed it.
fn corrected(share: Option<f64>, measured: Option<f64>) -> Markup {
    html! { b { (percent(share)) } @if share != measured { small { "measured " (percent(measured)) } } }
}

/// Renders a titled table, or nothing if `rows` is empty.
fn table<T>(title: &str, head: &[&str], rows: &[T], cells: impl Fn(&T) -> Markup) -> Markup {
    html! {
        @if !rows.is_empty() {
            section {
                h2 { (title) }
                div class="scrolls" tabindex="0" {
                    table {
                        thead { tr { @for name in head { th scope="col" { (name) } } } }
                        tbody { @for row in rows { tr { (cells(row)) } } }
                    }
                }
            }
        }
    }
}
