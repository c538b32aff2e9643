//! The queue of test run requests ("orders"), which are first signed and then sent to their agent.
//!
//! A request may contain secrets, so it is always stored encrypted: as a specification before
//! signing, and as a signed envelope afterwards.

use crate::confirmations::{OpenOrder, OrderKind};
use crate::limits::{MAX_AGENT_AUTOMATED_TEST_RUNS, MAX_AGENT_TEST_RUNS};
use crate::{StoreError, Tx, params};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{OrganisationId, TrialId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};

/// A test run request that must be signed before it is sent to its agent.
#[derive(Debug)]
pub struct UnsignedTrial {
    pub organisation_id: OrganisationId,
    pub id: TrialId,
    pub agent_id: String,
    pub region: String,
    pub expires_at: Timestamp,
    pub spec_json: Vec<u8>,
    pub wants_preview: bool,
}

/// Returns the unexpired test run requests that need signing across all organisations, up to each
/// agent's concurrency limit.
///
/// Interactive requests take priority over automated tests.
pub async fn list_unsigned(
    tx: &mut Tx,
    keys: &Keys,
    now: Timestamp,
    limit: i64,
) -> Result<Vec<UnsignedTrial>, StoreError> {
    const SQL: &str = "SELECT t.organisation_id, t.id, t.agent_id, t.sealed_order, t.region,
            t.wait_ms, t.expires_at, t.wants_preview
        FROM (
            SELECT organisation_id, id, agent_id, ROW_NUMBER() OVER (PARTITION BY agent_id
                ORDER BY is_signed DESC, test_id IS NOT NULL, asked_at, id) AS place
            FROM trials WHERE answer IS NULL AND expires_at > $1 AND (held_for_host IS NULL OR is_signed = 1)) q
        JOIN trials t ON t.organisation_id = q.organisation_id AND t.id = q.id
            AND t.agent_id = q.agent_id
        WHERE t.is_signed = 0 AND (q.place <= $3 OR t.test_id IS NULL AND q.place <= $4)
        ORDER BY q.place LIMIT $2";

    let values = params![now, limit, MAX_AGENT_AUTOMATED_TEST_RUNS, MAX_AGENT_TEST_RUNS];
    tx.fetch_as(SQL, values, |row| {
        let organisation_id: OrganisationId = row.get("organisation_id")?;
        let id: TrialId = row.get("id")?;
        let agent_id: String = row.get("agent_id")?;
        let encrypted: Vec<u8> = row.get("sealed_order")?;
        let spec_json = decrypt_order(keys, organisation_id, id, &agent_id, &encrypted)?;
        let region = row.get("region")?;
        let response_timeout = row.get::<Option<TimeDelta>>("wait_ms")?;
        let expires_at = response_timeout.map_or(row.get("expires_at")?, |timeout| now + timeout);
        let wants_preview = row.get::<i64>("wants_preview")? == 1;
        Ok(UnsignedTrial {
            organisation_id,
            id,
            agent_id,
            region,
            expires_at,
            spec_json,
            wants_preview,
        })
    })
    .await
}

/// Stores the signed form of a test run request. Returns `false` if another scheduler signed it
/// first.
pub async fn store_envelope(
    tx: &mut Tx,
    keys: &Keys,
    trial: &UnsignedTrial,
    envelope: &[u8],
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE trials SET is_signed = 1, sealed_order = $4, expires_at = $5
        WHERE organisation_id = $1 AND id = $2 AND agent_id = $3 AND is_signed = 0";
    let UnsignedTrial { organisation_id, id, agent_id, expires_at, .. } = trial;
    let encrypted = encrypt_order(keys, *organisation_id, *id, agent_id, envelope);
    Ok(tx.execute(SQL, params![*organisation_id, *id, agent_id, encrypted, *expires_at]).await?
        == 1)
}

/// Returns the signed test run requests that the given agents have not yet completed.
pub async fn list_open_orders(
    tx: &mut Tx,
    keys: &Keys,
    agent_ids: Vec<String>,
    now: Timestamp,
) -> Result<Vec<OpenOrder>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT organisation_id, id, agent_id, sealed_order FROM trials
        WHERE is_signed = 1 AND answer IS NULL AND expires_at > $2 AND agent_id ", texts "$1", "");
    tx.fetch_as(sql, params![agent_ids, now], |row| {
        let id: TrialId = row.get("id")?;
        let agent_id: String = row.get("agent_id")?;
        let encrypted: Vec<u8> = row.get("sealed_order")?;
        let envelope = decrypt_order(keys, row.get("organisation_id")?, id, &agent_id, &encrypted)?;
        Ok(OpenOrder { kind: OrderKind::Trial, agent_id, id: id.as_uuid(), envelope })
    })
    .await
}

pub(super) fn encrypt_order(
    keys: &Keys,
    organisation: OrganisationId,
    id: TrialId,
    agent: &str,
    plaintext: &[u8],
) -> Vec<u8> {
    keys.encrypt(format!("trial/{organisation}/{id}/{agent}").as_bytes(), plaintext)
}

fn decrypt_order(
    keys: &Keys,
    organisation: OrganisationId,
    id: TrialId,
    agent: &str,
    ciphertext: &[u8],
) -> Result<Vec<u8>, StoreError> {
    let context = format!("trial/{organisation}/{id}/{agent}");
    keys.decrypt(context.as_bytes(), ciphertext)
        .map_err(|error| StoreError::Column { column: "sealed_order", source: Box::new(error) })
}
