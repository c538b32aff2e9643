//! Delays recovery notifications until the outage's duration is known from the monitor's
//! recalculated history.

use super::ClaimedRecalculation;
use crate::history::spans_to_json;
use crate::params;
use crate::{Row, StoreError, Tx, encode_json_rows};
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::paging::StoredReason;
use hyperverge_control_core::record::MAX_RESOLUTION_DELAY;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const SUPPRESSION_REASON: &str = StoredReason::AwaitingRecoveryTime.key();
/// Maximum further delay for a recovery notification once the monitor's next outage has started.
const EXPEDITED_DELAY: TimeDelta = TimeDelta::from_secs(3);

/// An incident that has just resolved.
#[derive(Debug, Clone, Copy)]
pub struct ResolvedIncident {
    pub incident_id: IncidentId,
    pub monitor_id: MonitorId,
    /// Whether the recovery time is uncertain. If so, the notification is delayed even if no
    /// results arrived late.
    pub is_uncertain: bool,
}

/// Defers recovery notifications where the recovery time is uncertain or late results are still
/// unprocessed.
///
/// The affected monitors' histories are prioritised for recalculation.
pub async fn defer_recoveries(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incidents: &[ResolvedIncident],
    now: Timestamp,
) -> Result<(), StoreError> {
    if incidents.is_empty() {
        return Ok(());
    }

    // Add the delay to the existing due time instead of replacing it. When the delay is lifted, a
    // new incident's notification must still wait to be grouped with related incidents.
    let defer_notifications = crate::in_list_sql!(tx, "UPDATE page_intents SET hold_reason = $4,
            due_at = CASE WHEN due_at > $2 THEN due_at ELSE $2 END + $3
        WHERE organisation_id = $1 AND settled_at IS NULL AND incident_id ", uuids "$5", "");

    let monitor_ids: Vec<MonitorId> =
        incidents.iter().map(|incident| incident.monitor_id).collect();
    let late_monitor_ids = find_with_late_results(tx, organisation_id, monitor_ids).await?;

    let deferred_incidents = incidents.iter().filter(|incident| {
        incident.is_uncertain || late_monitor_ids.contains(&incident.monitor_id)
    });
    let (incident_ids, monitor_ids): (Vec<IncidentId>, _) =
        deferred_incidents.map(|incident| (incident.incident_id, incident.monitor_id)).unzip();
    if !incident_ids.is_empty() {
        tx.execute(
            defer_notifications,
            params![organisation_id, now, MAX_RESOLUTION_DELAY, SUPPRESSION_REASON, incident_ids],
        )
        .await?;
        prioritise_recalculation(tx, organisation_id, monitor_ids).await?;
    }
    Ok(())
}

/// Returns the given monitors that have late results which their history doesn't include yet.
pub(super) async fn find_with_late_results(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeSet<MonitorId>, StoreError> {
    if monitor_ids.is_empty() {
        return Ok(BTreeSet::new());
    }
    let sql = crate::in_list_sql!(tx, "SELECT monitor_id FROM outdated_records
        WHERE organisation_id = $1 AND cause = 'late' AND monitor_id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?;
    rows.iter().map(|row| row.get("monitor_id")).collect()
}

pub(super) async fn prioritise_recalculation(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<(), StoreError> {
    let sql = crate::in_list_sql!(tx, "UPDATE outdated_records SET due_at = 0
        WHERE organisation_id = $1 AND NOT is_upgrade AND monitor_id ", uuids "$2", "");
    tx.execute(sql, params![organisation_id, monitor_ids]).await.map(drop)
}

/// Shortens the delay on the monitors' deferred recovery notifications, leaving just enough time to
/// process stored results.
pub async fn expedite_recoveries(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
    now: Timestamp,
) -> Result<(), StoreError> {
    if monitor_ids.is_empty() {
        return Ok(());
    }
    let sql = crate::in_list_sql!(tx, "UPDATE page_intents SET due_at = $2
        WHERE organisation_id = $1 AND settled_at IS NULL AND hold_reason = $3 AND due_at > $2
            AND incident_id IN (SELECT id FROM incidents WHERE organisation_id = $1
                AND subject_kind = 'monitor' AND subject_id ", texts "$4", ")");
    let subject_ids: Vec<String> = monitor_ids.iter().map(MonitorId::to_string).collect();
    if tx
        .execute(
            sql,
            params![organisation_id, now + EXPEDITED_DELAY, SUPPRESSION_REASON, subject_ids],
        )
        .await?
        > 0
    {
        prioritise_recalculation(tx, organisation_id, monitor_ids.to_vec()).await?;
    }
    Ok(())
}

/// A recovery notification that is waiting for verdict history to be recalculated.
#[derive(Debug, Clone, Copy)]
pub struct DeferredRecovery {
    /// The current best estimate of when the outage ended.
    pub ended_at: Timestamp,
    /// Whether the notification is due, so that recalculation can no longer wait for agents.
    pub is_due: bool,
}

/// Returns the longest-deferred recovery notification for each claimed monitor.
pub async fn load_deferred_recoveries(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    claims: &[ClaimedRecalculation],
    now: Timestamp,
) -> Result<BTreeMap<MonitorId, DeferredRecovery>, StoreError> {
    let sql = crate::with_rows_sql!(tx, "$3", [monitor_id uuid, subject_id text],
        "SELECT l.monitor_id, MIN(+p.due_at) AS due_at,
            MAX(COALESCE(i.recovered_at, i.resolved_at, 0)) AS ended_at
        FROM listed l CROSS JOIN incidents i CROSS JOIN page_intents p
        WHERE i.organisation_id = $1 AND i.subject_kind = 'monitor' AND i.subject_id = l.subject_id
            AND p.organisation_id = $1 AND p.incident_id = i.id AND p.settled_at IS NULL
            AND p.hold_reason = $2
        GROUP BY l.monitor_id");

    let spans: Vec<_> = claims.iter().map(|claim| claim.span(Timestamp::UNIX_EPOCH..now)).collect();
    let rows = tx
        .fetch_all(sql, params![organisation_id, SUPPRESSION_REASON, spans_to_json(&spans)])
        .await?;
    let parse_row = |row: &Row| {
        let is_due = row.get::<Timestamp>("due_at")? <= now + EXPEDITED_DELAY;
        Ok((row.get("monitor_id")?, DeferredRecovery { ended_at: row.get("ended_at")?, is_due }))
    };
    rows.iter().map(parse_row).collect()
}

/// Releases the notifications delayed by [`defer_recoveries`], and returns how many were released.
///
/// A notification is released once the monitor's history has been calculated up to the recovery.
/// `calculated_until` gives the end of each monitor's calculated history.
pub async fn release_recoveries(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    calculated_until: &[(MonitorId, Timestamp)],
) -> Result<u64, StoreError> {
    if calculated_until.is_empty() {
        return Ok(0);
    }
    let sql = crate::with_rows_sql!(tx, "$4", [subject_id text, until_at bigint],
        "UPDATE page_intents SET due_at = due_at - $2, hold_reason = NULL
        WHERE organisation_id = $1 AND settled_at IS NULL AND hold_reason = $3
            AND incident_id IN (SELECT i.id FROM listed l CROSS JOIN incidents i
                WHERE i.organisation_id = $1 AND i.subject_kind = 'monitor'
                    AND i.subject_id = l.subject_id
                    AND COALESCE(i.recovered_at, i.resolved_at, 0) <= l.until_at)");
    let rows =
        calculated_until.iter().map(|(id, until)| json!({ "subject_id": id, "until_at": until }));
    tx.execute(
        sql,
        params![organisation_id, MAX_RESOLUTION_DELAY, SUPPRESSION_REASON, encode_json_rows(rows)],
    )
    .await
}
