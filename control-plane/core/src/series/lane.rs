//! Groups a region's results into time spans of equal state.

use super::StoredCheck;
use crate::correlation::RegionState;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::wire::Outcome;

/// A period during which every check had the same state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LaneSpan {
    pub from: Timestamp,
    pub to: Timestamp,
    pub state: RegionState,
    pub reason: Option<String>,
    pub message: Option<String>,
}

/// Groups chronologically ordered `checks` into spans between `from` and `to`. The state becomes
/// unknown after `max_gap_ms` without a check.
pub fn lane(
    checks: Vec<StoredCheck>,
    gap_ms: TimeDelta,
    (from, to): (Timestamp, Timestamp),
) -> Vec<LaneSpan> {
    let mut spans: Vec<LaneSpan> = Vec::new();
    let mut seen_at = from;
    for check in checks {
        let at = check.row.started_us.floor_millis().clamp(from, to);
        if at - seen_at > gap_ms {
            let silent_from = if spans.is_empty() { from } else { seen_at + gap_ms };
            add(&mut spans, unknown(silent_from));
        }
        seen_at = at;

        let row = check.row;
        let state = match i32::try_from(row.outcome).map(Outcome::try_from) {
            Ok(Ok(Outcome::Ok)) => RegionState::Up,
            Ok(Ok(Outcome::Degraded)) => RegionState::Degraded,
            Ok(Ok(Outcome::Fail)) => RegionState::Down,
            _ => RegionState::Unknown,
        };
        add(
            &mut spans,
            LaneSpan { from: at, to: at, state, reason: row.reason, message: row.message },
        );
    }

    if to - seen_at > gap_ms && !spans.is_empty() {
        add(&mut spans, unknown(seen_at + gap_ms));
    }
    if let Some(last) = spans.last_mut() {
        last.to = to;
    }
    spans
}

fn unknown(from: Timestamp) -> LaneSpan {
    LaneSpan { from, to: from, state: RegionState::Unknown, reason: None, message: None }
}

/// Ends the last span and appends `next`, unless both have the same state and reason.
fn add(spans: &mut Vec<LaneSpan>, next: LaneSpan) {
    let Some(last) = spans.last_mut() else { return spans.push(next) };
    if (last.state, &last.reason) != (next.state, &next.reason) {
        last.to = next.from;
        spans.push(next);
    }
}
