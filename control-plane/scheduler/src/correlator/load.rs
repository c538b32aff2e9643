//! Loads the pending notifications and failing monitors into a snapshot for planning.

use super::covered::covered;
use super::fleet::LazyFleet;
use super::{candidates, offline};
use crate::limits;
use hyperverge_control_core::ids::{GroupId, IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{
    MonitorFacts, PagingSnapshot, ParentFacts, AlertDeliveryStatus, PendingIntent, QueuedIntent,
    is_certificate_related,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp, TimestampMicros};
use hyperverge_control_services::alerts::{load_affected_monitors, load_monitor_facts};
use hyperverge_control_store::groups::{self, StoredGroup};
use hyperverge_control_store::intents::PendingIntentRow as StoredIntent;
use hyperverge_control_store::{
    StoreError, Tx, alerts, confirmations, incidents, monitors, objectives, sightings, states,
    suppressions, upgrades,
};
use hyperverge_protocol::wire;
use prost::Message;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum age of a result whose IP address or certificate is used for grouping.
pub(super) const RESULTS_MS: TimeDelta = TimeDelta::from_mins(15);

/// Loads the snapshot without taking any locks.
pub(super) async fn load(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    seen: &mut LazyFleet,
    now: Timestamp,
) -> Result<PagingSnapshot, StoreError> {
    let waiting = candidates::intents(tx, organisation_id, now).await?;
    let waits: BTreeSet<IncidentId> = waiting.iter().map(|one| one.intent.incident_id).collect();
    let all = candidates::incidents(tx, organisation_id, &waits, now).await?;
    let mut incidents: BTreeMap<IncidentId, Incident> =
        all.into_iter().map(|one| (one.id, one)).collect();

    let groups = open_groups(tx, organisation_id, &incidents).await?;
    let leads = groups.values().map(|(group, _)| group.lead_incident_id);
    let leads = leads.filter(|lead| !incidents.contains_key(lead)).collect();
    let leads = incidents::get_many(tx, organisation_id, leads).await?;
    incidents.extend(leads.into_iter().map(|one| (one.id, one)));

    let speaking = incidents.values().filter(|one| waits.contains(&one.id));
    let speaking: Vec<MonitorId> = speaking.filter_map(Incident::monitor_id).collect();
    let monitors = monitors(tx, organisation_id, &incidents, (&speaking, waits.is_empty()), now);
    let mut monitors = monitors.await?;

    loop {
        let parents = candidates::of_parents(tx, organisation_id, &monitors).await?.into_iter();
        let parents = parents.filter(|one| !incidents.contains_key(&one.id));
        let parents: BTreeMap<IncidentId, Incident> = parents.map(|one| (one.id, one)).collect();
        if parents.is_empty() {
            break;
        }
        monitors.extend(self::monitors(tx, organisation_id, &parents, (&[], false), now).await?);
        incidents.extend(parents);
    }

    let named = monitors.values().flat_map(|monitor| monitor.spec.depends_on.iter().cloned());
    let named = named.collect();
    let receptions = receptions(tx, organisation_id, &incidents, &named).await?;
    let waiting_now: Vec<&Incident> =
        incidents.values().filter(|one| waits.contains(&one.id)).collect();
    Ok(PagingSnapshot {
        region_last_healthy_at: offline::regions_healthy(tx, organisation_id, &waiting_now, seen, now)
            .await?,
        offline_regions: offline::silent_regions(tx, organisation_id, &waiting_now).await?,
        affected: load_affected_monitors(tx, organisation_id, &waiting_now).await?,
        fully_suppressed: covered(tx, organisation_id, &waiting_now).await?,
        upgraded_at: upgrades::applied_at(tx, upgrades::DEGRADED_AND_UNKNOWN).await?,
        parents: parents(tx, organisation_id, named, now).await?,
        delivery_statuses: receptions,
        objectives: objectives::specs_for_incidents(tx, organisation_id, &incidents).await?,
        suppressions: suppressions::list_active(tx, organisation_id, now).await?,
        intents: waiting.into_iter().map(waiting_intent).collect(),
        incidents,
        monitors,
        groups,
    })
}

/// Returns the delivery state of the outage alerts for the named monitors, keyed by incident ID.
async fn receptions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incidents: &BTreeMap<IncidentId, Incident>,
    names: &BTreeSet<String>,
) -> Result<BTreeMap<IncidentId, AlertDeliveryStatus>, StoreError> {
    let outages = incidents.values().filter(|it| it.paged && names.contains(&it.subject_name));
    let outages: Vec<&Incident> = outages.collect();
    let found =
        alerts::load_delivery_statuses(tx, organisation_id, outages.iter().map(|it| it.id).collect()).await?;

    let best = |incident: &&Incident| {
        let best = found.get(&incident.id).and_then(|channels| channels.values().max());
        // A grouped incident may have no alerts yet, because large groups are reconciled later.
        let none = if incident.group_id.is_some() { AlertDeliveryStatus::Pending } else { AlertDeliveryStatus::Failed };
        (incident.id, best.copied().unwrap_or(none))
    };
    Ok(outages.iter().map(best).collect())
}

