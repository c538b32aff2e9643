//! Storage for users and their roles. Each user belongs to exactly one organisation.

use super::{Row, StoreError, Tx};
use crate::{from_row, in_list_sql, params};
use hyperverge_control_core::ids::{ActorId, OrganisationId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::Timestamp;

/// The password hash stored for an account that has no password.
pub const NO_PASSWORD: &str = "";

/// A user account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    pub organisation: OrganisationId,
    pub id: UserId,
    /// Lowercase email address, unique across the installation.
    pub email: String,
    pub role: Role,
    /// A counter that invalidates all of the user's sessions when incremented.
    pub generation: i64,
    pub created_at: Timestamp,
}

/// Inserts a user. Returns [`StoreError::Conflict`] if the email address is taken.
pub async fn insert(tx: &mut Tx, user: &User, password_hash: &str) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO users
        (organisation_id, id, email, password_hash, role, generation, created_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7)";
    let User { organisation, id, email, role, generation, created_at } = user;
    let values =
        params![*organisation, *id, email, password_hash, role.as_str(), *generation, *created_at];
    tx.execute(SQL, values).await.map(drop)
}

/// Looks up a user by email address, and also returns their password hash.
pub async fn find_by_email(tx: &mut Tx, email: &str) -> Result<Option<(User, String)>, StoreError> {
    const SQL: &str =
        "SELECT organisation_id, id, email, password_hash, role, generation, created_at
        FROM users WHERE email = $1";
    let Some(row) = tx.fetch_optional(SQL, params![email]).await? else { return Ok(None) };
    Ok(Some((user_from_row(&row)?, row.get("password_hash")?)))
}

/// Looks up a user by ID.
pub async fn get(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: UserId,
) -> Result<Option<User>, StoreError> {
    const SQL: &str = "SELECT organisation_id, id, email, role, generation, created_at
        FROM users WHERE organisation_id = $1 AND id = $2";
    tx.fetch_optional_as(SQL, params![organisation, id], user_from_row).await
}

/// Returns a user's role, or `None` if the user is suspended or deleted.
pub async fn active_role(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: UserId,
) -> Result<Option<Role>, StoreError> {
    const SQL: &str =
        "SELECT role FROM users WHERE organisation_id = $1 AND id = $2 AND suspended_at IS NULL";
    tx.fetch_optional_as(SQL, params![organisation, id], |row| row.parse("role")).await
}

/// Returns display names for the given user, API token or channel IDs, omitting any that no longer
/// exist.
pub async fn display_names(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: Vec<ActorId>,
) -> Result<Vec<(ActorId, String)>, StoreError> {
    let select_users = in_list_sql!(
        tx,
        "SELECT id, email AS name FROM users WHERE organisation_id = $1 AND id ",
        uuids "$2",
        " ORDER BY id"
    );
    let select_tokens = in_list_sql!(
        tx,
        "SELECT id, 'token ' || name AS name FROM api_tokens WHERE organisation_id = $1 AND id ",
        uuids "$2",
        " ORDER BY id"
    );
    // A channel is the actor when someone follows a link in one of its notifications.
    let select_channels = in_list_sql!(
        tx,
        "SELECT id, 'channel ' || name AS name FROM channels WHERE organisation_id = $1 AND id ",
        uuids "$2",
        " ORDER BY id"
    );

    let mut rows = tx.fetch_all(select_users, params![organisation, ids.clone()]).await?;
    if rows.len() < ids.len() {
        rows.extend(tx.fetch_all(select_tokens, params![organisation, ids.clone()]).await?);
    }
    if rows.len() < ids.len() {
        rows.extend(tx.fetch_all(select_channels, params![organisation, ids]).await?);
    }
    rows.iter().map(|row| Ok((row.get("id")?, row.get("name")?))).collect()
}

/// Deletes a user, along with their sessions and recovery codes.
pub(super) async fn remove(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: UserId,
) -> Result<(), StoreError> {
    const STATEMENTS: [&str; 3] = [
        "DELETE FROM sessions WHERE organisation_id = $1 AND user_id = $2",
        "DELETE FROM recovery_codes WHERE organisation_id = $1 AND user_id = $2",
        "DELETE FROM users WHERE organisation_id = $1 AND id = $2",
    ];
    for sql in STATEMENTS {
        tx.execute(sql, params![organisation, id]).await?;
    }
    Ok(())
}

/// Returns the number of owners. Lock the organisation before adding or removing an owner.
pub async fn count_owners(tx: &mut Tx, organisation: OrganisationId) -> Result<i64, StoreError> {
    const SQL: &str =
        "SELECT COUNT(*) AS n FROM users WHERE organisation_id = $1 AND role = 'owner'";
    let row = tx.fetch_optional(SQL, params![organisation]).await?;
    row.map_or(Ok(0), |row| row.get("n"))
}

/// Updates a user's role and invalidates their sessions. `access::change_role` handles the other
/// effects of a role change.
pub async fn change_role(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: UserId,
    role: Role,
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE users SET role = $3, generation = generation + 1
        WHERE organisation_id = $1 AND id = $2";
    Ok(tx.execute(SQL, params![organisation, id, role.as_str()]).await? == 1)
}

pub(super) fn user_from_row(row: &Row) -> Result<User, StoreError> {
    Ok(from_row!(row => User {
        get: id, email, generation, created_at;
        parse: role;
        .. organisation: row.get("organisation_id")?,
    }))
}
