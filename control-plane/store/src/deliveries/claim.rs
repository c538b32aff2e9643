//! Claims deliveries for sending.
//!
//! A claim is committed before anything is sent. It starts a lease, increments the fencing token
//! and attempt count, and marks the outcome as unknown. If the process crashes, another process
//! retries the delivery with the same ID once the lease expires.
//!
//! The deliveries for one incident and recipient form a queue. Only the head of each queue is
//! locked, so replicas never send from the same queue concurrently and never block each other.

use super::{Delivery, collect, delivery_from_row};
use crate::{Row, StoreError, Tx, Value, from_row, params};
use hyperverge_control_core::ids::{ChannelId, DeliveryId, OrganisationId, ProcessId};
use hyperverge_control_core::notification::limits::MAX_DELIVERY_QUEUE_ROWS;
use hyperverge_control_core::notification::{
    DeliveryQueueEntry, DeliveryQueuePlan, plan_next_delivery,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp};

/// Parameters for claiming a channel's due deliveries.
#[derive(Debug, Clone)]
pub struct ClaimRequest {
    pub organisation_id: OrganisationId,
    pub channel_id: ChannelId,
    pub lease_holder: ProcessId,
    pub now: Timestamp,
    pub lease_duration: TimeDelta,
    pub limit: i64,
    /// Whether the channel is read by humans. Only such channels receive summaries.
    pub is_human_facing: bool,
}

/// A delivery that has been leased for sending. Its attempt count includes the current attempt.
#[derive(Debug, Clone)]
pub struct ClaimedDelivery {
    pub delivery: Delivery,
    /// Whether an earlier attempt may have reached the receiver.
    pub prior_outcome_unknown: bool,
    /// Whether this is the recipient's only delivery for the incident.
    pub is_sole_delivery: bool,
}

/// Returns the channels that have a due delivery, most overdue first.
pub async fn due_channels(
    tx: &mut Tx,
    now: Timestamp,
    limit: i64,
) -> Result<Vec<(OrganisationId, ChannelId)>, StoreError> {
    const SQL: &str = "SELECT organisation_id, channel_id FROM
            (SELECT c.organisation_id, c.id AS channel_id, (SELECT d.next_at FROM deliveries d
                WHERE d.organisation_id = c.organisation_id AND d.channel_id = c.id
                    AND d.state = 'pending' AND d.next_at <= $1
                    AND (d.lease_until IS NULL OR d.lease_until <= $1)
                ORDER BY d.next_at LIMIT 1) AS since
            FROM channels c) waiting
        WHERE since IS NOT NULL ORDER BY since LIMIT $2";
    fetch_channel_keys(tx, SQL, params![now, limit]).await
}

/// Returns deleted channels that still have pending deliveries. This happens when a delivery is
/// enqueued while its channel is being deleted.
pub async fn deleted_channels(
    tx: &mut Tx,
    limit: i64,
) -> Result<Vec<(OrganisationId, ChannelId)>, StoreError> {
    const SQL: &str = "SELECT DISTINCT organisation_id, channel_id FROM deliveries d
        WHERE state = 'pending' AND NOT EXISTS (SELECT 1 FROM channels c
            WHERE c.organisation_id = d.organisation_id AND c.id = d.channel_id) LIMIT $1";
    fetch_channel_keys(tx, SQL, params![limit]).await
}

async fn fetch_channel_keys(
    tx: &mut Tx,
    sql: &'static str,
    values: Vec<Value>,
) -> Result<Vec<(OrganisationId, ChannelId)>, StoreError> {
    tx.fetch_as(sql, values, |row| Ok((row.get("organisation_id")?, row.get("channel_id")?))).await
}