pub(super) fn waiting_intent(
    StoredIntent { intent, suppression_reason }: StoredIntent,
) -> QueuedIntent {
    let waiting = PendingIntent {
        event_number: intent.event_number,
        kind: intent.kind,
        due_at: intent.due_at,
        is_low_priority: intent.quiet,
    };
    QueuedIntent { incident_id: intent.incident_id, pending: waiting, suppression_reason }
}

/// Loads the relevant open groups: groups that contain `incidents`, recent groups that other
/// incidents may join, and groups whose incidents have all resolved.
async fn open_groups(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incidents: &BTreeMap<IncidentId, Incident>,
) -> Result<BTreeMap<GroupId, (StoredGroup, u32)>, StoreError> {
    let named: BTreeSet<GroupId> = incidents.values().filter_map(|one| one.group_id).collect();
    let limit = limits::CORRELATED_GROUPS;
    let mut all = groups::list_open(tx, organisation_id, limit).await?;
    all.extend(groups::list_ready_to_close(tx, organisation_id, limit).await?);
    if !named.is_empty() {
        let named = groups::get_many(tx, organisation_id, named.into_iter().collect()).await?;
        all.extend(named.into_iter().filter(|group| group.resolved_at.is_none()));
    }

    let groups: BTreeMap<GroupId, StoredGroup> =
        all.into_iter().map(|group| (group.id, group)).collect();
    if groups.is_empty() {
        return Ok(BTreeMap::new());
    }

    let sizes = groups::load_sizes(tx, organisation_id, groups.keys().copied().collect()).await?;
    let known = groups.into_iter().map(|(id, group)| {
        let size = sizes.get(&id).copied().unwrap_or_default();
        let unresolved = if group.quiet { size.failing } else { size.outages };
        (id, (group, unresolved))
    });
    Ok(known.collect())
}

/// Loads the incidents' monitors. If any notification is pending, also loads the IP addresses and
/// certificates used for grouping.
pub(super) async fn monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incidents: &BTreeMap<IncidentId, Incident>,
    (speaking, nothing_waits): (&[MonitorId], bool),
    now: Timestamp,
) -> Result<BTreeMap<MonitorId, MonitorFacts>, StoreError> {
    let mut found = load_monitor_facts(tx, organisation_id, incidents, speaking, now).await?;
    if !nothing_waits {
        let (ids, since_us) = (found.keys().copied().collect(), (now - RESULTS_MS).to_micros());
        let mut addresses = sightings::latest_addresses(tx, organisation_id, ids, since_us).await?;
        let mut certificates = fingerprints(tx, organisation_id, incidents, since_us).await?;
        for (id, facts) in &mut found {
            facts.addresses = addresses.remove(id).unwrap_or_default();
            facts.certificate = certificates.remove(id);
        }
    }
    Ok(found)
}

/// Loads the certificate fingerprint for each monitor with a certificate-related failure.
async fn fingerprints(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incidents: &BTreeMap<IncidentId, Incident>,
    since_us: TimestampMicros,
) -> Result<BTreeMap<MonitorId, String>, StoreError> {
    let about_one = incidents.values().filter(|incident| is_certificate_related(incident));
    let ids: Vec<MonitorId> = about_one.filter_map(Incident::monitor_id).collect();
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }

    let details = sightings::latest_details(tx, organisation_id, ids, since_us).await?;
    let fingerprint = |(monitor_id, bytes): (MonitorId, Vec<u8>)| {
        let tls = wire::Details::decode(bytes.as_slice()).ok()?.tls?;
        (!tls.fingerprint.is_empty()).then(|| (monitor_id, hex::encode(&tls.fingerprint)))
    };
    Ok(details.into_iter().filter_map(fingerprint).collect())
}

/// Loads the state of the named parent monitors, which other monitors depend on.
async fn parents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    named: BTreeSet<String>,
    now: Timestamp,
) -> Result<BTreeMap<String, ParentFacts>, StoreError> {
    if named.is_empty() {
        return Ok(BTreeMap::new());
    }

    let by_name = monitors::ids_by_name(tx, organisation_id, named.into_iter().collect()).await?;
    let ids: Vec<MonitorId> = by_name.values().copied().collect();
    let states = states::load_verdicts(tx, organisation_id, ids.clone()).await?;
    let confirmations = confirmations::load_latest(tx, organisation_id, ids.clone(), now).await?;
    let watched = states::load_monitors(tx, organisation_id, &ids).await?;
    let seen: BTreeMap<MonitorId, Option<Timestamp>> =
        watched.iter().map(|it| (it.monitor_id, it.last_healthy_at(now))).collect();
    let downs = incidents::load_last_outages(tx, organisation_id, ids).await?;

    let facts = by_name.into_iter().filter_map(|(name, id)| {
        let state = states.get(&id)?;
        let facts = ParentFacts {
            verdict: state.verdict,
            since: state.since,
            confirmation: confirmations.get(&id).map(|(_, last)| *last),
            last_outage: downs.get(&id).copied(),
            last_healthy_at: seen.get(&id).copied().flatten(),
        };
        Some((name, facts))
    });
    Ok(facts.collect())
}
