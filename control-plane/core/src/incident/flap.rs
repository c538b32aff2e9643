//! Detects flapping, so that a recurring failure stays a single incident.
//!
//! A *transition* is an incident opening, resolving, or reaching the quorum again after users were
//! notified. A monitor is flapping if resolving its incident would reach the policy's limit on
//! transitions per window. In that case:
//!
//! - The incident stays open, and no notification is sent.
//! - The incident resolves, with one notification, once the target has been continuously healthy
//!   for `settle`. Every later recovery of the same incident must also settle, however much time
//!   has passed. A user can skip the wait while the target is up.
//! - Reaching the quorum again sends no notification if that transition reaches the limit.
//!
//! Transitions that were below the quorum, or whose notification was suppressed, are counted
//! separately.

use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Flap;
use serde::{Deserialize, Serialize};

/// Maximum number of transitions stored, which also caps the limit that a policy can set.
pub const TURNS: usize = 32;

/// A point at which an incident opened, resolved or reached the quorum again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Turn {
    pub at: Timestamp,
    /// Whether the quorum was reached, so that a notification was sent or scheduled.
    #[serde(rename = "loud")]
    pub is_outage: bool,
}

/// The flap detection settings from a monitor's policy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    /// Number of transitions within the window that counts as flapping, or 0 to disable detection.
    pub changes: u32,
    pub within_ms: TimeDelta,
    pub settle_ms: TimeDelta,
}

impl Rule {
    pub fn of(flap: &Flap) -> Self {
        let ms = TimeDelta::from_std;
        Self { changes: flap.changes, within_ms: ms(flap.within.0), settle_ms: ms(flap.settle.0) }
    }

    /// Returns `true` if adding `next` to `transitions` reaches the flapping limit.
    pub fn flaps(self, turns: &[Turn], next: Turn) -> bool {
        self.changes > 0 && self.counted(turns, next) + 1 >= self.changes as usize
    }

    /// Counts the transitions of the same kind as `next` in the window that precedes it.
    pub fn counted(self, turns: &[Turn], next: Turn) -> usize {
        let counts = |turn: &&Turn| {
            turn.is_outage == next.is_outage
                && (TimeDelta::ZERO..=self.within_ms).contains(&(next.at - turn.at))
        };
        turns.iter().filter(counts).count()
    }
}

/// Clears `is_outage` on the transitions at or after `since`, because nobody was notified of them.
pub fn unheard(turns: &[Turn], since: Timestamp) -> Vec<Turn> {
    let heard = |turn: &Turn| Turn { is_outage: turn.is_outage && turn.at < since, ..*turn };
    turns.iter().map(heard).collect()
}

/// Appends a transition, dropping the oldest if the list is full.
pub fn turned(turns: &[Turn], next: Turn) -> Vec<Turn> {
    let kept = turns.len().saturating_sub(TURNS - 1);
    turns[kept..].iter().copied().chain([next]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::{ms, ts};

    fn turns(at: &[Timestamp]) -> Vec<Turn> {
        at.iter().map(|at| Turn { at: *at, is_outage: true }).collect()
    }

    #[test]
    fn the_fourth_turn_within_the_window_is_flapping() {
        let rule = Rule { changes: 4, within_ms: ms(1_000), settle_ms: ms(0) };
        let flaps =
            |at: &[Timestamp], now| rule.flaps(&turns(at), Turn { at: now, is_outage: true });
        assert!(!flaps(&[ts(100), ts(200)], ts(300)));
        assert!(flaps(&[ts(100), ts(200), ts(300)], ts(400)));
        assert!(flaps(&[ts(100), ts(200), ts(300)], ts(1_100)));
        assert!(!flaps(&[ts(100), ts(200), ts(300)], ts(1_101)));
        let never = Rule { changes: 0, ..rule };
        assert!(!never.flaps(&turns(&[ts(1); 30]), Turn { at: ts(2), is_outage: true }));
    }

    #[test]
    fn what_nobody_was_paged_for_makes_no_page_flap() {
        let rule = Rule { changes: 4, within_ms: ms(1_000), settle_ms: ms(0) };
        let mut turns = turns(&[ts(100), ts(200), ts(300)]);
        turns[0].is_outage = false;
        assert!(!rule.flaps(&turns, Turn { at: ts(400), is_outage: true }));
        assert!(
            !rule.flaps(&turns, Turn { at: ts(400), is_outage: false }),
            "a warning, then an outage"
        );
        assert!(rule.flaps(&unheard(&turns, ts(0)), Turn { at: ts(400), is_outage: false }));
    }

    #[test]
    fn only_the_newest_turns_are_remembered() {
        let all =
            (0..100).fold(Vec::new(), |all, at| turned(&all, Turn { at: ts(at), is_outage: true }));
        assert_eq!(all, turns(&(68..100).map(ts).collect::<Vec<_>>()));
    }
}
