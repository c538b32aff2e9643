//! The state machine for fallback alerts, which the agent sends while the control plane is down.
//!
//! The control plane counts as working only while it commits results. An idle agent also notices a
//! lost database, because it sends an empty batch every ten seconds.
//!
//! An agent that has lost its own network sees the same symptoms. Before it alerts, it therefore
//! connects to the receiver without sending, and then gives the control plane a last chance.
//!
//! Call [`Fallback::handle_timeout`] about once a second. Then save the result of
//! [`Fallback::poll_save`] before sending anything from [`Fallback::poll_delivery`], so that a
//! message that a crash interrupts is retried with the same ID.
//!
//! Timers use a *steady clock*, which starts at control plane time and advances with the boot
//! clock. It never jumps, and its saved values remain meaningful after a reboot.

mod alert;
mod deliveries;
mod monitors;
mod reports;
#[cfg(test)]
mod tests;
mod text;

use crate::limits::FALLBACK_SAVE_AFTER_MS;
use crate::schedule::Now;
use alert::{Alert, Content};
use hyperverge_protocol::fallback::MessageKind;
use hyperverge_protocol::wire::{
    FallbackMessage, FallbackPlan, FallbackReceiver, RequestTemplate, ResultRow,
};
use monitors::{Failure, Monitors};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;
use uuid::Uuid;

/// One attempt to send a message. Pass its result to [`Fallback::handle_sent`].
pub struct Delivery {
    pub receiver: Arc<FallbackReceiver>,
    pub kind: MessageKind,
    pub message: FallbackMessage,
    /// The requests to sign and send, in order.
    pub requests: Vec<RequestTemplate>,
    /// Whether to only connect to the server of the first request, without sending anything.
    pub is_connection_test: bool,
    content: Content,
}

/// Determines how a failed message is retried.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SendErrorKind {
    /// There was no response, so the agent's own network may be down.
    #[default]
    Connection,
    /// The receiver reported an error that may be temporary.
    Temporary,
    /// The receiver is unlikely to accept the same request later.
    Rejected,
}

impl SendErrorKind {
    /// Classifies an unsuccessful response by its HTTP status.
    pub fn from_status(status: u16) -> Self {
        let is_rejected = (300..500).contains(&status) && !matches!(status, 408 | 429);
        if is_rejected { Self::Rejected } else { Self::Temporary }
    }
}

/// The reason that a receiver didn't accept a message.
#[derive(Debug, Clone, Default, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct SendError {
    pub kind: SendErrorKind,
    /// Must not contain the URL or the response, which may include credentials.
    pub message: String,
    /// Whether the receiver may have acted on the message anyway, for example after a timeout.
    pub may_have_arrived: bool,
    /// The delay that the receiver requested, or 0.
    pub retry_after_ms: i64,
}

/// The state that survives a restart. Contains no credentials.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SavedState {
    /// When the control plane last worked, on the steady clock. `None` while it is working.
    down_since_ms: Option<i64>,
    /// Keyed by `receiver_key`.
    alerts: BTreeMap<String, Alert>,
    /// Keyed by monitor ID. Only saved while the control plane is down.
    failures: BTreeMap<Uuid, Failure>,
    unreported: VecDeque<FallbackMessage>,
}

/// Decides which fallback messages to send. See the module documentation.
#[derive(Default)]
pub struct Fallback {
    /// The plan, without its receivers and monitors.
    plan: FallbackPlan,
    /// Keyed by `receiver_key`.
    receivers: BTreeMap<String, Arc<FallbackReceiver>>,
    /// Receivers that are no longer in the plan, but whose alerts must still be closed.
    removed_receivers: BTreeMap<String, Arc<FallbackReceiver>>,
    monitors: Monitors,
    state: SavedState,
    is_dirty: bool,
    seed: Uuid,
    /// The steady clock minus the boot clock.
    steady_offset_ms: i64,
    last_commit_ms: i64,
    expires_boot_ms: Option<i64>,
    /// When the next report is due, on the boot clock.
    next_report_ms: Option<i64>,
    deliveries: VecDeque<Delivery>,
}

