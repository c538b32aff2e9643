//! Finds outages that fell entirely within a silence or maintenance window. Their results may
//! arrive after the window has ended.

use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_store::{StoreError, Tx, suppressions};
use std::collections::BTreeSet;

/// Returns the `pending_incidents` that were silenced or in maintenance from start to finish. Only
/// includes resolved incidents that nobody was notified about.
pub(super) async fn find_fully_suppressed(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    pending_incidents: &[&Incident],
) -> Result<BTreeSet<IncidentId>, StoreError> {
    let unnotified_incidents = pending_incidents.iter().filter(|incident| !incident.paged);
    let resolved_incidents: Vec<_> = unnotified_incidents
        .filter_map(|incident| {
            Some((incident.id, incident.monitor_id()?, incident.started_at..incident.ended_at()?))
        })
        .collect();
    let spans = resolved_incidents.iter().map(|(.., span)| span.clone());
    let Some(overall_span) = spans.reduce(|a, b| a.start.min(b.start)..a.end.max(b.end)) else {
        return Ok(BTreeSet::new());
    };

    let monitors: BTreeSet<MonitorId> =
        resolved_incidents.iter().map(|(_, monitor_id, _)| *monitor_id).collect();
    let monitors = monitors.into_iter().collect();
    let windows =
        suppressions::suppressed_periods(tx, organisation_id, monitors, &overall_span).await?;
    let suppressed_incidents = resolved_incidents.iter().filter(|(_, monitor_id, span)| {
        let mut monitor_windows = windows.get(monitor_id).into_iter().flatten();
        monitor_windows.any(|window| window.start <= span.start && span.end <= window.end)
    });
    Ok(suppressed_incidents.map(|(id, ..)| *id).collect())
}
