//! When gateways were running to receive results, and the API to receive the reports of jobs.

use super::{Row, StoreError, Tx, leases};
use crate::{from_row, params};
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::liveness::{self, Listener, PAUSE_MS};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::ops::Range;

/// How many rows are read. Each start of a process adds one, and so does each pause.
const RUNS: i64 = 10_000;
/// How far back it matters since when gateways are running, ms.
const RECENT_MS: TimeDelta = TimeDelta::from_days(1);
const DELAY: &str = "delayed_heartbeats";

/// Stores that this run of a service works at `now`. After a pause, or if the clock was set back,
/// its time starts again. Then this returns when any run of the service was last heard.
pub async fn hear(
    tx: &mut Tx,
    role: Role,
    run: ProcessId,
    now: Timestamp,
) -> Result<Option<Timestamp>, StoreError> {
    const GO_ON: &str = "UPDATE presence SET heard_at = $3
        WHERE role = $1 AND run = $2 AND heard_at BETWEEN $3 - $4 AND $3";
    const LAST: &str =
        "SELECT MAX(heard_at) AS at FROM presence WHERE role = $1 AND heard_at <= $2";
    const BEGIN: &str = "INSERT INTO presence (role, run, since, heard_at) VALUES ($1, $2, $3, $3)
        ON CONFLICT (role, run, since) DO UPDATE SET heard_at = excluded.heard_at";
    if tx.execute(GO_ON, params![role.as_str(), run, now, PAUSE_MS]).await? > 0 {
        return Ok(None);
    }
    let last = tx.fetch_optional(LAST, params![role.as_str(), now + PAUSE_MS]).await?;
    tx.execute(BEGIN, params![role.as_str(), run, now]).await?;
    last.map_or(Ok(None), |row| row.get("at"))
}

/// Stores that a gateway has heartbeats which it could not write yet.
pub async fn note_delay(tx: &mut Tx) -> Result<(), StoreError> {
    leases::stamp(tx, DELAY).await
}

/// The later of `since` and the last delay of heartbeats.
pub async fn undelayed_since(
    tx: &mut Tx,
    since: Timestamp,
    now: Timestamp,
) -> Result<Timestamp, StoreError> {
    // A time in the future comes from before the clock was set back.
    let delayed_at = leases::stamped_at(tx, DELAY).await?.filter(|at| *at <= now + PAUSE_MS);
    Ok(delayed_at.map_or(since, |at| at.min(now).max(since)))
}

/// The recent runs of gateways.
pub async fn listeners(tx: &mut Tx, now: Timestamp) -> Result<Vec<Listener>, StoreError> {
    runs(tx, Role::Gateway, now - RECENT_MS).await
}

/// The times after `since` in which no process ran the service, in order.
pub async fn absences(
    tx: &mut Tx,
    role: Role,
    since: Timestamp,
    now: Timestamp,
) -> Result<Vec<Range<Timestamp>>, StoreError> {
    Ok(liveness::absences(&runs(tx, role, since).await?, now))
}

/// When gateways returned from an absence, if that was after `since`. While they are away, the
/// control plane has only just started if the API has.
pub async fn returned_at(
    tx: &mut Tx,
    since: Timestamp,
    now: Timestamp,
) -> Result<Option<Timestamp>, StoreError> {
    let mut last = absences(tx, Role::Gateway, since, now).await?.pop();
    if last.as_ref().is_some_and(|absence| absence.end == now) {
        last = absences(tx, Role::Api, since, now).await?.pop();
    }
    Ok(last.filter(|it| it.end > since && it.end - it.start > PAUSE_MS).map(|it| it.end))
}

/// The runs that ended after `since`, and the one before them.
async fn runs(tx: &mut Tx, role: Role, since: Timestamp) -> Result<Vec<Listener>, StoreError> {
    const SQL: &str = "SELECT since, heard_at FROM presence WHERE role = $1 AND heard_at >=
            COALESCE((SELECT MAX(heard_at) FROM presence WHERE role = $1 AND heard_at < $2), 0)
        ORDER BY heard_at DESC LIMIT $3";
    let rows = tx.fetch_all(SQL, params![role.as_str(), since, RUNS]).await?;
    rows.iter().map(|row: &Row| Ok(from_row!(row => Listener { get: since, heard_at; }))).collect()
}
