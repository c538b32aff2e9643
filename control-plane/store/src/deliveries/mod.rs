//! The notification outbox, with one delivery per incident, event, channel and recipient.
//!
//! This module enqueues deliveries. `claim` leases them for sending, `finish` records the outcome,
//! and `dead` handles dead letters.

mod claim;
mod collect;
mod dead;
mod finish;

pub use claim::{ClaimRequest, ClaimedDelivery, claim, deleted_channels, due_channels};
pub use collect::throttle;
pub use dead::{
    auto_replay, discard, discard_for_channel, fail_pending_for_channel, get_dead_letter,
    list_dead_letters, replay, replay_all,
};
pub use finish::{extend_leases, finish_attempt, mark_delivered, release, renew_lease, retry_now};

use super::{Row, StoreError, Tx, encode_json_rows, encode_json_uuid};
use crate::{from_row, params};
use hyperverge_control_core::ids::{ChannelId, DeliveryId, IncidentId, OrganisationId};
use hyperverge_control_core::notification::{CurrentIncidentState, DeliveryState, Notice};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;

/// Maximum number of deliveries inserted per statement, to stay within PostgreSQL's 256 MB JSON
/// limit.
const INSERT_BATCH_SIZE: usize = 500;

/// Maximum number of times a dead letter is replayed automatically. A limit is needed because an
/// otherwise healthy receiver may always reject one particular message.
const MAX_AUTO_REPLAYS: i64 = 3;

/// A delivery to add to the outbox.
#[derive(Debug, Clone)]
pub struct NewDelivery<'a> {
    pub organisation_id: OrganisationId,
    /// The delivery ID, which is also used in the `webhook-id` and `Message-ID` headers.
    pub id: DeliveryId,
    pub channel_id: ChannelId,
    /// One of the recipients returned by `ChannelConfig::recipients`.
    pub recipient: &'a str,
    pub notice: &'a Notice,
    pub now: Timestamp,
}

/// A stored delivery.
#[derive(Debug, Clone)]
pub struct Delivery {
    pub organisation_id: OrganisationId,
    pub id: DeliveryId,
    pub channel_id: ChannelId,
    pub recipient: String,
    pub notice: Notice,
    pub state: DeliveryState,
    /// Number of delivery attempts started.
    pub attempts: u32,
    pub next_at: Timestamp,
    /// Fencing token, incremented each time the delivery is claimed.
    pub fence: i64,
    pub outcome_unknown: bool,
    pub last_error: Option<String>,
    pub created_at: Timestamp,
    pub settled_at: Option<Timestamp>,
    pub replayed_at: Option<Timestamp>,
    /// Whether the delivery was created by version 0.3.0 or earlier.
    pub is_legacy: bool,
}

impl Delivery {
    /// Returns `true` if the receiver had accepted the delivery by time `at`, either directly or as
    /// part of a summary.
    pub fn was_accepted_by(&self, at: Timestamp) -> bool {
        let is_in_summary = self.state == DeliveryState::Superseded && self.outcome_unknown;
        (self.state == DeliveryState::Delivered || is_in_summary)
            && self.settled_at.is_none_or(|settled_at| settled_at <= at)
    }
}

/// Adds a delivery to the outbox, due immediately.
///
/// Returns `false` if the event already has a delivery for this channel and recipient.
pub async fn insert(tx: &mut Tx, delivery: &NewDelivery<'_>) -> Result<bool, StoreError> {
    Ok(insert_all(tx, std::slice::from_ref(delivery)).await? == 1)
}

