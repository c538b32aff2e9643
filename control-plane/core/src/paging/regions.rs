//! Compares the regions in which an incident's monitor fails with its other regions, for grouping
//! and for the text of notifications.

use super::MonitorFacts;
use crate::correlation::{CrossCheck, OngoingFailure, RegionState, Scope};
use crate::incident::{Incident, Track};
use crate::notification::NoticeRegion;
use crate::time::TimeDelta;
use std::collections::BTreeSet;

/// Failure reasons that imply a response from the target, and therefore a working network.
const REASONS_WITH_RESPONSE: [&str; 6] =
    ["status", "body", "header", "response", "assertion", "tls_expired"];

/// The regions that could themselves be the cause of a failure.
#[derive(Debug, Default)]
pub(super) struct SuspectRegions {
    pub(super) names: BTreeSet<String>,
    /// Whether no other region has been checked since the failure started.
    pub(super) is_unverified: bool,
}

/// Returns the names of the regions that the incident needs in [`MonitorFacts::latest_outcomes`].
pub fn regions_to_cross_check(incident: &Incident) -> Vec<&str> {
    if !needs_cross_check(incident) {
        return Vec::new();
    }
    let is_responding = |region: &&NoticeRegion| {
        matches!(region_state(region), RegionState::Up | RegionState::Degraded)
    };
    incident.regions.iter().filter(is_responding).map(|region| region.region.as_str()).collect()
}

/// Returns `true` if the incident lists both failing and responding regions.
fn needs_cross_check(incident: &Incident) -> bool {
    let states = || incident.regions.iter().map(region_state);
    let has_state = |wanted| states().any(|state| state == wanted);
    let known_states = [RegionState::Up, RegionState::Degraded, RegionState::Down];
    incident.resolved_at.is_none()
        && incident.track != Track::Certificate
        && known_states.into_iter().filter(|state| has_state(*state)).count() > 1
}

/// Returns the failing regions that could themselves be the cause of the failure. There are two
/// cases:
///
/// - The monitor has other regions with data, and none of them failed its latest check.
/// - Only one region has data, and the target didn't respond. A target failure then looks the same
///   as a failure of the region's network.
pub(super) fn suspect_regions(monitor: &MonitorFacts, incident: &Incident) -> SuspectRegions {
    let regions_in = |states: &'static [RegionState]| {
        incident.regions.iter().filter(move |region| states.contains(&region_state(region)))
    };
    let names = regions_in(&[RegionState::Down]).map(|region| region.region.clone()).collect();
    if incident.scope == Scope::Global && incident.regions.len() > 1 {
        return SuspectRegions::default();
    }

    let results: Vec<CrossCheck> = regions_in(&[RegionState::Up, RegionState::Degraded])
        .filter_map(|region| cross_check(monitor, incident, region))
        .collect();
    let has_responded =
        incident.cause.as_deref().is_some_and(|cause| REASONS_WITH_RESPONSE.contains(&cause));
    if results.contains(&CrossCheck::Failed) || (results.is_empty() && has_responded) {
        return SuspectRegions::default();
    }
    let is_unverified = !results.is_empty() && !results.contains(&CrossCheck::Passed);
    SuspectRegions { names, is_unverified }
}

/// Returns `true` if the monitor's latest checks point to its failing regions as the cause.
pub(super) fn implicates_regions(monitor: &MonitorFacts, incident: &Incident) -> bool {
    let regions = suspect_regions(monitor, incident);
    !regions.names.is_empty() && !regions.is_unverified
}

/// Returns the incident's regions for a notification. A region that is `up` but hasn't passed a
/// check since the failure started gets a reason that says so.
pub(super) fn notice_regions(
    monitor: Option<&MonitorFacts>,
    incident: &Incident,
) -> Vec<NoticeRegion> {
    let mut regions = incident.regions.clone();
    let Some(monitor) = monitor.filter(|_| needs_cross_check(incident)) else { return regions };
    for region in regions.iter_mut().filter(|region| region_state(region) == RegionState::Up) {
        let result = cross_check(monitor, incident, region);
        if let Some(result) = result.filter(|result| *result != CrossCheck::Passed) {
            region.reason = Some(result.as_str().to_owned());
        }
    }
    regions
}

/// Compares the latest check in `region` with the incident's failure. Returns `None` if no region
/// is failing.
fn cross_check(
    monitor: &MonitorFacts,
    incident: &Incident,
    region: &NoticeRegion,
) -> Option<CrossCheck> {
    let failures = (incident.regions.iter())
        .filter_map(|region| OngoingFailure::in_region(region_state(region), region.since));
    let failure = OngoingFailure::combine(failures, TimeDelta::from_std(monitor.spec.interval.0))?;
    Some(failure.cross_check(monitor.latest_outcomes.get(&region.region).copied()))
}

fn region_state(region: &NoticeRegion) -> RegionState {
    region.state.parse().unwrap_or(RegionState::Unknown)
}
