//! Stores each monitor's recent checks, for calculating its failure rate, and the time until which
//! evaluation can be skipped.

use crate::params;
use crate::{StoreError, Tx, json_text, listed_id, rows_text};
use hyperverge_control_core::failure_rate::RecentChecks;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::BTreeMap;

/// Returns the recent checks of each given monitor that has had a recent failure.
pub async fn recent(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<BTreeMap<MonitorId, RecentChecks>, StoreError> {
    let sql = crate::among!(tx, "SELECT monitor_id, recent_checks FROM monitor_states
        WHERE organisation_id = $1 AND recent_checks IS NOT NULL AND monitor_id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids.to_vec()]).await?;
    rows.iter().map(|row| Ok((row.get("monitor_id")?, row.json("recent_checks")?))).collect()
}

/// State, other than the verdict, that is carried over to a monitor's next evaluation.
#[derive(Debug, Clone)]
pub struct Outlook {
    pub monitor_id: MonitorId,
    /// The updated recent checks, or `None` to leave them unchanged.
    pub recent: Option<RecentChecks>,
    /// [`super::due_for_evaluation`] skips the monitor until this time.
    pub unchanged_until: Timestamp,
}

impl Outlook {
    pub fn with_recent(monitor_id: MonitorId, recent: RecentChecks) -> Self {
        Self { monitor_id, recent: Some(recent), unchanged_until: Timestamp::UNIX_EPOCH }
    }

    pub fn unchanged(monitor_id: MonitorId, until: Timestamp) -> Self {
        Self { monitor_id, recent: None, unchanged_until: until }
    }
}

/// Stores evaluation hints, skipping any that are unchanged. The caller must have locked the
/// monitors.
pub async fn set_outlooks(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    outlooks: &[Outlook],
) -> Result<(), StoreError> {
    let sql = crate::listed!(tx, "$2", [id uuid, recent text, watched bigint, until_at bigint],
        "UPDATE monitor_states SET unchanged_until = l.until_at,
            recent_checks = CASE WHEN l.watched IS NULL THEN recent_checks ELSE l.recent END,
            is_watched = COALESCE(l.watched = 1, is_watched)
        FROM listed l WHERE organisation_id = $1 AND monitor_id = l.id
            AND (l.watched IS NOT NULL OR unchanged_until <> l.until_at)",
        hint "monitor_id IN (SELECT id FROM listed)");

    for some in outlooks.chunks(super::ROWS) {
        let mut rows = Vec::with_capacity(some.len());
        for Outlook { monitor_id, recent, unchanged_until } in some {
            let remembered = recent.as_ref().filter(|it| **it != RecentChecks::default());
            rows.push(json!({
                "id": listed_id(*monitor_id),
                "recent": remembered.map(|it| json_text("recent", it)).transpose()?,
                "watched": recent.as_ref().map(|it| i64::from(it.is_tracking())),
                "until_at": unchanged_until,
            }));
        }
        tx.execute(sql, params![organisation_id, rows_text(rows.into_iter())]).await?;
    }
    Ok(())
}

/// Makes monitors due for evaluation again after one of their inputs has changed.
pub async fn reconsider(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<(), StoreError> {
    // Include every monitor that is down, because a concurrent transaction may be about to set its
    // `unchanged_until`.
    let sql = crate::among!(tx, "SELECT monitor_id FROM monitor_states WHERE organisation_id = $1
        AND (verdict = 'down' OR unchanged_until > 0) AND monitor_id ", uuids "$2", "");
    let ids = tx
        .fetch_as(sql, params![organisation_id, monitor_ids], |row| row.get("monitor_id"))
        .await?;
    if ids.is_empty() {
        return Ok(());
    }

    let locked = super::lock(tx, organisation_id, ids).await?;
    let due: Vec<_> =
        locked.iter().map(|it| Outlook::unchanged(it.monitor_id, Timestamp::UNIX_EPOCH)).collect();
    set_outlooks(tx, organisation_id, &due).await
}
