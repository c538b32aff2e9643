//! Corrects the end times of incidents in which too few regions failed for the monitor to be down.
//! The times are derived from each region's failures.
//!
//! These incidents can stay open too long. A region uploads its newest results before its backlog,
//! and the incident may not resolve until that backlog has arrived.

use super::repair::overlaps;
use super::{ExistingIncident, IncidentRepair, Outage, RecomputeCause, Window};
use crate::correlation::{Evaluation, RegionState};
use crate::time::{TimeDelta, Timestamp};
use std::collections::BTreeSet;

/// The period from the first failed or slow check in any region until all affected regions are up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RegionFailure {
    pub started_at: Timestamp,
    /// When the failure ended, or `None` if no check has shown a recovery.
    pub ended_at: Option<Timestamp>,
}

/// Detects region failures from a monitor's evaluations, which must be supplied in chronological
/// order.
#[derive(Default)]
pub(super) struct FailureFinder {
    pub(super) failures: Vec<RegionFailure>,
    /// Regions that have failed and not yet recovered.
    failing_regions: BTreeSet<String>,
}

impl FailureFinder {
    /// Processes an evaluation that takes effect at time `at`.
    pub(super) fn observe(&mut self, evaluation: &Evaluation, at: Timestamp) {
        let was_failing = !self.failing_regions.is_empty();
        let is_still_assigned =
            |name: &String| evaluation.regions.iter().any(|view| view.region == *name);
        self.failing_regions.retain(is_still_assigned);

        let mut has_recovered = false;
        for view in &evaluation.regions {
            match view.state {
                RegionState::Down | RegionState::Degraded => {
                    self.failing_regions.insert(view.region.clone());
                }
                RegionState::Up => has_recovered |= self.failing_regions.remove(&view.region),
                RegionState::Unknown => {}
            }
        }

        if !was_failing && !self.failing_regions.is_empty() {
            self.failures.push(RegionFailure { started_at: at, ended_at: None });
        } else if has_recovered && let Some(last_failure) = self.failures.last_mut() {
            last_failure.ended_at = self.failing_regions.is_empty().then_some(at);
        }
    }
}

/// Returns corrections that move the end times of resolved incidents earlier. Only applies to
/// incidents in which too few regions failed for the monitor to be down.
pub fn end_time_repairs(
    failures: &[RegionFailure],
    outages: &[Outage],
    incidents: &[ExistingIncident],
    window: &Window,
    cause: RecomputeCause,
) -> Vec<IncidentRepair<'static>> {
    let repair = |incident: &ExistingIncident| {
        let is_warning = incident.last_down_at.is_none() && !incident.flaps && !incident.is_rate;
        let ended_at = incident.ended_at.filter(|_| is_warning)?;
        let is_local_in_window =
            cause != RecomputeCause::Upgrade && incident.is_local && ended_at <= window.range.end;
        let overlaps_late_outage = cause == RecomputeCause::LateResults
            && outages.iter().any(|outage| overlaps(incident, outage));

        let last_failure = failures.iter().rfind(|failure| failure.started_at < ended_at)?;
        let is_earlier =
            |at: &Timestamp| (incident.started_at + TimeDelta::MILLISECOND..ended_at).contains(at);
        let recovered_at = Some(last_failure.ended_at.filter(is_earlier)?);
        let span =
            IncidentRepair::UpdateSpan { incident_id: incident.id, started_at: None, recovered_at };
        (is_local_in_window || overlaps_late_outage).then_some(span)
    };
    incidents.iter().filter_map(repair).collect()
}
