//! Reads what matters only when there is something to send: which monitors share a cause, who is
//! notified, and who belongs to the groups of the plan.

use super::fleet::{LazyFleet, SampledFleet};
use super::load::RESULTS_MS;
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::paging::{
    Cause, CauseKind, ChannelTarget, GroupRef, Input, Neighbours, PagingSnapshot, Plan,
    RecipientResolver, Surroundings, causes_to_count, population,
};
use hyperverge_control_store::{
    StoreError, Tx, channels, groups, intents, notices, routes, sightings,
};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// Counts the monitors that share what the candidates have in common.
pub(super) async fn count_neighbours(
    tx: &mut Tx,
    organisation_id: Uuid,
    snapshot: &PagingSnapshot,
    input: &Input,
    seen: &mut LazyFleet,
    now: i64,
) -> Result<BTreeMap<Cause, u32>, StoreError> {
    let wanted = causes_to_count(input);
    if wanted.is_empty() {
        return Ok(BTreeMap::new());
    }
    let SampledFleet { sample, fleet } = seen.get(tx, organisation_id, now).await?;
    let all = fleet.seen_healthy(now);
    let healthy = sample.ids.iter().filter_map(|id| Some((*id, *all.get(id)?))).collect();
    let mut neighbours =
        Neighbours { healthy, weight: Some(sample.weight), ..Neighbours::default() };
    if wanted.keys().any(|cause| cause.kind != CauseKind::Region) {
        let since_us = (now - RESULTS_MS).saturating_mul(1_000);
        let ids = neighbours.healthy.keys().copied().collect();
        neighbours.addresses = sightings::addresses(tx, organisation_id, ids, since_us).await?;
    }
    if wanted.keys().any(|cause| cause.kind == CauseKind::Region) {
        neighbours.regions = fleet.regions_by_monitor();
    }
    let failing = snapshot.incidents.values().filter_map(Incident::monitor_id).collect();
    Ok(population(&wanted, &neighbours, &failing))
}

/// Reads what is needed to carry out `plan`.
pub(super) async fn load<'a>(
    tx: &mut Tx,
    organisation_id: Uuid,
    snapshot: &PagingSnapshot,
    plan: &Plan,
    public_url: &'a str,
    now: i64,
) -> Result<Surroundings<'a>, StoreError> {
    let notified_ids = plan.sends.iter().map(|send| send.incident_id);
    let joined = plan.joins.iter().map(|join| join.incident_id);
    let leads = snapshot.groups.values().map(|(group, _)| group.lead_incident_id);
    let formed: Vec<Uuid> = plan.forms.iter().map(|form| form.lead).collect();
    let members = plan.forms.iter().flat_map(|form| &form.members);
    let notified: BTreeSet<Uuid> = notified_ids
        .chain(joined)
        .chain(leads)
        .chain(formed.iter().chain(members).copied())
        .collect();
    let former = match formed.is_empty() {
        true => BTreeMap::new(),
        false => groups::former(tx, organisation_id, formed.clone()).await?,
    };
    let sends = plan.sends.iter().filter_map(|send| send.group);
    let known = sends.chain(plan.joins.iter().map(|join| join.group)).filter_map(|it| match it {
        GroupRef::Known(id) => Some(id),
        GroupRef::LedBy(_) => None,
    });
    let touched: BTreeSet<Uuid> = known.chain(former.values().copied()).collect();
    let touched_leads = touched.iter().filter_map(|id| snapshot.groups.get(id));
    let leads = touched_leads.map(|(group, _)| group.lead_incident_id).chain(formed).collect();
    Ok(Surroundings {
        recipients: recipients(tx, organisation_id, notified.into_iter().collect(), now).await?,
        members: groups::members(tx, organisation_id, touched.into_iter().collect()).await?,
        openings: intents::openings(tx, organisation_id, leads).await?,
        former,
        with_evidence: true,
        public_url,
    })
}

/// Reads the channels and routes, and the earlier recipients of these incidents.
pub(super) async fn recipients(
    tx: &mut Tx,
    organisation_id: Uuid,
    incidents: Vec<Uuid>,
    now: i64,
) -> Result<RecipientResolver, StoreError> {
    let channels = channels::all(tx, organisation_id).await?.into_iter().map(|one| {
        let info = one.kind().info();
        let target = ChannelTarget {
            // A disabled channel would only collect dead letters.
            remind_every_ms: one.remind_every_ms().filter(|_| one.disabled.is_none()),
            name: one.name,
            is_default: one.is_default,
            is_read: info.is_read,
            is_per_incident: info.forgets,
        };
        (one.id, target)
    });
    Ok(RecipientResolver {
        channels: channels.collect(),
        routes: routes::all(tx, organisation_id).await?,
        at: now,
        notified: notices::notified_channels(tx, organisation_id, incidents).await?,
    })
}
