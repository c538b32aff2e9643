//! Renders the outage and correction tables of an HTML report.

use super::render_table;
use crate::reports::model::Report;
use crate::reports::text::format_duration;
use hyperverge_api_types::Timestamp;
use hyperverge_control_core::calendar::Calendar;
use hyperverge_control_core::uptime::CorrectionKind;
use maud::{Html, html};

/// Maximum number of monitors listed by name for each correction.
const MAX_LISTED_MONITORS: usize = 10;

pub(super) fn render_outages(report: &Report, calendar: &Calendar) -> Html {
    let headings =
        ["Service", "Start", "End", "Downtime", "Time to acknowledge", "Time to recover"];
    let rows = render_table("Outages", &headings, &report.outages, |row| {
        html! {
            th scope="row" {
                (monitor_title(report, row.place))
                small { @if row.added { "added manually" } @else if let Some(cause) = &row.cause { (cause) } }
            }
            td { (render_timestamp(calendar, row.started_at)) }
            td { @if let Some(end) = row.ended_at { (render_timestamp(calendar, end)) } @else { "ongoing" } }
            td { @if row.counted_seconds > 0.0 { (format_duration(row.counted_seconds)) } @else { "not counted" } }
            td { (format_duration(row.seconds_to_acknowledge)) }
            td { (format_duration(row.seconds_to_recover)) }
        }
    });
    html! {
        (rows)
        @if report.outages_left_out > 0 { p { (report.outages_left_out) " more outages are included in the totals but not listed here." } }
    }
}

pub(super) fn render_corrections(report: &Report, calendar: &Calendar) -> Html {
    render_table("Corrections", &["Reason", "Change", "Start", "End"], &report.corrections, |row| {
        let titles = Vec::from_iter(
            row.places.iter().take(MAX_LISTED_MONITORS).map(|index| monitor_title(report, *index)),
        );
        let omitted_count = row.places.len() - titles.len();
        html! {
            th scope="row" { (row.span.reason) small { (titles.join(", ")) @if omitted_count > 0 { " and " (omitted_count) " more" } } }
            td { @if row.span.kind.is(CorrectionKind::Exclude) { "excluded from uptime" } @else { "outage added" } }
            td { (render_timestamp(calendar, row.span.starts_at)) }
            td { (render_timestamp(calendar, row.span.ends_at)) }
        }
    })
}

fn monitor_title(report: &Report, index: usize) -> &str {
    let monitor = &report.monitors[index];
    monitor.title.as_ref().unwrap_or(&monitor.name)
}

pub(super) fn render_timestamp(calendar: &Calendar, at: Timestamp) -> Html {
    html! { time datetime=(at) { (calendar.to_local(at.into()).strftime("%-d %b %Y, %H:%M:%S")) } }
}
