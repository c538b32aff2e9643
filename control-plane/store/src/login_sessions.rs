//! Storage for rotating refresh tokens.
//!
//! Each sign-in starts a token family. Redeeming a token marks it as used and issues its successor.
//! If a used token is presented again, the whole family is revoked, along with its access tokens.

use super::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::ids::{OrganisationId, SessionId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::Timestamp;

/// A refresh token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoginSession {
    pub organisation: OrganisationId,
    pub id: SessionId,
    pub family: SessionId,
    pub user: UserId,
    /// The value of the user's generation counter at sign-in.
    pub generation: i64,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
    pub used_at: Option<Timestamp>,
    pub revoked_at: Option<Timestamp>,
    /// The name that the browser or client reported at sign-in. Only set on the first token in a
    /// family.
    pub client: Option<String>,
}

/// Stores a token under its hash. It inherits the sign-in method of its family.
pub async fn insert(
    tx: &mut Tx,
    session: &LoginSession,
    token_hash: Vec<u8>,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO sessions (organisation_id, id, family_id, user_id, token_hash,
            generation, created_at, expires_at, used_at, revoked_at, client, is_sso)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, EXISTS (SELECT 1 FROM sessions
            WHERE organisation_id = $1 AND family_id = $3 AND is_sso))";

    let values = params![
        session.organisation,
        session.id,
        session.family,
        session.user,
        token_hash,
        session.generation,
        session.created_at,
        session.expires_at,
        session.used_at,
        session.revoked_at,
        session.client.clone(),
    ];
    tx.execute(SQL, values).await.map(drop)
}

/// Records that a session was started through SSO rather than with a password.
pub async fn mark_sso(
    tx: &mut Tx,
    organisation: OrganisationId,
    family: SessionId,
) -> Result<(), StoreError> {
    const SQL: &str =
        "UPDATE sessions SET is_sso = TRUE WHERE organisation_id = $1 AND family_id = $2";
    tx.execute(SQL, params![organisation, family]).await.map(drop)
}

/// The result of redeeming a refresh token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Redemption {
    /// The token was valid and is now marked as used.
    Accepted(LoginSession),
    /// The token had already been used, so the caller must revoke its family.
    Reused(LoginSession),
    /// The token is unknown, expired or revoked.
    Rejected,
}

/// Redeems a refresh token. If two requests race, only one is accepted.
pub async fn redeem(
    tx: &mut Tx,
    token_hash: Vec<u8>,
    now: Timestamp,
) -> Result<Redemption, StoreError> {
    const MARK_USED: &str = "UPDATE sessions SET used_at = $2
        WHERE token_hash = $1 AND used_at IS NULL AND revoked_at IS NULL AND expires_at > $2
        RETURNING organisation_id, id, family_id, user_id, generation, created_at, expires_at,
            used_at, revoked_at, client";
    const SELECT: &str = "SELECT organisation_id, id, family_id, user_id, generation, created_at,
            expires_at, used_at, revoked_at, client FROM sessions WHERE token_hash = $1";

    if let Some(row) = tx.fetch_optional(MARK_USED, params![token_hash.clone(), now]).await? {
        return Ok(Redemption::Accepted(session_from_row(&row)?));
    }

    let Some(row) = tx.fetch_optional(SELECT, params![token_hash]).await? else {
        return Ok(Redemption::Rejected);
    };
    let session = session_from_row(&row)?;
    Ok(if session.used_at.is_some() { Redemption::Reused(session) } else { Redemption::Rejected })
}

/// Revokes a token family, invalidating all of its refresh and access tokens.
pub async fn revoke_family(
    tx: &mut Tx,
    organisation: OrganisationId,
    family: SessionId,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE sessions SET revoked_at = $3
        WHERE organisation_id = $1 AND family_id = $2 AND revoked_at IS NULL";
    tx.execute(SQL, params![organisation, family, now]).await.map(drop)
}

/// Revokes all of a user's sessions except `current_family`. Returns the number of tokens revoked.
pub async fn revoke_other_sessions(
    tx: &mut Tx,
    organisation: OrganisationId,
    user: UserId,
    current_family: SessionId,
    now: Timestamp,
) -> Result<u64, StoreError> {
    const SQL: &str = "UPDATE sessions SET revoked_at = $4
        WHERE organisation_id = $1 AND user_id = $2 AND family_id <> $3 AND revoked_at IS NULL";
    tx.execute(SQL, params![organisation, user, current_family, now]).await
}

/// An active session, as shown to its user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ActiveSession {
    pub family: SessionId,
    pub began_at: Timestamp,
    pub seen_at: Timestamp,
    pub client: Option<String>,
}

/// Returns a user's active sessions, most recently used first.
pub async fn list_for_user(
    tx: &mut Tx,
    organisation: OrganisationId,
    user: UserId,
    now: Timestamp,
) -> Result<Vec<ActiveSession>, StoreError> {
    const SQL: &str = "SELECT s.family_id AS family, MIN(s.created_at) AS began_at,
            MAX(s.created_at) AS seen_at, MAX(s.client) AS client
        FROM sessions s JOIN users u ON u.organisation_id = s.organisation_id AND u.id = s.user_id
            AND u.generation = s.generation
        WHERE s.organisation_id = $1 AND s.user_id = $2 AND s.revoked_at IS NULL
        GROUP BY s.family_id HAVING MAX(s.expires_at) > $3 ORDER BY MAX(s.created_at) DESC";
    tx.fetch_as(SQL, params![organisation, user, now], |row| {
        Ok(from_row!(row => ActiveSession { get: family, began_at, seen_at, client; }))
    })
    .await
}

/// Returns the user's role and generation counter, or `None` if the session is no longer active.
pub async fn validate_session(
    tx: &mut Tx,
    organisation: OrganisationId,
    user: UserId,
    family: SessionId,
) -> Result<Option<(Role, i64)>, StoreError> {
    const SQL: &str = "SELECT role, generation FROM users
        WHERE organisation_id = $1 AND id = $2 AND suspended_at IS NULL AND EXISTS (SELECT 1 FROM sessions
            WHERE sessions.organisation_id = $1 AND sessions.family_id = $3
                AND sessions.user_id = $2 AND sessions.revoked_at IS NULL)";
    tx.fetch_optional_as(SQL, params![organisation, user, family], |row| {
        Ok((row.parse("role")?, row.get("generation")?))
    })
    .await
}

fn session_from_row(row: &Row) -> Result<LoginSession, StoreError> {
    Ok(from_row!(row => LoginSession {
        get: id, generation, created_at, expires_at, used_at, revoked_at, client;
        .. organisation: row.get("organisation_id")?,
        family: row.get("family_id")?,
        user: row.get("user_id")?,
    }))
}
