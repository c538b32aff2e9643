//! Renders the impact section: what failed, where and for how long.

use super::markdown::{escape_inline, table_header, table_row};
use super::{Event, PostMortemData};
use crate::correlation::{RegionState, Scope};
use crate::notification::reason_label;
use crate::time::Timestamp;
use crate::time_text::{format_elapsed, format_utc_with_seconds};
use std::collections::{BTreeMap, BTreeSet};

/// Describes a monitor's status and how widespread it is, as a phrase that can follow "was" or "has
/// been".
pub(super) fn describe_status(verdict: &str, scope: &str) -> String {
    let extent = match scope {
        "local" => "in too few regions to reach quorum",
        "regional" => "in some regions",
        "global" => "in all reporting regions",
        other => return format!("{}, {}", escape_inline(verdict), escape_inline(other)),
    };
    match verdict {
        "down" | "degraded" => format!("{verdict} {extent}"),
        _ => format!("unhealthy {extent}"),
    }
}

/// Describes how widespread the outage was at its peak. This is derived from the events, because an
/// open incident stores only its current extent.
pub(super) fn describe_widest_outage(events: &[Event]) -> Option<String> {
    let down_events = events.iter().filter(|event| event.verdict == "down");
    let widest_event = down_events.max_by_key(|event| event.scope.parse::<Scope>().ok())?;
    Some(describe_status(&widest_event.verdict, &widest_event.scope))
}

pub(super) fn render_section(incident: &PostMortemData, now: Timestamp) -> String {
    let mut text = "## Impact\n\n".to_owned() + &table_header(["Field", "Value"]);
    let duration = incident.format_duration(now);
    let ended_at =
        incident.resolved_at.map_or_else(|| "Ongoing".to_owned(), format_utc_with_seconds);
    let acknowledgement = match &incident.acknowledged {
        Some((at, user)) => format!("{}, by {}", format_utc_with_seconds(*at), escape_inline(user)),
        None => "Not acknowledged".to_owned(),
    };

    for (label, value) in [
        ("State", escape_inline(&incident.state)),
        ("Severity", escape_inline(&incident.severity)),
        ("Summary", escape_inline(&incident.summary)),
        ("Started", format_utc_with_seconds(incident.started_at)),
        ("Detected", format_utc_with_seconds(incident.opened_at)),
        ("Acknowledged", acknowledgement),
        ("Ended", ended_at),
        ("Duration", duration),
    ] {
        text += &table_row([label, &value]);
    }

    text.push('\n');
    text += &render_status_changes(incident, now);
    text += &render_regions(&incident.events);
    text
}

/// Renders a table of verdict and scope changes over time.
fn render_status_changes(incident: &PostMortemData, now: Timestamp) -> String {
    let mut periods: Vec<(Timestamp, &str, &str)> = Vec::new();
    for event in incident.events_while_open().filter(|event| event.kind != "corrected") {
        let previous_status = periods.last().map(|(_, verdict, scope)| (*verdict, *scope));
        if previous_status != Some((&event.verdict, &event.scope)) {
            periods.push((event.at, &event.verdict, &event.scope));
        }
    }

    // The final row shows the recovery, which may be recorded as an event after it happened.
    let recovered_at = incident.resolved_at.filter(|_| incident.has_recovered);
    if let Some(recovered_at) = recovered_at {
        periods.pop_if(|(at, verdict, _)| *verdict == "up" && *at >= recovered_at);
    }

    let mut text = "### Status changes\n\n".to_owned()
        + &table_header(["From", "Status", "Scope", "Duration"]);
    let end_times =
        periods.iter().skip(1).map(|(at, ..)| *at).chain([incident.resolved_at.unwrap_or(now)]);
    for ((from, verdict, scope), until) in periods.iter().zip(end_times) {
        let verdict = escape_inline(verdict);
        let scope = escape_inline(scope);
        text += &table_row([
            &format_utc_with_seconds(*from),
            &verdict,
            &scope,
            &format_elapsed(until - *from),
        ]);
    }
    if let Some(at) = recovered_at {
        let at = periods.last().map_or(at, |(from, ..)| at.max(*from));
        text += &table_row([&format_utc_with_seconds(at), "up", "", ""]);
    }
    text + "\n"
}

/// The failures that one region observed during the incident.
#[derive(Default)]
struct RegionImpact<'a> {
    failed_at: Option<Timestamp>,
    recovered_at: Option<Timestamp>,
    reasons: BTreeSet<&'a str>,
    message: Option<&'a str>,
}

fn render_regions(events: &[Event]) -> String {
    let mut impacts: BTreeMap<&str, RegionImpact<'_>> = BTreeMap::new();
    for event in events {
        for region in &event.regions {
            let entry = impacts.entry(&region.region).or_default();
            match region.state {
                RegionState::Down | RegionState::Degraded => {
                    let since = region.since.unwrap_or(event.at);
                    entry.failed_at =
                        Some(entry.failed_at.map_or(since, |earliest| earliest.min(since)));
                    entry.recovered_at = None;
                    entry.reasons.extend(region.reason.as_deref());
                    entry.message = region.message.as_deref().or(entry.message);
                }
                RegionState::Up if entry.failed_at.is_some() && entry.recovered_at.is_none() => {
                    entry.recovered_at = Some(region.since.unwrap_or(event.at).min(event.at));
                }
                RegionState::Up | RegionState::Unknown => {}
            }
        }
    }
    if impacts.is_empty() {
        return String::new();
    }

    let mut text = "### Regions\n\n".to_owned();
    text += &table_header(["Region", "First failure", "Recovered", "Errors", "Last message"]);
    for (region, impact) in impacts {
        let failed_at =
            impact.failed_at.map_or_else(|| "No failures".to_owned(), format_utc_with_seconds);
        let recovered_at = impact.recovered_at.map(format_utc_with_seconds).unwrap_or_default();
        let reasons: Vec<String> = impact.reasons.into_iter().map(reason_label).collect();
        let reason_list = escape_inline(&reasons.join(", "));
        let message = escape_inline(impact.message.unwrap_or_default());
        text +=
            &table_row([&escape_inline(region), &failed_at, &recovered_at, &reason_list, &message]);
    }
    text + "\n"
}