/// Batch version of [`insert`]. Returns the number of deliveries inserted.
pub async fn insert_all(tx: &mut Tx, deliveries: &[NewDelivery<'_>]) -> Result<u64, StoreError> {
    let sql = crate::with_rows_sql!(tx, "$1", [place uuid, delivery uuid, incident uuid, event bigint,
            channel uuid, who text, what text, told text, made bigint],
        "INSERT INTO deliveries (organisation_id, id, incident_id, event_number, channel_id,
            recipient, kind, notice, state, attempts, next_at, fence, outcome_unknown, created_at, revivals)
        SELECT place, delivery, incident, event, channel, who, what, told, 'pending', 0, made, 0,
            FALSE, made, $2 FROM listed WHERE TRUE
        ON CONFLICT DO NOTHING");

    let to_json = |delivery: &NewDelivery<'_>| {
        Ok(json!({
            "place": encode_json_uuid(delivery.organisation_id),
            "delivery": encode_json_uuid(delivery.id),
            "incident": encode_json_uuid(delivery.notice.incident_id),
            "event": delivery.notice.event_number,
            "channel": encode_json_uuid(delivery.channel_id),
            "who": delivery.recipient,
            "what": delivery.notice.kind.as_str(),
            "told": super::to_json_column("notice", delivery.notice)?,
            "made": delivery.now,
        }))
    };

    let mut inserted_count = 0;
    for batch in deliveries.chunks(INSERT_BATCH_SIZE) {
        let rows: Vec<serde_json::Value> =
            batch.iter().map(to_json).collect::<Result<_, StoreError>>()?;
        inserted_count +=
            tx.execute(sql, params![encode_json_rows(rows.into_iter()), MAX_AUTO_REPLAYS]).await?;
    }
    Ok(inserted_count)
}

/// Looks up a delivery by ID.
pub async fn get(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: DeliveryId,
) -> Result<Option<Delivery>, StoreError> {
    const SQL: &str = "SELECT * FROM deliveries WHERE organisation_id = $1 AND id = $2";
    tx.fetch_optional_as(SQL, params![organisation_id, id], delivery_from_row).await
}

/// Looks up several deliveries by ID.
pub async fn get_many(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ids: Vec<DeliveryId>,
) -> Result<Vec<Delivery>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM deliveries WHERE organisation_id = $1 AND id ", uuids "$2", "");
    tx.fetch_as(sql, params![organisation_id, ids], delivery_from_row).await
}

/// Criteria for listing deliveries.
#[derive(Debug, Clone, Default)]
pub struct DeliveryFilter {
    pub channel: Option<ChannelId>,
    pub state: Option<DeliveryState>,
    /// Only include deliveries created at or after this time.
    pub since: Option<Timestamp>,
}

/// Returns a page of deliveries with an ID lower than `before_id`, most recent first.
pub async fn list_page(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    filter: &DeliveryFilter,
    before_id: Option<DeliveryId>,
    limit: i64,
) -> Result<Vec<Delivery>, StoreError> {
    const SQL: &str = "SELECT * FROM deliveries
        WHERE organisation_id = $1 AND id < $2 AND ($3 = $4 OR channel_id = $3)
            AND ($5 = '' OR state = $5) AND created_at >= $6
        ORDER BY id DESC LIMIT $7";
    let values = params![
        organisation_id,
        before_id.unwrap_or(DeliveryId::max()),
        filter.channel.unwrap_or(ChannelId::nil()),
        ChannelId::nil(),
        filter.state.map_or(String::new(), |state| state.to_string()),
        filter.since.unwrap_or(Timestamp::UNIX_EPOCH),
        limit
    ];
    tx.fetch_as(SQL, values, delivery_from_row).await
}

/// Maximum number of deliveries returned by [`list_for_incident`].
pub const MAX_INCIDENT_DELIVERIES: i64 = 500;

/// Returns an incident's deliveries in event order.
pub async fn list_for_incident(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
) -> Result<Vec<Delivery>, StoreError> {
    const SQL: &str = "SELECT * FROM deliveries WHERE organisation_id = $1 AND incident_id = $2
        ORDER BY event_number, id LIMIT $3";
    let values = params![organisation_id, incident_id, MAX_INCIDENT_DELIVERIES];
    tx.fetch_as(SQL, values, delivery_from_row).await
}

/// Returns the number of pending deliveries and dead letters across all organisations.
pub async fn count_pending_and_dead(tx: &mut Tx) -> Result<(i64, i64), StoreError> {
    const SQL: &str = "SELECT
        (SELECT COUNT(*) FROM deliveries WHERE state = 'pending') AS pending,
        (SELECT COUNT(*) FROM deliveries WHERE state = 'dead') AS dead";
    match tx.fetch_optional(SQL, params![]).await? {
        Some(row) => Ok((row.get("pending")?, row.get("dead")?)),
        None => Ok((0, 0)),
    }
}

