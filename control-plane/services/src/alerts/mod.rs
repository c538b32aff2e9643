//! Loads the state needed to reconcile alerts, for both the correlator and follow-up forecasts.

mod subjects;

use futures_util::future::BoxFuture;
use hyperverge_control_core::ids::{GroupId, IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{AlertSnapshot, RESUME_GRACE_PERIOD, RecipientResolver};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::alerts::marks::{self, StoredMark};
use hyperverge_control_store::{
    StoreError, Tx, alerts, channels, groups, incidents, intents, objectives, presence,
    suppressions,
};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

pub use subjects::{affected, monitor_facts};

/// An alert snapshot, the reconciliation marks that it covers, and the organisation's channels and
/// routes.
pub type LoadedAlerts = (AlertSnapshot, Vec<StoredMark>, RecipientResolver);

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
        let (mut snapshot, marks) = related(tx, organisation_id, incidents).await?;
        snapshot.announced_since = marks.iter().filter_map(|(_, it)| it.announced_since).min();
        let recipients = channels::load_recipient_resolver(tx, organisation_id, times.start).await?;
        add_facts(tx, organisation_id, &mut snapshot, times.start).await?;

        let all = times.start..times.end + TimeDelta::MILLISECOND;
        snapshot.paging.suppressions = suppressions::list_in_range(tx, organisation_id, &all).await?;
        if recipients.routes.iter().any(|route| !route.escalate.is_empty()) {
            add_pauses(tx, organisation_id, &mut snapshot, times.end).await?;
        }
        Ok((snapshot, marks, recipients))
    })
}

/// Transitively loads the incidents with their groups and alerts.
///
/// Each reconciliation mark is read before the data it refers to.
async fn related(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    mut next: Vec<IncidentId>,
) -> Result<(AlertSnapshot, Vec<StoredMark>), StoreError> {
    let (mut snapshot, mut found_marks, mut held) =
        (AlertSnapshot::default(), Vec::new(), BTreeMap::new());
    while !next.is_empty() {
        found_marks.extend(marks::list_for_incidents(tx, organisation_id, &next).await?);
        let mut new = incidents::get_many(tx, organisation_id, next.clone()).await?;
        let led = groups::find_by_leads(tx, organisation_id, next).await?;
        if !led.is_empty() {
            found_marks.extend(
                marks::list_for_groups(tx, organisation_id, led.iter().map(|it| it.id).collect()).await?,
            );
            new.extend(
                incidents::list_in_groups(tx, organisation_id, led.iter().map(|it| it.id).collect())
                    .await?,
            );
        }
        snapshot.groups.extend(led.into_iter().map(|group| (group.id, group)));

        let ids: Vec<IncidentId> = new.iter().map(|it| it.id).collect();
        let rows = alerts::load_members(tx, organisation_id, &ids).await?;
        let others =
            new.iter().filter_map(|it| it.group_id).filter(|id| !snapshot.groups.contains_key(id));
        let others: BTreeSet<GroupId> = others.collect();
        let mut named: BTreeSet<IncidentId> =
            rows.iter().flat_map(|row| [row.incident_id, row.key.lead]).collect();
        held.extend(rows.into_iter().map(|row| ((row.incident_id, row.key.channel_id), row)));
        snapshot.paging.incidents.extend(new.into_iter().map(|it| (it.id, it)));

        named.retain(|id| !snapshot.paging.incidents.contains_key(id));
        if !others.is_empty() {
            let others = groups::get_many(tx, organisation_id, others.into_iter().collect()).await?;
            named.extend(others.iter().map(|group| group.lead_incident_id));
        }
        next = named.into_iter().collect();
    }

    snapshot.sent = held.into_values().collect();
    Ok((snapshot, found_marks))
}

async fn add_facts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    snapshot: &mut AlertSnapshot,
    now: Timestamp,
) -> Result<(), StoreError> {
    let paging = &mut snapshot.paging;
    let (incidents, ids) = (&paging.incidents, Vec::from_iter(paging.incidents.keys().copied()));
    snapshot.pending = intents::incidents_with_pending(tx, organisation_id, ids.clone()).await?;
    snapshot.outbox = alerts::load_outboxes(tx, organisation_id, ids).await?;

    let older: Vec<&Incident> = incidents.values().filter(|it| it.has_legacy_announcement()).collect();
    if !older.is_empty() {
        let decided =
            intents::opening_decision_times(tx, organisation_id, older.iter().map(|it| it.id).collect())
                .await?;
        let at = |it: &&Incident| (it.id, decided.get(&it.id).copied().unwrap_or(it.opened_at));
        snapshot.legacy_announcements = older.iter().map(at).collect();
    }

    let open: Vec<&Incident> = incidents.values().filter(|it| it.resolved_at.is_none()).collect();
    paging.affected = affected(tx, organisation_id, &open).await?;
    snapshot.resumed_at = presence::last_resumed_at(tx, now - RESUME_GRACE_PERIOD, now).await?;
    let doubted = open.iter().filter_map(|it| snapshot.resumed_at.and(it.monitor_id()));
    let doubted: Vec<MonitorId> = doubted.collect();
    paging.monitors = monitor_facts(tx, organisation_id, incidents, &doubted, now).await?;
    paging.objectives = objectives::specs_for_incidents(tx, organisation_id, incidents).await?;
    Ok(())
}

async fn add_pauses(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    snapshot: &mut AlertSnapshot,
    until: Timestamp,
) -> Result<(), StoreError> {
    let open = snapshot.paging.incidents.values();
    let open = open.filter(|it| it.resolved_at.is_none() && it.is_announced());
    let from = open
        .clone()
        .map(|incident| {
            incident.announcement.map_or(incident.opened_at, |announcement| announcement.at)
        })
        .min();
    if let Some(range) = from.map(|from| from..until).filter(|range| !range.is_empty()) {
        let monitors: BTreeSet<MonitorId> = open.filter_map(Incident::monitor_id).collect();
        let monitors = monitors.into_iter().collect();
        let by_monitor = suppressions::suppressed_periods(tx, organisation_id, monitors, &range).await?;
        let by_incident = suppressions::incident_silence_periods(tx, organisation_id, &range).await?;
        snapshot.suppressed_periods = by_monitor.into_iter().map(|(id, times)| (id.as_uuid(), times)).collect();
        snapshot.suppressed_periods.extend(by_incident.into_iter().map(|(id, times)| (id.as_uuid(), times)));
    }
    Ok(())
}
