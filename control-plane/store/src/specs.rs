//! Encodes monitor specifications for storage.
//!
//! A specification is stored in two columns: in plain text with its secrets redacted, and encrypted
//! in full.

use super::named_secrets::uses;
use super::{Row, StoreError, Tx};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::secrets::{self, named};
use hyperverge_protocol::monitor::MonitorSpec;

/// The stored forms of a monitor specification.
pub(super) struct EncodedSpec {
    pub(super) redacted: String,
    /// The encrypted full specification, or `None` if it contains no secrets.
    pub(super) encrypted: Option<Vec<u8>>,
    /// The encrypted specification with named secrets substituted. This is stored in the revision
    /// and sent to agents.
    pub(super) resolved: Option<Vec<u8>>,
    /// The host under which the monitor is indexed.
    pub(super) host: String,
}

/// Encodes a monitor's specification. Its references to named secrets must already have been
/// stored.
pub(super) async fn encode(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    monitor: MonitorId,
    spec: &MonitorSpec,
) -> Result<EncodedSpec, StoreError> {
    let redacted_spec = secrets::redact(spec);
    let redacted = super::to_json_column("open_spec", &redacted_spec)?;

    let encrypt_if_secret = |full_spec: &MonitorSpec| {
        let json = (*full_spec != redacted_spec)
            .then(|| super::to_json_column("sealed_spec", full_spec))
            .transpose()?;
        Ok::<_, StoreError>(json.map(|json| encrypt(keys, organisation, monitor, &json)))
    };
    let encrypted = encrypt_if_secret(spec)?;
    let host = super::monitor_hosts::column_value(&redacted_spec);
    let secrets = if named::monitor_references(spec).is_empty() {
        named::NamedSecrets::new()
    } else {
        uses::decrypt_secrets(tx, keys, organisation, monitor).await?
    };
    if secrets.is_empty() {
        return Ok(EncodedSpec { redacted, resolved: encrypted.clone(), encrypted, host });
    }

    let resolved_spec = named::substitute_monitor_secrets(spec, &secrets)
        .map_err(|problems| spec_column_error(std::io::Error::other(format!("{problems:?}"))))?;
    Ok(EncodedSpec { redacted, encrypted, resolved: encrypt_if_secret(&resolved_spec)?, host })
}

/// Encrypts a specification's JSON, binding it to the monitor.
pub fn encrypt(
    keys: &Keys,
    organisation: OrganisationId,
    monitor: MonitorId,
    json: &str,
) -> Vec<u8> {
    keys.encrypt(spec_encryption_context(organisation, monitor).as_bytes(), json.as_bytes())
}

/// Returns the full specification as JSON. If there is no encrypted copy, the specification has no
/// secrets and `redacted` is returned.
pub fn decrypt(
    keys: &Keys,
    organisation: OrganisationId,
    monitor: MonitorId,
    redacted: &str,
    encrypted: Option<&[u8]>,
) -> Result<String, StoreError> {
    let Some(encrypted) = encrypted else { return Ok(redacted.to_owned()) };
    let context = spec_encryption_context(organisation, monitor);
    let json = keys.decrypt(context.as_bytes(), encrypted).map_err(spec_column_error)?;
    String::from_utf8(json).map_err(spec_column_error)
}

/// Returns the encryption context that binds a specification's ciphertext to its monitor.
pub fn spec_encryption_context(organisation: OrganisationId, monitor: MonitorId) -> String {
    format!("monitor/{organisation}/{monitor}")
}

/// Parses the redacted specification from a row.
pub(super) fn redacted_from_row(row: &Row) -> Result<MonitorSpec, StoreError> {
    row.json("open_spec")
}

fn spec_column_error(error: impl std::error::Error + Send + Sync + 'static) -> StoreError {
    StoreError::Column { column: "sealed_spec", source: Box::new(error) }
}
