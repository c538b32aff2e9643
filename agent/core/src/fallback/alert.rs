//! One receiver's alert, from the first attempt to open it until it is closed.

use super::{SendError, SendErrorKind};
use crate::limits::{
    FALLBACK_COMMIT_WAIT_MS, FALLBACK_FIRST_RETRY_MS, FALLBACK_MAX_RETRY_MS,
    FALLBACK_PROOF_LIFETIME_MS, FALLBACK_REJECTED_RETRY_MS, FALLBACK_UPDATE_INTERVAL_MS,
};
use hyperverge_protocol::fallback::MessageKind;
use hyperverge_protocol::wire::FallbackMessage;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use uuid::Uuid;

/// What a message says, in enough detail to decide whether another message is needed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Content {
    /// A hash of the IDs of the failing monitors.
    pub(super) failing_hash: Uuid,
    pub(super) failing_count: usize,
    /// Number of failing monitors that haven't reached `fail_after`.
    pub(super) unconfirmed_count: usize,
    /// When the latest of the failures started, in control plane time.
    pub(super) latest_start_ms: i64,
    pub(super) is_expiring: bool,
}

/// A message that the receiver hasn't accepted yet.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Pending {
    pub(super) kind: MessageKind,
    pub(super) content: Content,
    pub(super) message: FallbackMessage,
    /// Whether the message opens a new alert at the receiver, and closes the previous one.
    #[serde(default)]
    pub(super) is_replacement: bool,
    /// Whether only connection tests have been attempted.
    #[serde(default)]
    pub(super) is_unsent: bool,
}

/// Times are on the steady clock.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Alert {
    /// The first deduplication key.
    pub(super) id: Uuid,
    pub(super) since_ms: i64,
    /// Whether the control plane has come back, so that only the closing message remains.
    pub(super) is_closing: bool,
    pub(super) pending: Option<Pending>,
    pub(super) failed_attempts: u32,
    /// Number of attempts that reached the receiver, or may have.
    possible_deliveries: u32,
    delivered: Option<Content>,
    delivered_ms: i64,
    has_named_failure: bool,
    uses_second_key: bool,
    /// Whether a replacement was attempted, so that both keys need closing.
    pub(super) may_be_replaced: bool,
    #[serde(skip)]
    rejection_count: u32,
    /// The period in which a message may be sent without another connection test.
    #[serde(skip)]
    send_window_ms: Option<Range<i64>>,
    #[serde(skip)]
    pub(super) is_sending: bool,
    #[serde(skip)]
    retry_ms: Option<i64>,
}

impl Alert {
    pub(super) fn new(id: Uuid, since_ms: i64) -> Self {
        Self { id, since_ms, ..Self::default() }
    }

    /// Corrects saved times that are in the future, because the clock was set back.
    pub(super) fn clamp_times(&mut self, now_ms: i64) {
        self.since_ms = self.since_ms.min(now_ms);
        self.delivered_ms = self.delivered_ms.min(now_ms);
    }

    pub(super) fn may_be_open(&self) -> bool {
        self.possible_deliveries > 0
    }

    pub(super) fn can_send(&self, now_ms: i64) -> bool {
        !self.is_sending
            && !self.is_awaiting_commit(now_ms)
            && self.retry_ms.is_none_or(|retry_ms| retry_ms <= now_ms)
    }

    pub(super) fn is_awaiting_commit(&self, now_ms: i64) -> bool {
        !self.is_closing && self.send_window_ms.as_ref().is_some_and(|window| now_ms < window.start)
    }

    pub(super) fn needs_connection_test(&self, now_ms: i64) -> bool {
        !self.is_closing && self.send_window_ms.as_ref().is_none_or(|window| window.end <= now_ms)
    }

    /// Returns the current and the spare deduplication key. Replacements alternate between two
    /// keys, so that closing both leaves nothing open even if a request was lost.
    pub(super) fn keys(&self) -> [String; 2] {
        let first = self.id.to_string();
        let second = format!("{first}-again");
        if self.uses_second_key { [second, first] } else { [first, second] }
    }

    /// Returns `true` if `content` must page somebody who has acknowledged the last message.
    pub(super) fn has_worsened(&self, content: Content) -> bool {
        self.delivered.is_some_and(|delivered| {
            content.failing_count > delivered.failing_count
                || content.latest_start_ms > delivered.latest_start_ms
                || (content.is_expiring && !delivered.is_expiring)
        })
    }

