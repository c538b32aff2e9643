//! Stores a specification in two columns: one that is readable without secrets, and one that is
//! complete but encrypted.

use super::named_secrets::uses;
use super::{Row, StoreError, Tx};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::secrets::{self, named};
use hyperverge_protocol::monitor::MonitorSpec;

/// The contents of the two columns.
pub(super) struct Stored {
    pub(super) open: String,
    /// `None` if the specification has no secrets.
    pub(super) sealed: Option<Vec<u8>>,
    /// For the revision, which agents get: the same with the values of its named secrets.
    pub(super) filled: Option<Vec<u8>>,
}

/// Encodes a specification for its monitor. The uses of its named secrets must be stored.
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
    if named::monitor_names(spec).is_empty() {
        return Ok(Stored { open, filled: sealed.clone(), sealed });
    }
    let secrets = uses::values(tx, keys, organisation, monitor).await?;
    let filled = named::fill_monitor(spec, &secrets)
        .map_err(|problems| unreadable(std::io::Error::other(format!("{problems:?}"))))?;
    Ok(Stored { open, sealed, filled: encrypted(&filled)? })
}

/// Encrypts a specification's JSON for its monitor.
pub fn seal(keys: &Keys, organisation: OrganisationId, monitor: MonitorId, json: &str) -> Vec<u8> {
    keys.seal(sealed_spec_place(organisation, monitor).as_bytes(), json.as_bytes())
}

/// The JSON of the complete specification: from `sealed`, or from `open` if there are no secrets.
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

/// The encryption binds a specification to its monitor.
pub fn sealed_spec_place(organisation: OrganisationId, monitor: MonitorId) -> String {
    format!("monitor/{organisation}/{monitor}")
}

/// The readable specification of a row.
pub(super) fn read(row: &Row) -> Result<MonitorSpec, StoreError> {
    row.json("open_spec")
}

fn unreadable(error: impl std::error::Error + Send + Sync + 'static) -> StoreError {
    StoreError::Column { column: "sealed_spec", source: Box::new(error) }
}
