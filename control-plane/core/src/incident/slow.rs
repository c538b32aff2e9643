//! Decides when regions above `warn.latency` are an incident, although they are no quorum.
//!
//! Such an incident never continues a failure or a wider warning. That one gets its own end first,
//! so that its all-clear is not delayed and names its own cause.

use super::{Finding, Open};
use crate::correlation::{Evaluation, RegionState, RegionView, Verdict};
use crate::time::Timestamp;

/// Whether a `local` incident opens, or the open one goes on, because of slow regions.
pub(super) fn is_incident(open: Option<&Open>, evaluation: &Evaluation) -> bool {
    let Some(open) = open else { return evaluation.is_locally_slow() };
    let mut degraded = evaluation.of(RegionState::Degraded);
    is_about_slowness(open)
        && (evaluation.verdict, evaluation.down) == (Verdict::Up, 0)
        && (evaluation.slow_at.is_some() || degraded.any(|region| was_slow(open, region)))
}

/// When the first region became slow.
pub(super) fn since(evaluation: &Evaluation) -> Option<Timestamp> {
    evaluation.of(RegionState::Degraded).filter_map(|region| region.since).min()
}

fn is_about_slowness(open: &Open) -> bool {
    Finding::stored(open.verdict, open.scope) == Finding::Local
        && !open.is_outage()
        && open.regions.iter().all(|region| region.state != RegionState::Down)
}

fn was_slow(open: &Open, region: &RegionView) -> bool {
    open.regions.iter().any(|it| it.region == region.region && it.state == RegionState::Degraded)
}
