//! Single-use links for invitations and password resets.

use super::{Row, StoreError, Tx, api_tokens, to_json_column, users};
use crate::{from_row, params};
use hyperverge_control_core::ids::{ActorId, OrganisationId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::Timestamp;

/// The stored `purpose` of an invitation link.
pub const INVITATION: &str = "invitation";
pub const PASSWORD_RESET: &str = "reset";

/// An invitation or password reset link that has not been used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    pub organisation_id: OrganisationId,
    pub email: String,
    /// The role granted to the invited user.
    pub role: Role,
    /// The teams that the invited user joins.
    pub teams: Vec<String>,
    pub created_by: ActorId,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
}

/// Stores a link, replacing any earlier link with the same purpose and email address.
pub async fn replace(
    tx: &mut Tx,
    purpose: &str,
    link: &Link,
    token_hash: Vec<u8>,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO links (token_hash, organisation_id, purpose, email, role,
            created_by, created_at, expires_at, teams)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)";

    delete(tx, link.organisation_id, purpose, &link.email).await?;
    let Link { organisation_id, email, role, teams, created_by, created_at, expires_at } = link;
    let role = role.as_str();
    let values = params![
        token_hash,
        *organisation_id,
        purpose,
        email,
        role,
        *created_by,
        *created_at,
        *expires_at,
        to_json_column("teams", teams)?
    ];
    tx.execute(SQL, values).await.map(drop)
}

/// Deletes and returns the unexpired link with this token hash.
pub async fn redeem(
    tx: &mut Tx,
    purpose: &str,
    token_hash: Vec<u8>,
    now: Timestamp,
) -> Result<Option<Link>, StoreError> {
    const SQL: &str = "DELETE FROM links WHERE token_hash = $1 AND purpose = $2 AND expires_at > $3
        RETURNING organisation_id, email, role, teams, created_by, created_at, expires_at";
    tx.fetch_optional_as(SQL, params![token_hash, purpose, now], link_from_row).await
}

/// Looks up an unexpired link by token hash, without redeeming it.
pub async fn find(
    tx: &mut Tx,
    purpose: &str,
    token_hash: Vec<u8>,
    now: Timestamp,
) -> Result<Option<Link>, StoreError> {
    const SQL: &str =
        "SELECT organisation_id, email, role, teams, created_by, created_at, expires_at
        FROM links WHERE token_hash = $1 AND purpose = $2 AND expires_at > $3";
    tx.fetch_optional_as(SQL, params![token_hash, purpose, now], link_from_row).await
}

/// Returns the pending invitations, ordered by email address.
pub async fn list_invitations(
    tx: &mut Tx,
    organisation: OrganisationId,
    now: Timestamp,
) -> Result<Vec<Link>, StoreError> {
    const SQL: &str =
        "SELECT organisation_id, email, role, teams, created_by, created_at, expires_at
        FROM links WHERE organisation_id = $1 AND purpose = 'invitation' AND expires_at > $2
        ORDER BY email";
    tx.fetch_as(SQL, params![organisation, now], link_from_row).await
}

/// Returns the email address of the user who created a link, either directly or with an API token.
pub async fn creator_email(tx: &mut Tx, link: &Link) -> Result<Option<String>, StoreError> {
    let token = api_tokens::get(tx, link.organisation_id, link.created_by.as_token()).await?;
    let user_id = token.map_or(link.created_by.as_user(), |token| token.person_id);
    Ok(users::get(tx, link.organisation_id, user_id).await?.map(|user| user.email))
}

/// Deletes the links with this purpose and email address. Returns whether any existed.
pub async fn delete(
    tx: &mut Tx,
    organisation: OrganisationId,
    purpose: &str,
    email: &str,
) -> Result<bool, StoreError> {
    const SQL: &str =
        "DELETE FROM links WHERE organisation_id = $1 AND purpose = $2 AND email = $3";
    Ok(tx.execute(SQL, params![organisation, purpose, email]).await? > 0)
}

fn link_from_row(row: &Row) -> Result<Link, StoreError> {
    Ok(from_row!(row => Link {
        get: organisation_id, email, created_by, created_at, expires_at;
        parse: role;
        json: teams;
    }))
}
