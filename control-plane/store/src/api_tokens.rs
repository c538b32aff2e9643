//! Storage for API tokens. Only a hash of each secret is stored.

use super::teams::UserTeams;
use super::{Row, StoreError, Tx, to_json_column};
use crate::{from_row, params};
use hyperverge_control_core::ids::{ActorId, ApiTokenId, OrganisationId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::people::delegation::Delegation;
use hyperverge_control_core::people::teams::{Grant, token_teams};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::collections::BTreeSet;

/// Minimum interval between updates to a token's last-used time. Writing on every request would
/// cost more than the request itself.
const LAST_USED_UPDATE_INTERVAL: TimeDelta = TimeDelta::from_mins(1);

/// An API token's metadata, excluding the secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiToken {
    pub id: ApiTokenId,
    pub name: String,
    pub role: Role,
    pub teams: Vec<String>,
    /// The first characters of the token.
    pub prefix: String,
    /// ID of the user or token that created this token.
    pub created_by: ActorId,
    /// The user who owns the token. The token's role is capped at this user's role.
    pub person_id: UserId,
    /// The owner's role, or `None` if the owner is suspended or deleted.
    pub person_role: Option<Role>,
    pub person_teams: Vec<String>,
    pub created_at: Timestamp,
    pub expires_at: Option<Timestamp>,
    pub used_at: Option<Timestamp>,
}

impl ApiToken {
    /// Returns the lower of the token's role and its owner's role, or `None` if the owner has no
    /// access.
    pub fn effective_role(&self) -> Option<Role> {
        self.person_role.map(|role| role.min(self.role))
    }

    /// Returns the teams that the token can act for, given its owner's current access.
    pub fn effective_teams(&self) -> Vec<String> {
        let owner = self.person_role.map(|role| Grant { role, teams: &self.person_teams });
        owner.map(|owner| token_teams(self.grant(), owner)).unwrap_or_default()
    }

    pub fn grant(&self) -> Grant<'_> {
        Grant { role: self.role, teams: &self.teams }
    }
}

macro_rules! select {
    ($condition:literal) => {
        concat!(
            "SELECT t.organisation_id, t.id, t.name, t.role, t.prefix, t.created_by, t.created_at,
                t.expires_at, t.used_at, t.person_id, u.role AS person_role, t.teams AS token_teams,
                COALESCE(u.teams, '[]') AS teams, COALESCE(u.sso_teams, '[]') AS sso_teams
            FROM api_tokens t LEFT JOIN users u ON u.organisation_id = t.organisation_id
                AND u.id = t.person_id AND u.suspended_at IS NULL
            WHERE t.revoked_at IS NULL AND ",
            $condition
        )
    };
}

/// Stores a new token.
pub async fn insert(
    tx: &mut Tx,
    organisation: OrganisationId,
    token: &ApiToken,
    token_hash: Vec<u8>,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO api_tokens (organisation_id, id, name, role, prefix, token_hash,
            created_by, created_at, expires_at, person_id, teams)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)";
    let ApiToken { id, name, role, prefix, created_by, created_at, expires_at, .. } = token;
    let role = role.as_str();

    let values = params![
        organisation,
        *id,
        name,
        role,
        prefix,
        token_hash,
        *created_by,
        *created_at,
        *expires_at,
        token.person_id,
        to_json_column("teams", &token.teams)?
    ];
    tx.execute(SQL, values).await.map(drop)
}

/// Looks up an unexpired token by hash, and returns it with its organisation ID.
pub async fn find_by_hash(
    tx: &mut Tx,
    token_hash: Vec<u8>,
    now: Timestamp,
) -> Result<Option<(OrganisationId, ApiToken)>, StoreError> {
    const SQL: &str = select!("t.token_hash = $1 AND (t.expires_at IS NULL OR t.expires_at > $2)");
    tx.fetch_optional_as(SQL, params![token_hash, now], |row| {
        Ok((row.get("organisation_id")?, token_from_row(row)?))
    })
    .await
}

/// Returns `true` if the token's last-used time is stale enough to be updated.
pub fn should_update_last_used(token: &ApiToken, now: Timestamp) -> bool {
    token.used_at.is_none_or(|used_at| now - used_at > LAST_USED_UPDATE_INTERVAL)
}

/// Sets the token's last-used time to `now`.
pub async fn update_last_used(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: ApiTokenId,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE api_tokens SET used_at = $3 WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![organisation, id, now]).await.map(drop)
}

/// Returns all unrevoked tokens, most recent first.
pub async fn list(tx: &mut Tx, organisation: OrganisationId) -> Result<Vec<ApiToken>, StoreError> {
    const SQL: &str = select!("t.organisation_id = $1 ORDER BY t.id DESC");
    tx.fetch_as(SQL, params![organisation], token_from_row).await
}

