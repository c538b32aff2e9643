//! Storage for enrolment tokens, each of which can enrol a limited number of agents before it
//! expires.
//!
//! Only a hash of each secret is stored.

use super::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_base::keys::Fingerprints;
use hyperverge_control_core::ids::{ActorId, EnrollmentTokenId, OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;

/// An enrolment token's metadata, excluding the secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EnrollmentToken {
    pub id: EnrollmentTokenId,
    pub region: String,
    pub created_at: Timestamp,
    pub created_by: ActorId,
    pub expires_at: Timestamp,
    pub used_at: Option<Timestamp>,
    /// The last agent that enrolled with this token.
    pub used_by: Option<String>,
    /// Maximum number of agents that may enrol with this token.
    pub uses: i64,
    /// Number of agents that have enrolled with this token.
    pub used: i64,
    pub is_ephemeral: bool,
    /// Fingerprints of the control plane keys embedded in the token.
    pub trusted_keys: Fingerprints,
}

/// An enrolment token to insert.
#[derive(Debug)]
pub struct NewToken {
    pub id: EnrollmentTokenId,
    /// SHA-256 of the secret.
    pub secret_hash: Vec<u8>,
    pub region_id: RegionId,
    pub created_by: ActorId,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
    pub max_uses: i64,
    pub is_ephemeral: bool,
    /// Fingerprints of the control plane keys embedded in the token.
    pub trusted_keys: Fingerprints,
}

/// Stores a token.
pub async fn insert(
    tx: &mut Tx,
    organisation: OrganisationId,
    token: NewToken,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO enrollment_tokens (organisation_id, id, secret_hash, region_id,
            created_at, created_by, expires_at, uses, is_ephemeral, trusted_keys)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)";
    let values = params![
        organisation,
        token.id,
        token.secret_hash,
        token.region_id,
        token.created_at,
        token.created_by,
        token.expires_at,
        token.max_uses,
        token.is_ephemeral,
        token.trusted_keys.to_string(),
    ];
    tx.execute(SQL, values).await.map(drop)
}

/// The token fields needed to enrol an agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LockedToken {
    pub organisation: OrganisationId,
    pub id: EnrollmentTokenId,
    pub region_id: RegionId,
    pub expires_at: Timestamp,
    /// The last agent that enrolled with this token.
    pub used_by: Option<String>,
    /// Maximum number of agents that may enrol with this token.
    pub uses: i64,
    /// Number of agents that have enrolled with this token.
    pub used: i64,
    pub is_ephemeral: bool,
    /// Fingerprints of the control plane keys embedded in the token.
    pub trusted_keys: Fingerprints,
}

/// Looks up a token by the hash of its secret and locks it, so that concurrent enrolments see each
/// other's use of the token.
pub async fn lock_by_secret(
    tx: &mut Tx,
    secret_hash: Vec<u8>,
) -> Result<Option<LockedToken>, StoreError> {
    const SELECT: &str = "SELECT * FROM enrollment_tokens WHERE secret_hash = $1";
    const SELECT_FOR_UPDATE: &str =
        "SELECT * FROM enrollment_tokens WHERE secret_hash = $1 FOR UPDATE";
    let sql = tx.for_update(SELECT, SELECT_FOR_UPDATE);
    let Some(row) = tx.fetch_optional(sql, params![secret_hash]).await? else { return Ok(None) };
    Ok(Some(from_row!(row => LockedToken {
        get: id, region_id, expires_at, used_by, uses, used, is_ephemeral;
        parse: trusted_keys;
        .. organisation: row.get("organisation_id")?,
    })))
}

/// Records that an agent enrolled using a locked token.
pub async fn record_use(
    tx: &mut Tx,
    token: &LockedToken,
    agent_id: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    const UPDATE_TOKEN: &str =
        "UPDATE enrollment_tokens SET used = used + 1, used_at = $4, used_by = $3
        WHERE organisation_id = $1 AND id = $2";
    const UPDATE_AGENT: &str = "UPDATE agents SET token_id = $2, is_ephemeral = $4
        WHERE organisation_id = $1 AND id = $3";
    tx.execute(UPDATE_TOKEN, params![token.organisation, token.id, agent_id, now]).await?;
    let values = params![token.organisation, token.id, agent_id, token.is_ephemeral];
    tx.execute(UPDATE_AGENT, values).await.map(drop)
}

macro_rules! select {
    ($condition:literal) => {
        concat!(
            "SELECT t.*, r.name AS region
            FROM enrollment_tokens t JOIN regions r
                ON r.organisation_id = t.organisation_id AND r.id = t.region_id
            WHERE t.organisation_id = $1 AND ",
            $condition
        )
    };
}

/// Looks up a token by ID.
pub async fn get(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: EnrollmentTokenId,
) -> Result<Option<EnrollmentToken>, StoreError> {
    tx.fetch_optional_as(select!("t.id = $2"), params![organisation, id], token_from_row).await
}

/// Returns a page of tokens with an ID lower than `before_id`, most recent first.
pub async fn list_page(
    tx: &mut Tx,
    organisation: OrganisationId,
    before_id: EnrollmentTokenId,
    limit: i64,
) -> Result<Vec<EnrollmentToken>, StoreError> {
    const SQL: &str = select!("t.id < $2 ORDER BY t.id DESC LIMIT $3");
    tx.fetch_as(SQL, params![organisation, before_id, limit], token_from_row).await
}

/// Returns the tokens that are neither expired nor used up, most recent first.
pub async fn list_usable(
    tx: &mut Tx,
    organisation: OrganisationId,
    now: Timestamp,
) -> Result<Vec<EnrollmentToken>, StoreError> {
    const SQL: &str = select!("t.used < t.uses AND t.expires_at > $2 ORDER BY t.id DESC");
    tx.fetch_as(SQL, params![organisation, now], token_from_row).await
}

/// Expires a token immediately.
pub async fn expire(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: EnrollmentTokenId,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str =
        "UPDATE enrollment_tokens SET expires_at = $3 WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![organisation, id, now]).await.map(drop)
}

/// Returns the number of tokens that are neither expired nor used up.
pub async fn count_usable(
    tx: &mut Tx,
    organisation: OrganisationId,
    now: Timestamp,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS tokens FROM enrollment_tokens
        WHERE organisation_id = $1 AND used < uses AND expires_at > $2";
    let row = tx.fetch_optional(SQL, params![organisation, now]).await?;
    row.map_or(Ok(0), |row| row.get("tokens"))
}

/// Deletes a token. Returns whether it existed.
pub async fn delete(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: EnrollmentTokenId,
) -> Result<bool, StoreError> {
    const SQL: &str = "DELETE FROM enrollment_tokens WHERE organisation_id = $1 AND id = $2";
    Ok(tx.execute(SQL, params![organisation, id]).await? == 1)
}

fn token_from_row(row: &Row) -> Result<EnrollmentToken, StoreError> {
    Ok(from_row!(row => EnrollmentToken {
        get: id, region, created_at, created_by, expires_at, used_at, used_by, uses, used,
            is_ephemeral;
        parse: trusted_keys;
    }))
}
