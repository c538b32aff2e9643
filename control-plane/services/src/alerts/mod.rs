//! Loads the state needed to reconcile alerts, and to predict upcoming escalations and reminders.

mod causes;
mod subjects;

use futures_util::future::BoxFuture;
use hyperverge_control_core::ids::{GroupId, IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::incident::NO_DATA_AFTER;
use hyperverge_control_core::paging::{
    AlertSnapshot, CauseKind, FRESH_CHECK_TIMEOUT, MonitorRouting, RecipientResolver,
    has_just_ended,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::alerts::marks::{self, StoredReconcileRequest};
use hyperverge_control_store::{
    StoreError, Tx, alerts, channels, groups, incidents, intents, monitor_hosts, monitors,
    objectives, presence, record, suppressions, target_observations, teams,
};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

pub use causes::load_likely_causes;
pub use subjects::{load_affected_monitors, load_latest_outcomes, load_monitor_facts};

/// The data needed to update alerts: their current state, the queued update requests for them, and
/// the organisation's channels and routes.
pub type LoadedAlerts = (AlertSnapshot, Vec<StoredReconcileRequest>, RecipientResolver);

/// Loads the given incidents and all incidents that share a group or an alert with them.
///
/// `times` runs from the current time to the latest time at which the alerts will be evaluated.
pub fn load_alerts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incidents: Vec<IncidentId>,
    times: Range<Timestamp>,
) -> BoxFuture<'_, Result<LoadedAlerts, StoreError>> {
    Box::pin(async move {
        let (mut snapshot, marks) = load_related(tx, organisation_id, incidents).await?;
        snapshot.announced_since = marks.iter().filter_map(|(_, mark)| mark.announced_since).min();
        let recipients =
            channels::load_recipient_resolver(tx, organisation_id, times.start).await?;

        let inclusive_range = times.start - FRESH_CHECK_TIMEOUT..times.end + TimeDelta::MILLISECOND;
        snapshot.paging.suppressions =
            suppressions::list_in_range(tx, organisation_id, &inclusive_range).await?;
        load_context(tx, organisation_id, &mut snapshot, times.start).await?;
        load_group_context(tx, organisation_id, &mut snapshot).await?;
        if recipients.has_escalations() {
            load_escalation_pauses(tx, organisation_id, &mut snapshot, times.end).await?;
        }
        Ok((snapshot, marks, recipients))
    })
}

/// Loads the incidents with their groups and alerts, and repeats this for any other incidents that
/// those contain.
///
/// Each queued request to update an alert is read before the data it refers to.
async fn load_related(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    mut ids_to_load: Vec<IncidentId>,
) -> Result<(AlertSnapshot, Vec<StoredReconcileRequest>), StoreError> {
    let mut snapshot = AlertSnapshot::default();
    let mut reconcile_requests = Vec::new();
    let mut sent_alerts = BTreeMap::new();
    while !ids_to_load.is_empty() {
        reconcile_requests
            .extend(marks::list_for_incidents(tx, organisation_id, &ids_to_load).await?);
        let mut loaded_incidents =
            incidents::get_many(tx, organisation_id, ids_to_load.clone()).await?;
        let related_groups =
            groups::find_by_primary_incidents(tx, organisation_id, ids_to_load).await?;
        if !related_groups.is_empty() {
            reconcile_requests.extend(
                marks::list_for_groups(
                    tx,
                    organisation_id,
                    related_groups.iter().map(|group| group.id).collect(),
                )
                .await?,
            );
            loaded_incidents.extend(
                incidents::list_in_groups(
                    tx,
                    organisation_id,
                    related_groups.iter().map(|group| group.id).collect(),
                )
                .await?,
            );
        }
        snapshot.groups.extend(related_groups.into_iter().map(|group| (group.id, group)));

        let ids: Vec<IncidentId> = loaded_incidents.iter().map(|incident| incident.id).collect();
        let rows = alerts::load_members(tx, organisation_id, &ids).await?;
        let missing_groups = loaded_incidents
            .iter()
            .filter_map(|incident| incident.group_id)
            .filter(|id| !snapshot.groups.contains_key(id));
        let missing_groups: BTreeSet<GroupId> = missing_groups.collect();
        let mut referenced_ids: BTreeSet<IncidentId> =
            rows.iter().flat_map(|row| [row.incident_id, row.key.lead]).collect();
        sent_alerts
            .extend(rows.into_iter().map(|row| ((row.incident_id, row.key.channel_id), row)));
        snapshot
            .paging
            .incidents
            .extend(loaded_incidents.into_iter().map(|incident| (incident.id, incident)));

        referenced_ids.retain(|id| !snapshot.paging.incidents.contains_key(id));
        if !missing_groups.is_empty() {
            let other_groups =
                groups::get_many(tx, organisation_id, missing_groups.into_iter().collect()).await?;
            referenced_ids.extend(other_groups.iter().map(|group| group.lead_incident_id));
        }
        ids_to_load = referenced_ids.into_iter().collect();
    }

    snapshot.sent_alerts = sent_alerts.into_values().collect();
    Ok((snapshot, reconcile_requests))
}

