//! Finds the incidents that may need a later notification.

use super::incidents::{self, Incident};
use super::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::paging::ThreadSummary;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Organisations with a notified outage, with another open incident and a channel or route that
/// follows up, or with a group that is open or had a member end at `since` or later.
pub async fn organisations(tx: &mut Tx, since: i64, limit: i64) -> Result<Vec<Uuid>, StoreError> {
    const SQL: &str = "SELECT o.organisation_id FROM organisations o
        WHERE 1 = (SELECT 1 FROM incidents
                WHERE organisation_id = o.organisation_id AND resolved_at IS NULL
                    AND (paged OR EXISTS (SELECT 1 FROM channels
                            WHERE organisation_id = o.organisation_id AND remind_every IS NOT NULL)
                        OR EXISTS (SELECT 1 FROM routes WHERE organisation_id = o.organisation_id
                            AND (escalate <> '[]' OR hours <> '[]')))
                ORDER BY id LIMIT 1)
            OR EXISTS (SELECT 1 FROM incident_groups
                WHERE organisation_id = o.organisation_id AND state = 'open' AND paged)
            OR EXISTS (SELECT 1 FROM incidents
                WHERE organisation_id = o.organisation_id AND group_id IS NOT NULL AND resolved_at >= $1)
        ORDER BY 1 LIMIT $2";
    tx.fetch_all(SQL, params![since, limit])
        .await?
        .iter()
        .map(|row| row.get("organisation_id"))
        .collect()
}

/// The groups and single incidents that are open, and the groups with a member that ended at `since`
/// or later.
pub async fn threads(
    tx: &mut Tx,
    organisation_id: Uuid,
    since: i64,
) -> Result<Vec<ThreadSummary>, StoreError> {
    const SQL: &str =
        "SELECT id, COUNT(*) AS incidents, CAST(SUM(last_event) AS BIGINT) AS events FROM (
            SELECT COALESCE(group_id, id) AS id, last_event FROM incidents
                WHERE organisation_id = $1 AND resolved_at IS NULL
            UNION ALL SELECT group_id, last_event FROM incidents
                WHERE organisation_id = $1 AND group_id IS NOT NULL AND resolved_at >= $2
        ) AS members GROUP BY id";
    let read = |row: &Row| Ok(from_row!(row => ThreadSummary { get: id, incidents, events; }));
    tx.fetch_as(SQL, params![organisation_id, since], read).await
}

/// The incidents of these threads. Members of a group that is over count if they ended at `since`
/// or later.
pub async fn incidents(
    tx: &mut Tx,
    organisation_id: Uuid,
    threads: Vec<Uuid>,
    since: i64,
) -> Result<Vec<Incident>, StoreError> {
    let sql = crate::among!(tx, "SELECT * FROM incidents WHERE organisation_id = $1
            AND (COALESCE(resolved_at, $3) >= $3 OR group_id IN (SELECT id FROM incident_groups
                WHERE organisation_id = $1 AND state = 'open'))
            AND group_id ", uuids "$2", "");
    let mut found = incidents::these(tx, organisation_id, threads.clone()).await?;
    // One that has joined a group meanwhile belongs to that thread.
    found.retain(|incident| incident.group_id.is_none());
    found
        .extend(tx.fetch_as(sql, params![organisation_id, threads, since], incidents::read).await?);
    Ok(found)
}

/// Locks these incidents, so that nobody acknowledges or resolves them before the commit.
pub async fn lock(tx: &mut Tx, organisation_id: Uuid, ids: Vec<Uuid>) -> Result<(), StoreError> {
    let plain = crate::among!(tx, "SELECT id FROM incidents WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let locking = crate::among!(tx, "SELECT id FROM incidents WHERE organisation_id = $1 AND id ",
        uuids "$2", " ORDER BY id FOR UPDATE");
    let sql = tx.for_update(plain, locking);
    tx.fetch_all(sql, params![organisation_id, ids]).await.map(drop)
}

/// When the beginning of each of these incidents was last decided. Those whose beginning still waits
/// are left out.
pub async fn announced(
    tx: &mut Tx,
    organisation_id: Uuid,
    ids: Vec<Uuid>,
) -> Result<BTreeMap<Uuid, i64>, StoreError> {
    let sql = crate::among!(tx, "SELECT incident_id, MAX(settled_at) AS at FROM page_intents
        WHERE organisation_id = $1 AND kind = 'opened' AND incident_id ", uuids "$2",
        " GROUP BY incident_id HAVING COUNT(settled_at) = COUNT(*)");
    let read = |row: &Row| Ok((row.get("incident_id")?, row.get("at")?));
    tx.fetch_all(sql, params![organisation_id, ids]).await?.iter().map(read).collect()
}
