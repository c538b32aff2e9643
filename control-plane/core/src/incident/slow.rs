//! Decides when to open an incident for regions that exceed `warn.latency` but don't form a quorum.
//!
//! These incidents never continue a failure or a wider warning. The earlier incident resolves
//! first, so that its recovery notification is sent promptly and states the right cause.

use super::{Finding, OpenIncident};
use crate::correlation::{Evaluation, RegionState, RegionView, Verdict};
use crate::time::Timestamp;

/// Returns `true` if slow regions should open a `local` incident, or keep the current incident
/// open.
pub(super) fn warrants_incident(open: Option<&OpenIncident>, evaluation: &Evaluation) -> bool {
    let Some(open) = open else { return evaluation.is_locally_slow() };
    let mut degraded = evaluation.regions_in(RegionState::Degraded);
    is_slowness_incident(open)
        && (evaluation.verdict, evaluation.down) == (Verdict::Up, 0)
        && (evaluation.last_slow_at.is_some() || degraded.any(|region| was_slow(open, region)))
}

/// Returns when the first region became slow.
pub(super) fn first_slow_at(evaluation: &Evaluation) -> Option<Timestamp> {
    evaluation.regions_in(RegionState::Degraded).filter_map(|region| region.since).min()
}

fn is_slowness_incident(open: &OpenIncident) -> bool {
    Finding::from_stored(open.verdict, open.scope) == Finding::Local
        && !open.is_outage()
        && open.regions.iter().all(|region| region.state != RegionState::Down)
}

fn was_slow(open: &OpenIncident, region: &RegionView) -> bool {
    open.regions
        .iter()
        .any(|previous| previous.region == region.region && previous.state == RegionState::Degraded)
}
