//! Tracks which version of its assignments an agent has been sent, and when to resend it.
//!
//! An agent doesn't respond if it fails to store its assignments, so they are resent until it
//! accepts them.

use crate::limits::ASSIGNMENTS_RESEND_BACKOFF;
use std::time::{Duration, Instant};

/// How long to wait between updates to an agent's assignments, per kilobyte of the previous update.
/// The delay grows with size because the agent reads and stores its full list each time.
const DELAY_PER_KILOBYTE: Duration = Duration::from_micros(250);

/// The delivery state of a session's assignment sets.
#[derive(Debug)]
pub(super) struct AssignmentDelivery {
    /// Version of the assignments that the agent is currently running.
    pub(super) accepted_version: i64,
    /// Highest version that the agent already has or has been sent.
    pub(super) sent_version: i64,
    /// The next resend deadline and the current backoff delay.
    next_resend: Option<(Instant, Duration)>,
    /// The earliest time at which the next assignment update may be sent.
    not_before: Option<Instant>,
    /// Whether newer assignments are waiting to be sent at `not_before`.
    is_postponed: bool,
}

impl AssignmentDelivery {
    pub(super) fn new(accepted_version: i64) -> Self {
        Self {
            accepted_version,
            sent_version: accepted_version,
            next_resend: None,
            not_before: None,
            is_postponed: false,
        }
    }

    /// Returns `true` if this version of the assignments should be sent now. A new version that
    /// arrives too soon after the last is postponed.
    pub(super) fn handle_announced(&mut self, version: i64, now: Instant) -> bool {
        let is_early = self.not_before.is_some_and(|earliest| now < earliest);
        self.is_postponed = version > self.sent_version && is_early;
        version > self.sent_version && !is_early
    }

    pub(super) fn handle_sent(&mut self, version: i64, bytes: usize, now: Instant) {
        let kilobytes = u32::try_from(bytes / 1_000).unwrap_or(u32::MAX);
        self.not_before = Some(now + DELAY_PER_KILOBYTE * kilobytes);
        self.is_postponed = false;
        let previous_resend = self.next_resend.filter(|_| version == self.sent_version);
        let backoff = previous_resend.map_or(ASSIGNMENTS_RESEND_BACKOFF.0, |(_, backoff)| {
            (2 * backoff).min(ASSIGNMENTS_RESEND_BACKOFF.1)
        });
        (self.sent_version, self.next_resend) = (version, Some((now + backoff, backoff)));
    }

    /// Records that the agent accepted `version`. Returns `false` if that version hasn't been sent.
    pub(super) fn handle_accepted(&mut self, version: i64) -> bool {
        if version > self.sent_version {
            return false;
        }
        self.accepted_version = self.accepted_version.max(version);
        if version == self.sent_version {
            self.next_resend = None;
        }
        true
    }

    /// Cancels any pending send, because there are no longer any new assignments to deliver.
    pub(super) fn cancel_pending(&mut self) {
        self.next_resend = None;
        self.is_postponed = false;
    }

    fn due_at(&self) -> Option<Instant> {
        if self.is_postponed {
            self.not_before
        } else {
            self.not_before.max(Some(self.next_resend?.0))
        }
    }

    /// Waits until the assignments are due to be sent or resent.
    pub(super) async fn wait_until_due(&self) {
        match self.due_at() {
            Some(deadline) => tokio::time::sleep_until(deadline.into()).await,
            None => std::future::pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_assignment_update_delays_next_update() {
        let mut delivery = AssignmentDelivery::new(0);
        let now = hyperverge_control_base::clock::monotonic();
        assert!(delivery.handle_announced(1, now));
        delivery.handle_sent(1, 8_000_000, now);
        assert!(!delivery.handle_announced(2, now));
        assert!(delivery.handle_accepted(1));
        assert_eq!(delivery.due_at(), Some(now + Duration::from_secs(2)));
        delivery.handle_sent(2, 900, now);
        assert!(delivery.handle_accepted(2));
        assert_eq!(delivery.due_at(), None);
        assert!(delivery.handle_announced(3, now));
    }
}
