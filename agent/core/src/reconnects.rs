//! Tracks consecutive connection failures for reconnect backoff.

use crate::limits::SESSION_STABLE_MS;

/// Reconnect backoff state. All times are from the boot clock.
#[derive(Debug, Default)]
pub struct ReconnectBackoff {
    failures: u32,
    established_at_ms: Option<i64>,
}

impl ReconnectBackoff {
    pub fn handle_established(&mut self, now_ms: i64) {
        self.established_at_ms = Some(now_ms);
    }

    /// Resets the backoff, because an acknowledged batch proves that the session worked, however
    /// briefly.
    pub fn handle_acknowledged(&mut self) {
        self.failures = 0;
    }

    /// Records the end of a session, and resets the backoff if the session was stable.
    pub fn handle_disconnected(&mut self, now_ms: i64) {
        if self.established_at_ms.take().is_some_and(|since| now_ms - since >= SESSION_STABLE_MS) {
            self.failures = 0;
        }
    }

    /// Returns the zero-based attempt number for computing the backoff delay, and increments it.
    pub fn next_attempt(&mut self) -> u32 {
        let attempt = self.failures;
        self.failures = attempt.saturating_add(1);
        attempt
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn attempt_after_session(
        backoff: &mut ReconnectBackoff,
        length_ms: i64,
        was_acknowledged: bool,
    ) -> u32 {
        backoff.handle_established(0);
        if was_acknowledged {
            backoff.handle_acknowledged();
        }
        backoff.handle_disconnected(length_ms);
        backoff.next_attempt()
    }

    #[test]
    fn backoff_grows_only_after_short_unacknowledged_sessions() {
        let mut backoff = ReconnectBackoff::default();
        let sessions = [(1, false), (1, false), (1, true), (1, false), (SESSION_STABLE_MS, false)];
        let attempts = sessions.map(|(ms, was_acknowledged)| {
            attempt_after_session(&mut backoff, ms, was_acknowledged)
        });
        assert_eq!(attempts, [0, 1, 0, 1, 0]);
    }
}
