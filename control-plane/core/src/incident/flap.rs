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
//! - Reaching the quorum again sends no notification if that transition reaches the limit, or if the
//!   incident is already flapping. A lasting outage still alerts (see `relapse.rs`).
//!
//! Transitions that were below the quorum, or whose notification was suppressed, are counted
//! separately.

use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Flap;
use serde::{Deserialize, Serialize};

/// Maximum number of transitions stored, which also caps the limit that a policy can set.
pub const MAX_TRANSITIONS: usize = 32;

/// A state change that counts towards flapping: an incident opened or resolved, or its monitor went
/// down again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transition {
    pub at: Timestamp,
    /// Whether enough regions failed to count as an outage, so that a notification was sent or
    /// scheduled.
    #[serde(rename = "loud")]
    pub is_outage: bool,
    /// Set if the entry instead records an outage shorter than `notify_after` that ended at `at`
    /// (see `crash_loop.rs`). Such an entry doesn't count towards flapping.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "downtime_ms")]
    pub downtime: Option<TimeDelta>,
}

impl Transition {
    pub fn new(at: Timestamp, is_outage: bool) -> Self {
        Self { at, is_outage, downtime: None }
    }
}

/// The flap detection settings from a monitor's policy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FlapRule {
    /// Number of transitions within the window that counts as flapping, or 0 to disable detection.
    pub changes: u32,
    #[serde(rename = "within_ms")]
    pub window: TimeDelta,
    #[serde(rename = "settle_ms")]
    pub settle: TimeDelta,
}

impl FlapRule {
    pub fn from_policy(flap: &Flap) -> Self {
        let to_time_delta = TimeDelta::from_std;
        Self {
            changes: flap.changes,
            window: to_time_delta(flap.within.0),
            settle: to_time_delta(flap.settle.0),
        }
    }

    /// Returns `true` if adding `next` to `transitions` reaches the flapping limit.
    pub fn is_flapping(self, transitions: &[Transition], next: Transition) -> bool {
        self.changes > 0 && self.count_in_window(transitions, next) + 1 >= self.changes as usize
    }

    /// Counts the transitions of the same kind as `next` in the window that precedes it.
    pub fn count_in_window(self, transitions: &[Transition], next: Transition) -> usize {
        let is_relevant = |transition: &&Transition| {
            transition.is_outage == next.is_outage
                && transition.downtime.is_none()
                && (TimeDelta::ZERO..=self.window).contains(&(next.at - transition.at))
        };
        transitions.iter().filter(is_relevant).count()
    }
}

/// Clears `is_outage` on the transitions at or after `since`, because nobody was notified of them.
pub fn mark_unnotified(transitions: &[Transition], since: Timestamp) -> Vec<Transition> {
    let downgrade = |transition: &Transition| Transition {
        is_outage: transition.is_outage && transition.at < since,
        ..*transition
    };
    transitions.iter().map(downgrade).collect()
}

/// Appends a transition, dropping the oldest if the list is full.
pub fn append_transition(transitions: &[Transition], next: Transition) -> Vec<Transition> {
    let (short_outages, state_changes): (Vec<&Transition>, Vec<&Transition>) =
        transitions.iter().partition(|entry| entry.downtime.is_some());
    let first_kept = state_changes.len().saturating_sub(MAX_TRANSITIONS - 1);
    let kept = short_outages.into_iter().chain(state_changes.into_iter().skip(first_kept));
    kept.copied().chain([next]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::{ms, ts};

    fn transitions_at(times: &[Timestamp]) -> Vec<Transition> {
        times.iter().map(|at| Transition::new(*at, true)).collect()
    }

    #[test]
    fn fourth_transition_in_window_is_flapping() {
        let rule = FlapRule { changes: 4, window: ms(1_000), settle: ms(0) };
        let is_flapping = |times: &[Timestamp], now| {
            rule.is_flapping(&transitions_at(times), Transition::new(now, true))
        };
        assert!(!is_flapping(&[ts(100), ts(200)], ts(300)));
        assert!(is_flapping(&[ts(100), ts(200), ts(300)], ts(400)));
        assert!(is_flapping(&[ts(100), ts(200), ts(300)], ts(1_100)));
        assert!(!is_flapping(&[ts(100), ts(200), ts(300)], ts(1_101)));
        let disabled_rule = FlapRule { changes: 0, ..rule };
        assert!(
            !disabled_rule.is_flapping(&transitions_at(&[ts(1); 30]), Transition::new(ts(2), true))
        );
    }

    #[test]
    fn flap_detection_counts_warnings_and_outages_separately() {
        let rule = FlapRule { changes: 4, window: ms(1_000), settle: ms(0) };
        let mut transitions = transitions_at(&[ts(100), ts(200), ts(300)]);
        transitions[0].is_outage = false;
        assert!(!rule.is_flapping(&transitions, Transition::new(ts(400), true)));
        assert!(
            !rule.is_flapping(&transitions, Transition::new(ts(400), false)),
            "a warning, then an outage"
        );
        assert!(
            rule.is_flapping(
                &mark_unnotified(&transitions, ts(0)),
                Transition::new(ts(400), false)
            )
        );
    }

    #[test]
    fn flap_history_drops_oldest_transitions_when_full() {
        let transitions = (0..100).fold(Vec::new(), |transitions, at| {
            append_transition(&transitions, Transition::new(ts(at), true))
        });
        assert_eq!(transitions, transitions_at(&(68..100).map(ts).collect::<Vec<_>>()));
    }
}
