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
pub(super) struct Stored {
    pub(super) open: String,
    /// The encrypted full specification, or `None` if it contains no secrets.
    pub(super) sealed: Option<Vec<u8>>,
    /// The encrypted specification with named secrets substituted. This is stored in the revision
    /// and sent to agents.
    pub(super) filled: Option<Vec<u8>>,
}

/// Encodes a monitor's specification. Its references to named secrets must already have been
/// stored.
pub(super) async fn store(
    tx: &mut Tx,
    keys: &Keys,
    (organisation, monitor): (OrganisationId, MonitorId),
    spec: &MonitorSpec,
) -> Result<Stored, StoreError> {
    let shown = secrets::redact(spec);
    let open = super::json_text("open_spec", &shown)?;

    let encrypted = |whole: &MonitorSpec| {
        let json = (*whole != shown).then(|| super::json_text("sealed_spec", whole)).transpose()?;
        Ok::<_, StoreError>(json.map(|json| seal(keys, organisation, monitor, &json)))
    };
    let sealed = encrypted(spec)?;
    if named::monitor_references(spec).is_empty() {
        return Ok(Stored { open, filled: sealed.clone(), sealed });
    }

    let secrets = uses::values(tx, keys, organisation, monitor).await?;
    let filled = named::substitute_monitor_secrets(spec, &secrets)
        .map_err(|problems| unreadable(std::io::Error::other(format!("{problems:?}"))))?;
    Ok(Stored { open, sealed, filled: encrypted(&filled)? })
}

/// Encrypts a specification's JSON, binding it to the monitor.
pub fn seal(keys: &Keys, organisation: OrganisationId, monitor: MonitorId, json: &str) -> Vec<u8> {
    keys.seal(sealed_spec_place(organisation, monitor).as_bytes(), json.as_bytes())
}

/// Returns the full specification as JSON. If there is no encrypted copy, the specification has no
/// secrets and `redacted` is returned.
pub fn whole(
    keys: &Keys,
    organisation: OrganisationId,
    monitor: MonitorId,
    open: &str,
    sealed: Option<&[u8]>,
) -> Result<String, StoreError> {
    let Some(sealed) = sealed else { return Ok(open.to_owned()) };
    let place = sealed_spec_place(organisation, monitor);
    let json = keys.open_sealed(place.as_bytes(), sealed).map_err(unreadable)?;
    String::from_utf8(json).map_err(unreadable)
}

/// Returns the encryption context that binds a specification's ciphertext to its monitor.
pub fn sealed_spec_place(organisation: OrganisationId, monitor: MonitorId) -> String {
    format!("monitor/{organisation}/{monitor}")
}

/// Parses the redacted specification from a row.
pub(super) fn read(row: &Row) -> Result<MonitorSpec, StoreError> {
    row.json("open_spec")
}

fn unreadable(error: impl std::error::Error + Send + Sync + 'static) -> StoreError {
    StoreError::Column { column: "sealed_spec", source: Box::new(error) }
}
