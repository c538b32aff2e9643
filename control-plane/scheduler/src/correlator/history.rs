//! Loads what the planner needs to handle late results: the silences and maintenance windows since
//! each outage started, and whether that start is certain.

use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{Dependency, PagingSnapshot, SuppressionHistory};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::{StoreError, Tx, monitors, record, suppressions, uptime};
use std::collections::{BTreeMap, BTreeSet};

/// Loads the suppression history and uncertain start times of incidents with pending notifications.
pub(super) async fn load_outage_history(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    snapshot: &mut PagingSnapshot,
    now: Timestamp,
) -> Result<(), StoreError> {
    let ids: BTreeSet<IncidentId> = snapshot
        .pending_notifications
        .iter()
        .map(|notification| notification.incident_id)
        .collect();

    let (ended, ongoing): (Vec<&Incident>, Vec<&Incident>) = ids
        .iter()
        .filter_map(|id| snapshot.incidents.get(id))
        .filter(|incident| !incident.paged && incident.monitor_id().is_some())
        .partition(|incident| snapshot.ended_without_alert(incident));
    let starts = record::load_uncertain_starts(tx, organisation_id, &monitor_ids(&ongoing)).await?;
    snapshot.uncertain_starts = starts.iter().map(|start| start.incident_id).collect();

    let monitors = ended.iter().filter_map(|incident| snapshot.monitor(incident));
    let parents = monitors.flat_map(|monitor| &monitor.spec.depends_on).cloned().collect();
    snapshot.suppression_history =
        load_suppression_history(tx, organisation_id, &ended, parents, now).await?;
    Ok(())
}

/// Loads what may have suppressed the alerts of `incidents`, whose monitors depend on `parents`.
pub(crate) async fn load_suppression_history(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incidents: &[&Incident],
    mut parents: BTreeSet<String>,
    now: Timestamp,
) -> Result<SuppressionHistory, StoreError> {
    let Some(since) = incidents.iter().map(|incident| incident.started_at).min() else {
        return Ok(SuppressionHistory::default());
    };
    let until =
        incidents.iter().filter_map(|incident| incident.ended_at()).fold(now, Timestamp::max);
    let span = since..until + TimeDelta::MILLISECOND;

    let mut dependencies = BTreeMap::new();
    let mut requested_names = parents.clone();
    while !parents.is_empty() {
        let names = Vec::from_iter(std::mem::take(&mut parents));
        let ids =
            Vec::from_iter(monitors::ids_by_name(tx, organisation_id, names).await?.into_values());
        let mut changes = uptime::load_changes(tx, organisation_id, ids.clone(), &span).await?;
        let late_starts = record::find_with_late_results(tx, organisation_id, ids.clone()).await?;
        for (id, spec) in monitors::latest_specs(tx, organisation_id, ids).await? {
            parents.extend(
                spec.depends_on
                    .iter()
                    .filter(|name| requested_names.insert((*name).clone()))
                    .cloned(),
            );
            let verdicts = changes.remove(&id).unwrap_or_default();
            dependencies.insert(
                spec.name.clone(),
                Dependency { id, spec, verdicts, is_outdated: late_starts.contains_key(&id) },
            );
        }
    }

    let mut ids = BTreeSet::from_iter(monitor_ids(incidents));
    ids.extend(dependencies.values().map(|dependency| dependency.id));
    Ok(SuppressionHistory {
        monitors: suppressions::suppressed_periods(tx, organisation_id, Vec::from_iter(ids), &span)
            .await?,
        incidents: suppressions::incident_silence_periods(tx, organisation_id, &span).await?,
        dependencies,
    })
}

fn monitor_ids(incidents: &[&Incident]) -> Vec<MonitorId> {
    let ids: BTreeSet<MonitorId> =
        incidents.iter().filter_map(|incident| incident.monitor_id()).collect();
    ids.into_iter().collect()
}
