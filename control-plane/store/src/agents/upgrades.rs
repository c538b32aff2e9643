//! Tracks when each agent's version changed, so that results can be attributed to a version.

use crate::{StoreError, Tx, from_row, params};
use hyperverge_control_core::assignment::UpgradeState;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// A subquery for [`UpgradeState::latest_result_at`] of the current row of `agents`.
macro_rules! latest_result_at {
    () => {
        "(SELECT MAX(r.observed_at) FROM assignments s JOIN region_states r
            ON r.organisation_id = s.organisation_id AND r.monitor_id = s.monitor_id
                AND r.region_id = s.region_id
        WHERE s.organisation_id = $1 AND s.agent_id = agents.id AND s.ended_at IS NULL
            AND s.able_at IS NOT NULL)"
    };
}

/// Records an upgrade or rollback if `version` differs from the stored version.
///
/// A restarted agent runs checks before it connects, so the change is dated at the previous
/// version's last result rather than `now`.
pub async fn set_version(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    version: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = concat!(
        "UPDATE agents SET version = $3, version_since = COALESCE(",
        latest_result_at!(),
        ", $4) WHERE organisation_id = $1 AND id = $2 AND version <> $3"
    );
    tx.execute(SQL, params![organisation_id, agent_id, version, now]).await.map(drop)
}

/// Returns the upgrade state of each agent that isn't revoked, keyed by agent ID.
pub async fn list_upgrade_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<BTreeMap<String, UpgradeState>, StoreError> {
    const SQL: &str = concat!(
        "SELECT id, host_name, is_ephemeral, discredited_at AS distrusted_at,
            COALESCE(version_since, enrolled_at) AS version_since, ",
        latest_result_at!(),
        " AS latest_result_at FROM agents WHERE organisation_id = $1 AND state <> 'revoked'"
    );

    let mut states = BTreeMap::new();
    for row in &tx.fetch_all(SQL, params![organisation_id]).await? {
        let state = from_row!(row => UpgradeState {
            get: host_name, is_ephemeral, version_since, distrusted_at, latest_result_at;
        });
        states.insert(row.get("id")?, state);
    }
    Ok(states)
}
