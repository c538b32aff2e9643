//! Finds outages that fell entirely within a silence or maintenance window. Their results may
//! arrive after the window has ended.

use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_store::{StoreError, Tx, suppressions};
use std::collections::BTreeSet;

/// Returns the `pending` incidents that resolved without notifying anyone and were suppressed for
/// their whole duration.
pub(super) async fn covered(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    waiting: &[&Incident],
) -> Result<BTreeSet<IncidentId>, StoreError> {
    let unnotified = waiting.iter().filter(|one| !one.paged);
    let over: Vec<_> = unnotified
        .filter_map(|one| Some((one.id, one.monitor_id()?, one.started_at..one.ended_at()?)))
        .collect();
    let spans = over.iter().map(|(.., span)| span.clone());
    let Some(all) = spans.reduce(|a, b| a.start.min(b.start)..a.end.max(b.end)) else {
        return Ok(BTreeSet::new());
    };

    let monitors: BTreeSet<MonitorId> = over.iter().map(|(_, monitor_id, _)| *monitor_id).collect();
    let monitors = monitors.into_iter().collect();
    let times = suppressions::suppressed_periods(tx, organisation_id, monitors, &all).await?;
    let covered = over.iter().filter(|(_, monitor_id, span)| {
        let mut times = times.get(monitor_id).into_iter().flatten();
        times.any(|time| time.start <= span.start && span.end <= time.end)
    });
    Ok(covered.map(|(id, ..)| *id).collect())
}
