//! Describes the limitations of a backtest.

use crate::correlation::SlotReport;
use crate::history::History;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Statistics about the stored results that a backtest read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InputStats {
    /// Total number of results, including confirmation checks.
    pub results: u64,
    /// Number of results from confirmation checks.
    #[serde(rename = "bursts")]
    pub confirmations: u64,
    /// Number of gaps in which scheduled checks didn't run.
    pub missed_ranges: u64,
    /// Number of results excluded because their time is unknown.
    pub undated: u64,
    /// When the first result arrived.
    #[serde(rename = "first_at")]
    pub first_result_at: Option<Timestamp>,
}

/// Returns human-readable caveats about the backtest, most important first.
pub fn list_caveats(
    history: &History,
    stats: &InputStats,
    proposed_spec: &MonitorSpec,
    from: Timestamp,
) -> Vec<String> {
    let mut caveats = Vec::new();
    match stats.first_result_at {
        None => {
            caveats.push(
                "There are no check results in this time range, so no alerts would be sent.".into(),
            );
        }
        Some(first_result_at)
            if first_result_at > from.saturating_add(max_first_result_delay(proposed_spec)) =>
        {
            caveats.push(
                "Check results are only available for the later part of the requested time \
                     range."
                    .into(),
            );
        }
        Some(_) => {}
    }

    let missing_regions = regions_without_results(history, proposed_spec);
    if !missing_regions.is_empty() {
        caveats.push(format!(
            "There are no check results from {}. Regions without data still count towards the \
             quorum.",
            missing_regions.join(", ")
        ));
    }

    caveats.push(match stats.confirmations {
        0 => "No confirmation checks ran in this time range. They might have detected outages \
             sooner."
            .into(),
        checks => format!(
            "{checks} results are from confirmation checks. The proposed policy might have \
             triggered different confirmation checks."
        ),
    });
    caveats.push("Silences, maintenance windows, dependencies and groups are ignored.".into());
    caveats.push("If the control plane was down, agents appear offline for that time.".into());
    if stats.undated > 0 {
        caveats
            .push(format!("{} results without a reliable timestamp were excluded.", stats.undated));
    }
    caveats
}

/// Returns the longest expected wait for a healthy monitor's first result.
fn max_first_result_delay(spec: &MonitorSpec) -> TimeDelta {
    TimeDelta::from_std(spec.interval.0).saturating_mul(2)
}

/// Returns the regions listed in `spec` that have no stored results.
fn regions_without_results(history: &History, spec: &MonitorSpec) -> Vec<String> {
    let reporting_regions: BTreeSet<_> = history
        .arrivals
        .iter()
        .filter(|arrival| matches!(arrival.report, SlotReport::Check(_)))
        .map(|arrival| arrival.region_id)
        .collect();
    let has_results = |name: &String| {
        history
            .regions
            .iter()
            .any(|region| region.name == *name && reporting_regions.contains(&region.id))
    };
    spec.regions.iter().filter(|name| *name != "*" && !has_results(name)).cloned().collect()
}
