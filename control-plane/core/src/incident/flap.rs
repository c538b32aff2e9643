//! Detects flapping: an incident that keeps coming back stays one incident.
//!
//! A turn is an opening, a resolution, or the return to the quorum of an incident that people were
//! notified of. If a resolution would be one turn too many within the policy's window, the monitor
//! flaps:
//!
//! - The incident stays open, and nobody is notified.
//! - It resolves with one notification when the target has been healthy for `settle` without a
//!   break. Later recoveries of this incident must settle too, however far apart they are.
//!   A person can end that wait while the target is up.
//! - Nobody is notified of a return to the quorum that would be one turn too many.
//!
//! Turns below the quorum, and turns whose notification was suppressed, are counted apart from the
//! others.

use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Flap;
use serde::{Deserialize, Serialize};

/// How many turns are stored. A policy cannot ask for more.
pub const TURNS: usize = 32;

/// An opening, a resolution or a return to the quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Turn {
    pub at: Timestamp,
    /// The quorum was reached: people were notified, or were to be.
    #[serde(rename = "loud")]
    pub is_outage: bool,
}

/// The `flap` of a policy, as numbers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    /// 0 disables the detection.
    pub changes: u32,
    pub within_ms: TimeDelta,
    pub settle_ms: TimeDelta,
}

impl Rule {
    pub fn of(flap: &Flap) -> Self {
        let ms = TimeDelta::from_std;
        Self { changes: flap.changes, within_ms: ms(flap.within.0), settle_ms: ms(flap.settle.0) }
    }

    /// Whether `next` is one turn too many after `turns`.
    pub fn flaps(self, turns: &[Turn], next: Turn) -> bool {
        self.changes > 0 && self.counted(turns, next) + 1 >= self.changes as usize
    }

    /// How many of `turns` count towards `next`.
    pub fn counted(self, turns: &[Turn], next: Turn) -> usize {
        let counts = |turn: &&Turn| {
            turn.is_outage == next.is_outage
                && (TimeDelta::ZERO..=self.within_ms).contains(&(next.at - turn.at))
        };
        turns.iter().filter(counts).count()
    }
}

/// Clears `is_outage` in the turns from `since` on, because nobody was notified of them.
pub fn unheard(turns: &[Turn], since: Timestamp) -> Vec<Turn> {
    let heard = |turn: &Turn| Turn { is_outage: turn.is_outage && turn.at < since, ..*turn };
    turns.iter().map(heard).collect()
}

/// Adds a turn, and forgets the oldest.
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
