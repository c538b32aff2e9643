//! Renders a report as a self-contained HTML page, with no scripts or external resources.

mod charts;
mod events;
mod tables;

use super::model::Report;
use super::text::{format_duration, format_latency, format_percent, format_time_spent};
use crate::theme::inline_css_vars;
use hyperverge_control_core::calendar::Calendar;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use std::sync::LazyLock;

/// The page's inline style sheet, which the Content Security Policy must allow.
pub static STYLE: LazyLock<String> = LazyLock::new(|| inline_css_vars(include_str!("report.css")));

pub fn render_html(report: &Report) -> String {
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
                        (render_summary(report))
                        @if let Some(until) = report.checks_until {
                            p class="quiet" { "Checks after " (events::render_timestamp(&calendar, until)) " count for uptime, but not for response times and regions." }
                        }
                        (tables::render_objectives(report))
                        section class="whole" {
                            h2 { "Uptime by day" }
                            div class="scrolls" tabindex="0" { (charts::daily_uptime(&report.days)) }
                        }
                        (tables::render_labels(report))
                        (tables::render_monitors(report))
                        (tables::render_regions(report))
                        (events::render_outages(report, &calendar))
                        (events::render_corrections(report, &calendar))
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

fn render_summary(Report { total, .. }: &Report) -> Markup {
    let no_data_seconds = total.time.unknown + total.unchecked_seconds;
    html! {
        dl {
            div {
                dt { @if total.monitors == 1 { "Uptime" } @else { "Average uptime" } }
                dd { (corrected_percent(total.time.uptime, total.measured.uptime)) }
            }
            div { dt { "Outages" } dd { (total.outages) } }
            div { dt { "Mean time to acknowledge" } dd { (format_duration(total.mean_seconds_to_acknowledge)) } }
            div { dt { "Mean time to recover" } dd { (format_duration(total.mean_seconds_to_recover)) } }
            div { dt { "Good checks" } dd { (format_percent(total.checks.counts.good_share)) } }
            div { dt { "Down" } dd { (format_time_spent(total, total.time.down)) } }
            div { dt { "Degraded" } dd { (format_time_spent(total, total.time.degraded)) } }
            div { dt { "Maintenance" } dd { (format_time_spent(total, total.time.maintenance)) } }
            div { dt { "No data, or not checked" } dd { (format_time_spent(total, no_data_seconds)) } }
            div { dt { "Response time, p95" } dd { (format_latency(total.checks.p95_ms)) } }
        }
    }
}

/// Renders a percentage, followed by the measured value if a correction changed it.
fn corrected_percent(ratio: Option<f64>, measured: Option<f64>) -> Markup {
    html! { b { (format_percent(ratio)) } @if ratio != measured { small { "measured " (format_percent(measured)) } } }
}

/// Renders a titled table, or nothing if `rows` is empty.
fn render_table<T>(
    title: &str,
    headings: &[&str],
    rows: &[T],
    render_cells: impl Fn(&T) -> Markup,
) -> Markup {
    html! {
        @if !rows.is_empty() {
            section {
                h2 { (title) }
                div class="scrolls" tabindex="0" {
                    table {
                        thead { tr { @for name in headings { th scope="col" { (name) } } } }
                        tbody { @for row in rows { tr { (render_cells(row)) } } }
                    }
                }
            }
        }
    }
}