async fn load_context(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    snapshot: &mut AlertSnapshot,
    now: Timestamp,
) -> Result<(), StoreError> {
    let mut ids_to_reevaluate = BTreeSet::from_iter(snapshot.monitors_awaiting_recovery());
    let paging = &mut snapshot.paging;
    let incidents = &paging.incidents;
    let ids = Vec::from_iter(paging.incidents.keys().copied());
    snapshot.pending_incidents =
        intents::incidents_with_pending_notifications(tx, organisation_id, ids.clone()).await?;
    snapshot.outbox = alerts::load_outboxes(tx, organisation_id, ids).await?;
    let open_rows = snapshot.sent_alerts.iter().filter(|row| !row.is_ended);
    let open_leads: BTreeSet<IncidentId> = open_rows.map(|row| row.key.lead).collect();
    snapshot.reached_recipients =
        alerts::load_reached_recipients(tx, organisation_id, Vec::from_iter(open_leads)).await?;

    let legacy_incidents: Vec<&Incident> =
        incidents.values().filter(|incident| incident.has_legacy_announcement()).collect();
    if !legacy_incidents.is_empty() {
        let decision_times = intents::opening_decision_times(
            tx,
            organisation_id,
            legacy_incidents.iter().map(|incident| incident.id).collect(),
        )
        .await?;
        let announced_at = |incident: &&Incident| {
            (incident.id, decision_times.get(&incident.id).copied().unwrap_or(incident.opened_at))
        };
        snapshot.legacy_announcements = legacy_incidents.iter().map(announced_at).collect();
    }

    let open_incidents: Vec<&Incident> =
        incidents.values().filter(|incident| incident.resolved_at.is_none()).collect();
    // The incident for control plane downtime is already resolved when it is first routed.
    let to_route =
        incidents.values().filter(|incident| incident.resolved_at.is_none() || incident.paged);
    paging.affected_monitors =
        load_affected_monitors(tx, organisation_id, &Vec::from_iter(to_route)).await?;
    paging.resumed_at = presence::last_resumed_at(tx, now - NO_DATA_AFTER, now).await?;
    let needs_latest_results = paging.resumed_at.is_some()
        || paging.suppressions.iter().any(|suppression| has_just_ended(suppression, now));
    let monitor_ids: Vec<MonitorId> =
        open_incidents.iter().filter_map(|incident| incident.monitor_id()).collect();
    let starts = record::load_uncertain_starts(tx, organisation_id, &monitor_ids).await?;
    paging.uncertain_starts = starts.iter().map(|start| start.incident_id).collect();
    if needs_latest_results {
        ids_to_reevaluate.extend(monitor_ids);
    }
    let ids_to_reevaluate = Vec::from_iter(ids_to_reevaluate);
    paging.monitors =
        load_monitor_facts(tx, organisation_id, incidents, &ids_to_reevaluate, now).await?;
    load_latest_outcomes(tx, organisation_id, incidents, &mut paging.monitors).await?;
    paging.uncertain_durations =
        record::find_uncertain_durations(tx, organisation_id, incidents, &paging.monitors, now)
            .await?;
    paging.objectives = objectives::specs_for_incidents(tx, organisation_id, incidents).await?;

    let ids = snapshot.recovered_monitors_without_data();
    if !ids.is_empty() {
        snapshot.last_outages = incidents::load_last_outages(tx, organisation_id, ids).await?;
    }
    Ok(())
}

