//! Finds assignment sets that must be re-signed after a key rotation.

use crate::{StoreError, Tx, params};
use hyperverge_control_base::keys::Fingerprints;
use hyperverge_control_core::ids::OrganisationId;

/// Records the keys in effect when the agent's assignments were signed.
///
/// `active_keys` are the signing keys listed with the assignments, and `trusted_keys` are the keys
/// from which the signing key was chosen.
pub async fn record_signing_keys(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    active_keys: &Fingerprints,
    trusted_keys: &Fingerprints,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE assignment_sets SET signed_for = $3
        WHERE organisation_id = $1 AND agent_id = $2 AND signed_for <> $3";
    let values = params![organisation_id, agent_id, format!("{active_keys}/{trusted_keys}")];
    tx.execute(SQL, values).await.map(drop)
}

/// Returns the agents whose assignments have an outdated signature. A signature is outdated once
/// the installation's active keys or the agent's trusted keys change.
pub async fn find_stale_signatures(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    active_keys: &Fingerprints,
) -> Result<Vec<String>, StoreError> {
    const SQL: &str = "SELECT a.id FROM agents a JOIN assignment_sets s
            ON s.organisation_id = a.organisation_id AND s.agent_id = a.id
        WHERE a.organisation_id = $1 AND a.state = 'enrolled' AND s.signed_for <> $2 || a.trusted_keys";
    tx.fetch_as(SQL, params![organisation_id, format!("{active_keys}/")], |row| row.get("id")).await
}