/// Returns the current status of the alert that a delivery belongs to, or `None` if the incident
/// was deleted.
///
/// An alert can cover several incidents. If any is still open, its status is used. Otherwise, the
/// most recently resolved incident is used.
pub async fn load_alert_status(
    tx: &mut Tx,
    delivery: &Delivery,
) -> Result<Option<CurrentIncidentState>, StoreError> {
    const SELECT_MEMBER: &str = "SELECT i.state, i.verdict, i.resolved_at
        FROM alert_members m CROSS JOIN incidents i
        WHERE m.organisation_id = $1 AND m.lead_id = $2 AND NOT m.is_ended AND m.channel_id = $3
            AND i.organisation_id = $1 AND i.id = m.incident_id
        ORDER BY i.resolved_at DESC NULLS FIRST, i.id LIMIT 1";
    // Read a resolved alert's status from its recovery notification. The incidents can't be used:
    // the alert no longer lists them, and its primary incident may still be open in other channels.
    const SELECT_RESOLUTION: &str = "SELECT 'resolved' AS state, i.verdict,
            CASE WHEN i.group_id IS NULL THEN COALESCE(i.resolved_at, d.created_at) ELSE d.created_at END AS resolved_at
        FROM deliveries d CROSS JOIN incidents i
        WHERE d.organisation_id = $1 AND d.incident_id = $2 AND d.event_number >= 0 AND d.channel_id = $3
            AND d.kind = 'resolved' AND i.organisation_id = $1 AND i.id = $2
        ORDER BY d.event_number DESC LIMIT 1";
    const SELECT_PRIMARY_INCIDENT: &str = "SELECT state, verdict, resolved_at FROM incidents
        WHERE organisation_id = $1 AND id = $2";

    let organisation_id = delivery.organisation_id;
    let primary_incident_id = delivery.notice.incident_id;
    let alert_params = || params![organisation_id, primary_incident_id, delivery.channel_id];
    let mut row = None;
    for (sql, values) in [
        (SELECT_MEMBER, alert_params()),
        (SELECT_RESOLUTION, alert_params()),
        (SELECT_PRIMARY_INCIDENT, params![organisation_id, primary_incident_id]),
    ] {
        if row.is_none() {
            row = tx.fetch_optional(sql, values).await?;
        }
    }

    let parse_row = |row: &Row| -> Result<CurrentIncidentState, StoreError> {
        Ok(from_row!(row => CurrentIncidentState { get: state, verdict, resolved_at; }))
    };
    row.as_ref().map(parse_row).transpose()
}

/// The notification that informed a recipient that an incident had opened.
#[derive(Debug, Clone)]
pub struct OpeningNotification {
    /// ID of the first delivery. Later emails are threaded as replies to it.
    pub id: DeliveryId,
    /// See [`Delivery::is_legacy`].
    pub is_legacy: bool,
    /// The content of the most recent notification that the incident had opened.
    pub notice: Notice,
}

/// Returns the notification that opened this delivery's alert, if any.
pub async fn find_opening_notification(
    tx: &mut Tx,
    delivery: &Delivery,
) -> Result<Option<OpeningNotification>, StoreError> {
    const SQL: &str = "SELECT id, notice, revivals FROM deliveries
        WHERE organisation_id = $1 AND incident_id = $2 AND channel_id = $3 AND recipient = $4
            AND (kind = 'opened' OR (kind = 'widened' AND NOT EXISTS (SELECT 1 FROM deliveries o
                WHERE o.organisation_id = $1 AND o.incident_id = $2 AND o.channel_id = $3
                    AND o.recipient = $4 AND o.event_number < deliveries.event_number)))
            AND (kind = 'opened' OR id <> $6) AND (state = 'delivered' OR outcome_unknown)
        ORDER BY event_number LIMIT $5";

    let values = params![
        delivery.organisation_id,
        delivery.notice.incident_id,
        delivery.channel_id,
        &delivery.recipient,
        MAX_INCIDENT_DELIVERIES,
        delivery.id
    ];
    let rows = tx.fetch_all(SQL, values).await?;

    let (Some(first_row), Some(latest_row)) = (rows.first(), rows.last()) else { return Ok(None) };
    let is_legacy = first_row.get::<Option<i64>>("revivals")?.is_none();
    Ok(Some(OpeningNotification {
        id: first_row.get("id")?,
        is_legacy,
        notice: latest_row.json("notice")?,
    }))
}