/// Returns the token with the given ID, unless it has been revoked.
pub async fn get(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: ApiTokenId,
) -> Result<Option<ApiToken>, StoreError> {
    const SQL: &str = select!("t.organisation_id = $1 AND t.id = $2");
    tx.fetch_optional_as(SQL, params![organisation, id], token_from_row).await
}

/// Returns the IDs of a user's tokens, including revoked tokens.
pub async fn list_ids_for_user(
    tx: &mut Tx,
    organisation: OrganisationId,
    user_id: UserId,
) -> Result<BTreeSet<ApiTokenId>, StoreError> {
    const SQL: &str = "SELECT id FROM api_tokens
        WHERE organisation_id = $1 AND person_id = $2";
    tx.fetch_all(SQL, params![organisation, user_id])
        .await?
        .iter()
        .map(|row| row.get("id"))
        .collect()
}

/// Transfers an API token to another user and sets its role and teams.
///
/// Any links and enrolment tokens created with this API token still belong to the previous owner,
/// and still end with the token.
pub async fn transfer(
    tx: &mut Tx,
    organisation: OrganisationId,
    token: &ApiToken,
    new_owner_id: UserId,
    grant: Grant<'_>,
) -> Result<(), StoreError> {
    const REASSIGN_ISSUED_CREDENTIALS: [&str; 2] = [
        "UPDATE links SET created_by = $3, created_with = $2
            WHERE organisation_id = $1 AND created_by = $2",
        "UPDATE enrollment_tokens SET created_by = $3, created_with = $2
            WHERE organisation_id = $1 AND created_by = $2 AND used < uses",
    ];
    const SQL: &str = "UPDATE api_tokens SET person_id = $3, role = $4, teams = $5
        WHERE organisation_id = $1 AND id = $2";

    for sql in REASSIGN_ISSUED_CREDENTIALS {
        tx.execute(sql, params![organisation, token.id, token.person_id]).await?;
    }
    let teams = to_json_column("teams", &grant.teams)?;
    tx.execute(SQL, params![organisation, token.id, new_owner_id, grant.role.as_str(), teams])
        .await
        .map(drop)
}

/// Lets a token outlive the revocation of the token that created it.
pub async fn detach(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: ApiTokenId,
) -> Result<(), StoreError> {
    const SQL: &str =
        "UPDATE api_tokens SET is_detached = TRUE WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![organisation, id]).await.map(drop)
}

/// Returns the tokens that depend on another token, including revoked ones.
pub(super) async fn list_delegations(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<Vec<Delegation>, StoreError> {
    const SQL: &str = "SELECT p.id AS parent, c.id AS child FROM api_tokens c
        JOIN api_tokens p ON p.organisation_id = c.organisation_id AND p.id = c.created_by
        WHERE c.organisation_id = $1 AND NOT c.is_detached";
    tx.fetch_as(SQL, params![organisation], |row| {
        Ok(from_row!(row => Delegation { get: parent, child; }))
    })
    .await
}

/// Revokes a token and the invitations and enrolment tokens that it created. Returns its name, or
/// `None` if it is missing or already revoked.
pub(super) async fn revoke(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: ApiTokenId,
    now: Timestamp,
) -> Result<Option<String>, StoreError> {
    const SQL: &str = "UPDATE api_tokens SET revoked_at = $3
        WHERE organisation_id = $1 AND id = $2 AND revoked_at IS NULL RETURNING name";
    const DELETE_LINKS: &str =
        "DELETE FROM links WHERE organisation_id = $1 AND $2 IN (created_by, created_with)";
    const EXPIRE_ENROLLMENT_TOKENS: &str = "UPDATE enrollment_tokens SET expires_at = $3
        WHERE organisation_id = $1 AND $2 IN (created_by, created_with)
            AND used < uses AND expires_at > $3";

    tx.execute(DELETE_LINKS, params![organisation, id]).await?;
    tx.execute(EXPIRE_ENROLLMENT_TOKENS, params![organisation, id, now]).await?;
    tx.fetch_optional_as(SQL, params![organisation, id, now], |row| row.get("name")).await
}

/// Revokes all of a user's tokens, because the user may have kept copies of them.
pub async fn revoke_all_for_user(
    tx: &mut Tx,
    organisation: OrganisationId,
    user_id: UserId,
    now: Timestamp,
) -> Result<u64, StoreError> {
    const SQL: &str = "UPDATE api_tokens SET revoked_at = $3
        WHERE organisation_id = $1 AND person_id = $2 AND revoked_at IS NULL";
    tx.execute(SQL, params![organisation, user_id, now]).await
}

fn token_from_row(row: &Row) -> Result<ApiToken, StoreError> {
    Ok(from_row!(row => ApiToken {
        get: id, name, prefix, created_by, person_id, created_at, expires_at, used_at;
        parse_optional: person_role;
        parse: role;
        .. teams: row.json("token_teams")?,
        person_teams: UserTeams::from_row(row)?.all(),
    }))
}
