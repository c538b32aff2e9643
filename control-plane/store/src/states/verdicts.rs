//! Reads and locks the stored verdicts of monitors.

use super::{MonitorState, ongoing};
use crate::{Dialect, Row, StoreError, Tx, from_row, params};
use hyperverge_control_core::evaluation::OngoingOutage;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// Builds the query for the states of the monitors in `$2`, ordered by ID. The `$lock` clause
/// applies only on PostgreSQL.
macro_rules! select {
    ($tx:expr, $lock:literal) => {
        match $tx.dialect() {
            Dialect::Sqlite => select!("IN (SELECT unhex(value) FROM json_each($2))" ""),
            Dialect::Postgres => select!("= ANY($2)" $lock),
        }
    };
    ($id_filter:literal $lock:literal) => {
        concat!(
            "SELECT monitor_id, generation, verdict, scope, since, turns, hold_until, recovered_at, recheck
            FROM monitor_states WHERE organisation_id = $1 AND monitor_id ", $id_filter, " ORDER BY monitor_id", $lock
        )
    };
}

/// Loads the monitors' states and locks them until the transaction ends. Rows are locked in ID
/// order to avoid deadlocks.
pub async fn lock(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<MonitorState>, StoreError> {
    let sql = select!(tx, " FOR UPDATE");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], monitor_state_from_row).await
}

/// Like [`lock`], but doesn't load the states. SQLite's only writer needs no statement for this.
pub async fn lock_only(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<(), StoreError> {
    const SQL: &str = "SELECT FROM monitor_states
        WHERE organisation_id = $1 AND monitor_id = ANY($2) ORDER BY monitor_id FOR UPDATE";
    if tx.dialect() == Dialect::Postgres {
        tx.execute(SQL, params![organisation_id, monitor_ids]).await?;
    }
    Ok(())
}

/// Like [`lock`], but skips monitors that are locked by another transaction.
///
/// Waiting for one monitor would keep the rest locked, which would block result ingest.
pub async fn lock_available(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<MonitorState>, StoreError> {
    let sql = select!(tx, " FOR UPDATE SKIP LOCKED");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], monitor_state_from_row).await
}

/// Like [`lock`], but also returns each monitor's ongoing outage if it needs no re-evaluation at
/// `now`.
pub async fn lock_with_outages(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    now: Timestamp,
) -> Result<Vec<(MonitorState, Option<OngoingOutage>)>, StoreError> {
    let select = crate::in_list_sql!(tx, "SELECT monitor_id, generation, verdict, scope, since,
            turns, hold_until, recovered_at, recheck, unchanged_until, recent_checks FROM monitor_states
        WHERE organisation_id = $1 AND monitor_id ", uuids "$2", " ORDER BY monitor_id");
    let select_for_update = crate::in_list_sql!(tx, "SELECT monitor_id, generation, verdict, scope, since,
            turns, hold_until, recovered_at, recheck, unchanged_until, recent_checks FROM monitor_states
        WHERE organisation_id = $1 AND monitor_id ", uuids "$2", " ORDER BY monitor_id FOR UPDATE");
    let sql = tx.for_update(select, select_for_update);
    let parse_row =
        |row: &Row| Ok((monitor_state_from_row(row)?, ongoing::outage_from_row(row, now)?));
    tx.fetch_as(sql, params![organisation_id, monitor_ids], parse_row).await
}

/// Returns the stored verdicts of the given monitors, keyed by monitor ID.
pub async fn load_verdicts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, MonitorState>, StoreError> {
    let sql = select!(tx, "");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?;
    rows.iter()
        .map(|row| monitor_state_from_row(row).map(|state| (state.monitor_id, state)))
        .collect()
}

/// Returns the sorted IDs of the given monitors whose stored verdict is `up`.
pub async fn find_up_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<MonitorId>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT monitor_id FROM monitor_states
        WHERE organisation_id = $1 AND verdict = 'up' AND monitor_id ", uuids "$2",
        " ORDER BY monitor_id");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], |row| row.get("monitor_id")).await
}

/// Returns the given monitors that have been `unknown` since `cutoff` or earlier.
pub async fn find_unknown_since(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    cutoff: Timestamp,
) -> Result<Vec<MonitorId>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT monitor_id FROM monitor_states
        WHERE organisation_id = $1 AND verdict = 'unknown' AND since <= $3 AND monitor_id ",
        uuids "$2", "");
    let values = params![organisation_id, monitor_ids, cutoff];
    tx.fetch_as(sql, values, |row| row.get("monitor_id")).await
}

fn monitor_state_from_row(row: &Row) -> Result<MonitorState, StoreError> {
    Ok(from_row!(row => MonitorState {
        get: monitor_id, generation, since, recovered_at;
        parse: verdict;
        parse_optional: scope;
        json_or_report: turns, recheck;
        .. settle_until: row.get("hold_until")?,
    }))
}
