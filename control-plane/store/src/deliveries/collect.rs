//! Merges rapid successive notifications to a user into a single summary.

use super::claim::ClaimRequest;
use super::{Delivery, NewDelivery, delivery_from_row};
use crate::{StoreError, Tx, params};
use hyperverge_control_core::notification::pace::{self, RATE_WINDOW, RecentMessages};
use hyperverge_control_core::notification::{Notice, NoticeKind};
use std::collections::BTreeMap;

/// Maximum number of notifications per summary. Any remainder goes into the next summary.
const MAX_SUMMARY_SIZE: i64 = 500;

/// Postpones a new delivery if its recipient has recently received many notifications.
///
/// `non_critical_count` is the number of non-critical deliveries created in the same batch.
pub async fn throttle(
    tx: &mut Tx,
    delivery: &NewDelivery<'_>,
    non_critical_count: usize,
) -> Result<(), StoreError> {
    const SELECT_RECENT: &str = "SELECT
            COUNT(CASE WHEN state <> 'superseded'
                AND NOT (state = 'pending' AND attempts = 0 AND next_at > created_at)
                THEN 1 END) AS messages,
            MAX(CASE WHEN state = 'pending' AND attempts = 0 AND next_at > created_at
                THEN next_at END) AS collects_until
        FROM deliveries WHERE organisation_id = $1 AND channel_id = $2 AND recipient = $3
            AND created_at > $4 AND id <> $5 AND (kind <> 'reminder' OR ($6 AND incident_id <> $7))";
    const POSTPONE: &str =
        "UPDATE deliveries SET next_at = $3 WHERE organisation_id = $1 AND id = $2";

    let since = delivery.now - RATE_WINDOW;
    let mut values = params![
        delivery.organisation_id,
        delivery.channel_id,
        delivery.recipient,
        since,
        delivery.id
    ];
    // A past reminder only counts when throttling a reminder for a different incident.
    values
        .extend(params![delivery.notice.kind == NoticeKind::Reminder, delivery.notice.incident_id]);
    let Some(row) = tx.fetch_optional(SELECT_RECENT, values).await? else { return Ok(()) };

    let recent_messages = RecentMessages {
        messages: row.get("messages")?,
        digest_due_at: row.get("collects_until")?,
    };
    let due_at = pace::send_time(recent_messages, non_critical_count, delivery.now);
    if due_at > delivery.now {
        tx.execute(POSTPONE, params![delivery.organisation_id, delivery.id, due_at]).await?;
    }
    Ok(())
}

macro_rules! due_batch_sql {
    ($lock:literal) => {
        concat!(
            "SELECT d.* FROM deliveries d
            WHERE d.organisation_id = $1 AND d.channel_id = $2 AND d.state = 'pending'
                AND d.attempts = 0 AND d.replayed_at IS NULL
                AND d.next_at > d.created_at AND d.next_at <= $3
                AND (d.lease_until IS NULL OR d.lease_until <= $3)
                AND NOT EXISTS (SELECT 1 FROM deliveries e
                    WHERE e.organisation_id = d.organisation_id AND e.incident_id = d.incident_id
                        AND e.channel_id = d.channel_id AND e.recipient = d.recipient
                        AND e.event_number < d.event_number AND e.state = 'pending'
                        AND e.attempts > 0)
            ORDER BY d.created_at, d.event_number, d.id LIMIT $4",
            $lock
        )
    };
}

/// Merges each recipient's postponed notifications into one summary message, if there are at least
/// two.
///
/// The summary is stored in the recipient's last delivery. The other deliveries are marked as
/// superseded.
pub(super) async fn build_summaries(
    tx: &mut Tx,
    claim: &ClaimRequest,
) -> Result<Vec<Delivery>, StoreError> {
    let sql = tx.for_update(due_batch_sql!(""), due_batch_sql!(" FOR UPDATE OF d SKIP LOCKED"));
    let values = params![claim.organisation_id, claim.channel_id, claim.now, MAX_SUMMARY_SIZE];
    let mut deliveries_by_recipient: BTreeMap<String, Vec<Delivery>> = BTreeMap::new();
    for row in &tx.fetch_all(sql, values).await? {
        let delivery = delivery_from_row(row)?;
        deliveries_by_recipient.entry(delivery.recipient.clone()).or_default().push(delivery);
    }

    let mut summaries = Vec::new();
    for mut deliveries in deliveries_by_recipient.into_values().filter(|group| group.len() > 1) {
        let notices: Vec<Notice> =
            deliveries.iter().map(|delivery| delivery.notice.clone()).collect();
        let Some(mut summary) = deliveries.pop() else { continue };
        let open_count = count_open_incidents(tx, claim).await?;
        summary.notice = pace::build_digest(&notices, open_count).unwrap_or(summary.notice);
        for delivery in &deliveries {
            mark_summarised(tx, claim, delivery, &summary).await?;
        }
        summaries.push(summary);
    }
    Ok(summaries)
}

/// Counts the open incidents in all of the channel's alerts.
async fn count_open_incidents(tx: &mut Tx, claim: &ClaimRequest) -> Result<usize, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS open_count FROM alert_members m CROSS JOIN incidents i
        WHERE m.organisation_id = $1 AND m.channel_id = $2 AND NOT m.is_ended
            AND i.organisation_id = $1 AND i.id = m.incident_id AND i.resolved_at IS NULL";
    let row = tx.fetch_optional(SQL, params![claim.organisation_id, claim.channel_id]).await?;
    let count: i64 = row.map_or(Ok(0), |row| row.get("open_count"))?;
    Ok(usize::try_from(count).unwrap_or(0))
}

/// Marks a delivery as superseded by `summary`. Its outcome is unknown until the summary is sent.
async fn mark_summarised(
    tx: &mut Tx,
    claim: &ClaimRequest,
    delivery: &Delivery,
    summary: &Delivery,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE deliveries SET state = 'superseded', settled_at = $3,
            outcome_unknown = TRUE, summary_id = $4
        WHERE organisation_id = $1 AND id = $2 AND state = 'pending'";
    tx.execute(SQL, params![claim.organisation_id, delivery.id, claim.now, summary.id])
        .await
        .map(drop)
}
