//! Takes the locks for a plan after its snapshot has been read, so that ingest isn't blocked during
//! the read.

use super::covered::covered;
use super::load::{monitors, waiting_intent};
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{PagingSnapshot, QueuedIntent};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{StoreError, Tx, incidents, intents, states};
use std::collections::{BTreeMap, BTreeSet};

/// Incidents that have changed since the snapshot was read, with their current intents.
#[derive(Debug, Default)]
pub(super) struct Changed {
    pub(super) incidents: BTreeSet<IncidentId>,
    intents: Vec<QueuedIntent>,
}

/// Locks the monitors of the pending incidents selected by `is_included`, and detects changes since
/// the snapshot.
///
/// The monitors of their groups' lead incidents are also locked, because notifications add events
/// to the leads.
pub(super) async fn lock(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    snapshot: &PagingSnapshot,
    wanted: impl Fn(&IncidentId) -> bool,
) -> Result<Changed, StoreError> {
    let read = by_incident(snapshot.intents.iter().filter(|it| wanted(&it.incident_id)));
    let waiting = read.keys().filter_map(|id| snapshot.incidents.get(id));
    let groups = waiting.clone().filter_map(|it| snapshot.groups.get(&it.group_id?));
    let leads = groups.filter_map(|(group, _)| snapshot.incidents.get(&group.lead_incident_id));
    let locked: BTreeSet<MonitorId> =
        waiting.clone().chain(leads).filter_map(Incident::monitor_id).collect();
    if locked.is_empty() {
        return Ok(Changed::default());
    }
    states::lock(tx, organisation_id, locked.into_iter().collect()).await?;

    let waiting = waiting.filter(|it| it.monitor_id().is_some());
    let ids: Vec<IncidentId> = waiting.clone().map(|it| it.id).collect();
    let versions = incidents::load_versions(tx, organisation_id, ids.clone()).await?;
    let intents = intents::list_pending_for_incidents(tx, organisation_id, ids).await?;
    let mut intents: Vec<QueuedIntent> = intents.into_iter().map(waiting_intent).collect();
    let present = by_incident(intents.iter());

    let has_changed = |it: &&Incident| {
        versions.get(&it.id) != Some(&(it.last_event, it.started_at, it.recovered_at))
            || present.get(&it.id) != read.get(&it.id)
    };
    let incidents: BTreeSet<IncidentId> = waiting.filter(has_changed).map(|it| it.id).collect();
    intents.retain(|it| incidents.contains(&it.incident_id));
    Ok(Changed { incidents, intents })
}

/// Reloads the changed incidents into the snapshot.
pub(super) async fn renew(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    snapshot: &mut PagingSnapshot,
    Changed { incidents: ids, intents }: Changed,
    now: Timestamp,
) -> Result<(), StoreError> {
    snapshot.intents.retain(|it| !ids.contains(&it.incident_id));
    snapshot.intents.extend(intents);
    snapshot.incidents.retain(|id, _| !ids.contains(id));
    snapshot.fully_suppressed.retain(|id| !ids.contains(id));

    let found = incidents::get_many(tx, organisation_id, ids.into_iter().collect()).await?;
    snapshot.fully_suppressed.extend(covered(tx, organisation_id, &Vec::from_iter(&found)).await?);
    let speaking: Vec<MonitorId> = found.iter().filter_map(Incident::monitor_id).collect();
    let found = found.into_iter().map(|it| (it.id, it)).collect();
    snapshot.monitors.extend(monitors(tx, organisation_id, &found, (&speaking, false), now).await?);
    snapshot.incidents.extend(found);
    Ok(())
}

/// Returns the event number and due time of each intent, grouped by incident ID.
fn by_incident<'a>(
    intents: impl Iterator<Item = &'a QueuedIntent>,
) -> BTreeMap<IncidentId, BTreeSet<(i64, Timestamp)>> {
    let mut found: BTreeMap<IncidentId, BTreeSet<_>> = BTreeMap::new();
    for QueuedIntent { incident_id, pending: waiting, .. } in intents {
        found.entry(*incident_id).or_default().insert((waiting.event_number, waiting.due_at));
    }
    found
}
