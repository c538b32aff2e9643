//! One attempt to deliver a notification: prepare it, send it before a deadline, record the result.

use super::actions::action_links;
use super::config::OpenChannel;
use super::dispatch::Pace;
use super::lease;
use super::outcomes::{Outcome, Outcomes};
use super::sender::{Progress, Senders};
use crate::limits::{ANSWERING_ATTEMPTS, DELIVERY_RECORD};
use crate::metrics::labels;
use crate::shared::Shared;
use crate::spans::{DeliveryTrace, Exporter};
use futures_util::FutureExt;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ChannelId, OrganisationId};
use hyperverge_control_core::notification::{
    AfterAttempt, AttemptResult, ChannelKind, Circumstances, Content, Next, Outgoing, compose,
    in_time_zone,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::deliveries::{self, Claimed, Opening};
use hyperverge_control_store::{StoreError, Tx};
use hyperverge_logging::{error, info, warn};
use serde_json::Value;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio_util::sync::CancellationToken;

/// A claimed delivery with everything needed to send it.
#[derive(Debug)]
pub(super) struct Attempt {
    pub(super) claimed: Arc<Claimed>,
    pub(super) kind: ChannelKind,
    /// The error if the channel's secrets cannot be decrypted.
    channel: Arc<Result<OpenChannel, String>>,
    outgoing: Outgoing,
    trace: Option<DeliveryTrace>,
}

/// What the dispatcher needs to know about a finished attempt.
#[derive(Debug)]
pub(super) struct Ended {
    pub(super) channel: (OrganisationId, ChannelId),
    /// The receiver asked for this pause.
    pub(super) quiet: Option<Duration>,
}

/// How an attempt ended.
enum Run {
    Ended(AttemptResult),
    /// A shutdown stopped it before anything was sent.
    NotSent,
}

/// What the database knows about a claimed delivery.
pub(super) struct Known {
    claimed: Claimed,
    circumstances: Circumstances,
    opening: Option<Opening>,
    reference: Option<Value>,
    trace: Option<DeliveryTrace>,
}

/// Reads what an attempt needs, in the transaction that claims the delivery.
pub(super) async fn gather(
    tx: &mut Tx,
    exporter: Option<&Exporter>,
    claimed: Claimed,
    now: Timestamp,
) -> Result<Known, StoreError> {
    let delivery = &claimed.delivery;
    let mut circumstances = Circumstances {
        made_at: delivery.created_at,
        now,
        replayed: delivery.replayed_at.is_some(),
        standing: None,
    };
    if circumstances.late_by().is_some() {
        circumstances.standing = deliveries::standing(tx, delivery).await?;
    }
    let opening = match claimed.is_only {
        true => None,
        false => deliveries::opening_of(tx, delivery).await?,
    };
    let is_answer = !claimed.is_only
        && delivery.notice.collected.is_none()
        && delivery.attempts < ANSWERING_ATTEMPTS;
    let reference = if is_answer { deliveries::reference_of(tx, delivery).await? } else { None };
    let trace = DeliveryTrace::read(tx, exporter, delivery).await?;
    Ok(Known { claimed, circumstances, opening, reference, trace })
}

impl Attempt {
    /// Composes the message.
    pub(super) fn new(
        shared: &Shared,
        channel: &Channel,
        opened: Arc<Result<OpenChannel, String>>,
        known: Known,
    ) -> Self {
        let Known { claimed, circumstances, opening, reference, trace } = known;
        let delivery = &claimed.delivery;
        // A summary belongs to no single incident.
        let opening = opening.filter(|_| delivery.notice.collected.is_none());
        let is_old = opening.as_ref().map_or(delivery.is_old, |opening| opening.is_old);
        let (opening_id, opening) = opening.map(|opening| (opening.id, opening.notice)).unzip();
        let mut outgoing = Outgoing {
            id: delivery.id,
            channel_name: channel.name.clone(),
            recipient: delivery.recipient.clone(),
            message: compose(&delivery.notice, opening.as_ref(), &circumstances),
            content: Content::Notice(Box::new(delivery.notice.clone()), circumstances),
            channel_id: (!is_old).then_some(channel.id),
            opening_id,
            reference,
            subscription: None,
        };
        let place = (delivery.organisation_id, delivery.channel_id);
        let public_url = &shared.settings().server.public_url;
        let made_at = delivery.replayed_at.unwrap_or(delivery.created_at);
        outgoing.message.actions =
            action_links(&shared.keys, public_url, place, &delivery.notice, made_at);
        channel.templates.apply(&mut outgoing);
        if let Some(zone) = &channel.time_zone {
            in_time_zone(&mut outgoing.message, zone);
        }
        Self { kind: channel.kind(), claimed: Arc::new(claimed), channel: opened, outgoing, trace }
    }
}

/// Sends the message and records the result. `cut_off` ends the attempt early, for a shutdown.
pub(super) async fn run(
    shared: &Shared,
    senders: &Senders,
    outcomes: &Outcomes,
    attempt: Attempt,
    pace: Pace,
    cut_off: &CancellationToken,
) -> Ended {
    let began = clock::monotonic();
    let deadline = if attempt.kind == ChannelKind::Email { pace.mail } else { pace.attempt };
    let progress = Progress::default();
    let run = match &*attempt.channel {
        Ok(channel) => tokio::select! {
            run = send(senders, channel, &attempt, deadline, &progress, cut_off) => run,
            () = lease::keep(shared, &attempt.claimed, pace.lease) => {
                Run::Ended(AttemptResult::Unknown { why: "another process took it over".to_owned() })
            }
        },
        Err(why) => Run::Ended(AttemptResult::Failed { why: why.clone(), retry_after: None }),
    };
    let kind = attempt.kind.as_str();
    shared
        .metrics
        .notifier_attempt_duration_seconds
        .with_label_values(&[kind])
        .observe(began.elapsed().as_secs_f64());
    let delivery = &attempt.claimed.delivery;
    let channel = (delivery.organisation_id, delivery.channel_id);
    let quiet = match run {
        Run::NotSent => {
            give_back(shared, &attempt.claimed).await;
            None
        }
        Run::Ended(result) => {
            if let Some((trace, exporter)) = attempt.trace.zip(shared.spans.get()) {
                let error = (result != AttemptResult::Accepted).then(|| label(&result).into());
                trace.end(exporter, delivery, attempt.kind, error, began.elapsed());
            }
            let finish = async {
                if let (AttemptResult::Accepted, Ok(channel)) = (&result, &*attempt.channel) {
                    // The next message about the incident also changes the first one, so finish
                    // this before it can go out.
                    let following = senders.follow_up(channel, &attempt.outgoing);
                    cut_off.run_until_cancelled(following).await;
                }
                record(shared, outcomes, &attempt, result, progress.reference().cloned()).await
            };
            let renewals = lease::keep(shared, &attempt.claimed, pace.lease);
            tokio::select! {
                quiet = finish => quiet,
                never = renewals.then(|()| std::future::pending()) => never,
            }
        }
    };
    Ended { channel, quiet }
}

/// Runs a sender until it ends, the deadline passes or the process stops. If the sender panics, the
/// result is unknown, as if it had no answer.
async fn send(
    senders: &Senders,
    channel: &OpenChannel,
    attempt: &Attempt,
    deadline: Duration,
    progress: &Progress,
    cut_off: &CancellationToken,
) -> Run {
    // The receiver of a webhook may be the user's own service, which can join the trace.
    let trace = attempt.trace.filter(|_| attempt.kind == ChannelKind::Webhook).map(|it| it.context);
    let sending = AssertUnwindSafe(senders.send(channel, &attempt.outgoing, trace, progress));
    let why = tokio::select! {
        result = sending.catch_unwind() => match result {
            Ok(result) => return Run::Ended(result),
            Err(_) => "the sender had an internal error".to_owned(),
        },
        () = tokio::time::sleep(deadline) => format!("no answer within {} s", deadline.as_secs_f64()),
        () = cut_off.cancelled() => {
            if !progress.may_have_arrived() {
                return Run::NotSent;
            }
            "cut off by a shutdown before the answer came".to_owned()
        }
    };
    Run::Ended(if progress.may_have_arrived() {
        AttemptResult::Unknown { why }
    } else {
        AttemptResult::Failed { why, retry_after: None }
    })
}

async fn record(
    shared: &Shared,
    outcomes: &Outcomes,
    attempt: &Attempt,
    result: AttemptResult,
    reference: Option<Value>,
) -> Option<Duration> {
    let delivery = &attempt.claimed.delivery;
    let label: &str = label(&result).into();
    let counted = &shared.metrics.notifier_notifications_sent_total;
    counted.with_label_values(&[attempt.kind.as_str(), label]).inc();
    let outcome = Outcome { claimed: attempt.claimed.clone(), result, reference };
    let recording = outcomes.record(shared, &outcome);
    match tokio::time::timeout(DELIVERY_RECORD, recording).await {
        Ok(Some((after, now))) => {
            tell(shared, attempt, label, &after, now);
            after.quiet
        }
        Ok(None) => {
            warn!(delivery = %delivery.id, "a delivery's lease was lost before its outcome was recorded");
            None
        }
        Err(_) => {
            error!(delivery = %delivery.id, "the outcome of a delivery could not be recorded; it will be sent again under the same id");
            None
        }
    }
}

fn tell(shared: &Shared, attempt: &Attempt, label: &str, after: &AfterAttempt, now: Timestamp) {
    let delivery = &attempt.claimed.delivery;
    let error = after.error.as_deref().unwrap_or_default();
    let kind = attempt.kind.as_str();
    let trace_id = attempt.trace.map(|it| it.context.trace_id_hex());
    match after.next {
        Next::Delivered => {
            let delay = now.saturating_since(delivery.replayed_at.unwrap_or(delivery.created_at));
            let seconds = delay.to_std().as_secs_f64();
            shared.metrics.notifier_page_delay_seconds.observe(seconds);
            info!(delivery = %delivery.id, incident = %delivery.notice.incident_id, trace_id, kind, attempts = delivery.attempts, "delivered");
        }
        Next::RetryAt(at) => {
            warn!(delivery = %delivery.id, incident = %delivery.notice.incident_id, trace_id, kind, attempts = delivery.attempts, label, error, again_in_ms = at.saturating_since(now).as_millis(), "a delivery failed and will be tried again");
        }
        Next::Dead => {
            error!(delivery = %delivery.id, incident = %delivery.notice.incident_id, trace_id, kind, attempts = delivery.attempts, label, error, "a delivery is a dead letter");
        }
    }
}

async fn give_back(shared: &Shared, claimed: &Claimed) {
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

/// The metric's label for a result.
fn label(result: &AttemptResult) -> labels::Delivery {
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

/// An error with its causes, for a log line.
pub(super) fn error_chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text.push_str(": ");
        text.push_str(&error.to_string());
        cause = error.source();
    }
    text
}

/// A receiver's text as one line of at most `limit` characters, without control characters.
pub(super) fn one_line(text: &str, limit: usize) -> String {
    let blank = |c: char| if c.is_control() || c == '\u{fffd}' { ' ' } else { c };
    let flat: String = text.chars().take(limit * 8).map(blank).collect();
    let words: Vec<&str> = flat.split_whitespace().collect();
    words.join(" ").chars().take(limit).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_receivers_text_becomes_one_short_line() {
        assert_eq!(one_line("a\r\nb\t\u{0}c  d", 200), "a b c d");
        assert_eq!(one_line(&"x".repeat(1_000_000), 200).len(), 200);
        assert_eq!(one_line("\u{1b}[31mred", 200), "[31mred");
    }
}
