//! Loads data for notifications that is not stored on the incident.

use super::{StoreError, Tx, monitors};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::subject::SubjectKind;

/// Returns a monitor's latest target, even if the monitor was deleted. Returns `None` for any other
/// kind of resource.
pub async fn monitor_target(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    kind: SubjectKind,
    subject_id: &str,
) -> Result<Option<String>, StoreError> {
    let Ok(id) = subject_id.parse() else { return Ok(None) };
    if kind != SubjectKind::Monitor {
        return Ok(None);
    }
    let specs = monitors::latest_specs(tx, organisation_id, vec![id]).await?;
    Ok(specs.get(&id).map(|spec| spec.target.clone()))
}
