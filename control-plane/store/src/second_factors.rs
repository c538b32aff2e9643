//! Storage for two-factor authentication (2FA): encrypted authenticator secrets and recovery codes.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::people::second_factor::TotpSecret;

/// Returns the encryption context that binds an encrypted 2FA secret to its user.
pub fn factor_encryption_context(organisation: OrganisationId, user: UserId) -> String {
    format!("second-factor/{organisation}/{user}")
}

/// Stores a 2FA secret. It takes effect only once the user confirms it.
pub async fn set_secret(
    tx: &mut Tx,
    keys: &Keys,
    (organisation, user): (OrganisationId, UserId),
    totp_secret: &TotpSecret,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE users SET sealed_factor = $3, factor_step = NULL
        WHERE organisation_id = $1 AND id = $2";
    let ciphertext = keys
        .encrypt(factor_encryption_context(organisation, user).as_bytes(), totp_secret.as_bytes());
    tx.execute(SQL, params![organisation, user, ciphertext]).await.map(drop)
}

/// Returns the user's 2FA secret and the time step of the last code used. The step is `None` until
/// the secret is confirmed.
pub async fn get(
    tx: &mut Tx,
    keys: &Keys,
    (organisation, user): (OrganisationId, UserId),
) -> Result<Option<(TotpSecret, Option<i64>)>, StoreError> {
    const SQL: &str = "SELECT sealed_factor, factor_step FROM users
        WHERE organisation_id = $1 AND id = $2 AND sealed_factor IS NOT NULL";
    let Some(row) = tx.fetch_optional(SQL, params![organisation, user]).await? else {
        return Ok(None);
    };

    let ciphertext: Vec<u8> = row.get("sealed_factor")?;
    let context = factor_encryption_context(organisation, user);
    let secret = keys
        .decrypt(context.as_bytes(), &ciphertext)
        .map_err(|error| StoreError::Column { column: "sealed_factor", source: Box::new(error) })?;
    Ok(Some((TotpSecret::from_bytes(secret), row.get("factor_step")?)))
}

/// Records the time step of a used code. Returns `false` if that step or a later step was already
/// used.
pub async fn mark_step_used(
    tx: &mut Tx,
    (organisation, user): (OrganisationId, UserId),
    step: i64,
) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE users SET factor_step = $3
        WHERE organisation_id = $1 AND id = $2 AND (factor_step IS NULL OR factor_step < $3)";
    Ok(tx.execute(SQL, params![organisation, user, step]).await? == 1)
}

/// Removes a user's 2FA secret and recovery codes.
pub async fn remove(
    tx: &mut Tx,
    organisation: OrganisationId,
    user: UserId,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE users SET sealed_factor = NULL, factor_step = NULL
        WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![organisation, user]).await?;
    replace_recovery_codes(tx, organisation, user, Vec::new()).await
}

/// Replaces the recovery codes.
pub async fn replace_recovery_codes(
    tx: &mut Tx,
    organisation: OrganisationId,
    user: UserId,
    hashes: Vec<Vec<u8>>,
) -> Result<(), StoreError> {
    const DELETE: &str = "DELETE FROM recovery_codes WHERE organisation_id = $1 AND user_id = $2";
    const INSERT: &str = "INSERT INTO recovery_codes (organisation_id, user_id, code_hash)
        VALUES ($1, $2, $3)";
    tx.execute(DELETE, params![organisation, user]).await?;
    for hash in hashes {
        tx.execute(INSERT, params![organisation, user, hash]).await?;
    }
    Ok(())
}

/// Consumes a single-use recovery code. Returns whether it was valid.
pub async fn redeem_recovery_code(
    tx: &mut Tx,
    (organisation, user): (OrganisationId, UserId),
    hash: Vec<u8>,
) -> Result<bool, StoreError> {
    const SQL: &str = "DELETE FROM recovery_codes
        WHERE organisation_id = $1 AND user_id = $2 AND code_hash = $3";
    Ok(tx.execute(SQL, params![organisation, user, hash]).await? == 1)
}

/// Returns `true` if the organisation requires 2FA for password sign-ins.
pub async fn is_required(tx: &mut Tx, organisation: OrganisationId) -> Result<bool, StoreError> {
    const SQL: &str =
        "SELECT 1 AS found FROM organisations WHERE organisation_id = $1 AND require_second_factor";
    Ok(tx.fetch_optional(SQL, params![organisation]).await?.is_some())
}

pub async fn set_required(
    tx: &mut Tx,
    organisation: OrganisationId,
    is_required: bool,
) -> Result<(), StoreError> {
    const SQL: &str =
        "UPDATE organisations SET require_second_factor = $2 WHERE organisation_id = $1";
    tx.execute(SQL, params![organisation, is_required]).await.map(drop)
}

/// Returns `true` if the organisation requires 2FA, and the caller signed in with a password but
/// hasn't set it up. API tokens and SSO sessions are exempt.
pub async fn is_setup_pending(tx: &mut Tx, caller: &Caller) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT 1 AS found
        FROM organisations o JOIN users u ON u.organisation_id = o.organisation_id
        WHERE o.organisation_id = $1 AND o.require_second_factor
            AND u.id = $2 AND u.factor_step IS NULL AND u.password_hash <> ''
            AND NOT EXISTS (SELECT 1 FROM sessions s
                WHERE s.organisation_id = $1 AND s.family_id = $3 AND s.is_sso)";
    let Some(family) = caller.token_family else { return Ok(false) };
    Ok(tx.fetch_optional(SQL, params![caller.organisation, caller.actor, family]).await?.is_some())
}
