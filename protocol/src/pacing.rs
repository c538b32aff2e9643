//! A token bucket per host, which limits how quickly unscheduled checks start.
//!
//! One token covers one request from each of a monitor's regions. Callers delay a check until its
//! turn rather than rejecting it. Times are in milliseconds on the control plane's clock.

use crate::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The default time between two turns on one host.
pub const SPACING_MS: i64 = 500;
/// The number of turns that an idle host gets at once, at the default spacing.
const BURST: i64 = 5;

/// Returns the number of tokens that one check takes. A flow sends a request for each step.
pub fn check_cost(spec: &MonitorSpec) -> i64 {
    i64::try_from(spec.flow.steps.len()).unwrap_or(1).max(1)
}

/// Returns the time between turns that fits `count` turns into `window_ms`. It is never longer than
/// the default.
pub fn spacing_to_fit(count: usize, window_ms: i64) -> i64 {
    let count = i64::try_from(count).unwrap_or(i64::MAX);
    window_ms.checked_div(count).map_or(SPACING_MS, |spacing| spacing.clamp(0, SPACING_MS))
}

/// The token buckets for one source of unscheduled checks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pacer {
    now_ms: i64,
    /// When each host's bucket will be full again. Full buckets are omitted.
    full_at_ms: BTreeMap<String, i64>,
}

impl Pacer {
    /// Refills the buckets up to `now_ms`. A clock that moves backwards doesn't lengthen any wait.
    pub fn advance_to(&mut self, now_ms: i64) {
        let step_back_ms = self.now_ms.saturating_sub(now_ms).max(0);
        self.now_ms = now_ms;
        self.full_at_ms.retain(|_, full_at_ms| {
            *full_at_ms = full_at_ms.saturating_sub(step_back_ms);
            *full_at_ms > now_ms
        });
    }

    /// Returns the earliest time at which another check of `host` may start.
    pub fn next_turn_ms(&self, host: &str) -> i64 {
        let full_at_ms = self.full_at_ms(host).unwrap_or(self.now_ms);
        full_at_ms.saturating_sub((BURST - 1) * SPACING_MS).max(self.now_ms)
    }

    /// Returns when the host's bucket will be full again, if any turn was taken from it.
    pub fn full_at_ms(&self, host: &str) -> Option<i64> {
        self.full_at_ms.get(host).copied()
    }

    /// Reserves a turn for a check that starts at `start_ms`.
    pub fn reserve(&mut self, host: &str, start_ms: i64, spacing_ms: i64) {
        let full_at_ms = self.full_at_ms.entry(host.to_owned()).or_insert(start_ms);
        *full_at_ms = start_ms.max(*full_at_ms).saturating_add(spacing_ms);
    }

    /// Takes a turn and returns `true` if a check of `host` may start now.
    pub fn try_start(&mut self, host: &str, spacing_ms: i64) -> bool {
        let may_start = self.next_turn_ms(host) <= self.now_ms;
        if may_start {
            self.reserve(host, self.now_ms, spacing_ms);
        }
        may_start
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn start_all(pacer: &mut Pacer, host: &str, now_ms: i64) -> usize {
        pacer.advance_to(now_ms);
        (0..100).filter(|_| pacer.try_start(host, SPACING_MS)).count()
    }

    #[test]
    fn host_gets_burst_of_five_and_then_two_turns_per_second() {
        let mut pacer = Pacer::default();
        let counts = [0, 499, 1_000, 60_000].map(|now_ms| start_all(&mut pacer, "a", now_ms));
        assert_eq!(counts, [5, 0, 2, 5]);
        assert_eq!(start_all(&mut pacer, "b", 60_000), 5);
    }

    #[test]
    fn backward_clock_step_does_not_lengthen_wait() {
        let mut pacer = Pacer::default();
        let counts = [3_600_000, 0, 500].map(|now_ms| start_all(&mut pacer, "a", now_ms));
        assert_eq!(counts, [5, 0, 1]);
    }
}
