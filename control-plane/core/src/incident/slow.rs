//! Decides when to open an incident if some regions exceed `warn.latency`, but too few to make the
//! monitor degraded.
//!
//! An existing incident for a failure or a more widespread warning is never reused for this. It
//! resolves first, so that its recovery notification is sent promptly and states the right cause.

use super::{Finding, OpenIncident};
use crate::correlation::{Evaluation, RegionState, RegionView, Verdict};
use crate::time::Timestamp;

/// Returns `true` if slow regions should open a `local` incident, or keep the current incident
/// open.
pub(super) fn warrants_incident(
    open_incident: Option<&OpenIncident>,
    evaluation: &Evaluation,
) -> bool {
    let Some(open_incident) = open_incident else { return evaluation.is_locally_slow() };
    let mut degraded_regions = evaluation.regions_in(RegionState::Degraded);
    is_slowness_incident(open_incident)
        && (evaluation.verdict, evaluation.down) == (Verdict::Up, 0)
        && (evaluation.last_slow_at.is_some()
            || degraded_regions.any(|region| was_slow(open_incident, region)))
}

/// Returns when the first region became slow.
pub(super) fn first_slow_at(evaluation: &Evaluation) -> Option<Timestamp> {
    evaluation.regions_in(RegionState::Degraded).filter_map(|region| region.since).min()
}

fn is_slowness_incident(open_incident: &OpenIncident) -> bool {
    Finding::from_stored(open_incident.verdict, open_incident.scope) == Finding::Local
        && !open_incident.is_outage()
        && open_incident.regions.iter().all(|region| region.state != RegionState::Down)
}

fn was_slow(open_incident: &OpenIncident, region: &RegionView) -> bool {
    open_incident
        .regions
        .iter()
        .any(|previous| previous.region == region.region && previous.state == RegionState::Degraded)
}
