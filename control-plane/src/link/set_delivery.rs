//! Which set a session has sent, and when it is sent again.
//!
//! An agent that cannot store a set says nothing. So a set is repeated until it is accepted.

use crate::limits::SET_RESEND;
use std::time::{Duration, Instant};

/// The sets of one session.
#[derive(Debug)]
pub(super) struct SetDelivery {
    /// The set that the agent works from.
    pub(super) held: i64,
    /// The newest set that it holds or was sent.
    pub(super) sent: i64,
    /// When that is sent again, and after what pause.
    resend: Option<(Instant, Duration)>,
}

impl SetDelivery {
    pub(super) fn new(held: i64) -> Self {
        Self { held, sent: held, resend: None }
    }

    pub(super) fn handle_sent(&mut self, version: i64, now: Instant) {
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
        self.resend = None;
    }

    /// Ends when the set is due again.
    pub(super) async fn due(&self) {
        match self.resend {
            Some((at, _)) => tokio::time::sleep_until(at.into()).await,
            None => std::future::pending().await,
        }
    }
}
