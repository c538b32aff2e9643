//! Groups a region's results into time spans of equal state.

use super::StoredCheck;
use crate::correlation::RegionState;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::wire::Outcome;

/// A period during which every check had the same state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegionStateSpan {
    pub from: Timestamp,
    pub to: Timestamp,
    pub state: RegionState,
    pub reason: Option<String>,
    pub message: Option<String>,
}

/// Groups chronologically ordered `checks` into spans between `from` and `to`. The state becomes
/// unknown after `max_gap` without a check.
pub fn build_state_spans(
    checks: Vec<StoredCheck>,
    max_gap: TimeDelta,
    from: Timestamp,
    to: Timestamp,
) -> Vec<RegionStateSpan> {
    let mut spans: Vec<RegionStateSpan> = Vec::new();
    let mut last_check_at = from;
    for check in checks {
        let checked_at = check.row.started.floor_millis().clamp(from, to);
        if checked_at - last_check_at > max_gap {
            let gap_start = if spans.is_empty() { from } else { last_check_at + max_gap };
            push_span(&mut spans, unknown_span(gap_start));
        }
        last_check_at = checked_at;

        let row = check.row;
        let state = match i32::try_from(row.outcome).map(Outcome::try_from) {
            Ok(Ok(Outcome::Ok)) => RegionState::Up,
            Ok(Ok(Outcome::Degraded)) => RegionState::Degraded,
            Ok(Ok(Outcome::Fail)) => RegionState::Down,
            _ => RegionState::Unknown,
        };
        push_span(
            &mut spans,
            RegionStateSpan {
                from: checked_at,
                to: checked_at,
                state,
                reason: row.reason,
                message: row.message,
            },
        );
    }

    if to - last_check_at > max_gap && !spans.is_empty() {
        push_span(&mut spans, unknown_span(last_check_at + max_gap));
    }
    if let Some(last_span) = spans.last_mut() {
        last_span.to = to;
    }
    spans
}

fn unknown_span(from: Timestamp) -> RegionStateSpan {
    RegionStateSpan { from, to: from, state: RegionState::Unknown, reason: None, message: None }
}

/// Ends the last span and appends `next`, unless both have the same state and reason.
fn push_span(spans: &mut Vec<RegionStateSpan>, next: RegionStateSpan) {
    let Some(last_span) = spans.last_mut() else { return spans.push(next) };
    if (last_span.state, &last_span.reason) != (next.state, &next.reason) {
        last_span.to = next.from;
        spans.push(next);
    }
}
