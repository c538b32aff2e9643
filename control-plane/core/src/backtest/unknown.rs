//! Describes the limitations of a backtest.

use crate::correlation::SlotReport;
use crate::history::History;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Statistics about the stored results that a backtest read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Read {
    /// Total number of results, including confirmation checks.
    pub results: u64,
    /// Number of results from confirmation checks.
    #[serde(rename = "bursts")]
    pub confirmations: u64,
    /// Number of ranges of missed slots.
    pub missed_ranges: u64,
    /// Number of results excluded because their time is unknown.
    pub undated: u64,
    /// When the first result arrived.
    pub first_at: Option<Timestamp>,
}

/// Returns human-readable caveats about the backtest, most important first.
pub fn unknowable(
    history: &History,
    read: &Read,
    proposed: &MonitorSpec,
    from: Timestamp,
) -> Vec<String> {
    let mut said = Vec::new();
    match read.first_at {
        None => {
            said.push("No results are stored for this time, so nobody would be notified.".into());
        }
        Some(first) if first > from.saturating_add(first_within(proposed)) => {
            said.push("The first stored result is later than the time that you asked for.".into());
        }
        Some(_) => {}
    }

    let unseen = unseen_regions(history, proposed);
    if !unseen.is_empty() {
        said.push(format!(
            "No result is stored from {}. Such a region has no data, and counts for the quorum.",
            unseen.join(", ")
        ));
    }

    said.push(match read.confirmations {
        0 => "No confirmation checks were made. They might have detected outages sooner.".into(),
        checks => format!(
            "{checks} results are from confirmation checks of that time. This policy might have \
             started others."
        ),
    });
    said.push("Silences, maintenance windows, dependencies and groups are ignored.".into());
    said.push(
        "Outages of the control plane are not stored. Agents look offline during them.".into(),
    );
    if read.undated > 0 {
        said.push(format!("{} results without a known time are left out.", read.undated));
    }
    said
}

/// Returns the longest expected wait for a healthy monitor's first result.
fn first_within(spec: &MonitorSpec) -> TimeDelta {
    TimeDelta::from_std(spec.interval.0).saturating_mul(2)
}

/// Returns the regions listed in `spec` that have no stored results.
fn unseen_regions(history: &History, spec: &MonitorSpec) -> Vec<String> {
    let seen: BTreeSet<_> = history
        .arrivals
        .iter()
        .filter(|arrival| matches!(arrival.step, SlotReport::Check(_)))
        .map(|arrival| arrival.region_id)
        .collect();
    let is_seen = |name: &String| {
        history.regions.iter().any(|place| place.name == *name && seen.contains(&place.id))
    };
    spec.regions.iter().filter(|name| *name != "*" && !is_seen(name)).cloned().collect()
}
