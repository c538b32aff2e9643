//! Which set a session has sent, and when it is sent again.
//!
//! An agent that cannot store a set says nothing. So a set is repeated until it is accepted.

use crate::limits::SET_RESEND;
use std::time::{Duration, Instant};

/// The agent reads and stores each set whole. The next one waits this long for each kilobyte.
const PAUSE_PER_KILOBYTE: Duration = Duration::from_micros(250);

/// The sets of one session.
#[derive(Debug)]
pub(super) struct SetDelivery {
    /// The set that the agent works from.
    pub(super) held: i64,
    /// The newest set that it holds or was sent.
    pub(super) sent: i64,
    /// When that is sent again, and after what pause.
    resend: Option<(Instant, Duration)>,
    /// When the next set may be sent.
    earliest: Option<Instant>,
    /// A newer set waits for that time.
    is_postponed: bool,
}

impl SetDelivery {
    pub(super) fn new(held: i64) -> Self {
        Self { held, sent: held, resend: None, earliest: None, is_postponed: false }
    }

    /// Returns whether to send the set now. Otherwise a newer set becomes due later.
    pub(super) fn handle_announced(&mut self, version: i64, now: Instant) -> bool {
        let is_early = self.earliest.is_some_and(|earliest| now < earliest);
        self.is_postponed = version > self.sent && is_early;
        version > self.sent && !is_early
    }

    pub(super) fn handle_sent(&mut self, version: i64, bytes: usize, now: Instant) {
        let kilobytes = u32::try_from(bytes / 1_000).unwrap_or(u32::MAX);
        (self.earliest, self.is_postponed) = (Some(now + PAUSE_PER_KILOBYTE * kilobytes), false);
        let again = self.resend.filter(|_| version == self.sent);
        let pause = again.map_or(SET_RESEND.0, |(_, pause)| (2 * pause).min(SET_RESEND.1));
        (self.sent, self.resend) = (version, Some((now + pause, pause)));
    }

    /// Returns false if no such set was sent.
    pub(super) fn handle_accepted(&mut self, version: i64) -> bool {
        if version > self.sent {
            return false;
        }
        self.held = self.held.max(version);
        self.resend.take_if(|_| version == self.sent);
        true
    }

    /// There is no set to send any more.
    pub(super) fn handle_gone(&mut self) {
        (self.resend, self.is_postponed) = (None, false);
    }

    fn due_at(&self) -> Option<Instant> {
        if self.is_postponed { self.earliest } else { self.earliest.max(Some(self.resend?.0)) }
    }

    /// Ends when the set is due again.
    pub(super) async fn due(&self) {
        match self.due_at() {
            Some(at) => tokio::time::sleep_until(at.into()).await,
            None => std::future::pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn set_after_a_large_one_waits_and_is_not_forgotten() {
        let (mut sets, now) = (SetDelivery::new(0), hyperverge_control_base::clock::monotonic());
        assert!(sets.handle_announced(1, now));
        sets.handle_sent(1, 8_000_000, now);
        assert!(!sets.handle_announced(2, now));
        assert!(sets.handle_accepted(1));
        assert_eq!(sets.due_at(), Some(now + Duration::from_secs(2)));
        sets.handle_sent(2, 900, now);
        assert!(sets.handle_accepted(2));
        assert_eq!(sets.due_at(), None);
        assert!(sets.handle_announced(3, now));
    }
}
