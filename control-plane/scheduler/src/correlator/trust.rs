//! Finds agents to distrust or to trust again: reads the fleet, asks
//! `hyperverge_control_core::vantage`, and writes the result.

use super::fleet::{self, LazyFleet, SampledFleet};
use crate::limits;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::paging::network_of;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::vantage::{FleetSnapshot, Plan, TrustChanges, decide};
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::{Store, StoreError, Tx, agents, samples, sightings, states};
use serde_json::{Value, json};

/// How old a result may be whose address is used, ms.
const ADDRESS_MS: TimeDelta = TimeDelta::from_mins(15);

/// Compares the organisation's agents at `now`. A sample alone never changes whom we trust.
pub(super) async fn compare(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    seen: &mut LazyFleet,
    now: Timestamp,
) -> Result<TrustChanges, StoreError> {
    let SampledFleet { sample, fleet } = seen.get(tx, organisation_id, now).await?;
    let mut changes = compare_by(tx, organisation_id, fleet, now).await?;
    if !changes.plan.is_empty() && sample.weight > 1 {
        let all = samples::all(tx, organisation_id).await?;
        let mut fleet = fleet::read(tx, organisation_id, all).await?;
        changes = compare_by(tx, organisation_id, &mut fleet, now).await?;
    }
    if !changes.plan.is_empty() {
        // The changes reset the states of regions.
        *seen = LazyFleet::default();
    }
    Ok(changes)
}

/// Compares a sample of a large organisation, before results must wait for the round. Returns the time and the
/// fleet if it finds nothing. A small organisation is compared within the round.
pub(super) async fn compare_early(
    store: &Store,
    organisation_id: OrganisationId,
) -> Result<Option<(Timestamp, LazyFleet)>, StoreError> {
    let mut tx = store.read().await?;
    if !samples::is_needed(&mut tx, organisation_id).await? {
        return Ok(None);
    }
    let (now, mut seen) = (tx.now().await?, LazyFleet::default());
    let fleet = &mut seen.get(&mut tx, organisation_id, now).await?.fleet;
    let changes = compare_by(&mut tx, organisation_id, fleet, now).await?;
    Ok(changes.plan.is_empty().then_some((now, seen)))
}

async fn compare_by(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    fleet: &mut FleetSnapshot,
    now: Timestamp,
) -> Result<TrustChanges, StoreError> {
    let open = incidents::open_platform_incidents(tx, organisation_id).await?;
    fleet.incidents =
        open.into_iter().map(|it| (it.subject_kind, it.subject_id, it.cause)).collect();
    fleet.agents = agents::standings(tx, organisation_id).await?;
    let failing = fleet.failing().into_iter().collect();
    let since_us = (now - ADDRESS_MS).to_micros();
    let addresses = sightings::addresses(tx, organisation_id, failing, since_us).await?;
    let networks = addresses
        .into_iter()
        .filter_map(|(monitor_id, addresses)| Some((monitor_id, network_of(addresses.first()?)?)));
    fleet.networks = networks.collect();
    Ok(decide(fleet, now))
}

/// Marks agents as distrusted, or as trusted again.
pub(super) async fn write_votes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &TrustChanges,
    now: Timestamp,
) -> Result<(), StoreError> {
    let Plan { lose, regain, .. } = &changes.plan;
    if !lose.is_empty() {
        agents::lose_trust(tx, organisation_id, lose.clone(), now).await?;
    }
    if !regain.is_empty() {
        agents::regain_trust(tx, organisation_id, regain.clone(), now).await?;
    }
    Ok(())
}

/// Resets the region states of agents that are trusted again. Call this after locking the monitors,
/// so that these rows are the newest.
pub(super) async fn reset_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &TrustChanges,
) -> Result<(), StoreError> {
    let monitors: Vec<MonitorId> = changes.regained_monitors().into_iter().collect();
    if monitors.is_empty() {
        return Ok(());
    }
    for (monitor_id, region_id, row) in states::rows(tx, organisation_id, monitors).await? {
        if let Some(row) = changes.reset((monitor_id, region_id), &row) {
            states::put_row(tx, organisation_id, monitor_id, region_id, &row).await?;
        }
    }
    Ok(())
}

/// Opens and resolves the incidents about agents and regions.
pub(super) async fn write_incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &TrustChanges,
    group_wait_ms: TimeDelta,
    now: Timestamp,
) -> Result<EvaluationSummary, StoreError> {
    let mut summary = EvaluationSummary::default();
    for fault in &changes.plan.open {
        let (kind, id) = (fault.subject, fault.id.clone());
        let subject = Subject { kind, name: changes.name(&id), id };
        let distrusted = |_: Option<&_>| changes.open(fault, group_wait_ms, now);
        let evidence = evidence(changes, (kind, &fault.id), "lost", &json!(fault));
        let (change, _) =
            incidents::follow(tx, organisation_id, &subject, distrusted, evidence, now).await?;
        change.inspect(|change| summary.note(&subject.name, change));
    }
    for (kind, id) in &changes.plan.close {
        let found = incidents::open_of(tx, organisation_id, *kind, id).await?;
        let Some((incident, open)) = found else { continue };
        // Use the stored name, because the agent may be gone.
        let subject = Subject { kind: *kind, id: id.clone(), name: incident.subject_name };
        let trusted = |_: Option<&_>| changes.close((*kind, id), &subject.name, &open, now);
        let evidence =
            evidence(changes, (*kind, id), "regained", &json!({ "subject": kind, "id": id }));
        let (change, _) =
            incidents::follow(tx, organisation_id, &subject, trusted, evidence, now).await?;
        change.inspect(|change| summary.note(&subject.name, change));
    }
    Ok(summary)
}

/// The part of the input that concerns one subject, with the decision about it.
fn evidence(
    changes: &TrustChanges,
    (kind, id): (SubjectKind, &str),
    word: &str,
    then: &Value,
) -> Value {
    let (input, left_out) = changes.input.about(kind, id, limits::EVIDENCE_WATCHES);
    json!({ "vantage": input, "left_out": left_out, word: then })
}