/// Claims the next deliveries to send on a channel.
pub async fn claim(tx: &mut Tx, claim: &ClaimRequest) -> Result<Vec<ClaimedDelivery>, StoreError> {
    let mut claimed_deliveries = Vec::new();
    if claim.is_human_facing {
        for summary in collect::build_summaries(tx, claim).await? {
            claimed_deliveries.push(lease_delivery(tx, claim, summary).await?);
        }
    }

    let summary_count = claimed_deliveries.len();
    let (sole_deliveries, other_queue_heads): (Vec<_>, Vec<_>) = lock_queue_heads(tx, claim)
        .await?
        .into_iter()
        .partition(|(_, is_sole_delivery)| *is_sole_delivery);
    claimed_deliveries.extend(lease_deliveries(tx, claim, sole_deliveries).await?);

    for (head, _) in other_queue_heads {
        let plan = if head.replayed_at.is_some() {
            DeliveryQueuePlan { next_delivery: Some(head.id), ..DeliveryQueuePlan::default() }
        } else {
            plan_next_delivery(&load_queue(tx, &head, claim.now).await?, claim.now)
        };
        for id in &plan.superseded_ids {
            supersede(tx, claim, *id).await?;
        }

        let Some(id) = plan.next_delivery else { continue };
        let next_delivery = if id == head.id {
            Some(head)
        } else {
            super::get(tx, claim.organisation_id, id).await?
        };
        let Some(mut delivery) = next_delivery else { continue };
        delivery.notice.opening_included |= plan.opening_included;
        claimed_deliveries.push(lease_delivery(tx, claim, delivery).await?);
    }

    claimed_deliveries[summary_count..].sort_by_key(|ClaimedDelivery { delivery, .. }| {
        (delivery.next_at, delivery.notice.event_number, delivery.id)
    });
    Ok(claimed_deliveries)
}

macro_rules! heads_sql {
    ($due_condition:literal, $lock:literal) => {
        concat!(
            "SELECT d.*, CAST(CASE WHEN d.kind <> 'resolved' AND NOT EXISTS (SELECT 1 FROM deliveries o
                WHERE o.organisation_id = d.organisation_id AND o.incident_id = d.incident_id
                    AND o.event_number >= 0 AND o.channel_id = d.channel_id
                    AND o.recipient = d.recipient AND o.id <> d.id)
                THEN 1 ELSE 0 END AS BIGINT) AS is_only
            FROM deliveries d
            WHERE d.organisation_id = $1 AND d.channel_id = $2 AND d.state = 'pending'
                AND (d.lease_until IS NULL OR d.lease_until <= $3)
                AND NOT EXISTS (SELECT 1 FROM deliveries e
                    WHERE e.organisation_id = d.organisation_id AND e.incident_id = d.incident_id
                        AND e.channel_id = d.channel_id AND e.recipient = d.recipient
                        AND e.event_number < d.event_number AND e.state = 'pending'
                        AND (e.replayed_at IS NULL) = (d.replayed_at IS NULL))
                AND ",
            $due_condition,
            " ORDER BY d.next_at, d.event_number, d.id LIMIT $4",
            $lock
        )
    };
}

macro_rules! due_heads_sql {
    ($lock:literal) => {
        heads_sql!("d.next_at <= $3", $lock)
    };
}

// The `+ 0` stops SQLite from choosing a plan that scans every due delivery in the channel.
macro_rules! resolved_heads_sql {
    ($lock:literal) => {
        heads_sql!(
            "d.next_at > $3 AND d.replayed_at IS NULL AND NOT d.outcome_unknown
                AND EXISTS (SELECT 1 FROM deliveries r
                    WHERE r.organisation_id = d.organisation_id AND r.incident_id = d.incident_id
                        AND r.event_number > d.event_number
                        AND r.channel_id = d.channel_id AND r.recipient = d.recipient
                        AND r.kind = 'resolved' AND r.state = 'pending' AND r.attempts = 0
                        AND r.replayed_at IS NULL AND r.next_at + 0 <= $3)",
            $lock
        )
    };
}

/// Locks the first delivery in each queue that is ready to send. A queue is ready when its first
/// delivery or the incident's recovery notification is due.
///
/// Each delivery is paired with `true` if it is the only delivery in its queue.
async fn lock_queue_heads(
    tx: &mut Tx,
    claim: &ClaimRequest,
) -> Result<Vec<(Delivery, bool)>, StoreError> {
    let mut heads = Vec::new();
    for sql in [
        tx.for_update(due_heads_sql!(""), due_heads_sql!(" FOR UPDATE OF d SKIP LOCKED")),
        tx.for_update(resolved_heads_sql!(""), resolved_heads_sql!(" FOR UPDATE OF d SKIP LOCKED")),
    ] {
        let remaining = claim.limit.saturating_sub(i64::try_from(heads.len()).unwrap_or(i64::MAX));
        if remaining > 0 {
            let values = params![claim.organisation_id, claim.channel_id, claim.now, remaining];
            for row in &tx.fetch_all(sql, values).await? {
                heads.push((delivery_from_row(row)?, row.get::<i64>("is_only")? == 1));
            }
        }
    }
    Ok(heads)
}

