//! Storage for each organisation's encrypted SMTP settings.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::{MailSettings, OrganisationSmtp};
use hyperverge_control_core::ids::OrganisationId;
use tracing::warn;

/// Returns the encryption context that binds the settings to their organisation.
pub fn encryption_context(organisation: OrganisationId) -> String {
    format!("smtp/{organisation}")
}

/// Returns the organisation's own settings, unless the operator's `mail` section overrides them.
///
/// Unreadable settings count as missing, so that an owner can enter them again.
pub async fn get_active(
    tx: &mut Tx,
    keys: &Keys,
    mail: &MailSettings,
    organisation: OrganisationId,
) -> Result<Option<OrganisationSmtp>, StoreError> {
    const SQL: &str = "SELECT sealed_smtp FROM organisations
        WHERE organisation_id = $1 AND sealed_smtp IS NOT NULL";
    if mail.has_server() {
        return Ok(None);
    }
    let Some(row) = tx.fetch_optional(SQL, params![organisation]).await? else { return Ok(None) };

    let ciphertext: Vec<u8> = row.get("sealed_smtp")?;
    let json = keys.decrypt(encryption_context(organisation).as_bytes(), &ciphertext);
    let smtp: Option<OrganisationSmtp> =
        json.ok().and_then(|json| serde_json::from_slice(&json).ok());
    if smtp.is_none() {
        warn!(%organisation, "cannot decrypt the SMTP settings; an owner must enter them again");
    }
    Ok(smtp)
}

/// Replaces the organisation's settings.
pub async fn set(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    smtp: &OrganisationSmtp,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE organisations SET sealed_smtp = $2 WHERE organisation_id = $1";
    let json = super::to_json_column("sealed_smtp", smtp)?;
    let ciphertext = keys.encrypt(encryption_context(organisation).as_bytes(), json.as_bytes());
    tx.execute(SQL, params![organisation, ciphertext]).await?;
    unverify_email_channels(tx, organisation).await
}

/// Removes the organisation's settings. Returns whether there were any.
pub async fn remove(tx: &mut Tx, organisation: OrganisationId) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE organisations SET sealed_smtp = NULL
        WHERE organisation_id = $1 AND sealed_smtp IS NOT NULL";
    let existed = tx.execute(SQL, params![organisation]).await? == 1;
    if existed {
        unverify_email_channels(tx, organisation).await?;
    }
    Ok(existed)
}

/// Marks email channels as untested, because their messages went through a different server.
async fn unverify_email_channels(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<(), StoreError> {
    const SQL: &str =
        "UPDATE channels SET is_verified = FALSE WHERE organisation_id = $1 AND kind = 'email'";
    tx.execute(SQL, params![organisation]).await.map(drop)
}
