//! Records when gateways and API servers were running, and so able to receive results and heartbeat
//! pings.

use super::{Row, StoreError, Tx, leases};
use crate::{from_row, params};
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::liveness::{self, GATEWAY_TIMEOUT, GatewayRun};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::ops::Range;

/// Maximum number of uptime periods to load. A new period begins on each process start and after
/// each pause.
const MAX_PERIODS: i64 = 10_000;
/// How far back to load gateway uptime periods.
const GATEWAY_LOOKBACK: TimeDelta = TimeDelta::from_days(1);
const HEARTBEAT_DELAY_KEY: &str = "delayed_heartbeats";

/// Records that a service instance is alive at `now`. Normally returns `None`.
///
/// A pause or a backward clock jump starts a new uptime period. In that case, returns the last time
/// that any instance of the service was alive.
pub async fn record_alive(
    tx: &mut Tx,
    role: Role,
    run_id: ProcessId,
    now: Timestamp,
) -> Result<Option<Timestamp>, StoreError> {
    const EXTEND_PERIOD: &str = "UPDATE presence SET heard_at = $3
        WHERE role = $1 AND run = $2 AND heard_at BETWEEN $3 - $4 AND $3";
    const SELECT_LAST_ALIVE: &str =
        "SELECT MAX(heard_at) AS at FROM presence WHERE role = $1 AND heard_at <= $2";
    const START_PERIOD: &str =
        "INSERT INTO presence (role, run, since, heard_at) VALUES ($1, $2, $3, $3)
        ON CONFLICT (role, run, since) DO UPDATE SET heard_at = excluded.heard_at";

    if tx.execute(EXTEND_PERIOD, params![role.as_str(), run_id, now, GATEWAY_TIMEOUT]).await? > 0 {
        return Ok(None);
    }

    let last_alive_row =
        tx.fetch_optional(SELECT_LAST_ALIVE, params![role.as_str(), now + GATEWAY_TIMEOUT]).await?;
    tx.execute(START_PERIOD, params![role.as_str(), run_id, now]).await?;
    last_alive_row.map_or(Ok(None), |row| row.get("at"))
}

/// Records that a gateway has received agent heartbeats that it has not yet been able to write.
pub async fn record_heartbeat_delay(tx: &mut Tx) -> Result<(), StoreError> {
    leases::write_timestamp(tx, HEARTBEAT_DELAY_KEY).await
}

/// Returns the later of `since` and the last time that heartbeat writes were delayed.
pub async fn heartbeats_reliable_since(
    tx: &mut Tx,
    since: Timestamp,
    now: Timestamp,
) -> Result<Timestamp, StoreError> {
    // Ignore a future timestamp, which was written before the clock went backwards.
    let delayed_at = leases::read_timestamp(tx, HEARTBEAT_DELAY_KEY)
        .await?
        .filter(|at| *at <= now + GATEWAY_TIMEOUT);
    Ok(delayed_at.map_or(since, |at| at.min(now).max(since)))
}

/// Returns the recent uptime periods of gateways.
pub async fn recent_gateway_periods(
    tx: &mut Tx,
    now: Timestamp,
) -> Result<Vec<GatewayRun>, StoreError> {
    load_uptime_periods(tx, Role::Gateway, now - GATEWAY_LOOKBACK).await
}

/// Returns the periods after `since` in which no process was running `role`, oldest first.
pub async fn downtime_periods(
    tx: &mut Tx,
    role: Role,
    since: Timestamp,
    now: Timestamp,
) -> Result<Vec<Range<Timestamp>>, StoreError> {
    Ok(liveness::downtime_periods(&load_uptime_periods(tx, role, since).await?, now))
}

/// Returns when the gateways last came back from downtime, if that was after `since`.
///
/// If no gateway is running, returns when the API came back instead. This shows whether the control
/// plane has just started.
pub async fn last_resumed_at(
    tx: &mut Tx,
    since: Timestamp,
    now: Timestamp,
) -> Result<Option<Timestamp>, StoreError> {
    let mut last_downtime = downtime_periods(tx, Role::Gateway, since, now).await?.pop();
    if last_downtime.as_ref().is_some_and(|downtime| downtime.end == now) {
        last_downtime = downtime_periods(tx, Role::Api, since, now).await?.pop();
    }
    Ok(last_downtime.and_then(|downtime| liveness::resumed_at(downtime, since)))
}

/// Returns the uptime periods that ended after `since`, plus the period immediately before them.
async fn load_uptime_periods(
    tx: &mut Tx,
    role: Role,
    since: Timestamp,
) -> Result<Vec<GatewayRun>, StoreError> {
    const SQL: &str = "SELECT since, heard_at FROM presence WHERE role = $1 AND heard_at >=
            COALESCE((SELECT MAX(heard_at) FROM presence WHERE role = $1 AND heard_at < $2), 0)
        ORDER BY heard_at DESC LIMIT $3";
    tx.fetch_as(SQL, params![role.as_str(), since, MAX_PERIODS], |row: &Row| {
        Ok(from_row!(row => GatewayRun { get: since, heard_at; }))
    })
    .await
}
