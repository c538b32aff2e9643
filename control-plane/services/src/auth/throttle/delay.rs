//! Exponential backoff after failed sign-in attempts.

use std::time::{Duration, Instant};

const FIRST: Duration = Duration::from_secs(1);
const LONGEST: Duration = Duration::from_secs(15 * 60);
/// The backoff resets after this long without a failure.
const FORGET_AFTER: Duration = Duration::from_secs(60 * 60);

/// Tracks consecutive failures and the resulting delay.
#[derive(Debug, Clone, Copy)]
pub(super) struct Delay {
    failures: u32,
    last: Instant,
}

impl Delay {
    pub(super) fn none(now: Instant) -> Self {
        Self { failures: 0, last: now }
    }

    pub(super) fn touched(&self) -> Instant {
        self.last
    }

    /// Returns the time until the next attempt is allowed.
    pub(super) fn left(&self, now: Instant) -> Duration {
        let doublings = self.failures.saturating_sub(1).min(16);
        let wait = (FIRST * 2u32.saturating_pow(doublings)).min(LONGEST);
        (self.last + wait).saturating_duration_since(now)
    }

    pub(super) fn add_failure(&mut self, now: Instant) {
        if now.duration_since(self.last) > FORGET_AFTER {
            self.failures = 0;
        }
        *self = Self { failures: self.failures + 1, last: now };
    }

    pub(super) fn restart(&mut self, now: Instant) {
        self.last = now;
    }

    /// Undoes one failure. Returns `true` if no failures remain.
    pub(super) fn take_failure_back(&mut self) -> bool {
        self.failures = self.failures.saturating_sub(1);
        self.failures == 0
    }
}
