//! Storage for organisations (tenants) and the installation's initial owner.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::time::Timestamp;

/// The placeholder name of an organisation that was registered without a name.
pub const DEFAULT_NAME: &str = "default";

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

/// Returns the name of an organisation.
pub async fn name(tx: &mut Tx, id: OrganisationId) -> Result<Option<String>, StoreError> {
    const SQL: &str = "SELECT name FROM organisations WHERE organisation_id = $1";
    tx.fetch_optional_as(SQL, params![id], |row| row.get("name")).await
}

/// Returns the name to show to invitees and customers, or `None` if the organisation is unnamed.
pub async fn display_name(tx: &mut Tx, id: OrganisationId) -> Result<Option<String>, StoreError> {
    Ok(name(tx, id).await?.filter(|name| name != DEFAULT_NAME))
}

pub async fn rename(tx: &mut Tx, id: OrganisationId, name: &str) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE organisations SET name = $2 WHERE organisation_id = $1";
    tx.execute(SQL, params![id, name]).await.map(drop)
}

/// Returns `true` once the first user has registered.
pub async fn is_installed(tx: &mut Tx) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT singleton FROM installation";
    Ok(tx.fetch_optional(SQL, params![]).await?.is_some())
}

/// Records `owner` as the installation's first user. Returns `false` if another user registered
/// first.
///
/// On PostgreSQL, this blocks until any concurrent registration commits.
pub async fn claim_installation(
    tx: &mut Tx,
    organisation: OrganisationId,
    owner: UserId,
    now: Timestamp,
) -> Result<bool, StoreError> {
    const SQL: &str = "INSERT INTO installation (singleton, organisation_id, owner_id, created_at)
        VALUES (1, $1, $2, $3) ON CONFLICT DO NOTHING";
    let is_claimed = tx.execute(SQL, params![organisation, owner, now]).await? == 1;
    if is_claimed {
        crate::retention::write_clock(tx, now).await?;
    }
    Ok(is_claimed)
}

/// Returns the IDs of all organisations.
pub async fn list_ids(tx: &mut Tx) -> Result<Vec<OrganisationId>, StoreError> {
    const SQL: &str = "SELECT organisation_id FROM organisations ORDER BY organisation_id";
    tx.fetch_as(SQL, params![], |row| row.get("organisation_id")).await
}

/// Locks the organisation until the transaction ends, to serialise checks of organisation-wide
/// limits.
pub async fn lock(tx: &mut Tx, id: OrganisationId) -> Result<(), StoreError> {
    const SELECT: &str = "SELECT 1 AS n FROM organisations WHERE organisation_id = $1";
    const SELECT_FOR_UPDATE: &str =
        "SELECT 1 AS n FROM organisations WHERE organisation_id = $1 FOR UPDATE";
    let sql = tx.for_update(SELECT, SELECT_FOR_UPDATE);
    tx.fetch_optional(sql, params![id]).await.map(drop)
}

/// Returns the ID of the first organisation to register, which administers the installation.
pub async fn primary_id(tx: &mut Tx) -> Result<Option<OrganisationId>, StoreError> {
    const SQL: &str = "SELECT organisation_id FROM installation";
    tx.fetch_optional_as(SQL, params![], |row| row.get("organisation_id")).await
}

/// Returns the IDs of the first organisation and of the user who registered it.
pub async fn installation_owner(
    tx: &mut Tx,
) -> Result<Option<(OrganisationId, UserId)>, StoreError> {
    const SQL: &str = "SELECT organisation_id, owner_id FROM installation";
    let Some(row) = tx.fetch_optional(SQL, params![]).await? else { return Ok(None) };
    Ok(Some((row.get("organisation_id")?, row.get("owner_id")?)))
}

/// Looks up an organisation by ID or name. Returns `None` unless exactly one matches.
pub async fn find(tx: &mut Tx, id_or_name: &str) -> Result<Option<OrganisationId>, StoreError> {
    const SQL: &str = "SELECT organisation_id FROM organisations
        WHERE organisation_id = $1 OR LOWER(name) = LOWER($2) LIMIT 2";
    match &tx.fetch_all(SQL, params![id_or_name.parse::<OrganisationId>().ok(), id_or_name]).await?
        [..]
    {
        [row] => row.get("organisation_id").map(Some),
        _ => Ok(None),
    }
}
