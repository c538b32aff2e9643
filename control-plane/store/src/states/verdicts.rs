//! Reads and locks the stored verdicts of monitors.

use super::{MonitorState, lasting};
use crate::{Dialect, Row, StoreError, Tx, from_row, params};
use hyperverge_control_core::evaluation::LastingOutage;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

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
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<MonitorState>, StoreError> {
    let sql = select!(tx, " FOR UPDATE");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], read_monitor).await
}

/// Like [`lock`], but leaves out the monitors that another transaction has locked. A wait for one
/// would keep the others locked, and results would wait for those.
pub async fn lock_available(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<MonitorState>, StoreError> {
    let sql = select!(tx, " FOR UPDATE SKIP LOCKED");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], read_monitor).await
}

/// Like [`lock`], with the outages that only go on at `now`.
pub async fn lock_with_outages(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    now: Timestamp,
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
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, MonitorState>, StoreError> {
    let sql = select!(tx, "");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?;
    rows.iter().map(|row| read_monitor(row).map(|state| (state.monitor_id, state))).collect()
}

/// Those of these monitors whose stored verdict is up, by id.
pub async fn up_of(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<MonitorId>, StoreError> {
    let sql = crate::among!(tx, "SELECT monitor_id FROM monitor_states
        WHERE organisation_id = $1 AND verdict = 'up' AND monitor_id ", uuids "$2",
        " ORDER BY monitor_id");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?;
    rows.iter().map(|row| row.get("monitor_id")).collect()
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
