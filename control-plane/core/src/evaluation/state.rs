//! Derives a monitor's stored state from an evaluation: the verdict, its start time, and the
//! recovery time of any outage.

use super::restart::is_restarting;
use super::{MonitorSnapshot, MonitorState};
use crate::correlation::{Evaluation, RegionState, RegionView, Verdict};
use crate::incident::Open;
use crate::time::Timestamp;

/// Returns the monitor's state after applying `evaluation`.
pub(super) fn next_state(
    snapshot: &MonitorSnapshot,
    evaluation: &Evaluation,
    now: Timestamp,
) -> MonitorState {
    let MonitorSnapshot { monitor, state, incident, .. } = snapshot;
    if state.verdict.gravity() > 0 && is_restarting(monitor, evaluation, now) {
        return state.clone();
    }

    let (verdict, scope) = (evaluation.verdict, evaluation.scope);
    let since = since(state, evaluation, now);
    let outage = incident.as_ref().filter(|open| open.widest_down.is_some());
    let recovered_at = outage.filter(|_| verdict != Verdict::Down).and_then(|open| {
        if evaluation.is_rate() && !open.is_above_warning {
            return None;
        }
        if open.is_rate() {
            return (verdict == Verdict::Up).then_some(since);
        }
        let first_good = || recovery(open, evaluation, now);
        match state.verdict {
            Verdict::Down => first_good().map(|_| since),
            _ => state.recovered_at.or_else(first_good),
        }
    });
    MonitorState { verdict, scope, since, recovered_at, ..state.clone() }
}

fn since(state: &MonitorState, evaluation: &Evaluation, now: Timestamp) -> Timestamp {
    if state.verdict == evaluation.verdict {
        return state.since;
    }
    if evaluation.verdict.gravity() > state.verdict.gravity() {
        return evaluation.since.unwrap_or(now).max(state.since);
    }
    // When the verdict improves, never backdate it into the period covered by the worse verdict.
    let since = evaluation.since.max(evaluation.end_of(state.verdict));
    since.filter(|since| *since > state.since).unwrap_or(now.max(state.since))
}

/// Returns when the first of the down regions recovered.
///
/// Returns `None` if the outage may be ongoing, because regions that were down and now lack data
/// could still complete a quorum.
fn recovery(open: &Open, evaluation: &Evaluation, now: Timestamp) -> Option<Timestamp> {
    let was_down = |region: &&RegionView| {
        let mut before = open.regions.iter();
        before.any(|one| one.region == region.region && one.state == RegionState::Down)
    };
    let unseen = evaluation.of(RegionState::Unknown).filter(was_down).count();
    let may_go_on = evaluation.down as usize + unseen >= evaluation.needed as usize;

    let recovered = evaluation.of(RegionState::Up).chain(evaluation.of(RegionState::Degraded));
    let first = recovered.filter(was_down).map(|region| region.since.unwrap_or(now)).min();
    match evaluation.verdict {
        Verdict::Unknown if may_go_on => None,
        Verdict::Unknown => first,
        _ => first.or(Some(now)),
    }
}
