//! Distinguishes results that are merely delayed from results that are missing.

use crate::params;
use crate::{StoreError, Tx, presence};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::liveness::listening_since;
use hyperverge_control_core::overload::{BATCH_INTERVAL, LATE_RESULT_THRESHOLD};
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::wire::Lane;
use std::collections::BTreeMap;

/// Returns `true` if an agent in any organisation is uploading a backlog, in which case non-urgent
/// work should yield to ingest.
///
/// Lag alone is not enough, because a single slow check can cause it.
pub async fn is_catching_up(tx: &mut Tx, now: Timestamp) -> Result<bool, StoreError> {
    const SQL: &str =
        "SELECT 1 AS n FROM agents g WHERE g.state = 'enrolled' AND g.complete_through < $1
        AND $1 < (SELECT b.received_at FROM agent_batches b
            WHERE b.organisation_id = g.organisation_id AND b.agent_id = g.id AND b.lane = $2
            ORDER BY b.number DESC LIMIT 1) LIMIT 1";
    let lane = i64::from(i32::from(Lane::Backlog));
    Ok(tx.fetch_optional(SQL, params![now - BATCH_INTERVAL, lane]).await?.is_some())
}

/// Returns, for each monitor, the time until which absent results count as delayed rather than
/// missing.
///
/// This is the later of two times:
///
/// - When the gateways started listening.
/// - When one of the monitor's lagging agents last uploaded part of its backlog.
pub async fn delayed_until(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, Timestamp>, StoreError> {
    let mut delayed_until_by_monitor = BTreeMap::new();
    if monitor_ids.is_empty() {
        return Ok(delayed_until_by_monitor);
    }

    let now = tx.now().await?;
    let listening_started_at =
        listening_since(&presence::recent_gateway_periods(tx, now).await?, now);
    // If no gateway is running, results are treated as missing rather than delayed.
    if listening_started_at < now {
        let reliable_since =
            presence::heartbeats_reliable_since(tx, listening_started_at, now).await?;
        delayed_until_by_monitor.extend(monitor_ids.iter().map(|id| (*id, reliable_since)));
    }

    let sql = crate::in_list_sql!(tx, "SELECT a.monitor_id, MAX(b.received_at) AS at FROM assignments a
        JOIN agents g ON g.organisation_id = a.organisation_id AND g.id = a.agent_id
        JOIN agent_lanes l
            ON l.organisation_id = a.organisation_id AND l.agent_id = a.agent_id AND l.lane = $2
        JOIN agent_batches b ON b.organisation_id = l.organisation_id AND b.agent_id = l.agent_id
            AND b.lane = l.lane AND b.number = l.next_number - 1
        WHERE a.organisation_id = $1 AND a.ended_at IS NULL
            AND g.complete_through < b.received_at - $3
            AND a.monitor_id ", uuids "$4", " GROUP BY a.monitor_id");

    let lane = i64::from(i32::from(Lane::Backlog));
    let values = params![organisation_id, lane, LATE_RESULT_THRESHOLD, monitor_ids];
    for row in &tx.fetch_all(sql, values).await? {
        let received_at = row.get::<Timestamp>("at")?.min(now);
        let delay_end =
            delayed_until_by_monitor.entry(row.get("monitor_id")?).or_insert(received_at);
        *delay_end = received_at.max(*delay_end);
    }
    Ok(delayed_until_by_monitor)
}
