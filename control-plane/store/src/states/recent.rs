//! Stores each monitor's recent checks, for calculating its failure rate, and the time until which
//! evaluation can be skipped.

use crate::{StoreError, Tx, encode_json_rows, encode_json_uuid, params, to_json_column};
use hyperverge_control_core::failure_rate::RecentChecks;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use serde::Serialize;
use std::collections::BTreeMap;

/// Returns the recent checks of each given monitor that has had a recent failure.
pub async fn load_recent_checks(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<BTreeMap<MonitorId, RecentChecks>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT monitor_id, recent_checks FROM monitor_states
        WHERE organisation_id = $1 AND recent_checks IS NOT NULL AND monitor_id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids.to_vec()]).await?;
    rows.iter()
        .map(|row| Ok((row.get("monitor_id")?, row.json_or_report("recent_checks")?)))
        .collect()
}

/// State, other than the verdict, that is carried over to a monitor's next evaluation.
#[derive(Debug, Clone)]
pub struct EvaluationHints {
    pub monitor_id: MonitorId,
    /// The updated recent checks, or `None` to leave them unchanged.
    pub recent_checks: Option<RecentChecks>,
    /// [`super::due_for_evaluation`] skips the monitor until this time.
    pub unchanged_until: Timestamp,
}

impl EvaluationHints {
    pub fn with_recent_checks(monitor_id: MonitorId, recent_checks: RecentChecks) -> Self {
        Self {
            monitor_id,
            recent_checks: Some(recent_checks),
            unchanged_until: Timestamp::UNIX_EPOCH,
        }
    }

    pub fn unchanged(monitor_id: MonitorId, until: Timestamp) -> Self {
        Self { monitor_id, recent_checks: None, unchanged_until: until }
    }
}

#[derive(Serialize)]
struct EncodedHints {
    id: String,
    recent: Option<String>,
    watched: Option<i64>,
    until_at: Timestamp,
}

/// Stores evaluation hints, skipping any that are unchanged. The caller must have locked the
/// monitors.
pub async fn save_evaluation_hints(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    hints: &[EvaluationHints],
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2", [id uuid, recent text, watched bigint, until_at bigint],
        "UPDATE monitor_states SET unchanged_until = l.until_at,
            recent_checks = CASE WHEN l.watched IS NULL THEN recent_checks ELSE l.recent END,
            is_watched = COALESCE(l.watched = 1, is_watched)
        FROM listed l WHERE organisation_id = $1 AND monitor_id = l.id
            AND (l.watched IS NOT NULL OR unchanged_until <> l.until_at)",
        hint "monitor_id IN (SELECT id FROM listed)");

    for batch in hints.chunks(super::WRITE_BATCH_SIZE) {
        let mut rows = Vec::with_capacity(batch.len());
        for EvaluationHints { monitor_id, recent_checks, unchanged_until } in batch {
            let non_empty_checks =
                recent_checks.as_ref().filter(|checks| **checks != RecentChecks::default());
            rows.push(EncodedHints {
                id: encode_json_uuid(*monitor_id),
                recent: non_empty_checks
                    .map(|checks| to_json_column("recent", checks))
                    .transpose()?,
                watched: recent_checks.as_ref().map(|checks| i64::from(checks.is_tracking())),
                until_at: *unchanged_until,
            });
        }
        tx.execute(sql, params![organisation_id, encode_json_rows(rows.into_iter())]).await?;
    }
    Ok(())
}

/// Returns the monitors that [`request_evaluation`] would lock.
///
/// These are the monitors whose evaluation is postponed by `unchanged_until`, and all monitors that
/// are down, because a concurrent transaction may be about to postpone theirs.
pub async fn find_postponed(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<Vec<MonitorId>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT monitor_id FROM monitor_states WHERE organisation_id = $1
        AND (verdict = 'down' OR unchanged_until > 0) AND monitor_id ", uuids "$2", "");
    tx.fetch_as(sql, params![organisation_id, monitor_ids], |row| row.get("monitor_id")).await
}

/// Makes monitors due for evaluation again after one of their inputs has changed.
pub async fn request_evaluation(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<(), StoreError> {
    let ids = find_postponed(tx, organisation_id, monitor_ids).await?;
    if ids.is_empty() {
        return Ok(());
    }

    let locked_states = super::lock(tx, organisation_id, ids).await?;
    let hints: Vec<_> = locked_states
        .iter()
        .map(|state| EvaluationHints::unchanged(state.monitor_id, Timestamp::UNIX_EPOCH))
        .collect();
    save_evaluation_hints(tx, organisation_id, &hints).await
}
