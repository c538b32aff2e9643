//! Resolves a flapping incident at a user's request, without waiting for it to settle.
//!
//! This runs a normal evaluation that skips the settling period. Proof of recovery is still
//! required, and the incident's duration and recovery notification are the same as if it had
//! settled.

use super::evaluate::{begins_to_fail, evaluate_for};
use super::{MonitorChanges, MonitorSnapshot};
use crate::correlation::Verdict;
use crate::incident::Change;
use crate::time::{TimeDelta, Timestamp};

/// The reason why an incident couldn't be resolved early.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum WaitRefusal {
    #[error("the incident is not flapping; it resolves by itself when its subject recovers")]
    NotFlapping,
    #[error("the monitor is failing; the incident can resolve only while it is up")]
    Failing,
    #[error("no check shows that the monitor has recovered where it failed")]
    NoData,
}

/// Returns the changes that resolve the monitor's flapping incident on behalf of the user
/// `resolved_by`.
pub fn end_wait(
    snapshot: &mut MonitorSnapshot,
    by: &str,
    group_wait_ms: TimeDelta,
    now: Timestamp,
) -> Result<MonitorChanges, WaitRefusal> {
    if !snapshot.incident.as_ref().is_some_and(|open| open.flaps) {
        return Err(WaitRefusal::NotFlapping);
    }
    if begins_to_fail(&snapshot.monitor) {
        return Err(WaitRefusal::Failing);
    }

    let changes = evaluate_for(snapshot, &[], (group_wait_ms, Some(by.to_owned())), now);
    let end = changes.change.as_ref().map(Change::details).and_then(|details| details.end);
    if end.is_some_and(|end| end.reason.is_none()) {
        return Ok(changes);
    }

    let fails = changes.input.is_some_and(|input| {
        let vote = input.evaluation;
        vote.down + vote.degraded > 0 || matches!(vote.verdict, Verdict::Down | Verdict::Degraded)
    });
    Err(if fails { WaitRefusal::Failing } else { WaitRefusal::NoData })
}