/// Returns the provider reference saved by an earlier delivery for the same incident and recipient,
/// for use in follow-up requests.
pub async fn find_provider_reference(
    tx: &mut Tx,
    delivery: &Delivery,
) -> Result<Option<serde_json::Value>, StoreError> {
    const SQL: &str = "SELECT reference FROM deliveries
        WHERE organisation_id = $1 AND incident_id = $2 AND channel_id = $3 AND recipient = $4
            AND reference IS NOT NULL AND id <> $5
        ORDER BY event_number DESC LIMIT 1";
    let values = params![
        delivery.organisation_id,
        delivery.notice.incident_id,
        delivery.channel_id,
        &delivery.recipient,
        delivery.id
    ];
    tx.fetch_optional_as(SQL, values, |row| row.json("reference")).await
}

/// Saves the reference that follow-up requests to the provider must include.
pub async fn save_provider_reference(
    tx: &mut Tx,
    delivery: &Delivery,
    reference: &serde_json::Value,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE deliveries SET reference = $3 WHERE organisation_id = $1 AND id = $2";
    let values = params![delivery.organisation_id, delivery.id, reference.to_string()];
    tx.execute(SQL, values).await.map(drop)
}

/// Returns the notification provider's latest reference for each incident. Covers open incidents
/// and those resolved at or after `since`.
///
/// An incident is omitted while its recovery notification is being sent. Otherwise, a resent alert
/// could arrive after the recovery and fire again.
pub async fn list_provider_references(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    channel_id: ChannelId,
    since: Timestamp,
) -> Result<Vec<serde_json::Value>, StoreError> {
    const SQL: &str = "SELECT d.reference FROM deliveries d
        JOIN incidents i ON i.organisation_id = d.organisation_id AND i.id = d.incident_id
        WHERE d.organisation_id = $1 AND d.channel_id = $2 AND d.reference IS NOT NULL
            AND (i.resolved_at IS NULL OR (i.resolved_at >= $3 AND d.kind = 'resolved'))
            AND NOT EXISTS (SELECT 1 FROM deliveries later
                WHERE later.organisation_id = d.organisation_id AND later.channel_id = d.channel_id
                    AND later.incident_id = d.incident_id AND later.reference IS NOT NULL
                    AND later.event_number > d.event_number)
        ORDER BY d.id DESC LIMIT $4";
    let limit = crate::limits::MAX_REMINDERS;
    tx.fetch_as(SQL, params![organisation_id, channel_id, since, limit], |row| {
        row.json("reference")
    })
    .await
}

/// Returns the channel's most recent delivery error.
pub async fn last_error(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    channel_id: ChannelId,
) -> Result<Option<String>, StoreError> {
    const SQL: &str = "SELECT last_error FROM deliveries
        WHERE organisation_id = $1 AND channel_id = $2 AND last_error IS NOT NULL
        ORDER BY id DESC LIMIT 1";
    tx.fetch_optional_as(SQL, params![organisation_id, channel_id], |row| row.get("last_error"))
        .await
}

/// Returns when the channel's receiver last accepted a notification.
pub async fn last_accepted_at(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    channel_id: ChannelId,
) -> Result<Option<Timestamp>, StoreError> {
    const SQL: &str = "SELECT MAX(settled_at) AS at FROM deliveries
        WHERE organisation_id = $1 AND channel_id = $2 AND state = 'delivered'";
    let row = tx.fetch_optional(SQL, params![organisation_id, channel_id]).await?;
    row.map_or(Ok(None), |row| row.get("at"))
}

/// Parses a row of the `deliveries` table.
fn delivery_from_row(row: &Row) -> Result<Delivery, StoreError> {
    Ok(from_row!(row => Delivery {
        get: organisation_id, id, channel_id, recipient, next_at, fence, outcome_unknown,
            last_error, created_at, settled_at, replayed_at, attempts;
        json: notice;
        parse: state;
        .. is_legacy: row.get::<Option<i64>>("revivals")?.is_none(),
    }))
}