impl Fallback {
    /// Resumes from a saved plan and state. IDs are derived from `seed`, which must be random.
    pub fn new(plan: FallbackPlan, mut state: SavedState, seed: Uuid, now: Now) -> Self {
        let now_ms = now.control_ms;
        let mut monitors = Monitors::default();
        monitors.failures = std::mem::take(&mut state.failures);
        state.alerts.values_mut().for_each(|alert| alert.clamp_times(now_ms));

        let mut fallback = Self {
            monitors,
            seed,
            steady_offset_ms: now_ms - now.boot_ms,
            last_commit_ms: state.down_since_ms.unwrap_or(now_ms).min(now_ms),
            state,
            ..Self::default()
        };
        fallback.handle_plan(plan, now);
        // The tests in a saved plan were sent before the restart.
        fallback.deliveries.clear();
        fallback.state.alerts.retain(|key, _| fallback.receivers.contains_key(key));
        fallback
    }

    /// Returns the version of the current plan, or 0 if there is none.
    pub fn plan_version(&self) -> u64 {
        self.plan.version
    }

    /// Replaces the plan. The caller must have verified its signature and version.
    pub fn handle_plan(&mut self, mut plan: FallbackPlan, now: Now) {
        self.removed_receivers.append(&mut self.receivers);
        for receiver in plan.receivers.drain(..).map(Arc::new) {
            let key = receiver_key(&receiver);
            let previous = self.removed_receivers.remove(&key);
            self.start_tests(&receiver, previous.as_deref(), now);
            self.receivers.insert(key, receiver);
        }
        self.monitors.set_groups(std::mem::take(&mut plan.monitors));
        self.plan = plan;
        self.request_report();
    }

    /// Records the result of a check of the monitor called `name`.
    pub fn handle_result(&mut self, name: &str, row: &ResultRow, now: Now) {
        let has_changed = self.monitors.record(name, row, now.control_ms);
        self.is_dirty |= has_changed && self.state.down_since_ms.is_some();
    }

    /// Records when the agent's assignments expire.
    pub fn handle_assignments(&mut self, expires_boot_ms: i64) {
        self.expires_boot_ms = Some(expires_boot_ms);
    }

    /// Records that the control plane is working, which closes all alerts.
    pub fn handle_committed(&mut self, boot_ms: i64) {
        self.last_commit_ms = self.steady_ms(boot_ms);
        self.is_dirty |= self.state.down_since_ms.take().is_some();
        self.state.alerts.values_mut().for_each(|alert| alert.is_closing = true);
    }

    /// Queues the messages that are due.
    pub fn handle_timeout(&mut self, now: Now) {
        let now_ms = self.steady_ms(now.boot_ms);
        if now_ms - self.last_commit_ms >= FALLBACK_SAVE_AFTER_MS && !self.receivers.is_empty() {
            self.is_dirty |= self.state.down_since_ms.replace(self.last_commit_ms).is_none();
        }
        self.removed_receivers.retain(|key, _| self.state.alerts.contains_key(key));

        let receivers: Vec<_> =
            self.receivers.values().chain(self.removed_receivers.values()).cloned().collect();
        for receiver in &receivers {
            self.open_if_due(receiver, now);
            self.settle_if_closing(receiver);
            let delivery = self.next_delivery(receiver, now);
            self.deliveries.extend(delivery);
        }
    }

    /// Returns `true` if a message is waiting for the control plane's last chance to commit. The
    /// agent should then reconnect without its usual backoff.
    pub fn is_awaiting_commit(&self, boot_ms: i64) -> bool {
        self.state.alerts.values().any(|alert| alert.is_awaiting_commit(self.steady_ms(boot_ms)))
    }

    /// Returns the state to write to disk, if it has changed.
    pub fn poll_save(&mut self) -> Option<SavedState> {
        std::mem::take(&mut self.is_dirty).then(|| {
            let failures = self.state.down_since_ms.map(|_| self.monitors.failures.clone());
            SavedState { failures: failures.unwrap_or_default(), ..self.state.clone() }
        })
    }

    /// Returns the next message to send.
    pub fn poll_delivery(&mut self) -> Option<Delivery> {
        self.deliveries.pop_front()
    }

    fn steady_ms(&self, boot_ms: i64) -> i64 {
        boot_ms + self.steady_offset_ms
    }
}

fn receiver_key(receiver: &FallbackReceiver) -> String {
    format!("{}/{}", receiver.channel_id, receiver.recipient)
}

// These implementations leave out the receivers and requests, which contain credentials.
impl fmt::Debug for Fallback {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Fallback").field("state", &self.state).finish_non_exhaustive()
    }
}

impl fmt::Debug for Delivery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Delivery").field("message", &self.message).finish_non_exhaustive()
    }
}
