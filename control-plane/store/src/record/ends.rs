//! Defers recovery notifications until verdict history has established how long the outage lasted.

use super::Claimed;
use crate::history::listed_spans;
use crate::params;
use crate::{Row, StoreError, Tx, rows_text};
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::record::MAX_RESOLUTION_DELAY;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const HOLD_REASON: &str = "late results may change when it ended";
/// Maximum further delay for a recovery notification once the monitor's next outage has started.
const HURRIED_MS: TimeDelta = TimeDelta::from_secs(3);

/// An incident that has just resolved.
#[derive(Debug, Clone, Copy)]
pub struct End {
    pub incident_id: IncidentId,
    pub monitor_id: MonitorId,
    /// Whether the recovery time is uncertain, in which case the notification is deferred even
    /// without late results.
    pub is_uncertain: bool,
}

/// Defers recovery notifications where the recovery time is uncertain or late results are still
/// unprocessed.
///
/// The affected monitors' histories are prioritised for recalculation.
pub async fn hold_ends(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ends: &[End],
    now: Timestamp,
) -> Result<(), StoreError> {
    if ends.is_empty() {
        return Ok(());
    }

    let late = crate::among!(tx, "SELECT monitor_id FROM outdated_records
        WHERE organisation_id = $1 AND cause = 'late' AND monitor_id ", uuids "$2", "");
    // Add the delay to the existing due time, so that an opening notification still has its
    // grouping delay once released.
    let hold = crate::among!(tx, "UPDATE page_intents SET hold_reason = $4,
            due_at = CASE WHEN due_at > $2 THEN due_at ELSE $2 END + $3
        WHERE organisation_id = $1 AND settled_at IS NULL AND incident_id ", uuids "$5", "");

    let monitors: Vec<MonitorId> = ends.iter().map(|end| end.monitor_id).collect();
    let rows = tx.fetch_all(late, params![organisation_id, monitors]).await?;
    let late = rows.iter().map(|row| row.get::<MonitorId>("monitor_id"));
    let late = late.collect::<Result<BTreeSet<MonitorId>, _>>()?;

    let held = ends.iter().filter(|end| end.is_uncertain || late.contains(&end.monitor_id));
    let (held, monitors): (Vec<IncidentId>, _) =
        held.map(|end| (end.incident_id, end.monitor_id)).unzip();
    if !held.is_empty() {
        tx.execute(hold, params![organisation_id, now, MAX_RESOLUTION_DELAY, HOLD_REASON, held]).await?;
        put_first(tx, organisation_id, monitors).await?;
    }
    Ok(())
}

async fn put_first(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<(), StoreError> {
    let sql = crate::among!(tx, "UPDATE outdated_records SET due_at = 0
        WHERE organisation_id = $1 AND NOT is_upgrade AND monitor_id ", uuids "$2", "");
    tx.execute(sql, params![organisation_id, monitor_ids]).await.map(drop)
}

/// Shortens the delay on the monitors' deferred recovery notifications, leaving just enough time to
/// process stored results.
pub async fn hurry_ends(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
    now: Timestamp,
) -> Result<(), StoreError> {
    if monitor_ids.is_empty() {
        return Ok(());
    }
    let sql = crate::among!(tx, "UPDATE page_intents SET due_at = $2
        WHERE organisation_id = $1 AND settled_at IS NULL AND hold_reason = $3 AND due_at > $2
            AND incident_id IN (SELECT id FROM incidents WHERE organisation_id = $1
                AND subject_kind = 'monitor' AND subject_id ", texts "$4", ")");
    let monitors: Vec<String> = monitor_ids.iter().map(MonitorId::to_string).collect();
    if tx.execute(sql, params![organisation_id, now + HURRIED_MS, HOLD_REASON, monitors]).await? > 0
    {
        put_first(tx, organisation_id, monitor_ids.to_vec()).await?;
    }
    Ok(())
}

/// A recovery notification that is waiting for verdict history to be recalculated.
#[derive(Debug, Clone, Copy)]
pub struct WaitingEnd {
    /// The current best estimate of when the outage ended.
    pub ended_at: Timestamp,
    /// Whether the notification is due, so that recalculation can no longer wait for agents.
    pub is_due: bool,
}

/// Returns the longest-deferred recovery notification for each claimed monitor.
pub async fn waiting_ends(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    claimed: &[Claimed],
    now: Timestamp,
) -> Result<BTreeMap<MonitorId, WaitingEnd>, StoreError> {
    let sql = crate::listed!(tx, "$3", [monitor_id uuid, subject_id text],
        "SELECT l.monitor_id, MIN(+p.due_at) AS due_at,
            MAX(COALESCE(i.recovered_at, i.resolved_at, 0)) AS ended_at
        FROM listed l CROSS JOIN incidents i CROSS JOIN page_intents p
        WHERE i.organisation_id = $1 AND i.subject_kind = 'monitor' AND i.subject_id = l.subject_id
            AND p.organisation_id = $1 AND p.incident_id = i.id AND p.settled_at IS NULL
            AND p.hold_reason = $2
        GROUP BY l.monitor_id");

    let spans: Vec<_> = claimed.iter().map(|one| one.span(Timestamp::UNIX_EPOCH..now)).collect();
    let rows =
        tx.fetch_all(sql, params![organisation_id, HOLD_REASON, listed_spans(&spans)]).await?;
    let read = |row: &Row| {
        let is_due = row.get::<Timestamp>("due_at")? <= now + HURRIED_MS;
        Ok((row.get("monitor_id")?, WaitingEnd { ended_at: row.get("ended_at")?, is_due }))
    };
    rows.iter().map(read).collect()
}

/// Releases notifications deferred by [`defer_recoveries`] once verdict history covers the
/// recovery.
///
/// `calculated_until` gives the end of each monitor's calculated history. Returns the number of
/// notifications released.
pub async fn release_ends(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    recorded: &[(MonitorId, Timestamp)],
) -> Result<u64, StoreError> {
    if recorded.is_empty() {
        return Ok(0);
    }
    let sql = crate::listed!(tx, "$4", [subject_id text, until_at bigint],
        "UPDATE page_intents SET due_at = due_at - $2, hold_reason = NULL
        WHERE organisation_id = $1 AND settled_at IS NULL AND hold_reason = $3
            AND incident_id IN (SELECT i.id FROM listed l CROSS JOIN incidents i
                WHERE i.organisation_id = $1 AND i.subject_kind = 'monitor'
                    AND i.subject_id = l.subject_id
                    AND COALESCE(i.recovered_at, i.resolved_at, 0) <= l.until_at)");
    let rows = recorded.iter().map(|(id, until)| json!({ "subject_id": id, "until_at": until }));
    tx.execute(sql, params![organisation_id, MAX_RESOLUTION_DELAY, HOLD_REASON, rows_text(rows)]).await
}
