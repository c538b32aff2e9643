//! Organisations (the tenants), and the first owner of the installation.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::time::Timestamp;

/// The name of the first organisation, until somebody changes it.
pub const FIRST_NAME: &str = "default";

/// Stores a new organisation.
pub async fn insert(
    tx: &mut Tx,
    id: OrganisationId,
    name: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str =
        "INSERT INTO organisations (organisation_id, name, created_at) VALUES ($1, $2, $3)";
    tx.execute(SQL, params![id, name, now]).await.map(drop)
}

/// The name of an organisation.
pub async fn name(tx: &mut Tx, id: OrganisationId) -> Result<Option<String>, StoreError> {
    const SQL: &str = "SELECT name FROM organisations WHERE organisation_id = $1";
    tx.fetch_optional(SQL, params![id]).await?.map(|row| row.get("name")).transpose()
}

pub async fn rename(tx: &mut Tx, id: OrganisationId, name: &str) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE organisations SET name = $2 WHERE organisation_id = $1";
    tx.execute(SQL, params![id, name]).await.map(drop)
}

/// Whether somebody has registered.
pub async fn is_installed(tx: &mut Tx) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT singleton FROM installation";
    Ok(tx.fetch_optional(SQL, params![]).await?.is_some())
}

/// Makes `owner` the first person who registered. `false` if somebody else was faster. On
/// PostgreSQL this waits for the other one's commit.
pub async fn claim_installation(
    tx: &mut Tx,
    organisation: OrganisationId,
    owner: UserId,
    now: Timestamp,
) -> Result<bool, StoreError> {
    const SQL: &str = "INSERT INTO installation (singleton, organisation_id, owner_id, created_at)
        VALUES (1, $1, $2, $3) ON CONFLICT DO NOTHING";
    Ok(tx.execute(SQL, params![organisation, owner, now]).await? == 1)
}

/// Every organisation.
pub async fn ids(tx: &mut Tx) -> Result<Vec<OrganisationId>, StoreError> {
    const SQL: &str = "SELECT organisation_id FROM organisations ORDER BY organisation_id";
    let rows = tx.fetch_all(SQL, params![]).await?;
    rows.iter().map(|row| row.get("organisation_id")).collect()
}

/// Locks the organisation until the commit, so that only one transaction at a time checks limits
/// that hold for all of it.
pub async fn lock(tx: &mut Tx, id: OrganisationId) -> Result<(), StoreError> {
    const PLAIN: &str = "SELECT 1 AS n FROM organisations WHERE organisation_id = $1";
    const LOCKING: &str = "SELECT 1 AS n FROM organisations WHERE organisation_id = $1 FOR UPDATE";
    let sql = tx.for_update(PLAIN, LOCKING);
    tx.fetch_optional(sql, params![id]).await.map(drop)
}

/// The organisation that registered first. It runs the installation.
pub async fn first(tx: &mut Tx) -> Result<Option<OrganisationId>, StoreError> {
    const SQL: &str = "SELECT organisation_id FROM installation";
    tx.fetch_optional(SQL, params![]).await?.map(|row| row.get("organisation_id")).transpose()
}

/// That organisation, and the person who registered it.
pub async fn first_owner(tx: &mut Tx) -> Result<Option<(OrganisationId, UserId)>, StoreError> {
    const SQL: &str = "SELECT organisation_id, owner_id FROM installation";
    let Some(row) = tx.fetch_optional(SQL, params![]).await? else { return Ok(None) };
    Ok(Some((row.get("organisation_id")?, row.get("owner_id")?)))
}

/// The organisation with this id or name. `None` if several have the name.
pub async fn find(tx: &mut Tx, named: &str) -> Result<Option<OrganisationId>, StoreError> {
    const SQL: &str = "SELECT organisation_id FROM organisations
        WHERE organisation_id = $1 OR LOWER(name) = LOWER($2) LIMIT 2";
    match &tx.fetch_all(SQL, params![named.parse::<OrganisationId>().ok(), named]).await?[..] {
        [only] => only.get("organisation_id").map(Some),
        _ => Ok(None),
    }
}
