//! Stores each organisation's unfinished bulk edit, so that any replica can finish it.

use super::{StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use uuid::Uuid;

/// Identifies an edit and how far it has got.
#[derive(Debug, Clone, Copy)]
pub struct Progress {
    pub organisation_id: OrganisationId,
    pub id: Uuid,
    /// The number of monitors that have been processed.
    pub done: i64,
}

pub fn encryption_context(organisation: OrganisationId, id: Uuid) -> String {
    format!("bulk-edit/{organisation}/{id}")
}

/// Stores a new edit. Returns `false` if the organisation already has one.
pub async fn insert(tx: &mut Tx, progress: Progress, sealed: &[u8]) -> Result<bool, StoreError> {
    const SQL: &str = "INSERT INTO bulk_edits (organisation_id, id, done, advanced_at, sealed_edit)
        VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING";
    let Progress { organisation_id, id, done } = progress;
    let now = tx.now().await?;
    Ok(tx.execute(SQL, params![organisation_id, id, done, now, sealed.to_vec()]).await? == 1)
}

/// Locks the edit and sets its progress. Returns `false` if another task has advanced it instead.
pub async fn advance(tx: &mut Tx, from: Progress, done: i64) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE bulk_edits SET done = $4, advanced_at = $5
        WHERE organisation_id = $1 AND id = $2 AND done = $3";
    let now = tx.now().await?;
    Ok(tx.execute(SQL, params![from.organisation_id, from.id, from.done, done, now]).await? == 1)
}

pub async fn delete(tx: &mut Tx, progress: Progress) -> Result<(), StoreError> {
    const SQL: &str = "DELETE FROM bulk_edits WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![progress.organisation_id, progress.id]).await.map(drop)
}

pub async fn is_running(tx: &mut Tx, organisation: OrganisationId) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT id FROM bulk_edits WHERE organisation_id = $1";
    Ok(tx.fetch_optional(SQL, params![organisation]).await?.is_some())
}

pub async fn exists(tx: &mut Tx) -> Result<bool, StoreError> {
    Ok(tx.fetch_optional("SELECT id FROM bulk_edits LIMIT 1", params![]).await?.is_some())
}

/// Claims the edits that haven't advanced for `timeout`, and returns them with their encrypted contents.
pub async fn claim_abandoned(
    tx: &mut Tx,
    timeout: TimeDelta,
) -> Result<Vec<(Progress, Vec<u8>)>, StoreError> {
    const SQL: &str = "UPDATE bulk_edits SET advanced_at = $1 WHERE advanced_at NOT BETWEEN $2 AND $3 RETURNING *";
    let now: Timestamp = tx.now().await?;
    tx.fetch_as(SQL, params![now, now - timeout, now + timeout], |row| {
        Ok((
            from_row!(row => Progress { get: organisation_id, id, done; }),
            row.get("sealed_edit")?,
        ))
    })
    .await
}
