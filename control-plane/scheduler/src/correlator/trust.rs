//! Updates which agents are trusted, by applying the rules in `hyperverge_control_core::vantage` to
//! a fleet snapshot.

use super::fleet::{self, LazyFleet, SampledFleet};
use crate::limits;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::paging::network_prefix;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::vantage::{FleetSnapshot, TrustPlan, TrustChanges, evaluate_trust};
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::{Store, StoreError, Tx, agents, samples, sightings, states};
use serde_json::{Value, json};

/// Maximum age of a result whose IP address is used to identify a target's network.
const ADDRESS_MS: TimeDelta = TimeDelta::from_mins(15);

/// Compares the organisation's agents at `now` and returns any trust changes.
///
/// Changes suggested by a sample are always verified against all monitors.
pub(super) async fn compare(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    seen: &mut LazyFleet,
    now: Timestamp,
) -> Result<TrustChanges, StoreError> {
    let SampledFleet { sample, fleet } = seen.get(tx, organisation_id, now).await?;
    let mut changes = compare_by(tx, organisation_id, fleet, now).await?;
    if !changes.plan.is_empty() && sample.weight > 1 {
        let all = samples::all_monitor_ids(tx, organisation_id).await?;
        let mut fleet = fleet::read(tx, organisation_id, all).await?;
        changes = compare_by(tx, organisation_id, &mut fleet, now).await?;
    }
    if !changes.plan.is_empty() {
        // Discard the cached snapshot, because trust changes reset region states.
        *seen = LazyFleet::default();
    }
    Ok(changes)
}

/// Checks a sample of a large organisation before the write transaction, to avoid blocking ingest.
///
/// Returns the time and the snapshot if no trust changes are needed. Small organisations are
/// skipped here and checked within the transaction.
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
    fleet.agents = agents::list_trust_states(tx, organisation_id).await?;

    let failing = fleet.failing_monitors().into_iter().collect();
    let since_us = (now - ADDRESS_MS).to_micros();
    let addresses = sightings::latest_addresses(tx, organisation_id, failing, since_us).await?;
    let networks = addresses
        .into_iter()
        .filter_map(|(monitor_id, addresses)| Some((monitor_id, network_prefix(addresses.first()?)?)));
    fleet.networks = networks.collect();
    Ok(evaluate_trust(fleet, now))
}

/// Stores which agents have lost or regained trust.
pub(super) async fn write_votes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &TrustChanges,
    now: Timestamp,
) -> Result<(), StoreError> {
    let TrustPlan { to_distrust: lose, to_trust: regain, .. } = &changes.plan;
    if !lose.is_empty() {
        agents::mark_distrusted(tx, organisation_id, lose.clone(), now).await?;
    }
    if !regain.is_empty() {
        agents::mark_trusted(tx, organisation_id, regain.clone(), now).await?;
    }
    Ok(())
}

/// Resets the region states of agents that have regained trust. The monitors must already be
/// locked, so that the rows read here are current.
pub(super) async fn reset_states(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &TrustChanges,
) -> Result<(), StoreError> {
    let monitors: Vec<MonitorId> = changes.monitors_of_retrusted_agents().into_iter().collect();
    if monitors.is_empty() {
        return Ok(());
    }
    for (monitor_id, region_id, row) in states::load_region_states(tx, organisation_id, monitors).await? {
        if let Some(row) = changes.reset_region_state((monitor_id, region_id), &row) {
            states::upsert_region_state(tx, organisation_id, monitor_id, region_id, &row).await?;
        }
    }
    Ok(())
}

/// Opens and resolves incidents for distrusted agents and regions.
pub(super) async fn write_incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &TrustChanges,
    group_wait_ms: TimeDelta,
    now: Timestamp,
) -> Result<EvaluationSummary, StoreError> {
    let mut summary = EvaluationSummary::default();
    for fault in &changes.plan.incidents_to_open {
        let (kind, id) = (fault.subject, fault.id.clone());
        let subject = Subject { kind, name: changes.subject_name(&id), id };
        let distrusted = |_: Option<&_>| changes.opening_condition(fault, group_wait_ms, now);
        let evidence = evidence(changes, (kind, &fault.id), "lost", &json!(fault));
        let (change, _) =
            incidents::apply_condition(tx, organisation_id, &subject, distrusted, evidence, now).await?;
        change.inspect(|change| summary.record_change(&subject.name, change));
    }

    for (kind, id) in &changes.plan.incidents_to_resolve {
        let found = incidents::lock_open(tx, organisation_id, *kind, id).await?;
        let Some((incident, open)) = found else { continue };
        // Use the name stored in the incident, because the agent may have been deleted.
        let subject = Subject { kind: *kind, id: id.clone(), name: incident.subject_name };
        let trusted = |_: Option<&_>| changes.closing_condition((*kind, id), &subject.name, &open, now);
        let evidence =
            evidence(changes, (*kind, id), "regained", &json!({ "subject": kind, "id": id }));
        let (change, _) =
            incidents::apply_condition(tx, organisation_id, &subject, trusted, evidence, now).await?;
        change.inspect(|change| summary.record_change(&subject.name, change));
    }
    Ok(summary)
}

/// Builds an incident's evidence from the inputs relevant to one subject and the resulting
/// decision.
fn evidence(
    changes: &TrustChanges,
    (kind, id): (SubjectKind, &str),
    word: &str,
    then: &Value,
) -> Value {
    let (input, left_out) = changes.input.evidence_for(kind, id, limits::EVIDENCE_WATCHES);
    json!({ "vantage": input, "left_out": left_out, word: then })
}
