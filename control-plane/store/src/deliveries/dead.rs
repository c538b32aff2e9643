//! Manages dead letters: undeliverable notifications that are kept until they are replayed or
//! discarded.

use super::{Delivery, delivery_from_row};
use crate::{StoreError, Tx, params};
use hyperverge_control_core::ids::{ChannelId, DeliveryId, OrganisationId};
use hyperverge_control_core::time::Timestamp;

/// Returns a page of dead letters, oldest first, starting after `after_id`.
pub async fn list_dead_letters(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    after_id: Option<DeliveryId>,
    limit: i64,
) -> Result<Vec<Delivery>, StoreError> {
    const SQL: &str = "SELECT * FROM deliveries
        WHERE organisation_id = $1 AND state = 'dead' AND id > $2 ORDER BY id LIMIT $3";
    let after_id = after_id.unwrap_or(DeliveryId::nil());
    tx.fetch_as(SQL, params![organisation_id, after_id, limit], delivery_from_row).await
}

/// Looks up a dead letter by ID.
pub async fn get_dead_letter(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: DeliveryId,
) -> Result<Option<Delivery>, StoreError> {
    const SQL: &str =
        "SELECT * FROM deliveries WHERE organisation_id = $1 AND id = $2 AND state = 'dead'";
    tx.fetch_optional_as(SQL, params![organisation_id, id], delivery_from_row).await
}

/// Requeues a dead letter and resets its attempt count and error. Returns `false` if `id` is not
/// a dead letter.
///
/// `outcome_unknown` is preserved, because an earlier attempt may still have arrived.
pub async fn replay(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: DeliveryId,
    now: Timestamp,
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE deliveries SET state = 'pending', attempts = 0, next_at = $3,
            replayed_at = $3, settled_at = NULL, last_error = NULL
        WHERE organisation_id = $1 AND id = $2 AND state = 'dead'";
    Ok(tx.execute(SQL, params![organisation_id, id, now]).await? == 1)
}

/// Requeues the dead letters that failed within `failed_at`, and returns their IDs.
///
/// `channel_ids` must not include disabled channels.
pub async fn replay_all(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    channel_ids: Vec<ChannelId>,
    failed_at: std::ops::Range<Timestamp>,
    now: Timestamp,
) -> Result<Vec<DeliveryId>, StoreError> {
    let sql = crate::in_list_sql!(tx, "UPDATE deliveries SET state = 'pending', attempts = 0, next_at = $5,
            replayed_at = $5, settled_at = NULL, last_error = NULL
        WHERE organisation_id = $1 AND state = 'dead' AND settled_at >= $3 AND settled_at < $4
            AND channel_id ", uuids "$2", " RETURNING id");
    let values = params![organisation_id, channel_ids, failed_at.start, failed_at.end, now];
    tx.fetch_as(sql, values, |row| row.get("id")).await
}

/// Requeues dead-lettered notifications for channels that are now healthy, so that those channels
/// show the correct alert state. Returns the number requeued.
///
/// Two kinds are requeued:
///
/// - Notifications for alerts that are still open.
/// - Recovery notifications for alerts that the receiver has seen.
pub async fn auto_replay(tx: &mut Tx) -> Result<u64, StoreError> {
    const SQL: &str = "UPDATE deliveries SET state = 'pending', attempts = 0, next_at = created_at,
            settled_at = NULL, replayed_at = NULL, revivals = revivals - 1
        WHERE state = 'dead' AND revivals > 0 AND kind <> 'reminder' AND NOT is_outdated
            AND EXISTS (SELECT 1 FROM channels c WHERE c.organisation_id = deliveries.organisation_id
                AND c.id = deliveries.channel_id AND c.state = 'active' AND c.failing_since IS NULL)
            AND (SELECT COUNT(CASE WHEN o.event_number > deliveries.event_number
                        AND o.state IN ('pending', 'delivered') THEN 1 END) = 0
                    AND (COUNT(CASE WHEN o.event_number >= deliveries.event_number
                            AND o.kind = 'resolved' THEN 1 END) = 0
                        OR (deliveries.kind = 'resolved' AND COUNT(CASE WHEN o.kind <> 'resolved'
                            AND (o.state = 'delivered' OR o.outcome_unknown) THEN 1 END) > 0))
                FROM deliveries o WHERE o.organisation_id = deliveries.organisation_id
                    AND o.incident_id = deliveries.incident_id AND o.channel_id = deliveries.channel_id
                    AND o.recipient = deliveries.recipient)";
    tx.execute(SQL, params![]).await
}

/// Discards a dead letter. Returns `false` if `id` is not a dead letter.
pub async fn discard(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: DeliveryId,
    now: Timestamp,
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE deliveries SET state = 'discarded', settled_at = $3
        WHERE organisation_id = $1 AND id = $2 AND state = 'dead'";
    Ok(tx.execute(SQL, params![organisation_id, id, now]).await? == 1)
}

/// Turns a deleted or disabled channel's pending deliveries into dead letters. Deliveries in flight
/// are unaffected.
pub async fn fail_pending_for_channel(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    channel_id: ChannelId,
    reason: &str,
    now: Timestamp,
) -> Result<u64, StoreError> {
    const SQL: &str = "UPDATE deliveries SET state = 'dead', settled_at = $4, last_error = $3,
            lease_holder = NULL, lease_until = NULL
        WHERE organisation_id = $1 AND channel_id = $2 AND state = 'pending'
            AND (lease_until IS NULL OR lease_until <= $4)";
    tx.execute(SQL, params![organisation_id, channel_id, reason, now]).await
}

/// Discards all pending deliveries and dead letters of a channel that is being deleted.
pub async fn discard_for_channel(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    channel_id: ChannelId,
    now: Timestamp,
) -> Result<u64, StoreError> {
    const SQL: &str = "UPDATE deliveries SET state = 'discarded', settled_at = $3,
            last_error = 'the channel was deleted', lease_holder = NULL, lease_until = NULL
        WHERE organisation_id = $1 AND channel_id = $2 AND state IN ('pending', 'dead')";
    tx.execute(SQL, params![organisation_id, channel_id, now]).await
}
