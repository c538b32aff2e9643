//! Lets a user resolve a flapping incident without waiting for the monitor to stay up for the usual
//! period.

use super::{EvaluationSummary, LoadedMonitor, apply, load};
use futures_util::future::BoxFuture;
use hyperverge_control_core::evaluation::{self as core, ResolveFlappingError};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::incidents::Incident;
use hyperverge_control_store::{StoreError, Tx, states};

/// Resolves a flapping incident on behalf of the user named `resolved_by`.
///
/// Nothing is written if the request is rejected. The caller must wake the correlator after the
/// commit.
pub fn resolve_flapping<'a>(
    tx: &'a mut Tx,
    organisation_id: OrganisationId,
    incident: &'a Incident,
    resolved_by: &'a str,
    group_wait: TimeDelta,
) -> BoxFuture<'a, Result<Result<EvaluationSummary, ResolveFlappingError>, StoreError>> {
    Box::pin(async move {
        let locked_states =
            states::lock(tx, organisation_id, Vec::from_iter(incident.monitor_id())).await?;
        let mut monitors = load(tx, organisation_id, locked_states).await?;
        let now = tx.now().await?;

        // Only the monitor's active incident can be resolved. If an outage and an earlier warning
        // are both open, the outage is the active one.
        let has_incident = |monitor: &&mut LoadedMonitor| {
            monitor
                .incident
                .as_ref()
                .is_some_and(|active_incident| active_incident.id == incident.id)
        };
        let Some(monitor) = monitors.iter_mut().find(has_incident) else {
            return Ok(Err(ResolveFlappingError::NotFlapping));
        };

        match core::resolve_flapping(&mut monitor.snapshot, resolved_by, group_wait, now) {
            Ok(changes) => monitor.changes = changes,
            Err(rejection) => return Ok(Err(rejection)),
        }
        apply(tx, organisation_id, &mut monitors, group_wait, now).await.map(Ok)
    })
}
