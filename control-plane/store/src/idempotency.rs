//! Answers to create requests that had an `Idempotency-Key`.
//!
//! The transaction of the work claims the key first and stores the answer last. So there is an
//! answer exactly if the work is committed. A second request with the same key waits for the first
//! commit, and then finds its answer.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};

/// The answer that belongs to a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answered {
    /// SHA-256 of the request that used the key.
    pub request_hash: Vec<u8>,
    pub status: i64,
    /// Encrypted by the API.
    pub body: String,
}

/// How long a key keeps its answer, ms.
const KEPT_MS: TimeDelta = TimeDelta::from_days(1);

/// Claims a key. `false` if it is taken; then call [`find`] in a new transaction.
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
    const FORGET: &str = "DELETE FROM idempotency_keys
        WHERE organisation_id = $1 AND idempotency_key = $2 AND created_at < $3";
    tx.execute(FORGET, params![organisation, key, now - KEPT_MS]).await?;
    Ok(tx.execute(SQL, params![organisation, key, request_hash, now]).await? == 1)
}

/// Stores the answer of a claimed key.
pub async fn settle(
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

/// The answer of a key.
pub async fn find(
    tx: &mut Tx,
    organisation: OrganisationId,
    key: &str,
) -> Result<Option<Answered>, StoreError> {
    const SQL: &str = "SELECT request_hash, status, body FROM idempotency_keys
        WHERE organisation_id = $1 AND idempotency_key = $2";
    let Some(row) = tx.fetch_optional(SQL, params![organisation, key]).await? else {
        return Ok(None);
    };
    Ok(Some(Answered {
        request_hash: row.get("request_hash")?,
        status: row.get("status")?,
        body: row.get("body")?,
    }))
}
