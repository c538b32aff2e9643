//! Records when gateways and API servers were running, and so able to receive results and heartbeat
//! pings.

use super::{Row, StoreError, Tx, leases};
use crate::{from_row, params};
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::liveness::{self, GatewayRun, GATEWAY_TIMEOUT};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::ops::Range;

/// Maximum number of uptime periods to load. A new period begins on each process start and after
/// each pause.
const RUNS: i64 = 10_000;
/// How far back to load gateway uptime periods.
const RECENT_MS: TimeDelta = TimeDelta::from_days(1);
const DELAY: &str = "delayed_heartbeats";

/// Records that a service instance is alive at `now`.
///
/// After a pause, or if the clock went backwards, this starts a new uptime period and returns when
/// any instance of the service was last alive. Otherwise it returns `None`.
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

    if tx.execute(GO_ON, params![role.as_str(), run, now, GATEWAY_TIMEOUT]).await? > 0 {
        return Ok(None);
    }

    let last = tx.fetch_optional(LAST, params![role.as_str(), now + GATEWAY_TIMEOUT]).await?;
    tx.execute(BEGIN, params![role.as_str(), run, now]).await?;
    last.map_or(Ok(None), |row| row.get("at"))
}

/// Records that a gateway has received agent heartbeats that it has not yet been able to write.
pub async fn note_delay(tx: &mut Tx) -> Result<(), StoreError> {
    leases::stamp(tx, DELAY).await
}

/// Returns the later of `since` and the last time that heartbeat writes were delayed.
pub async fn undelayed_since(
    tx: &mut Tx,
    since: Timestamp,
    now: Timestamp,
) -> Result<Timestamp, StoreError> {
    // Ignore a future timestamp, which was written before the clock went backwards.
    let delayed_at = leases::stamped_at(tx, DELAY).await?.filter(|at| *at <= now + GATEWAY_TIMEOUT);
    Ok(delayed_at.map_or(since, |at| at.min(now).max(since)))
}

/// Returns the recent uptime periods of gateways.
pub async fn listeners(tx: &mut Tx, now: Timestamp) -> Result<Vec<GatewayRun>, StoreError> {
    runs(tx, Role::Gateway, now - RECENT_MS).await
}

/// Returns the periods after `since` in which no process was running `role`, oldest first.
pub async fn absences(
    tx: &mut Tx,
    role: Role,
    since: Timestamp,
    now: Timestamp,
) -> Result<Vec<Range<Timestamp>>, StoreError> {
    Ok(liveness::downtime_periods(&runs(tx, role, since).await?, now))
}

/// Returns when the gateways last came back from downtime, if that was after `since`.
///
/// If no gateway is running, the API's downtime is used instead to determine whether the control
/// plane has just started.
pub async fn returned_at(
    tx: &mut Tx,
    since: Timestamp,
    now: Timestamp,
) -> Result<Option<Timestamp>, StoreError> {
    let mut last = absences(tx, Role::Gateway, since, now).await?.pop();
    if last.as_ref().is_some_and(|absence| absence.end == now) {
        last = absences(tx, Role::Api, since, now).await?.pop();
    }
    Ok(last.filter(|it| it.end > since && it.end - it.start > GATEWAY_TIMEOUT).map(|it| it.end))
}

/// Returns the uptime periods that ended after `since`, plus the period immediately before them.
async fn runs(tx: &mut Tx, role: Role, since: Timestamp) -> Result<Vec<GatewayRun>, StoreError> {
    const SQL: &str = "SELECT since, heard_at FROM presence WHERE role = $1 AND heard_at >=
            COALESCE((SELECT MAX(heard_at) FROM presence WHERE role = $1 AND heard_at < $2), 0)
        ORDER BY heard_at DESC LIMIT $3";
    let rows = tx.fetch_all(SQL, params![role.as_str(), since, RUNS]).await?;
    rows.iter().map(|row: &Row| Ok(from_row!(row => GatewayRun { get: since, heard_at; }))).collect()
}
