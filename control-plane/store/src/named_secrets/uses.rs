//! Tracks references to named secrets. The monitor or channel that contains a reference is called
//! its *owner*.

use super::{SECRETS, StoredSecret};
use crate::{StoreError, Tx, from_row, params};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{Id, OrganisationId, SecretId};
use hyperverge_control_core::secrets::named::NamedSecrets;
use uuid::Uuid;

/// A monitor or channel that uses a secret.
#[derive(Debug, Clone)]
pub struct Owner {
    /// The resource type: `monitor` or `channel`.
    pub kind: String,
    pub id: Uuid,
    pub name: String,
}

/// Returns the secrets that a monitor or channel uses.
pub async fn list_secrets(
    tx: &mut Tx,
    organisation: OrganisationId,
    owner: impl Id,
) -> Result<Vec<StoredSecret>, StoreError> {
    const SQL: &str = "SELECT s.* FROM secret_uses u
        JOIN secrets s ON s.organisation_id = u.organisation_id AND s.id = u.secret_id
        WHERE u.organisation_id = $1 AND u.owner_id = $2";
    tx.fetch_as(SQL, params![organisation, owner.as_uuid()], SECRETS.read).await
}

/// Like [`list_secrets`], but decrypts the values.
pub async fn decrypt_secrets(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    owner: impl Id,
) -> Result<NamedSecrets, StoreError> {
    let decrypt = |secret: &StoredSecret| {
        Ok((secret.name.to_ascii_lowercase(), secret.decrypt(keys, organisation)?))
    };
    list_secrets(tx, organisation, owner).await?.iter().map(decrypt).collect()
}

/// Replaces the secrets that a monitor or channel uses.
pub async fn replace(
    tx: &mut Tx,
    organisation: OrganisationId,
    owner: impl Id,
    secrets: &[SecretId],
) -> Result<(), StoreError> {
    const DELETE: &str = "DELETE FROM secret_uses WHERE organisation_id = $1 AND owner_id = $2";
    const INSERT: &str =
        "INSERT INTO secret_uses (organisation_id, secret_id, owner_id) VALUES ($1, $2, $3)";
    tx.execute(DELETE, params![organisation, owner.as_uuid()]).await?;
    for secret in secrets {
        tx.execute(INSERT, params![organisation, *secret, owner.as_uuid()]).await?;
    }
    Ok(())
}

/// Returns up to `limit` resources that use a secret: channels first, then monitors, each ordered
/// by name.
pub async fn list_owners(
    tx: &mut Tx,
    organisation: OrganisationId,
    secret: SecretId,
    limit: i64,
) -> Result<Vec<Owner>, StoreError> {
    const SQL: &str = "SELECT 'monitor' AS kind, m.id AS id, m.name AS name FROM secret_uses u
            JOIN monitors m ON m.organisation_id = u.organisation_id AND m.id = u.owner_id
            WHERE u.organisation_id = $1 AND u.secret_id = $2
        UNION ALL SELECT 'channel', c.id, c.name FROM secret_uses u
            JOIN channels c ON c.organisation_id = u.organisation_id AND c.id = u.owner_id
            WHERE u.organisation_id = $1 AND u.secret_id = $2
        ORDER BY 1, 3 LIMIT $3";
    tx.fetch_as(SQL, params![organisation, secret, limit], |row| {
        Ok(from_row!(row => Owner { get: kind, id, name; }))
    })
    .await
}

/// Returns the number of monitors and channels that use a secret.
pub async fn count(
    tx: &mut Tx,
    organisation: OrganisationId,
    secret: SecretId,
) -> Result<i64, StoreError> {
    const SQL: &str =
        "SELECT COUNT(*) AS found FROM secret_uses WHERE organisation_id = $1 AND secret_id = $2";
    let row = tx.fetch_optional(SQL, params![organisation, secret]).await?;
    row.map_or(Ok(0), |row| row.get("found"))
}
