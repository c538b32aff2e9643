//! Derives a monitor's stored state from an evaluation: the verdict, its start time, and the
//! recovery time of any outage.

use super::{MonitorSnapshot, MonitorState};
use crate::correlation::{Evaluation, RegionState, RegionView, Verdict};
use crate::incident::OpenIncident;
use crate::results::MAX_CLOCK_SKEW;
use crate::time::Timestamp;

impl MonitorState {
    /// Returns `true` if the clock has been set back to before the verdict started.
    pub fn starts_in_future(&self, now: Timestamp) -> bool {
        self.since > now.saturating_add(MAX_CLOCK_SKEW)
    }
}

/// Returns the monitor's state after applying `evaluation`.
pub(super) fn next_state(
    snapshot: &MonitorSnapshot,
    evaluation: &Evaluation,
    now: Timestamp,
) -> MonitorState {
    let MonitorSnapshot { state, incident, .. } = snapshot;
    let verdict = evaluation.verdict;
    let scope = evaluation.scope;
    let since = verdict_since(state, evaluation, now);
    let outage = incident.as_ref().filter(|open_incident| open_incident.max_down_scope.is_some());
    let recovered_at = outage.filter(|_| verdict != Verdict::Down).and_then(|open_incident| {
        if evaluation.is_failure_rate() && !open_incident.has_open_warning {
            return None;
        }
        if open_incident.is_failure_rate() {
            return (verdict == Verdict::Up).then_some(since);
        }
        let first_recovery = || first_recovery_time(open_incident, evaluation, now);
        match state.verdict {
            Verdict::Down => first_recovery().map(|_| since),
            _ => state.recovered_at.or_else(first_recovery),
        }
    });
    MonitorState { verdict, scope, since, recovered_at, ..state.clone() }
}

fn verdict_since(state: &MonitorState, evaluation: &Evaluation, now: Timestamp) -> Timestamp {
    if state.verdict == evaluation.verdict {
        return state.since;
    }
    if state.starts_in_future(now) {
        return now;
    }
    if evaluation.verdict.severity_rank() > state.verdict.severity_rank() {
        return evaluation.since.unwrap_or(now).max(state.since);
    }
    // When the monitor's state improves, the new state must not start before the worse state ended.
    let since = evaluation.since.max(evaluation.verdict_ended_at(state.verdict));
    since.filter(|since| *since > state.since).unwrap_or(now.max(state.since))
}

/// Returns when the first of the down regions recovered.
///
/// Returns `None` if the outage may be ongoing. Regions that stopped reporting while down may still
/// be failing, which could be enough to keep the monitor down.
fn first_recovery_time(
    open_incident: &OpenIncident,
    evaluation: &Evaluation,
    now: Timestamp,
) -> Option<Timestamp> {
    let was_down = |region: &&RegionView| {
        let mut incident_regions = open_incident.regions.iter();
        incident_regions
            .any(|previous| previous.region == region.region && previous.state == RegionState::Down)
    };
    let down_without_data = evaluation.regions_in(RegionState::Unknown).filter(was_down).count();
    let may_be_ongoing = evaluation.down as usize + down_without_data >= evaluation.quorum as usize;

    let responding_regions =
        evaluation.regions_in(RegionState::Up).chain(evaluation.regions_in(RegionState::Degraded));
    let first_recovered_at =
        responding_regions.filter(was_down).map(|region| region.since.unwrap_or(now)).min();
    match evaluation.verdict {
        Verdict::Unknown if may_be_ongoing => None,
        Verdict::Unknown => first_recovered_at,
        _ => first_recovered_at.or(Some(now)),
    }
}
