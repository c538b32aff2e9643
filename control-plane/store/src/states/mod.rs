//! Step 5: stored region states and verdicts.
//!
//! `region_states` has only regions that are not steadily up. `monitor_states` has one row for each
//! monitor. Lock that row to change the verdict.

mod behind;
mod delays;
mod due;
mod lasting;
mod overview;
mod recent;
mod regions;
mod stamps;
mod worst;

use super::{Dialect, Row, StoreError, Tx, json_text, listed_id, rows_text};
use crate::{from_row, params};
use hyperverge_control_core::correlation::{ConfirmationMarks, Scope, StateRow};
use hyperverge_control_core::evaluation::LastingOutage;
use serde_json::json;
use std::collections::BTreeMap;
use uuid::Uuid;

pub use behind::{Behind, lag, show, shown_verdicts};
pub use delays::{delayed_until, is_catching_up};
pub use due::{due_for_evaluation, has_more_streaks_than, nth_after, unsteady};
pub use hyperverge_control_core::evaluation::{MonitorState, WatchedMonitor};
pub use lasting::{failing_in, repeat_rows, rows_in};
pub(crate) use overview::phases;
pub use overview::{MonitorRegions, RegionItem, monitor_regions, overview};
pub use recent::{Outlook, recent, reconsider, set_outlooks};
pub use regions::specs;
pub use regions::watched;
pub use stamps::{Stamp, stamps};
pub use worst::{Position, Rank, Ranking};

/// How many rows one statement writes.
const ROWS: usize = 1_000;

/// A monitor in a region.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub monitor_id: Uuid,
    pub region_id: Uuid,
}

/// Reads the verdicts of the monitors `$2` in the order of their ids. Only PostgreSQL gets the `lock`.
macro_rules! select {
    ($tx:expr, $lock:literal) => {
        match $tx.dialect() {
            Dialect::Sqlite => select!("IN (SELECT unhex(value) FROM json_each($2))" ""),
            Dialect::Postgres => select!("= ANY($2)" $lock),
        }
    };
    ($among:literal $lock:literal) => {
        concat!(
            "SELECT monitor_id, generation, verdict, scope, since, turns, hold_until, recovered_at, recheck
            FROM monitor_states WHERE organisation_id = $1 AND monitor_id ", $among, " ORDER BY monitor_id", $lock
        )
    };
}

/// Locks these monitors' verdicts until the commit, always in the same order, so that two
/// transactions cannot deadlock.
pub async fn lock(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: Vec<Uuid>,
) -> Result<Vec<MonitorState>, StoreError> {
    let sql = select!(tx, " FOR UPDATE");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], read_monitor).await
}

/// Like [`lock`], but leaves out the monitors that another transaction has locked. A wait for one
/// would keep the others locked, and results would wait for those.
pub async fn lock_free(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: Vec<Uuid>,
) -> Result<Vec<MonitorState>, StoreError> {
    let sql = select!(tx, " FOR UPDATE SKIP LOCKED");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], read_monitor).await
}

