//! A single delivery attempt: composes the message, sends it with a timeout, and records the
//! result.

use super::actions::action_links;
use super::config::DecryptedChannel;
use super::dispatch::DeliveryTimings;
use super::lease;
use super::outcomes::{Outcome, OutcomeRecorder};
use super::response::load_response_excerpt;
use super::sender::{SendProgress, Senders};
use crate::limits::{RECORD_OUTCOME_TIMEOUT, THREADED_REPLY_ATTEMPT_LIMIT};
use crate::metrics::labels;
use crate::shared::Shared;
use crate::spans::{DeliveryTrace, Exporter};
use futures_util::FutureExt;
use hyperverge_control_base::clock;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_core::ids::{ChannelId, DeliveryId, OrganisationId};
use hyperverge_control_core::notification::{
    AttemptResult, ChannelKind, Content, DeliveryContext, DeliveryUpdate, NextStep,
    OutgoingMessage, compose, localise_times,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::deliveries::{self, ClaimedDelivery, OpeningNotification};
use hyperverge_control_store::{StoreError, Tx};
use serde_json::Value;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

/// A claimed delivery with everything needed to send it.
#[derive(Debug)]
pub(super) struct Attempt {
    pub(super) claimed: Arc<ClaimedDelivery>,
    pub(super) kind: ChannelKind,
    /// The decrypted channel, or an error message if its secrets couldn't be decrypted.
    channel: Arc<Result<DecryptedChannel, String>>,
    outgoing: OutgoingMessage,
    trace: Option<DeliveryTrace>,
}

/// The result of an attempt, as reported to the dispatcher.
#[derive(Debug)]
pub(super) struct FinishedAttempt {
    pub(super) channel: (OrganisationId, ChannelId),
    /// How long the receiver asked the notifier to wait before sending again, and in response
    /// to which delivery.
    pub(super) retry_after: Option<(Duration, DeliveryId)>,
}

/// The outcome of trying to send a message.
enum SendOutcome {
    Completed(AttemptResult),
    /// Shutdown cancelled the attempt before anything was sent.
    NotSent,
}

/// A claimed delivery with the stored context needed to compose its message.
pub(super) struct AttemptInput {
    claimed: ClaimedDelivery,
    delivery_context: DeliveryContext,
    opening_notification: Option<OpeningNotification>,
    reference: Option<Value>,
    trace: Option<DeliveryTrace>,
}

/// Loads the input for an attempt. Call this in the transaction that claims the delivery.
pub(super) async fn load_input(
    tx: &mut Tx,
    exporter: Option<&Exporter>,
    claimed: ClaimedDelivery,
    now: Timestamp,
) -> Result<AttemptInput, StoreError> {
    let delivery = &claimed.delivery;
    let mut delivery_context = DeliveryContext {
        created_at: delivery.created_at,
        now,
        replayed: delivery.replayed_at.is_some(),
        incident_state: None,
    };
    if delivery_context.late_by().is_some() {
        delivery_context.incident_state = deliveries::load_alert_status(tx, delivery).await?;
    }

    let opening_notification = if claimed.is_sole_delivery {
        None
    } else {
        deliveries::find_opening_notification(tx, delivery).await?
    };
    let is_reply = !claimed.is_sole_delivery
        && delivery.notice.digest.is_none()
        && delivery.attempts < THREADED_REPLY_ATTEMPT_LIMIT;
    let reference =
        if is_reply { deliveries::find_provider_reference(tx, delivery).await? } else { None };
    let trace = DeliveryTrace::load(tx, exporter, delivery).await?;
    Ok(AttemptInput { claimed, delivery_context, opening_notification, reference, trace })
}

impl Attempt {
    /// Prepares an attempt by composing its message.
    pub(super) async fn new(
        shared: &Shared,
        channel: &Channel,
        decrypted_channel: Arc<Result<DecryptedChannel, String>>,
        input: AttemptInput,
    ) -> Self {
        let AttemptInput { claimed, delivery_context, opening_notification, reference, trace } =
            input;
        let delivery = &claimed.delivery;
        // A digest covers several incidents, so it has no opening notification to refer to.
        let opening = if delivery.notice.digest.is_none() { opening_notification } else { None };
        let is_legacy = opening.as_ref().map_or(delivery.is_legacy, |opening| opening.is_legacy);
        let (opening_id, opening) = opening.map(|opening| (opening.id, opening.notice)).unzip();

        let mut outgoing_message = OutgoingMessage {
            id: delivery.id,
            channel_name: channel.name.clone(),
            recipient: delivery.recipient.clone(),
            message: compose(&delivery.notice, opening.as_ref(), &delivery_context),
            content: Content::Notice(Box::new(delivery.notice.clone()), delivery_context),
            channel_id: (!is_legacy).then_some(channel.id),
            opening_id,
            reference,
            subscription: None,
            time_zone: channel.time_zone.clone(),
        };

        let channel_key = (delivery.organisation_id, delivery.channel_id);
        let public_url = &shared.settings().server.public_url;
        let created_at = delivery.replayed_at.unwrap_or(delivery.created_at);
        outgoing_message.message.actions =
            action_links(&shared.keys, public_url, channel_key, &delivery.notice, created_at);
        let response = load_response_excerpt(shared, channel, &delivery.notice).await;
        outgoing_message.message.facts.extend(response);
        channel.templates.apply(&mut outgoing_message);
        if let Some(zone) = &channel.time_zone {
            localise_times(&mut outgoing_message.message, zone);
        }

        Self {
            kind: channel.kind(),
            claimed: Arc::new(claimed),
            channel: decrypted_channel,
            outgoing: outgoing_message,
            trace,
        }
    }
}

/// Sends the message and records the result. Cancelling `abort` ends the attempt early during
/// shutdown.
pub(super) async fn run(
    shared: &Shared,
    senders: &Senders,
    outcomes: &OutcomeRecorder,
    attempt: Attempt,
    timings: DeliveryTimings,
    abort: &CancellationToken,
) -> FinishedAttempt {
    let started_at = clock::monotonic();
    let timeout = if attempt.kind == ChannelKind::Email {
        timings.email_timeout
    } else {
        timings.http_timeout
    };
    let progress = SendProgress::default();
    let outcome = match &*attempt.channel {
        Ok(channel) => tokio::select! {
            outcome = send(shared, senders, channel, &attempt, timeout, &progress, abort) => outcome,
            () = lease::keep_alive(shared, &attempt.claimed, timings.lease) => {
                SendOutcome::Completed(AttemptResult::Unknown { error: "another replica took over the delivery".to_owned() })
            }
        },
        Err(reason) => SendOutcome::Completed(AttemptResult::Failed {
            error: reason.clone(),
            retry_after: None,
        }),
    };

    let kind = attempt.kind.as_str();
    shared
        .metrics
        .notifier_attempt_duration_seconds
        .with_label_values(&[kind])
        .observe(started_at.elapsed().as_secs_f64());

    let delivery = &attempt.claimed.delivery;
    let channel = (delivery.organisation_id, delivery.channel_id);
    let retry_after = match outcome {
        SendOutcome::NotSent => {
            release_delivery(shared, &attempt.claimed).await;
            None
        }
        SendOutcome::Completed(result) => {
            if let Some((trace, exporter)) = attempt.trace.zip(shared.span_exporter.get()) {
                let error =
                    (result != AttemptResult::Accepted).then(|| result_label(&result).into());
                trace.end(exporter, delivery, attempt.kind, error, started_at.elapsed());
            }

            let finish = async {
                if let (AttemptResult::Accepted, Ok(channel)) = (&result, &*attempt.channel) {
                    // Edit the original message before recording this delivery's result. Once the
                    // result is recorded, the incident's next delivery can start and edit the same
                    // message.
                    let update_original =
                        senders.update_original_message(channel, &attempt.outgoing);
                    abort.run_until_cancelled(update_original).await;
                }
                record_result(shared, outcomes, &attempt, result, progress.reference().cloned())
                    .await
            };
            let keep_lease = lease::keep_alive(shared, &attempt.claimed, timings.lease);
            tokio::select! {
                retry_after = finish => retry_after,
                never = keep_lease.then(|()| std::future::pending()) => never,
            }
        }
    };
    FinishedAttempt { channel, retry_after: retry_after.map(|delay| (delay, delivery.id)) }
}

/// Sends the message, giving up on timeout or shutdown. A panic in the sender is treated like a
/// missing response.
async fn send(
    shared: &Shared,
    senders: &Senders,
    channel: &DecryptedChannel,
    attempt: &Attempt,
    timeout: Duration,
    progress: &SendProgress,
    abort: &CancellationToken,
) -> SendOutcome {
    // Propagate the trace context only to webhooks, whose receiver may be the user's own service.
    let trace =
        attempt.trace.filter(|_| attempt.kind == ChannelKind::Webhook).map(|trace| trace.context);
    let organisation = attempt.claimed.delivery.organisation_id;
    let send_future =
        senders.send(shared, organisation, channel, &attempt.outgoing, trace, progress);
    let reason = tokio::select! {
        result = AssertUnwindSafe(send_future).catch_unwind() => match result {
            Ok(result) => return SendOutcome::Completed(result),
            Err(_) => "internal error while sending".to_owned(),
        },
        () = tokio::time::sleep(timeout) => format!("no response within {}s", timeout.as_secs_f64()),
        () = abort.cancelled() => {
            if !progress.may_have_arrived() {
                return SendOutcome::NotSent;
            }
            "the control plane shut down before a response arrived".to_owned()
        }
    };

    SendOutcome::Completed(if progress.may_have_arrived() {
        AttemptResult::Unknown { error: reason }
    } else {
        AttemptResult::Failed { error: reason, retry_after: None }
    })
}

async fn record_result(
    shared: &Shared,
    outcomes: &OutcomeRecorder,
    attempt: &Attempt,
    result: AttemptResult,
    reference: Option<Value>,
) -> Option<Duration> {
    let delivery = &attempt.claimed.delivery;
    let label: &str = result_label(&result).into();
    let counter = &shared.metrics.notifier_notifications_sent_total;
    counter.with_label_values(&[attempt.kind.as_str(), label]).inc();

    let outcome = Outcome { claimed: attempt.claimed.clone(), result, reference };
    let store_outcome = outcomes.record(shared, &outcome);
    match tokio::time::timeout(RECORD_OUTCOME_TIMEOUT, store_outcome).await {
        Ok(Some((decision, now))) => {
            log_result(shared, attempt, label, &decision, now);
            decision.channel_pause
        }
        Ok(None) => {
            warn!(delivery = %delivery.id, "delivery lease expired before the result was recorded");
            None
        }
        Err(_) => {
            error!(delivery = %delivery.id, "cannot record the delivery result; the notification will be resent with the same ID");
            None
        }
    }
}

fn log_result(
    shared: &Shared,
    attempt: &Attempt,
    label: &str,
    decision: &DeliveryUpdate,
    now: Timestamp,
) {
    let delivery = &attempt.claimed.delivery;
    let error = decision.error.as_deref().unwrap_or_default();
    let kind = attempt.kind.as_str();
    let trace_id = attempt.trace.map(|trace| trace.context.trace_id_hex());

    match decision.next_step {
        NextStep::Delivered => {
            let delay = now.saturating_since(delivery.replayed_at.unwrap_or(delivery.created_at));
            let seconds = delay.to_std().as_secs_f64();
            shared.metrics.notification_delay_seconds.observe(seconds);
            info!(delivery = %delivery.id, incident = %delivery.notice.incident_id, trace_id, kind, attempts = delivery.attempts, "delivered");
        }
        // Log a lasting failure less and less often. The delivery keeps its latest error.
        NextStep::RetryAt(_) if !delivery.attempts.is_power_of_two() => {}
        NextStep::RetryAt(retry_at) => {
            warn!(delivery = %delivery.id, incident = %delivery.notice.incident_id, trace_id, kind, attempts = delivery.attempts, label, error, again_in_ms = retry_at.saturating_since(now).as_millis(), "notification delivery failed; will retry");
        }
        NextStep::DeadLetter => {
            error!(delivery = %delivery.id, incident = %delivery.notice.incident_id, trace_id, kind, attempts = delivery.attempts, label, error, "notification delivery failed permanently");
        }
    }
}

async fn release_delivery(shared: &Shared, claimed: &ClaimedDelivery) {
    let release = async {
        let mut tx = shared.store.begin().await?;
        deliveries::release(&mut tx, claimed).await?;
        tx.commit().await
    };
    if let Err(error) = release.await {
        let error = error_chain(&error);
        warn!(delivery = %claimed.delivery.id, error, "cannot release a delivery; its lease will expire");
    }
}

/// Returns the metric label for an attempt's result.
fn result_label(result: &AttemptResult) -> labels::Delivery {
    match result {
        AttemptResult::Accepted => labels::Delivery::Accepted,
        AttemptResult::Failed { .. } => labels::Delivery::Failed,
        AttemptResult::Rejected { .. } | AttemptResult::Undeliverable { .. } => {
            labels::Delivery::Rejected
        }
        AttemptResult::Gone { .. } => labels::Delivery::Gone,
        AttemptResult::Unknown { .. } => labels::Delivery::Unknown,
    }
}

/// Sanitises text from a receiver into a single line of at most `limit` characters, with no control
/// characters.
pub(super) fn to_single_line(text: &str, limit: usize) -> String {
    let replace_control = |c: char| if c.is_control() || c == '\u{fffd}' { ' ' } else { c };
    let sanitised: String = text.chars().take(limit * 8).map(replace_control).collect();
    let words: Vec<&str> = sanitised.split_whitespace().collect();
    words.join(" ").chars().take(limit).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receiver_text_is_sanitised_and_truncated() {
        assert_eq!(to_single_line("a\r\nb\t\u{0}c  d", 200), "a b c d");
        assert_eq!(to_single_line(&"x".repeat(1_000_000), 200).len(), 200);
        assert_eq!(to_single_line("\u{1b}[31mred", 200), "[31mred");
    }
}