    /// Returns the kind of message that is due, given what a message would say now.
    pub(super) fn due_message(&self, content: Content, now_ms: i64) -> Option<MessageKind> {
        match self.delivered {
            _ if self.is_closing => Some(MessageKind::Closed),
            None => Some(MessageKind::Opened),
            Some(delivered) if content.is_expiring && !delivered.is_expiring => {
                Some(MessageKind::Expiring)
            }
            Some(delivered) => {
                let has_changed = delivered.failing_hash != content.failing_hash
                    || delivered.unconfirmed_count != content.unconfirmed_count;
                let is_first_failure = content.failing_count > 0 && !self.has_named_failure;
                let is_allowed =
                    is_first_failure || now_ms - self.delivered_ms >= FALLBACK_UPDATE_INTERVAL_MS;
                (has_changed && is_allowed).then_some(MessageKind::Updated)
            }
        }
    }

    /// Starts closing the alert, and returns the message that is no longer worth retrying.
    pub(super) fn start_closing(&mut self) -> Option<Pending> {
        self.failed_attempts = 0;
        self.retry_ms = None;
        self.pending.take()
    }

    /// Reopens an alert whose closing message wasn't delivered before the next outage.
    pub(super) fn reopen(&mut self, since_ms: i64) {
        *self = Self {
            possible_deliveries: self.possible_deliveries,
            uses_second_key: self.uses_second_key,
            may_be_replaced: self.may_be_replaced,
            ..Self::new(self.id, since_ms)
        };
    }

    pub(super) fn handle_connected(&mut self, now_ms: i64) {
        self.is_sending = false;
        self.pending.take_if(|pending| pending.is_unsent);
        let send_ms = now_ms + FALLBACK_COMMIT_WAIT_MS;
        self.send_window_ms = Some(send_ms..send_ms + FALLBACK_PROOF_LIFETIME_MS);
    }

    pub(super) fn handle_attempt(&mut self, pending: Pending) {
        self.may_be_replaced |= pending.is_replacement;
        self.pending = Some(pending);
        self.is_sending = true;
        self.possible_deliveries = self.possible_deliveries.saturating_add(1);
    }

    /// Returns the message that the receiver accepted.
    pub(super) fn handle_accepted(&mut self, now_ms: i64) -> Option<Pending> {
        self.is_sending = false;
        self.failed_attempts = 0;
        let mut pending = self.pending.take()?;
        pending.message.error = None;
        self.rejection_count = 0;
        self.has_named_failure |= pending.content.failing_count > 0;
        self.uses_second_key ^= pending.is_replacement;
        self.delivered = Some(pending.content);
        self.delivered_ms = now_ms;
        Some(pending)
    }

    pub(super) fn handle_failed(&mut self, error: SendError, now_ms: i64) {
        if !error.may_have_arrived {
            self.possible_deliveries = self.possible_deliveries.saturating_sub(1);
        }
        self.schedule_retry(error, now_ms);
    }

    pub(super) fn schedule_retry(&mut self, error: SendError, now_ms: i64) {
        let backoff = |first_ms: i64, count| first_ms.saturating_mul(2_i64.saturating_pow(count));
        let delay_ms = if error.kind == SendErrorKind::Rejected {
            self.rejection_count += 1;
            backoff(FALLBACK_REJECTED_RETRY_MS, self.rejection_count - 1)
        } else {
            backoff(FALLBACK_FIRST_RETRY_MS, self.failed_attempts)
                .min(FALLBACK_MAX_RETRY_MS)
                .max(error.retry_after_ms.min(FALLBACK_UPDATE_INTERVAL_MS))
        };
        self.retry_ms = Some(now_ms.saturating_add(delay_ms));
        // A response proves the network for a retry that follows soon.
        self.send_window_ms = (error.kind == SendErrorKind::Temporary)
            .then(|| now_ms..now_ms + delay_ms + FALLBACK_PROOF_LIFETIME_MS);

        self.is_sending = false;
        self.failed_attempts = self.failed_attempts.saturating_add(1);
        if let Some(pending) = &mut self.pending {
            pending.message.error = Some(error.message);
        }
    }
}