/// Like [`lock`], with the outages that only go on at `now`.
pub async fn lock_with_outages(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: Vec<Uuid>,
    now: i64,
) -> Result<Vec<(MonitorState, Option<LastingOutage>)>, StoreError> {
    let plain = crate::among!(tx, "SELECT * FROM monitor_states
        WHERE organisation_id = $1 AND monitor_id ", uuids "$2", " ORDER BY monitor_id");
    let locking = crate::among!(tx, "SELECT * FROM monitor_states
        WHERE organisation_id = $1 AND monitor_id ", uuids "$2", " ORDER BY monitor_id FOR UPDATE");
    let sql = tx.for_update(plain, locking);
    let read = |row: &Row| Ok((read_monitor(row)?, lasting::read(row, now)?));
    tx.fetch_as(sql, params![organisation_id, monitor_ids], read).await
}

/// The present verdicts of these monitors, by id.
pub async fn verdicts(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: Vec<Uuid>,
) -> Result<BTreeMap<Uuid, MonitorState>, StoreError> {
    let sql = select!(tx, "");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?;
    rows.iter().map(|row| read_monitor(row).map(|state| (state.monitor_id, state))).collect()
}

/// Writes a locked monitor's new verdict.
pub async fn set_verdict(
    tx: &mut Tx,
    organisation_id: Uuid,
    state: &MonitorState,
) -> Result<(), StoreError> {
    set_verdicts(tx, organisation_id, std::slice::from_ref(state)).await
}

/// Writes locked monitors' new verdicts.
pub async fn set_verdicts(
    tx: &mut Tx,
    organisation_id: Uuid,
    states: &[MonitorState],
) -> Result<(), StoreError> {
    // The record may already reach beyond the start of a verdict. A mark has that time corrected.
    let history = crate::listed!(tx, "$2", [monitor_id uuid, verdict text, since bigint],
        "INSERT INTO verdicts (organisation_id, monitor_id, since, verdict)
        SELECT $1, l.monitor_id, COALESCE((SELECT MAX(v.since) FROM verdicts v
                WHERE v.organisation_id = $1 AND v.monitor_id = l.monitor_id
                    AND v.since > l.since AND v.since <= $3), l.since), l.verdict
        FROM listed l CROSS JOIN monitor_states m
        WHERE m.organisation_id = $1 AND m.monitor_id = l.monitor_id AND m.verdict <> l.verdict
        ON CONFLICT (organisation_id, monitor_id, since) DO UPDATE SET verdict = excluded.verdict");
    let sql = crate::listed!(tx, "$2",
        [monitor_id uuid, generation bigint, verdict text, scope text, since bigint, turns text,
         hold_until bigint, recovered_at bigint, recheck text],
        "UPDATE monitor_states SET generation = l.generation, verdict = l.verdict,
            scope = l.scope, since = l.since, turns = l.turns, hold_until = l.hold_until,
            recovered_at = l.recovered_at, recheck = l.recheck, unchanged_until = 0
        FROM listed l WHERE monitor_states.organisation_id = $1
            AND monitor_states.monitor_id = l.monitor_id",
        hint "monitor_states.monitor_id IN (SELECT monitor_id FROM listed)");
    for some in states.chunks(ROWS) {
        let mut rows = Vec::with_capacity(some.len());
        for state in some {
            rows.push(json!({
                "monitor_id": listed_id(state.monitor_id),
                "generation": state.generation,
                "verdict": state.verdict.as_str(),
                "scope": state.scope.map(Scope::as_str),
                "since": state.since,
                "turns": json_text("turns", &state.turns)?,
                "hold_until": state.settle_until,
                "recovered_at": state.recovered_at,
                "recheck": json_text("recheck", &state.recheck)?,
            }));
        }
        let rows = rows_text(rows.into_iter());
        let now = tx.now().await?;
        tx.execute(history, params![organisation_id, &rows, now]).await?;
        tx.execute(sql, params![organisation_id, rows]).await?;
    }
    Ok(())
}

/// Those of these monitors whose stored verdict is up, by id.
pub async fn up_of(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: Vec<Uuid>,
) -> Result<Vec<Uuid>, StoreError> {
    let sql = crate::among!(tx, "SELECT monitor_id FROM monitor_states
        WHERE organisation_id = $1 AND verdict = 'up' AND monitor_id ", uuids "$2",
        " ORDER BY monitor_id");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?;
    rows.iter().map(|row| row.get("monitor_id")).collect()
}

/// The rows of these monitors, by monitor and region.
pub async fn rows(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: Vec<Uuid>,
) -> Result<Vec<(Uuid, Uuid, StateRow)>, StoreError> {
    let sql = crate::among!(tx, "SELECT * FROM region_states
        WHERE organisation_id = $1 AND monitor_id ", uuids "$2", " ORDER BY monitor_id, region_id");
    let read = |row: &Row| Ok((row.get("monitor_id")?, row.get("region_id")?, read_row(row)?));
    tx.fetch_as(sql, params![organisation_id, monitor_ids], read).await
}

/// Writes the row of a region that is not steadily up.
pub async fn put_row(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_id: Uuid,
    region_id: Uuid,
    row: &StateRow,
) -> Result<(), StoreError> {
    let place = Place { monitor_id, region_id };
    put_rows(tx, organisation_id, &[(place, row.clone())]).await
}

/// Writes the rows of regions that are not steadily up. Each monitor and region may appear once.
pub async fn put_rows(
    tx: &mut Tx,
    organisation_id: Uuid,
    rows: &[(Place, StateRow)],
) -> Result<(), StoreError> {
    let sql = crate::listed!(tx, "$2",
        [monitor_id uuid, region_id uuid, revision bigint, state text, since bigint,
         failures bigint, successes bigint, streak_began bigint, newest_slot bigint,
         newest_at bigint, broken_at bigint, burst_id uuid, burst_index bigint,
         burst_below bigint, observed_at bigint, reason text,
         message text],
        "INSERT INTO region_states (organisation_id, monitor_id, region_id, revision,
            state, since, failures, successes, streak_began, newest_slot, newest_at, broken_at,
            burst_id, burst_index, burst_below, observed_at, reason, message)
        SELECT $1, l.monitor_id, l.region_id, l.revision, l.state, l.since, l.failures,
            l.successes, l.streak_began, l.newest_slot, l.newest_at, l.broken_at, l.burst_id,
            l.burst_index, l.burst_below, l.observed_at, l.reason, l.message
        FROM listed l WHERE TRUE
        ON CONFLICT (organisation_id, monitor_id, region_id) DO UPDATE SET
            revision = excluded.revision, state = excluded.state, since = excluded.since,
            failures = excluded.failures, successes = excluded.successes,
            streak_began = excluded.streak_began, newest_slot = excluded.newest_slot,
            newest_at = excluded.newest_at, broken_at = excluded.broken_at,
            burst_id = excluded.burst_id, burst_index = excluded.burst_index,
            burst_below = excluded.burst_below,
            observed_at = excluded.observed_at, reason = excluded.reason,
            message = excluded.message");
    for some in rows.chunks(ROWS) {
        let rows = some.iter().map(|(place, row)| {
            json!({
                "monitor_id": listed_id(place.monitor_id),
                "region_id": listed_id(place.region_id),
                "revision": row.revision,
                "state": row.state.as_str(),
                "since": row.since.unwrap_or(0),
                "failures": row.failures,
                "successes": row.successes,
                "streak_began": row.streak_began,
                "newest_slot": row.newest_slot,
                "newest_at": row.newest_at,
                "broken_at": row.broken_at,
                "burst_id": row.confirmation.map(|marks| listed_id(marks.id)),
                "burst_index": row.confirmation.map(|marks| marks.index),
                "burst_below": row.confirmation.map(|marks| marks.below.cast_signed()),
                "observed_at": row.observed_at,
                "reason": &row.reason,
                "message": &row.message,
            })
        });
        tx.execute(sql, params![organisation_id, rows_text(rows)]).await?;
    }
    Ok(())
}

/// Deletes the row of a region that is steadily up, or that no longer checks the monitor.
pub async fn delete_row(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_id: Uuid,
    region_id: Uuid,
) -> Result<bool, StoreError> {
    let place = Place { monitor_id, region_id };
    Ok(delete_rows_at(tx, organisation_id, &[place]).await? == 1)
}

/// Like [`delete_row`], for any number of rows. Returns how many there were.
pub async fn delete_rows_at(
    tx: &mut Tx,
    organisation_id: Uuid,
    places: &[Place],
) -> Result<u64, StoreError> {
    let sql = crate::listed!(tx, "$2", [monitor_id uuid, region_id uuid],
        "DELETE FROM region_states WHERE organisation_id = $1
            AND (monitor_id, region_id) IN (SELECT l.monitor_id, l.region_id FROM listed l)");
    let mut deleted = 0;
    for some in places.chunks(ROWS) {
        let rows = some.iter().map(|place| {
            json!({
                "monitor_id": listed_id(place.monitor_id),
                "region_id": listed_id(place.region_id),
            })
        });
        deleted += tx.execute(sql, params![organisation_id, rows_text(rows)]).await?;
    }
    Ok(deleted)
}

/// Records that nobody checks these monitors from `now` on.
pub async fn unwatch(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: Vec<Uuid>,
    now: i64,
) -> Result<(), StoreError> {
    let sql = crate::among!(tx, "INSERT INTO verdicts (organisation_id, monitor_id, since, verdict)
        SELECT $1, monitor_id, $3, 'unwatched' FROM monitor_states
        WHERE organisation_id = $1 AND monitor_id ", uuids "$2", "
        ON CONFLICT (organisation_id, monitor_id, since) DO UPDATE SET verdict = excluded.verdict");
    tx.execute(sql, params![organisation_id, monitor_ids, now]).await.map(drop)
}

/// Deletes the rows of all regions of these monitors, so that they start again.
pub async fn delete_rows(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_ids: Vec<Uuid>,
) -> Result<u64, StoreError> {
    let sql = crate::among!(tx, "DELETE FROM region_states
        WHERE organisation_id = $1 AND monitor_id ", uuids "$2", "");
    tx.execute(sql, params![organisation_id, monitor_ids]).await
}

fn read_monitor(row: &Row) -> Result<MonitorState, StoreError> {
    Ok(from_row!(row => MonitorState {
        get: monitor_id, generation, since, recovered_at;
        word: verdict;
        optional_word: scope;
        json: turns, recheck;
        .. settle_until: row.get("hold_until")?,
    }))
}

fn read_marks(row: &Row) -> Result<Option<ConfirmationMarks>, StoreError> {
    let id: Option<Uuid> = row.get("burst_id")?;
    let index: Option<i64> = row.get("burst_index")?;
    let below: Option<i64> = row.get("burst_below")?;
    Ok(id.map(|id| ConfirmationMarks {
        id,
        index: index.and_then(|index| u32::try_from(index).ok()).unwrap_or(0),
        below: below.unwrap_or(0).cast_unsigned(),
    }))
}

pub(crate) fn read_row(row: &Row) -> Result<StateRow, StoreError> {
    let count = |column| -> Result<u32, StoreError> {
        Ok(u32::try_from(row.get::<i64>(column)?).unwrap_or(u32::MAX))
    };
    let since: i64 = row.get("since")?;
    Ok(StateRow {
        revision: row.get("revision")?,
        state: row.word("state")?,
        // 0 stands for an unknown start, because the column has no NULL.
        since: (since > 0).then_some(since),
        failures: count("failures")?,
        successes: count("successes")?,
        streak_began: row.get("streak_began")?,
        newest_slot: row.get("newest_slot")?,
        newest_at: row.get("newest_at")?,
        broken_at: row.get("broken_at")?,
        confirmation: read_marks(row)?,
        observed_at: row.get("observed_at")?,
        reason: row.get("reason")?,
        message: row.get("message")?,
    })
}
