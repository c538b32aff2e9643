//! Tracks which assignment set a session has sent, and when to resend it.
//!
//! An agent doesn't respond if it fails to store a set, so each set is resent until it is accepted.

use crate::limits::SET_RESEND;
use std::time::{Duration, Instant};

/// Delay before sending another set, per kilobyte of the previous set, because the agent reads and
/// stores each set in full.
const PAUSE_PER_KILOBYTE: Duration = Duration::from_micros(250);

/// The delivery state of a session's assignment sets.
#[derive(Debug)]
pub(super) struct SetDelivery {
    /// Version of the set that the agent is currently running.
    pub(super) held: i64,
    /// Highest version that the agent already has or has been sent.
    pub(super) sent: i64,
    /// The next resend deadline and the current backoff delay.
    resend: Option<(Instant, Duration)>,
    /// The earliest time at which the next set may be sent.
    earliest: Option<Instant>,
    /// Whether a newer set is waiting to be sent at `not_before`.
    is_postponed: bool,
}

impl SetDelivery {
    pub(super) fn new(held: i64) -> Self {
        Self { held, sent: held, resend: None, earliest: None, is_postponed: false }
    }

    /// Returns `true` if the announced set should be sent now. A new set that can't be sent yet is
    /// postponed.
    pub(super) fn handle_announced(&mut self, version: i64, now: Instant) -> bool {
        let is_early = self.earliest.is_some_and(|earliest| now < earliest);
        self.is_postponed = version > self.sent && is_early;
        version > self.sent && !is_early
    }

    pub(super) fn handle_sent(&mut self, version: i64, bytes: usize, now: Instant) {
        let kilobytes = u32::try_from(bytes / 1_000).unwrap_or(u32::MAX);
        self.earliest = Some(now + PAUSE_PER_KILOBYTE * kilobytes);
        self.is_postponed = false;
        let again = self.resend.filter(|_| version == self.sent);
        let pause = again.map_or(SET_RESEND.0, |(_, pause)| (2 * pause).min(SET_RESEND.1));
        (self.sent, self.resend) = (version, Some((now + pause, pause)));
    }

    /// Records that the agent accepted `version`. Returns `false` if that version hasn't been sent.
    pub(super) fn handle_accepted(&mut self, version: i64) -> bool {
        if version > self.sent {
            return false;
        }
        self.held = self.held.max(version);
        if version == self.sent {
            self.resend = None;
        }
        true
    }

    /// Cancels any pending send, because there is no longer a set to deliver.
    pub(super) fn handle_gone(&mut self) {
        self.resend = None;
        self.is_postponed = false;
    }

    fn due_at(&self) -> Option<Instant> {
        if self.is_postponed { self.earliest } else { self.earliest.max(Some(self.resend?.0)) }
    }

    /// Waits until a set is due to be sent or resent.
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
