//! Exponential backoff after failed sign-in attempts.

use std::time::{Duration, Instant};

const INITIAL_DELAY: Duration = Duration::from_secs(1);
const MAX_DELAY: Duration = Duration::from_secs(15 * 60);
/// The backoff resets after this long without a failure.
const RESET_AFTER: Duration = Duration::from_secs(60 * 60);

/// Tracks consecutive failures and the resulting delay.
#[derive(Debug, Clone, Copy)]
pub(super) struct Backoff {
    failures: u32,
    last_failure: Instant,
}

impl Backoff {
    pub(super) fn new(now: Instant) -> Self {
        Self { failures: 0, last_failure: now }
    }

    pub(super) fn last_failure(&self) -> Instant {
        self.last_failure
    }

    /// Returns the time until the next attempt is allowed.
    pub(super) fn remaining(&self, now: Instant) -> Duration {
        let doublings = self.failures.saturating_sub(1).min(16);
        let wait = (INITIAL_DELAY * 2u32.saturating_pow(doublings)).min(MAX_DELAY);
        (self.last_failure + wait).saturating_duration_since(now)
    }

    pub(super) fn add_failure(&mut self, now: Instant) {
        if now.duration_since(self.last_failure) > RESET_AFTER {
            self.failures = 0;
        }
        *self = Self { failures: self.failures + 1, last_failure: now };
    }

    pub(super) fn restart(&mut self, now: Instant) {
        self.last_failure = now;
    }

    /// Undoes one failure. Returns `true` if no failures remain.
    pub(super) fn undo_failure(&mut self) -> bool {
        self.failures = self.failures.saturating_sub(1);
        self.failures == 0
    }
}
