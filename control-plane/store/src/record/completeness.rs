//! Determines how much of each monitor's verdict history is complete. See
//! `hyperverge_control_core::uptime::HistoryCoverage`.

use crate::{StoreError, Tx, params, presence, states};
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::correlation::Thresholds;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::overload::DELAYED_RESULT_THRESHOLD;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::HistoryCoverage;
use std::collections::BTreeMap;

/// Returns completeness information for each of the given monitors whose history is incomplete.
pub async fn load_completeness(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<BTreeMap<MonitorId, HistoryCoverage>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM (SELECT m.monitor_id,
            (SELECT MAX(CASE WHEN g.complete_through > a.assigned_at
                    THEN g.complete_through ELSE a.assigned_at END)
                FROM assignments a CROSS JOIN agents g
                WHERE a.organisation_id = $1 AND a.monitor_id = m.monitor_id
                    AND a.ended_at IS NULL AND g.id = a.agent_id) AS reported_through,
            (SELECT o.from_at FROM outdated_records o WHERE o.organisation_id = $1
                AND o.monitor_id = m.monitor_id AND NOT o.is_upgrade AND o.cause = 'late') AS late_from,
            (SELECT h.look_at FROM heartbeats h WHERE h.organisation_id = $1
                AND h.monitor_id = m.monitor_id AND +h.look_at BETWEEN 1 AND $2) AS overdue_at
        FROM monitor_states m WHERE m.organisation_id = $1 AND m.monitor_id ", uuids "$3", ") AS marks
        WHERE reported_through < $2 OR late_from IS NOT NULL OR overdue_at IS NOT NULL");

    let now = tx.now().await?;
    let mut coverage_by_monitor = BTreeMap::new();
    let mut late_results_start = BTreeMap::new();
    for row in tx
        .fetch_all(
            sql,
            params![organisation_id, now - DELAYED_RESULT_THRESHOLD, monitor_ids.to_vec()],
        )
        .await?
    {
        let id: MonitorId = row.get("monitor_id")?;
        let overdue_at = row.get("overdue_at")?;
        let watermark: Option<Timestamp> = row.get("reported_through")?;
        let reported_through = watermark.filter(|at| *at < now - DELAYED_RESULT_THRESHOLD);
        // Skip monitors without agents, such as heartbeat monitors, whose status history is never
        // recalculated.
        late_results_start.extend(
            watermark.and(row.get::<Option<Timestamp>>("late_from")?).map(|from| (id, from)),
        );
        coverage_by_monitor.insert(
            id,
            HistoryCoverage { reported_through, overdue_at, ..HistoryCoverage::default() },
        );
    }
    if coverage_by_monitor.is_empty() {
        return Ok(coverage_by_monitor);
    }

    let gateway_downtimes = match late_results_start.values().min() {
        Some(since) => presence::downtime_periods(tx, Role::Gateway, *since, now).await?,
        None => Vec::new(),
    };
    let ids = Vec::from_iter(coverage_by_monitor.keys().copied());
    for (id, _, spec) in states::load_specs(tx, organisation_id, &ids).await? {
        let Some(coverage) = coverage_by_monitor.get_mut(&id) else { continue };
        coverage.stale_after = Thresholds::from_spec(&spec).stale_after;
        if let Some(from) = late_results_start.get(&id) {
            // Ignore gateway downtime before `from`, because history up to that time is already
            // calculated. Results may have stopped before `from`, but that information isn't
            // available here.
            coverage.gateway_outages = gateway_downtimes
                .iter()
                .map(|downtime| downtime.start.max(*from)..downtime.end)
                .collect();
        }
    }
    Ok(coverage_by_monitor)
}

/// Returns `true` if status history before `until` is incomplete, because some results haven't
/// arrived or haven't been processed yet.
pub async fn is_incomplete(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    until: Timestamp,
) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT 1 AS found FROM outdated_records
            WHERE organisation_id = $1 AND NOT is_upgrade AND from_at < $2
        UNION ALL SELECT 1 FROM agents g
            WHERE g.organisation_id = $1 AND g.state = 'enrolled' AND g.lost_at IS NULL
                AND g.complete_through < $2 AND EXISTS (SELECT 1 FROM assignments a
                    WHERE a.organisation_id = $1 AND a.agent_id = g.id AND a.ended_at IS NULL
                        AND a.assigned_at < $2)
        LIMIT 1";
    Ok(tx.fetch_optional(SQL, params![organisation_id, until]).await?.is_some())
}
