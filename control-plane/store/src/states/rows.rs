//! Reads and writes the `region_states` table, which omits regions whose checks are consistently
//! passing.

use super::{RegionStateKey, WRITE_BATCH_SIZE, failure};
use crate::{Row, StoreError, Tx, encode_json_rows, encode_json_uuid, params};
use hyperverge_control_core::correlation::{ConfirmationDedup, StateRow};
use hyperverge_control_core::ids::{ConfirmationId, MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;

/// Returns the given monitors' region states, ordered by monitor and region.
pub async fn load_region_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<(MonitorId, RegionId, StateRow)>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM region_states
        WHERE organisation_id = $1 AND monitor_id ", uuids "$2", " ORDER BY monitor_id, region_id");
    let parse_row = |row: &Row| {
        Ok((row.get("monitor_id")?, row.get("region_id")?, region_state_from_row(row)?))
    };
    tx.fetch_as(sql, params![organisation_id, monitor_ids], parse_row).await
}

/// Inserts or replaces a monitor's state in a region where its checks are not consistently passing.
pub async fn upsert_region_state(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    region_id: RegionId,
    row: &StateRow,
) -> Result<(), StoreError> {
    let key = RegionStateKey { monitor_id, region_id };
    upsert_region_states(tx, organisation_id, &[(key, row.clone())]).await
}

/// Batch version of [`upsert_region_state`]. Each key must appear at most once.
pub async fn upsert_region_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    states: &[(RegionStateKey, StateRow)],
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2",
        [monitor_id uuid, region_id uuid, revision bigint, state text, since bigint,
         failures bigint, successes bigint, streak_began bigint, newest_slot bigint,
         newest_at bigint, broken_at bigint, burst_id uuid, burst_index bigint,
         burst_below bigint, observed_at bigint, reason text,
         message text, failure text],
        "INSERT INTO region_states (organisation_id, monitor_id, region_id, revision,
            state, since, failures, successes, streak_began, newest_slot, newest_at, broken_at,
            burst_id, burst_index, burst_below, observed_at, reason, message, failure)
        SELECT $1, l.monitor_id, l.region_id, l.revision, l.state, l.since, l.failures,
            l.successes, l.streak_began, l.newest_slot, l.newest_at, l.broken_at, l.burst_id,
            l.burst_index, l.burst_below, l.observed_at, l.reason, l.message, l.failure
        FROM listed l WHERE TRUE
        ON CONFLICT (organisation_id, monitor_id, region_id) DO UPDATE SET
            revision = excluded.revision, state = excluded.state, since = excluded.since,
            failures = excluded.failures, successes = excluded.successes,
            streak_began = excluded.streak_began, newest_slot = excluded.newest_slot,
            newest_at = excluded.newest_at, broken_at = excluded.broken_at,
            burst_id = excluded.burst_id, burst_index = excluded.burst_index,
            burst_below = excluded.burst_below,
            observed_at = excluded.observed_at, reason = excluded.reason,
            message = excluded.message, failure = excluded.failure");

    for batch in states.chunks(WRITE_BATCH_SIZE) {
        let rows = batch.iter().map(|(key, row)| {
            json!({
                "monitor_id": encode_json_uuid(key.monitor_id),
                "region_id": encode_json_uuid(key.region_id),
                "revision": row.revision,
                "state": row.state.as_str(),
                "since": row.since.unwrap_or(Timestamp::UNIX_EPOCH),
                "failures": row.failures,
                "successes": row.successes,
                "streak_began": row.streak_started_at,
                "newest_slot": row.latest_slot,
                "newest_at": row.latest_check_at,
                "broken_at": row.streak_broken_at,
                "burst_id": row.confirmation.map(|confirmation| encode_json_uuid(confirmation.id)),
                "burst_index": row.confirmation.map(|confirmation| confirmation.highest_index),
                "burst_below": row.confirmation.map(|confirmation| confirmation.bitmap.cast_signed()),
                "observed_at": row.observed_at,
                "reason": &row.reason,
                "message": &row.message,
                "failure": failure::encode(row),
            })
        });
        tx.execute(sql, params![organisation_id, encode_json_rows(rows)]).await?;
    }
    Ok(())
}

/// Deletes a monitor's state in a region that has fully recovered or no longer checks the monitor.
pub async fn delete_region_state(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    region_id: RegionId,
) -> Result<bool, StoreError> {
    let key = RegionStateKey { monitor_id, region_id };
    Ok(delete_region_states(tx, organisation_id, &[key]).await? == 1)
}

/// Batch version of [`delete_region_state`]. Returns the number of rows deleted.
pub async fn delete_region_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    keys: &[RegionStateKey],
) -> Result<u64, StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2", [monitor_id uuid, region_id uuid],
        "DELETE FROM region_states WHERE organisation_id = $1
            AND (monitor_id, region_id) IN (SELECT l.monitor_id, l.region_id FROM listed l)");

    let mut deleted_count = 0;
    for batch in keys.chunks(WRITE_BATCH_SIZE) {
        let rows = batch.iter().map(|key| {
            json!({
                "monitor_id": encode_json_uuid(key.monitor_id),
                "region_id": encode_json_uuid(key.region_id),
            })
        });
        deleted_count += tx.execute(sql, params![organisation_id, encode_json_rows(rows)]).await?;
    }
    Ok(deleted_count)
}

/// Resets the given monitors by deleting all of their region states.
pub async fn reset_region_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<u64, StoreError> {
    let sql = crate::in_list_sql!(tx, "DELETE FROM region_states
        WHERE organisation_id = $1 AND monitor_id ", uuids "$2", "");
    tx.execute(sql, params![organisation_id, monitor_ids]).await
}

fn confirmation_from_row(row: &Row) -> Result<Option<ConfirmationDedup>, StoreError> {
    let id: Option<ConfirmationId> = row.get("burst_id")?;
    let index: Option<i64> = row.get("burst_index")?;
    let bitmap: Option<i64> = row.get("burst_below")?;
    Ok(id.map(|id| ConfirmationDedup {
        id,
        highest_index: index.and_then(|index| u32::try_from(index).ok()).unwrap_or(0),
        bitmap: bitmap.unwrap_or(0).cast_unsigned(),
    }))
}

pub(crate) fn region_state_from_row(row: &Row) -> Result<StateRow, StoreError> {
    let read_count = |column| -> Result<u32, StoreError> {
        Ok(u32::try_from(row.get::<i64>(column)?).unwrap_or(u32::MAX))
    };
    let since: Timestamp = row.get("since")?;

    let message: Option<String> = row.get("message")?;
    Ok(StateRow {
        revision: row.get("revision")?,
        state: row.parse("state")?,
        // The column is not nullable, so 0 represents an unknown start time.
        since: (since > Timestamp::UNIX_EPOCH).then_some(since),
        failures: read_count("failures")?,
        successes: read_count("successes")?,
        streak_started_at: row.get("streak_began")?,
        latest_slot: row.get("newest_slot")?,
        latest_check_at: row.get("newest_at")?,
        streak_broken_at: row.get("broken_at")?,
        confirmation: confirmation_from_row(row)?,
        observed_at: row.get("observed_at")?,
        reason: row.get("reason")?,
        failure: failure::decode(row.get("failure")?, message.as_deref()),
        message,
    })
}
