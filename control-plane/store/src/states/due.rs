//! Finds monitors that need evaluating even though no failure was reported.

use crate::{StoreError, Tx, params};
use hyperverge_control_core::evaluation::MAX_EVALUATION_INTERVAL;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::overload::{LATE_RESULT_THRESHOLD, OverloadLimits};
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::wire::Lane;
use std::ops::RangeInclusive;

/// Returns the monitors whose state could change after a successful check in `region_id`. Fully
/// healthy monitors are excluded.
///
/// While an agent in the region is uploading a backlog, monitors with an `unknown` status are
/// skipped too. Evaluating every success would stop the agent from catching up. This can also skip
/// other agents' monitors, but [`due_for_evaluation`] picks those up.
pub async fn find_monitors_affected_by_success(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    region_id: RegionId,
    monitor_ids: Vec<MonitorId>,
    now: Timestamp,
) -> Result<Vec<MonitorId>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT m.monitor_id FROM monitor_states m
        WHERE m.organisation_id = $1
            AND ((m.verdict <> 'up' AND (m.verdict <> 'unknown' OR NOT EXISTS (SELECT 1 FROM agents g
                    WHERE g.organisation_id = $1 AND g.region_id = $2 AND g.complete_through < $4
                        AND $4 < (SELECT b.received_at FROM agent_batches b
                            WHERE b.organisation_id = $1 AND b.agent_id = g.id AND b.lane = $5
                            ORDER BY b.number DESC LIMIT 1))))
                OR m.hold_until IS NOT NULL OR m.scope IS NOT NULL OR m.is_watched
                OR 1 = (SELECT 1 FROM region_states r
                    WHERE r.organisation_id = $1 AND r.monitor_id = m.monitor_id AND r.region_id = $2))
            AND m.monitor_id ", uuids "$3", " ORDER BY m.monitor_id");
    let lane = i64::from(i32::from(Lane::Backlog));
    let values =
        params![organisation_id, region_id, monitor_ids, now - LATE_RESULT_THRESHOLD, lane];
    tx.fetch_as(sql, values, |row| row.get("monitor_id")).await
}

/// Returns the monitors with an ID in `(after_id, last_id]` whose verdict or incident may change
/// without new results.
///
/// A monitor is included if any of these apply:
///
/// - One of its regions is not consistently passing.
/// - It is degraded or down, or its resolution is deferred after flapping or an edit.
/// - It has intermittent failures.
/// - An agent's latest report is outside `fresh_range`, due to lag or a clock rollback.
/// - Its verdict is unknown although an assigned agent is reporting.
///
/// After its first check, an agent only counts as lagging once it is two intervals late, which is
/// the minimum `stale_after`.
///
/// Unassigned monitors are excluded, because the planner handles them when their last agent is
/// removed. Monitors that cannot change yet (see [`super::EvaluationHints`]) are also excluded,
/// unless one of their agents is lagging.
pub async fn due_for_evaluation(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    fresh_range: RangeInclusive<Timestamp>,
    (after_id, last_id): (MonitorId, MonitorId),
    limit: i64,
) -> Result<Vec<MonitorId>, StoreError> {
    // `CROSS JOIN` stops SQLite from scanning all assignments. The second half of the union avoids
    // `EXISTS`, which could cause the same scan on PostgreSQL.
    const SQL: &str = "SELECT monitor_id FROM (SELECT m.monitor_id FROM monitor_states m
            WHERE m.organisation_id = $1 AND m.monitor_id > $4 AND m.monitor_id <= $8 AND CASE
                WHEN m.unchanged_until BETWEEN $6 AND $7 THEN FALSE
                WHEN m.verdict NOT IN ('up', 'unknown') OR m.hold_until IS NOT NULL OR m.is_watched
                    OR (m.verdict = 'up' AND m.scope IS NOT NULL) THEN TRUE
                WHEN EXISTS (SELECT 1 FROM region_states r
                    WHERE r.organisation_id = $1 AND r.monitor_id = m.monitor_id
                        AND r.monitor_id > $4 AND r.monitor_id <= $8) THEN TRUE
                WHEN m.verdict = 'unknown' AND EXISTS (SELECT 1 FROM agents
                    WHERE organisation_id = $1 AND complete_through BETWEEN $2 AND $3)
                THEN 1 = (SELECT 1 FROM assignments a CROSS JOIN agents g
                    WHERE a.organisation_id = $1 AND a.monitor_id = m.monitor_id AND a.ended_at IS NULL
                        AND g.organisation_id = $1 AND g.id = a.agent_id
                        AND g.complete_through BETWEEN $2 AND $3 LIMIT 1)
                END
            ORDER BY m.monitor_id LIMIT $5) AS unsteady
        UNION SELECT a.monitor_id FROM agents g CROSS JOIN assignments a
            WHERE g.organisation_id = $1
                AND (g.complete_through IS NULL OR g.complete_through NOT BETWEEN $2 AND $3)
                AND a.organisation_id = $1 AND a.agent_id = g.id AND a.ended_at IS NULL
                AND a.monitor_id > $4 AND a.monitor_id <= $8
                AND (COALESCE(g.complete_through, 0) NOT BETWEEN $6 - 2 * a.interval_ms AND $3
                    OR g.complete_through < a.assigned_at + a.interval_ms)
                AND (SELECT verdict FROM monitor_states m
                    WHERE m.organisation_id = g.organisation_id
                        AND m.monitor_id = a.monitor_id) <> 'unknown'
        ORDER BY 1 LIMIT $5";

    let (fresh_from, fresh_until) = fresh_range.into_inner();
    let now = tx.now().await?;
    let values = params![
        organisation_id,
        fresh_from,
        fresh_until,
        after_id,
        limit,
        now,
        now + MAX_EVALUATION_INTERVAL,
        last_id
    ];
    tx.fetch_as(SQL, values, |row| row.get("monitor_id")).await
}

/// Returns the monitor ID that is `count` positions past `after_id`, or `None` if there are too few
/// monitors.
pub async fn nth_id_after(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    after_id: MonitorId,
    count: i64,
) -> Result<Option<MonitorId>, StoreError> {
    const SQL: &str = "SELECT id FROM monitors WHERE organisation_id = $1 AND id > $2 ORDER BY id LIMIT 1 OFFSET $3";
    tx.fetch_optional_as(SQL, params![organisation_id, after_id, count - 1], |row| row.get("id"))
        .await
}

/// Returns `true` if so many region states are failing or recovering that the outage is huge.
pub async fn is_huge_outage(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT 1 AS n FROM region_states
        WHERE organisation_id = $1 AND streak_began IS NOT NULL LIMIT 1 OFFSET $2";
    let count = OverloadLimits::DEFAULT.huge_outage_pairs;
    Ok(tx.fetch_optional(SQL, params![organisation_id, count]).await?.is_some())
}
