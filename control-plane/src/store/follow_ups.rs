//! Finds the incidents that may need a later notification.

use super::incidents::{self, Incident};
use super::{Row, StoreError, Tx};
use crate::params;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Organisations with a notified outage, with another open incident and a channel or route that
/// follows up, or with a group that is open or had a member end at `since` or later.
pub async fn organisations(tx: &mut Tx, since: i64, limit: i64) -> Result<Vec<Uuid>, StoreError> {
    const SQL: &str = "SELECT o.organisation_id FROM organisations o
        WHERE EXISTS (SELECT 1 FROM incidents
                WHERE organisation_id = o.organisation_id AND resolved_at IS NULL
                    AND (paged OR EXISTS (SELECT 1 FROM channels
                            WHERE organisation_id = o.organisation_id AND remind_every IS NOT NULL)
                        OR EXISTS (SELECT 1 FROM routes WHERE organisation_id = o.organisation_id
                            AND (escalate <> '[]' OR hours <> '[]'))))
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

/// The open incidents, the leads and members of open groups, and members of groups that ended at
/// `since` or later.
pub async fn incidents(
    tx: &mut Tx,
    organisation_id: Uuid,
    since: i64,
    limit: i64,
) -> Result<Vec<Incident>, StoreError> {
    const SQL: &str = "SELECT * FROM incidents WHERE organisation_id = $1 AND id IN (
            SELECT id FROM incidents WHERE organisation_id = $1 AND resolved_at IS NULL
            UNION SELECT id FROM incidents
                WHERE organisation_id = $1 AND group_id IS NOT NULL AND resolved_at >= $2
            UNION SELECT i.id FROM incident_groups g
                JOIN incidents i ON i.organisation_id = g.organisation_id AND i.group_id = g.id
                WHERE g.organisation_id = $1 AND g.state = 'open'
            UNION SELECT lead_incident_id FROM incident_groups
                WHERE organisation_id = $1 AND state = 'open')
        ORDER BY resolved_at IS NOT NULL, id DESC LIMIT $3";
    let rows = tx.fetch_all(SQL, params![organisation_id, since, limit]).await?;
    rows.iter().map(incidents::read).collect()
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
