//! Opens, updates and closes each receiver's alert, and starts its tests.

use super::alert::{Alert, Content, Pending};
use super::monitors::{Summary, is_within};
use super::text::Wording;
use super::{Delivery, Fallback, SendError, SendErrorKind, receiver_key};
use crate::limits::{FALLBACK_EXPIRY_WARNING_MS, MAX_FALLBACK_CLOSE_ATTEMPTS};
use crate::schedule::Now;
use hyperverge_protocol::fallback::{MAX_REPORTED_MONITORS, MessageKind, Values};
use hyperverge_protocol::wire::{FallbackMessage, FallbackReceiver, RequestTemplate};
use sha2::{Digest, Sha256};
use std::sync::Arc;
use uuid::Uuid;

/// The error of a message until its attempt finishes. It remains if the agent stops before then.
const INTERRUPTED: &str = "the agent stopped before the receiver responded";

impl Fallback {
    /// Handles the result of sending `delivery`.
    pub fn handle_sent(&mut self, delivery: Delivery, result: Result<(), SendError>, now: Now) {
        if delivery.kind == MessageKind::Test {
            let error = result.err().map(|error| error.message);
            return self.enqueue_report(FallbackMessage { error, ..delivery.message });
        }

        let now_ms = self.steady_ms(now.boot_ms);
        let key = receiver_key(&delivery.receiver);
        let Some(alert) = self.state.alerts.get_mut(&key) else { return };
        self.is_dirty = true;
        if delivery.is_connection_test {
            let Err(error) = result else { return alert.handle_connected(now_ms) };
            // Keep the message, so that users learn about a receiver that is never reachable.
            let Delivery { kind, content, message, .. } = delivery;
            alert.pending.get_or_insert(Pending {
                kind,
                content,
                message,
                is_replacement: false,
                is_unsent: true,
            });
            return alert.schedule_retry(error, now_ms);
        }

        let is_closing = delivery.kind == MessageKind::Closed;
        let finished = match result {
            Ok(()) => alert.handle_accepted(now_ms),
            Err(error) => {
                let is_rejected = error.kind == SendErrorKind::Rejected;
                alert.handle_failed(error, now_ms);
                let is_exhausted = is_closing
                    && (is_rejected || alert.failed_attempts >= MAX_FALLBACK_CLOSE_ATTEMPTS);
                if is_exhausted { alert.pending.take() } else { None }
            }
        };

        let Some(finished) = finished else { return };
        if is_closing {
            self.state.alerts.remove(&key);
        }
        self.enqueue_report(finished.message);
    }

    /// Opens the receiver's alert if the control plane has been down for long enough.
    pub(super) fn open_if_due(&mut self, receiver: &FallbackReceiver, now: Now) {
        let since_ms = self.last_commit_ms;
        let due_ms = since_ms + i64::from(receiver.after_ms);
        if self.steady_ms(now.boot_ms) < due_ms {
            return;
        }

        let key = receiver_key(receiver);
        if let Some(alert) = self.state.alerts.get_mut(&key) {
            if alert.is_closing && !alert.is_sending {
                alert.reopen(since_ms);
            }
        } else {
            let id = new_id(&mut self.seed);
            self.state.alerts.insert(key, Alert::new(id, since_ms));
        }
    }

    /// Stops retrying an alert once the control plane is back, and drops the alert if there is
    /// nothing to close.
    pub(super) fn settle_if_closing(&mut self, receiver: &FallbackReceiver) {
        let key = receiver_key(receiver);
        let alert = self.state.alerts.get_mut(&key);
        let Some(alert) = alert.filter(|alert| alert.is_closing && !alert.is_sending) else {
            return;
        };
        let is_outdated =
            alert.pending.as_ref().is_some_and(|pending| pending.kind != MessageKind::Closed);
        let abandoned = if is_outdated { alert.start_closing() } else { None };

        if !alert.may_be_open() || receiver.close.is_none() {
            self.state.alerts.remove(&key);
            self.is_dirty = true;
        }
        if let Some(pending) = abandoned {
            self.enqueue_report(pending.message);
        }
    }

