//! Tracks consecutive connection failures for reconnect backoff.

use crate::limits::SESSION_STABLE_MS;

/// Reconnect backoff state. All times are from the boot clock.
#[derive(Debug, Default)]
pub struct Reconnects {
    failures: u32,
    established_ms: Option<i64>,
}

impl Reconnects {
    pub fn handle_established(&mut self, now_ms: i64) {
        self.established_ms = Some(now_ms);
    }

    /// Resets the backoff, because an acknowledged batch proves that the session worked, however
    /// briefly.
    pub fn handle_acknowledged(&mut self) {
        self.failures = 0;
    }

    /// Records the end of a session, and resets the backoff if the session was stable.
    pub fn handle_disconnected(&mut self, now_ms: i64) {
        if self.established_ms.take().is_some_and(|since| now_ms - since >= SESSION_STABLE_MS) {
            self.failures = 0;
        }
    }

    /// Returns the zero-based attempt number for computing the backoff delay, and increments it.
    pub fn next_wait(&mut self) -> u32 {
        let number = self.failures;
        self.failures = number.saturating_add(1);
        number
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wait_after_session(reconnects: &mut Reconnects, length_ms: i64, stores: bool) -> u32 {
        reconnects.handle_established(0);
        if stores {
            reconnects.handle_acknowledged();
        }
        reconnects.handle_disconnected(length_ms);
        reconnects.next_wait()
    }

    #[test]
    fn only_short_sessions_without_results_lengthen_the_wait() {
        let mut reconnects = Reconnects::default();
        let sessions = [(1, false), (1, false), (1, true), (1, false), (SESSION_STABLE_MS, false)];
        let waits = sessions.map(|(ms, stores)| wait_after_session(&mut reconnects, ms, stores));
        assert_eq!(waits, [0, 1, 0, 1, 0]);
    }
}
