//! Stores the responses to requests that have an `Idempotency-Key` header.
//!
//! A request first claims its key. It then either stores its response or releases the key.

use super::{StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};

/// The response stored for an idempotency key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredResponse {
    /// SHA-256 of the request that used the key.
    pub request_hash: Vec<u8>,
    /// The HTTP status, or 0 while the request is still running.
    pub status: i64,
    /// The response body, encrypted by the API layer.
    pub body: String,
}

/// How long a stored response remains valid.
const KEY_TTL: TimeDelta = TimeDelta::from_days(1);

/// Claims an idempotency key.
///
/// Returns `false` if the key is already in use, in which case call [`find`].
pub async fn claim(
    tx: &mut Tx,
    organisation: OrganisationId,
    key: &str,
    request_hash: Vec<u8>,
    now: Timestamp,
) -> Result<bool, StoreError> {
    const SQL: &str = "INSERT INTO idempotency_keys
            (organisation_id, idempotency_key, request_hash, status, body, created_at)
        VALUES ($1, $2, $3, 0, '', $4) ON CONFLICT DO NOTHING";
    const DELETE_EXPIRED: &str = "DELETE FROM idempotency_keys
        WHERE organisation_id = $1 AND idempotency_key = $2 AND created_at < $3";
    tx.execute(DELETE_EXPIRED, params![organisation, key, now - KEY_TTL]).await?;
    Ok(tx.execute(SQL, params![organisation, key, request_hash, now]).await? == 1)
}

/// Stores the response for a claimed key.
pub async fn store_response(
    tx: &mut Tx,
    organisation: OrganisationId,
    key: &str,
    status: u16,
    body: &str,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE idempotency_keys SET status = $3, body = $4
        WHERE organisation_id = $1 AND idempotency_key = $2";
    tx.execute(SQL, params![organisation, key, i32::from(status), body]).await.map(drop)
}

/// Releases a key that has no response yet, if it was claimed no later than `claimed_by`.
pub async fn release(
    tx: &mut Tx,
    organisation: OrganisationId,
    key: &str,
    claimed_by: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "DELETE FROM idempotency_keys
        WHERE organisation_id = $1 AND idempotency_key = $2 AND status = 0 AND created_at <= $3";
    tx.execute(SQL, params![organisation, key, claimed_by]).await.map(drop)
}

/// Returns the stored response for a key, if any.
pub async fn find(
    tx: &mut Tx,
    organisation: OrganisationId,
    key: &str,
) -> Result<Option<StoredResponse>, StoreError> {
    const SQL: &str = "SELECT request_hash, status, body FROM idempotency_keys
        WHERE organisation_id = $1 AND idempotency_key = $2";
    let Some(row) = tx.fetch_optional(SQL, params![organisation, key]).await? else {
        return Ok(None);
    };
    Ok(Some(from_row!(row => StoredResponse { get: request_hash, status, body; })))
}