    /// Starts an attempt if the receiver's alert needs a message. Retries describe the current
    /// state, and keep their message ID unless that state has changed.
    pub(super) fn next_delivery(
        &mut self,
        receiver: &Arc<FallbackReceiver>,
        now: Now,
    ) -> Option<Delivery> {
        let now_ms = self.steady_ms(now.boot_ms);
        let alert = self.state.alerts.get_mut(&receiver_key(receiver));
        let alert = alert.filter(|alert| alert.can_send(now_ms))?;

        let summary = self.monitors.summarise(&receiver.channel_id, now.control_ms);
        let remaining_ms =
            self.expires_boot_ms.map(|expires_ms| expires_ms.saturating_sub(now.boot_ms));
        let remaining_ms = remaining_ms.filter(|ms| *ms <= FALLBACK_EXPIRY_WARNING_MS);
        let content = describe_content(&summary, remaining_ms.is_some());
        let kind = alert.due_message(content, now_ms)?;
        let is_left_to_primary =
            !self.plan.is_primary && summary.failing.is_empty() && !alert.may_be_open();
        let is_postponed = is_within(&self.plan.maintenance, now.control_ms)
            && !alert.is_closing
            && !content.is_expiring;
        if is_left_to_primary || is_postponed {
            return None;
        }

        let wording = Wording {
            plan: &self.plan,
            receiver,
            kind,
            summary: &summary,
            since_ms: now.control_ms - (now_ms - alert.since_ms),
            now_ms: now.control_ms,
            expires_ms: remaining_ms.map(|ms| now.control_ms.saturating_add(ms)),
        };
        let retried = alert.pending.as_ref().filter(|pending| {
            pending.kind == kind && (pending.content == content || kind == MessageKind::Closed)
        });
        let message = FallbackMessage {
            id: retried.map_or_else(
                || new_id(&mut self.seed).to_string(),
                |pending| pending.message.id.clone(),
            ),
            alert_id: alert.id.to_string(),
            title: wording.title(),
            text: wording.text(),
            monitor_ids: summary
                .failing
                .keys()
                .take(MAX_REPORTED_MONITORS)
                .map(Uuid::to_string)
                .collect(),
            ..new_message(receiver, kind, now)
        };
        let is_replacement =
            receiver.close_replaced.is_some() && !alert.is_closing && alert.has_worsened(content);
        let pending =
            Pending { kind, content, message: message.clone(), is_replacement, is_unsent: false };
        let requests = build_requests(receiver, alert, &pending, wording.since_ms)?;

        let is_connection_test = alert.needs_connection_test(now_ms);
        if is_connection_test {
            alert.is_sending = true;
        } else {
            alert.handle_attempt(pending);
            self.is_dirty = true;
        }
        Some(Delivery {
            receiver: receiver.clone(),
            kind,
            message,
            requests,
            is_connection_test,
            content,
        })
    }

    /// Starts the receiver's tests that weren't in the `previous` version of the receiver.
    pub(super) fn start_tests(
        &mut self,
        receiver: &Arc<FallbackReceiver>,
        previous: Option<&FallbackReceiver>,
        now: Now,
    ) {
        let previous_tests = previous.map_or(&[][..], |previous| &previous.tests);
        for test in &receiver.tests {
            if previous_tests.iter().any(|previous_test| previous_test.id == test.id) {
                continue;
            }
            let kind = MessageKind::Test;
            let message = FallbackMessage {
                id: new_id(&mut self.seed).to_string(),
                alert_id: test.id.clone(),
                ..new_message(receiver, kind, now)
            };
            // Use the message ID as the deduplication key, because all agents share the test ID.
            let fill_request = |template| fill(template, &message, &message.id, now.control_ms);
            let requests = test.requests.iter().map(fill_request).collect();
            self.deliveries.push_back(Delivery {
                receiver: receiver.clone(),
                kind,
                message,
                requests,
                is_connection_test: false,
                content: Content::default(),
            });
        }
    }
}

fn describe_content(summary: &Summary<'_>, is_expiring: bool) -> Content {
    Content {
        failing_hash: hash_ids(summary.failing.keys()),
        failing_count: summary.failing.len(),
        unconfirmed_count: summary.unconfirmed.len(),
        latest_start_ms: summary
            .failing
            .values()
            .map(|failure| failure.since_ms)
            .max()
            .unwrap_or(0),
        is_expiring,
    }
}

/// Returns the requests for a message, or `None` if the receiver has no template for it.
fn build_requests(
    receiver: &FallbackReceiver,
    alert: &Alert,
    pending: &Pending,
    since_ms: i64,
) -> Option<Vec<RequestTemplate>> {
    let [key, spare_key] = alert.keys();
    let steps = match pending.kind {
        // Open the new alert first, so that the receiver is never left without one.
        _ if pending.is_replacement => {
            vec![(&receiver.open, spare_key), (&receiver.close_replaced, key)]
        }
        MessageKind::Opened => vec![(&receiver.open, key)],
        MessageKind::Updated | MessageKind::Expiring => vec![(&receiver.update, key)],
        MessageKind::Closed if alert.may_be_replaced => {
            vec![(&receiver.close, key), (&receiver.close, spare_key)]
        }
        MessageKind::Closed => vec![(&receiver.close, key)],
        MessageKind::Test => return None,
    };
    steps
        .into_iter()
        .map(|(template, key)| Some(fill(template.as_ref()?, &pending.message, &key, since_ms)))
        .collect()
}

fn new_message(receiver: &FallbackReceiver, kind: MessageKind, now: Now) -> FallbackMessage {
    FallbackMessage {
        channel_id: receiver.channel_id.clone(),
        recipient: receiver.recipient.clone(),
        kind: kind.as_str().to_owned(),
        sent_ms: now.control_ms,
        error: Some(INTERRUPTED.to_owned()),
        ..FallbackMessage::default()
    }
}

fn fill(
    template: &RequestTemplate,
    message: &FallbackMessage,
    alert_id: &str,
    since_ms: i64,
) -> RequestTemplate {
    let FallbackMessage { title, text, sent_ms, .. } = message;
    template.fill(&Values { title, text, alert_id, since_ms, now_ms: *sent_ms })
}

/// Advances `seed`, and returns it as a new ID.
fn new_id(seed: &mut Uuid) -> Uuid {
    *seed = hash_ids([&*seed]);
    *seed
}

fn hash_ids<'a>(ids: impl IntoIterator<Item = &'a Uuid>) -> Uuid {
    let hash =
        ids.into_iter().fold(Sha256::new(), |hash, id| hash.chain_update(id.as_bytes())).finalize();
    uuid::Builder::from_random_bytes(std::array::from_fn(|index| hash[index])).into_uuid()
}