/// Loads the monitors that caused a group, and the checks that decide whether an acknowledgement
/// or silence covers a group's later members.
async fn load_group_context(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    snapshot: &mut AlertSnapshot,
) -> Result<(), StoreError> {
    let causes = snapshot.groups.values().map(|group| &group.cause);
    let parent_causes = causes.filter(|cause| cause.kind == CauseKind::Parent);
    let parent_names: Vec<String> = parent_causes.map(|cause| cause.value.clone()).collect();
    if !parent_names.is_empty() {
        let ids = monitors::ids_by_name(tx, organisation_id, parent_names).await?;
        let specs =
            monitors::latest_specs(tx, organisation_id, ids.into_values().collect()).await?;
        snapshot.parent_monitors = specs
            .values()
            .map(|spec| (spec.name.clone(), MonitorRouting::from_spec(spec)))
            .collect();
    }

    for group in snapshot.groups.values().filter(|group| group.cause.kind == CauseKind::Host) {
        let count = monitor_hosts::count_enabled(tx, organisation_id, &group.cause.value).await?;
        snapshot.host_sizes.insert(group.id, usize::try_from(count).unwrap_or_default());
    }

    let monitor_ids: Vec<MonitorId> =
        snapshot.later_members().into_iter().filter_map(Incident::monitor_id).collect();
    let earliest_start =
        snapshot.paging.incidents.values().map(|incident| incident.started_at).min();
    if let Some(since) = earliest_start.filter(|_| !monitor_ids.is_empty()) {
        let since = since.to_micros();
        snapshot.paging.passed_checks =
            target_observations::latest_passed_checks(tx, organisation_id, monitor_ids, since)
                .await?;
        let members = snapshot.paging.incidents.values();
        let actors = members.filter_map(|incident| incident.acknowledged_by).collect();
        snapshot.team_editors = teams::find_restricted_actors(tx, organisation_id, actors).await?;
    }
    Ok(())
}

async fn load_escalation_pauses(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    snapshot: &mut AlertSnapshot,
    until: Timestamp,
) -> Result<(), StoreError> {
    let all_incidents = snapshot.paging.incidents.values();
    let open_incidents =
        all_incidents.filter(|incident| incident.resolved_at.is_none() && incident.is_announced());
    let earliest_start = open_incidents
        .clone()
        .map(|incident| {
            incident.announcement.map_or(incident.opened_at, |announcement| announcement.at)
        })
        .min();
    if let Some(range) = earliest_start.map(|from| from..until).filter(|range| !range.is_empty()) {
        let monitors: BTreeSet<MonitorId> =
            open_incidents.filter_map(Incident::monitor_id).collect();
        let monitors = monitors.into_iter().collect();
        let monitor_periods =
            suppressions::suppressed_periods(tx, organisation_id, monitors, &range).await?;
        let incident_periods =
            suppressions::incident_silence_periods(tx, organisation_id, &range).await?;
        snapshot.suppressed_periods =
            monitor_periods.into_iter().map(|(id, times)| (id.as_uuid(), times)).collect();
        snapshot
            .suppressed_periods
            .extend(incident_periods.into_iter().map(|(id, times)| (id.as_uuid(), times)));
    }
    Ok(())
}
