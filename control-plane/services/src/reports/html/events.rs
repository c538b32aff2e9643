//! Renders the outage and correction tables of an HTML report.

use super::table;
use crate::reports::model::Report;
use crate::reports::text::duration;
use hyperverge_api_types::Timestamp;
use hyperverge_control_core::calendar::Calendar;
use hyperverge_control_core::uptime::CorrectionKind;
use maud::{Markup, html};

/// Maximum number of monitors listed by name for each correction.
const NAMED: usize = 10;

pub(super) fn outages(report: &Report, calendar: &Calendar) -> Markup {
    let head =
        ["Service", "Start", "End", "Counted as down", "Acknowledged after", "Recovered after"];
    let rows = table("Outages", &head, &report.outages, |row| {
        html! {
            th scope="row" {
                (title(report, row.place))
                small { @if row.added { "added by a correction" } @else if let Some(cause) = &row.cause { (cause) } }
            }
            td { (moment(calendar, row.started_at)) }
            td { @if let Some(end) = row.ended_at { (moment(calendar, end)) } @else { "goes on" } }
            td { @if row.counted_seconds > 0.0 { (duration(row.counted_seconds)) } @else { "not counted" } }
            td { (duration(row.seconds_to_acknowledge)) }
            td { (duration(row.seconds_to_recover)) }
        }
    });
    html! {
        (rows)
        @if report.outages_left_out > 0 { p { (report.outages_left_out) " more outages are counted, but not listed." } }
    }
}

pub(super) fn corrections(report: &Report, calendar: &Calendar) -> Markup {
    table("Corrections", &["Reason", "Change", "Start", "End"], &report.corrections, |row| {
        let named =
            Vec::from_iter(row.places.iter().take(NAMED).map(|place| title(report, *place)));
        let more = row.places.len() - named.len();
        html! {
            th scope="row" { (row.span.reason) small { (named.join(", ")) @if more > 0 { " and " (more) " more" } } }
            td { @if row.span.kind.is(CorrectionKind::Exclude) { "time excluded" } @else { "outage added" } }
            td { (moment(calendar, row.span.starts_at)) }
            td { (moment(calendar, row.span.ends_at)) }
        }
    })
}

fn title(report: &Report, place: usize) -> &str {
    let monitor = &report.monitors[place];
    monitor.title.as_ref().unwrap_or(&monitor.name)
}

pub(super) fn moment(calendar: &Calendar, at: Timestamp) -> Markup {
    html! { time datetime=(at) { (calendar.to_local(at.into()).strftime("%-d %b, %H:%M:%S")) } }
}
