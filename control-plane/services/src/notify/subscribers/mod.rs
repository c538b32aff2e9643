//! Notifies status page subscribers about new and updated posts.
//!
//! Each update queues one row per subscriber. `dispatch` claims a row with a lease, sends the
//! message and deletes the row. If the process crashes partway, the message is resent with the same
//! ID.

mod dispatch;
mod message;
mod ticket;

pub(super) use dispatch::run;
pub use ticket::{PendingSubscription, UnsubscribeTicket};

use super::attempt::to_single_line;
use super::sender::{NotifyError, Senders};
use crate::limits::{CHANNEL_TEST_TIMEOUT, MAX_DELIVERY_ERROR_CHARS, SUBSCRIBER_SEND_TIMEOUT};
use crate::shared::Shared;
use crate::status::post_for_programs;
use hyperverge_control_base::clock;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::notification::{AttemptResult, NextStep, plan_after_attempt};
use hyperverge_control_core::status_page::{StatusPage, SubscriberKind};
use hyperverge_control_store::status_pages::{STATUS_PAGES, STATUS_POSTS};
use hyperverge_control_store::status_subscribers::{self, QueuedUpdate};
use hyperverge_control_store::{StoreError, Tx, bulk_mails};
use message::SubscriberMessage;
use std::sync::Arc;
use tracing::warn;

/// Sends a subscription confirmation request, returning an error message if it couldn't be
/// delivered.
pub async fn send_confirmation_request(
    shared: &Shared,
    organisation: OrganisationId,
    page: &StatusPage,
    kind: SubscriberKind,
    pending: &PendingSubscription,
) -> Result<(), SubscribeError> {
    let senders = Senders::for_visitors(shared)?;
    if kind == SubscriberKind::Email
        && !try_spend_email_budget(shared, organisation).await.map_err(SubscribeError::Store)?
    {
        return Err(SubscribeError::RateLimited);
    }

    let send = SubscriberMessage::confirmation_request(shared, page, kind, pending).send(
        shared,
        organisation,
        &senders,
    );
    let reason = match tokio::time::timeout(CHANNEL_TEST_TIMEOUT, send).await {
        Ok(AttemptResult::Accepted) => return Ok(()),
        Ok(AttemptResult::Rejected { error } | AttemptResult::Undeliverable { error }) => {
            return Err(SubscribeError::Rejected(to_single_line(&error, MAX_DELIVERY_ERROR_CHARS)));
        }
        Ok(result) => result.error().unwrap_or_default().to_owned(),
        Err(_) => return Err(SubscribeError::Timeout),
    };
    Err(SubscribeError::Delivery(to_single_line(&reason, MAX_DELIVERY_ERROR_CHARS)))
}

/// Counts one email against the rate limit for bulk email. Returns `false` if the limit has been
/// reached.
async fn try_spend_email_budget(
    shared: &Shared,
    organisation: OrganisationId,
) -> Result<bool, StoreError> {
    let mail = &shared.settings().mail;
    let mut tx = shared.store.begin().await?;
    let budget = bulk_mails::load_budget(&mut tx, &shared.keys, mail, organisation).await?;
    let now = tx.now().await?;
    let has_budget = bulk_mails::remaining_budget(&mut tx, budget, now).await? > 0;
    bulk_mails::consume_budget(&mut tx, budget, usize::from(has_budget), now).await?;
    tx.commit().await.map(|()| has_budget)
}

/// Makes a single delivery attempt and stores its result.
async fn deliver(
    shared: Arc<Shared>,
    senders: Arc<Senders>,
    queued_update: QueuedUpdate,
    message: SubscriberMessage,
) {
    let send = message.send(&shared, queued_update.subscriber.organisation_id, &senders);
    let result = tokio::time::timeout(SUBSCRIBER_SEND_TIMEOUT, send).await;
    let timed_out =
        |_| AttemptResult::Unknown { error: "timed out waiting for a response".to_owned() };
    if let Err(error) =
        record_result(&shared, &queued_update, result.unwrap_or_else(timed_out)).await
    {
        warn!(
            error = error_chain(&error),
            "cannot record the delivery result; a subscriber may be notified twice"
        );
    }
}

/// Composes the message for a queued update. Returns `None` if the post or page was deleted, or the
/// page is unpublished.
async fn compose_message(
    shared: &Shared,
    tx: &mut Tx,
    queued_update: &QueuedUpdate,
) -> Result<Option<SubscriberMessage>, StoreError> {
    let organisation = queued_update.subscriber.organisation_id;
    let post = STATUS_POSTS.get(tx, organisation, queued_update.post_id).await?;
    let page = STATUS_PAGES.get(tx, organisation, queued_update.subscriber.page_id).await?;
    let post_and_page = post.zip(page).filter(|(_, page)| page.page.published);
    let Some((post, page)) = post_and_page else { return Ok(None) };
    let post_json = post_for_programs(&post.post, tx.now().await?);
    Ok(Some(SubscriberMessage::for_update(
        shared,
        &page.page,
        &post.post,
        post_json,
        queued_update,
    )))
}

async fn record_result(
    shared: &Shared,
    queued_update: &QueuedUpdate,
    result: AttemptResult,
) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    let now = tx.now().await?;
    let subscriber = &queued_update.subscriber;
    let is_gone = matches!(result, AttemptResult::Gone { .. });
    // Addresses are only stored encrypted, but a server may repeat one in its error.
    let error = result.error().map(|error| error.replace(&subscriber.address, "<address>"));
    let reason = error.map(|error| to_single_line(&error, MAX_DELIVERY_ERROR_CHARS));
    let queue_changed =
        status_subscribers::set_failing(&mut tx, subscriber, reason.as_deref()).await?;

    match plan_after_attempt(queued_update.attempts, false, result, now, &mut clock::rng())
        .next_step
    {
        NextStep::Delivered => {
            status_subscribers::finish_attempt(&mut tx, queued_update, None).await?
        }
        NextStep::RetryAt(retry_at) => {
            status_subscribers::finish_attempt(&mut tx, queued_update, Some(retry_at)).await?
        }
        NextStep::DeadLetter => {
            warn!(subscriber = %subscriber.id, reason, "cannot notify a status page subscriber");
            status_subscribers::finish_attempt(&mut tx, queued_update, None).await?;
        }
    }

    if is_gone {
        status_subscribers::remove(&mut tx, subscriber.organisation_id, subscriber.id).await?;
    }
    tx.commit().await?;
    if queue_changed {
        shared.wake_signals.notify_subscriber_queues();
    }
    Ok(())
}

/// The reason a confirmation request was not delivered to a new subscriber.
#[derive(Debug, thiserror::Error)]
pub enum SubscribeError {
    #[error(transparent)]
    Setup(#[from] NotifyError),
    #[error("{}", error_chain(.0))]
    Store(StoreError),
    #[error("too many emails were sent; try again later")]
    RateLimited,
    #[error("timed out waiting for a response")]
    Timeout,
    #[error("{0}")]
    Delivery(String),
    /// The failure is permanent, so the address may be wrong.
    #[error("{0}")]
    Rejected(String),
}