async fn load_queue(
    tx: &mut Tx,
    head: &Delivery,
    now: Timestamp,
) -> Result<Vec<DeliveryQueueEntry>, StoreError> {
    const SQL: &str = "SELECT id, event_number, kind, state, attempts, next_at, lease_until,
            outcome_unknown, replayed_at
        FROM deliveries
        WHERE organisation_id = $1 AND incident_id = $2 AND channel_id = $3 AND recipient = $4
        ORDER BY event_number DESC LIMIT $5";
    let values = params![
        head.organisation_id,
        head.notice.incident_id,
        head.channel_id,
        &head.recipient,
        i64::try_from(MAX_DELIVERY_QUEUE_ROWS).unwrap_or(i64::MAX)
    ];
    tx.fetch_as(SQL, values, |row| queue_entry_from_row(row, now)).await
}

fn queue_entry_from_row(row: &Row, now: Timestamp) -> Result<DeliveryQueueEntry, StoreError> {
    Ok(from_row!(row => DeliveryQueueEntry {
        get: id, event_number, next_at, outcome_unknown, attempts;
        parse: kind, state;
        .. leased: row.get::<Option<Timestamp>>("lease_until")?.is_some_and(|until| until > now),
        replayed: row.get::<Option<Timestamp>>("replayed_at")?.is_some(),
    }))
}

async fn supersede(tx: &mut Tx, claim: &ClaimRequest, id: DeliveryId) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE deliveries SET state = 'superseded', settled_at = $3,
            lease_holder = NULL, lease_until = NULL
        WHERE organisation_id = $1 AND id = $2 AND state = 'pending'";
    tx.execute(SQL, params![claim.organisation_id, id, claim.now]).await?;
    Ok(())
}

async fn lease_delivery(
    tx: &mut Tx,
    claim: &ClaimRequest,
    mut delivery: Delivery,
) -> Result<ClaimedDelivery, StoreError> {
    const SQL: &str = "UPDATE deliveries SET attempts = $3, fence = $4, outcome_unknown = TRUE,
            lease_holder = $5, lease_until = $6, notice = $7
        WHERE organisation_id = $1 AND id = $2";

    let prior_outcome_unknown = delivery.outcome_unknown;
    delivery.attempts = delivery.attempts.saturating_add(1);
    delivery.fence += 1;
    delivery.outcome_unknown = true;

    let values = params![
        delivery.organisation_id,
        delivery.id,
        delivery.attempts,
        delivery.fence,
        claim.lease_holder,
        claim.now.saturating_add(claim.lease_duration),
        crate::to_json_column("notice", &delivery.notice)?
    ];
    tx.execute(SQL, values).await?;
    Ok(ClaimedDelivery { delivery, prior_outcome_unknown, is_sole_delivery: false })
}

/// Batch version of [`lease_delivery`], for deliveries whose message content is unchanged.
async fn lease_deliveries(
    tx: &mut Tx,
    claim: &ClaimRequest,
    deliveries: Vec<(Delivery, bool)>,
) -> Result<Vec<ClaimedDelivery>, StoreError> {
    if deliveries.is_empty() {
        return Ok(Vec::new());
    }

    let sql = crate::in_list_sql!(
        tx,
        "UPDATE deliveries SET attempts = attempts + 1, fence = fence + 1, outcome_unknown = TRUE,
            lease_holder = $3, lease_until = $4
        WHERE organisation_id = $1 AND id ",
        uuids "$2",
        ""
    );
    let ids: Vec<DeliveryId> = deliveries.iter().map(|(delivery, _)| delivery.id).collect();
    let lease_until = claim.now.saturating_add(claim.lease_duration);
    tx.execute(sql, params![claim.organisation_id, ids, claim.lease_holder, lease_until]).await?;

    let claimed = deliveries.into_iter().map(|(mut delivery, is_sole_delivery)| {
        let prior_outcome_unknown = delivery.outcome_unknown;
        delivery.attempts = delivery.attempts.saturating_add(1);
        delivery.fence += 1;
        delivery.outcome_unknown = true;
        ClaimedDelivery { delivery, prior_outcome_unknown, is_sole_delivery }
    });
    Ok(claimed.collect())
}
