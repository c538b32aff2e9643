//! Tracks the networks that each user has signed in from. Entries are deleted with the account.

use super::{StoreError, Tx};
use crate::limits;
use crate::params;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::time::Timestamp;

/// Returns `true` if the user with this email address has signed in from `network`.
pub async fn contains(tx: &mut Tx, email: &str, network: Network) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT 1 AS n FROM users u JOIN known_addresses k
            ON k.organisation_id = u.organisation_id AND k.user_id = u.id
        WHERE u.email = $1 AND k.network = $2";
    Ok(tx.fetch_optional(SQL, params![email, network.to_string()]).await?.is_some())
}

/// Records a sign-in from `network`, evicting the user's least recently used networks if there are
/// too many.
pub async fn record_sign_in(
    tx: &mut Tx,
    organisation: OrganisationId,
    user: UserId,
    network: Network,
    now: Timestamp,
) -> Result<(), StoreError> {
    const UPSERT: &str =
        "INSERT INTO known_addresses (organisation_id, user_id, network, last_sign_in_at)
        VALUES ($1, $2, $3, $4)
        ON CONFLICT (organisation_id, user_id, network) DO UPDATE SET
            last_sign_in_at = excluded.last_sign_in_at";
    const EVICT_OLDEST: &str = "DELETE FROM known_addresses
        WHERE organisation_id = $1 AND user_id = $2 AND network IN (
            SELECT network FROM known_addresses WHERE organisation_id = $1 AND user_id = $2
            ORDER BY last_sign_in_at DESC, network LIMIT $4 OFFSET $3)";
    tx.execute(UPSERT, params![organisation, user, network.to_string(), now]).await?;
    let values =
        params![organisation, user, limits::MAX_KNOWN_NETWORKS, limits::MAX_KNOWN_NETWORKS];
    tx.execute(EVICT_OLDEST, values).await.map(drop)
}
