//! The queue of messages waiting to be sent to status page subscribers.

use super::{Subscriber, subscriber_from_row};
use crate::{Row, StoreError, Tx, from_row, params};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{OrganisationId, StatusPageId, StatusPostId, SubscriberId};
use hyperverge_control_core::status_page::{PageKey, SubscriberKind};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// A status post update that is queued for one subscriber.
#[derive(Debug, Clone)]
pub struct QueuedUpdate {
    pub subscriber: Subscriber,
    pub post_id: StatusPostId,
    /// When the update was posted.
    pub posted_at: Timestamp,
    /// Number of delivery attempts started.
    pub attempts: u32,
}

/// Identifies a message queue. Queues are processed independently, so that one cannot delay
/// another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Queue {
    pub kind: SubscriberKind,
    /// Whether this queue is for subscribers whose last delivery attempt failed.
    pub is_failing: bool,
}

impl Queue {
    /// Every combination of subscriber kind and health.
    pub const ALL: [Self; 4] = [
        Self { kind: SubscriberKind::Email, is_failing: false },
        Self { kind: SubscriberKind::Email, is_failing: true },
        Self { kind: SubscriberKind::Webhook, is_failing: false },
        Self { kind: SubscriberKind::Webhook, is_failing: true },
    ];
}

/// Queues a post update for every subscriber to the page.
pub async fn enqueue_update(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    page_id: StatusPageId,
    post_id: StatusPostId,
    posted_at: Timestamp,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str =
        "INSERT INTO status_letters (organisation_id, subscriber_id, page_id, kind, is_failing,
            post_id, said_at, attempts, next_at)
        SELECT organisation_id, id, page_id, kind, is_failing, $3, $4, 0, $5 FROM status_subscribers
        WHERE organisation_id = $1 AND page_id = $2
        ON CONFLICT DO NOTHING";
    let values = params![organisation_id, page_id, post_id, posted_at, now];
    tx.execute(SQL, values).await.map(drop)
}

/// Counts the queued messages of each post that has any.
pub async fn count_queued(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<BTreeMap<StatusPostId, i64>, StoreError> {
    const SQL: &str = "SELECT post_id, COUNT(*) AS found FROM status_letters
        WHERE organisation_id = $1 GROUP BY post_id";
    let read = |row: &Row| Ok((row.get("post_id")?, row.get("found")?));
    Ok(tx.fetch_as(SQL, params![organisation_id], read).await?.into_iter().collect())
}

/// Returns the pages with due messages in `queue`, most overdue first.
pub async fn list_due_pages(
    tx: &mut Tx,
    queue: Queue,
    now: Timestamp,
) -> Result<Vec<PageKey>, StoreError> {
    const SQL: &str = "SELECT organisation_id, id FROM (
            SELECT p.organisation_id, p.id, (SELECT MIN(l.next_at) FROM status_letters l
                WHERE l.page_id = p.id AND l.kind = $1 AND l.is_failing = $2) AS next_at
            FROM status_pages p) pages
        WHERE next_at <= $3 ORDER BY next_at";
    let rows = tx.fetch_all(SQL, params![queue.kind.as_str(), queue.is_failing, now]).await?;
    let parse_key = |row: &Row| {
        Ok(PageKey { organisation_id: row.get("organisation_id")?, page_id: row.get("id")? })
    };
    rows.iter().map(parse_key).collect()
}

macro_rules! claim_sql {
    ($lock:literal) => {
        concat!(
            "WITH due AS MATERIALIZED (SELECT l.subscriber_id, l.post_id, l.said_at
                FROM status_letters l
                WHERE l.page_id = $4 AND l.kind = $5 AND l.is_failing = $6 AND l.next_at <= $1
                    AND NOT EXISTS (SELECT 1 FROM status_letters e
                        WHERE e.subscriber_id = l.subscriber_id AND e.post_id = l.post_id
                            AND e.said_at < l.said_at)
                ORDER BY l.next_at LIMIT $3",
            $lock,
            ") UPDATE status_letters SET attempts = attempts + 1, next_at = $2
            WHERE (subscriber_id, post_id, said_at) IN
                (SELECT subscriber_id, post_id, said_at FROM due)
            RETURNING subscriber_id, post_id, said_at, attempts"
        )
    };
}

