//! Passes response previews for test runs from the gateway to the API.
//!
//! Previews are encrypted at rest and deleted when the API request finishes.

use crate::{StoreError, Tx, damage, params};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{OrganisationId, TrialId};
use hyperverge_protocol::wire::Preview;
use prost::Message;

/// Stores an agent's preview, provided that a request is still waiting for it.
pub async fn save(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    id: TrialId,
    agent: &str,
    preview: &Preview,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE trials SET sealed_preview = $4
        WHERE organisation_id = $1 AND id = $2 AND agent_id = $3 AND wants_preview = 1";
    let encrypted = keys
        .encrypt(encryption_context(organisation, id, agent).as_bytes(), &preview.encode_to_vec());
    tx.execute(SQL, params![organisation, id, agent, encrypted]).await.map(drop)
}

/// Returns an agent's preview, or `None` if it is missing or cannot be decoded.
pub async fn get(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    id: TrialId,
    agent: &str,
) -> Result<Option<Preview>, StoreError> {
    const SQL: &str = "SELECT sealed_preview FROM trials
        WHERE organisation_id = $1 AND id = $2 AND agent_id = $3 AND sealed_preview IS NOT NULL";
    let Some(row) = tx.fetch_optional(SQL, params![organisation, id, agent]).await? else {
        return Ok(None);
    };
    let encrypted: Vec<u8> = row.get("sealed_preview")?;
    let plaintext =
        keys.decrypt(encryption_context(organisation, id, agent).as_bytes(), &encrypted).ok();
    Ok(plaintext.and_then(|bytes| damage::decode("sealed_preview", &bytes)))
}

/// Deletes a test run's previews, and rejects any that arrive later.
///
/// Results are cleared too, because they contain samples of the response body. They are set to
/// empty rather than `NULL` so that the test run still counts as complete.
pub async fn delete(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: TrialId,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE trials SET wants_preview = 0, sealed_preview = NULL, answer = $3
        WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![organisation, id, Vec::<u8>::new()]).await.map(drop)
}

fn encryption_context(organisation: OrganisationId, id: TrialId, agent: &str) -> String {
    format!("preview/{organisation}/{id}/{agent}")
}