/// Claims a page's due messages until `lease_until`. Each subscriber receives a post's updates in
/// order.
pub async fn claim(
    tx: &mut Tx,
    keys: &Keys,
    queue: Queue,
    page: PageKey,
    now: Timestamp,
    lease_until: Timestamp,
    limit: i64,
) -> Result<Vec<QueuedUpdate>, StoreError> {
    let sql = tx.for_update(claim_sql!(""), claim_sql!(" FOR UPDATE OF l SKIP LOCKED"));
    let values =
        params![now, lease_until, limit, page.page_id, queue.kind.as_str(), queue.is_failing];
    let claimed_rows = tx.fetch_all(sql, values).await?;

    let ids: Vec<SubscriberId> =
        claimed_rows.iter().map(|row| row.get("subscriber_id")).collect::<Result<_, _>>()?;
    let sql = crate::in_list_sql!(tx, "SELECT * FROM status_subscribers
        WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let mut subscribers = BTreeMap::new();
    for row in &tx.fetch_all(sql, params![page.organisation_id, ids]).await? {
        let subscriber = subscriber_from_row(keys, row)?;
        subscribers.insert(subscriber.id, subscriber);
    }

    let mut messages = Vec::with_capacity(claimed_rows.len());
    for row in &claimed_rows {
        let Some(subscriber) = subscribers.get(&row.get("subscriber_id")?) else { continue };
        messages.push(from_row!(row => QueuedUpdate {
            get: post_id, posted_at = "said_at", attempts;
            .. subscriber: subscriber.clone(),
        }));
    }
    Ok(messages)
}

/// Reschedules a message for `retry_at`, or deletes it if `retry_at` is `None`.
pub async fn finish_attempt(
    tx: &mut Tx,
    message: &QueuedUpdate,
    retry_at: Option<Timestamp>,
) -> Result<(), StoreError> {
    const RESCHEDULE: &str = "UPDATE status_letters SET next_at = $4, is_failing = TRUE
        WHERE subscriber_id = $1 AND post_id = $2 AND said_at = $3";
    const DELETE: &str = "DELETE FROM status_letters
        WHERE subscriber_id = $1 AND post_id = $2 AND said_at = $3";

    let mut values = params![message.subscriber.id, message.post_id, message.posted_at];
    let sql = match retry_at {
        Some(retry_time) => {
            values.push(retry_time.into());
            RESCHEDULE
        }
        None => DELETE,
    };
    tx.execute(sql, values).await.map(drop)
}

/// Moves a subscriber and their messages into the failing queue if there is an `error`, and
/// otherwise out of it. Returns `true` if the queue changed.
pub async fn set_failing(
    tx: &mut Tx,
    subscriber: &Subscriber,
    error: Option<&str>,
) -> Result<bool, StoreError> {
    const UPDATE_ERROR: &str =
        "UPDATE status_subscribers SET last_error = $3 WHERE organisation_id = $1 AND id = $2";
    const UPDATE_SUBSCRIBER: &str = "UPDATE status_subscribers SET is_failing = $3
        WHERE organisation_id = $1 AND id = $2 AND is_failing <> $3";
    const UPDATE_MESSAGES: &str = "UPDATE status_letters SET is_failing = $3
        WHERE organisation_id = $1 AND subscriber_id = $2";

    if let Some(error) = error {
        tx.execute(UPDATE_ERROR, params![subscriber.organisation_id, subscriber.id, error]).await?;
    }
    let values = params![subscriber.organisation_id, subscriber.id, error.is_some()];
    let has_changed = tx.execute(UPDATE_SUBSCRIBER, values.clone()).await? > 0;
    if has_changed {
        tx.execute(UPDATE_MESSAGES, values).await?;
    }
    Ok(has_changed)
}
