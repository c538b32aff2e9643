//! Stores one batch inside a transaction.

use super::abilities::NewAbilities;
use super::redact::redacted;
use super::reports::GroupReports;
use super::sealed::Sealed;
use super::{Answer, BatchOutcome, IngestRefusal};
use crate::store::agents::{self, AgentState, Batch};
use crate::store::confirmations;
use crate::store::results::{self, Origin};
use crate::store::{StoreError, Tx, assignments, certificates, votes};
use hyperverge_control_core::correlation::SlotReport;
use hyperverge_control_core::record::LATE_AFTER_MS;
use hyperverge_control_core::results::{
    ConfirmationOrder, NewMissed, NewResult, RowValidator, SKEW_MS,
};
use hyperverge_protocol::wire::{RefusalCode, ResultBatch};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// What happened to a batch, once the transaction is committed.
#[derive(Debug)]
pub(super) enum Settled {
    Stored(BatchOutcome),
    /// The batch was already stored.
    Again(BatchOutcome),
    Refused(IngestRefusal),
}

impl Settled {
    /// The answer for the sender.
    pub(super) fn answer(self) -> Answer {
        match self {
            Self::Stored(outcome) | Self::Again(outcome) => Ok(outcome),
            Self::Refused(refusal) => Err(refusal),
        }
    }
}

/// Stores `sealed` under its number and adds its results to `reports`. Commit the transaction after
/// a refusal too, because it may quarantine the agent.
pub(super) async fn batch(
    tx: &mut Tx,
    sealed: &Sealed,
    reports: &mut GroupReports,
    now: i64,
) -> Result<Settled, StoreError> {
    let (source, lane) = (&sealed.source, sealed.stored_lane());
    let (organisation_id, agent_id) = (source.organisation_id, source.agent_id.as_str());
    let Some(locked) = agents::lock_lane(tx, organisation_id, agent_id, lane).await? else {
        let refusal = IngestRefusal::new(RefusalCode::NotEnrolled, "this agent is not enrolled");
        return Ok(Settled::Refused(refusal.fatal()));
    };
    if let Some(refusal) = barred(locked.state) {
        return Ok(Settled::Refused(refusal));
    }
    let number = sealed.stored_number();
    if number < locked.next_number {
        return again(tx, sealed).await;
    }
    if number > locked.next_number {
        let expected = locked.next_number.unsigned_abs();
        let rule = format!("number must be {expected}");
        let mut refusal = IngestRefusal::new(RefusalCode::WrongNumber, rule);
        refusal.0.expected_number = expected;
        return Ok(Settled::Refused(refusal));
    }
    store(tx, sealed, reports, now).await.map(Settled::Stored)
}

fn barred(state: AgentState) -> Option<IngestRefusal> {
    let (code, message) = match state {
        AgentState::Enrolled => return None,
        AgentState::Quarantined => (RefusalCode::Quarantined, "this agent is quarantined"),
        AgentState::Revoked => (RefusalCode::Revoked, "this agent is revoked"),
    };
    Some(IngestRefusal::new(code, message).fatal())
}

/// Answers a batch whose number is already stored.
async fn again(tx: &mut Tx, sealed: &Sealed) -> Result<Settled, StoreError> {
    let (source, lane) = (&sealed.source, sealed.stored_lane());
    let (organisation_id, agent_id) = (source.organisation_id, source.agent_id.as_str());
    let number = sealed.stored_number();
    let known = agents::find_batch(tx, organisation_id, agent_id, lane, number).await?;
    match known {
        Some(batch) if batch.payload_hash != sealed.payload_hash => {
            let reason = format!("sent two different batches as number {number} of lane {lane}");
            let state = AgentState::Quarantined;
            agents::set_state(tx, organisation_id, agent_id, state, &reason).await?;
            tracing::warn!(
                target: "audit", organisation = %organisation_id, agent = agent_id, reason,
                "agent quarantined"
            );
            let message = "another batch with this number is stored; this agent is quarantined";
            let refusal = IngestRefusal::new(RefusalCode::Quarantined, message);
            Ok(Settled::Refused(refusal.fatal()))
        }
        Some(batch) => Ok(Settled::Again(outcome(sealed, &batch))),
        // The batch is older than the stored records, but its number shows that it was stored.
        None => Ok(Settled::Again(BatchOutcome {
            lane: sealed.lane,
            number: sealed.number,
            stored: 0,
            duplicates: u32::try_from(sealed.batch.rows.len()).unwrap_or(u32::MAX),
            refused: 0,
        })),
    }
}

async fn store(
    tx: &mut Tx,
    sealed: &Sealed,
    reports: &mut GroupReports,
    now: i64,
) -> Result<BatchOutcome, StoreError> {
    let (source, batch) = (&sealed.source, &sealed.batch);
    let (organisation_id, agent_id) = (source.organisation_id, source.agent_id.as_str());
    let accepted = accept(tx, sealed, reports, now).await?;
    // A refused row leaves a gap, so such a batch cannot say that results are complete.
    let says = |_: &i64| !batch.undated && accepted.refused == 0;
    let mut complete_through = None;
    if let Some(through) = batch.complete_through_ms.filter(says)
        && is_of_present_set(tx, sealed).await?
    {
        let latest = now.saturating_add(SKEW_MS);
        let through = through.min(latest);
        complete_through = Some(through);
        agents::raise_complete_through(tx, organisation_id, agent_id, through, latest).await?;
    }
    let origin = Origin {
        organisation_id,
        region_id: source.region_id,
        agent_id: source.agent_id.clone(),
        undated: batch.undated,
        received_at: now,
        complete_through,
    };
    // Read the newest checks before this batch adds newer ones.
    reports.read_newest(tx, organisation_id, source.region_id).await?;
    let stored = results::insert(tx, &origin, &accepted.rows).await?;
    results::insert_missed(tx, &origin, &accepted.missed).await?;
    certificates::watch(tx, organisation_id, &accepted.rows, now).await?;
    let (lane, number) = (sealed.stored_lane(), sealed.stored_number());
    let record = Batch {
        lane,
        number,
        payload_hash: sealed.payload_hash.to_vec(),
        stored: stored.cast_signed(),
        duplicates: (accepted.rows.len() as u64).saturating_sub(stored).cast_signed(),
        refused: accepted.refused,
        complete_through,
    };
    agents::insert_batch(tx, organisation_id, agent_id, &record, now).await?;
    if !agents::advance_lane(tx, organisation_id, agent_id, lane, number).await? {
        return Err(StoreError::Conflict);
    }
    Ok(outcome(sealed, &record))
}

/// Whether the agent made the batch with its present assignments. With older ones, a complete batch
/// says nothing about a monitor that was added since, and the monitor would count as healthy.
async fn is_of_present_set(tx: &mut Tx, sealed: &Sealed) -> Result<bool, StoreError> {
    let source = &sealed.source;
    let present =
        assignments::content_version(tx, source.organisation_id, &source.agent_id).await?;
    let made_under = i64::try_from(sealed.batch.set_version).unwrap_or(0);
    Ok(present.is_none_or(|present| made_under >= present))
}

struct AcceptedRows {
    rows: Vec<NewResult>,
    missed: Vec<NewMissed>,
    refused: i64,
}

async fn accept(
    tx: &mut Tx,
    sealed: &Sealed,
    reports: &mut GroupReports,
    now: i64,
) -> Result<AcceptedRows, StoreError> {
    let (source, batch) = (&sealed.source, &sealed.batch);
    let ids = monitor_ids(batch);
    let held =
        assignments::held_by(tx, source.organisation_id, &source.agent_id, source.region_id, ids)
            .await?;
    let ordered = ordered(tx, sealed).await?;
    let boot = Uuid::from_slice(&batch.boot_id).unwrap_or_default();
    let mut abilities = NewAbilities::of(&held);
    let assigned = held.into_iter().map(|one| one.assigned);
    let validator = RowValidator::new(assigned, ordered, batch.undated.then_some(boot), now);
    let mut accepted = AcceptedRows { rows: Vec::new(), missed: Vec::new(), refused: 0 };
    let mut first = None;
    accepted.rows.reserve(batch.rows.len());
    for row in redacted(tx, sealed).await?.iter() {
        match validator.row(row) {
            Ok(fit) => {
                if let Some(SlotReport::Check(check)) = &fit.report {
                    abilities.add((fit.row.monitor_id, fit.row.revision), check);
                    if now - fit.row.ended_us / 1_000 > LATE_AFTER_MS {
                        reports.add_late(source, fit.row.monitor_id, check.started_at);
                    }
                }
                reports.add(source, fit.row.monitor_id, fit.row.revision, fit.report);
                accepted.rows.push(fit.row);
            }
            Err(rejected) => {
                accepted.refused += 1;
                first.get_or_insert(rejected);
            }
        }
    }
    for range in &batch.missed {
        match validator.missed(range) {
            Ok(fit) => {
                if let Some(due_at) = fit.due_at.filter(|at| now - at > LATE_AFTER_MS) {
                    reports.add_late(source, fit.range.monitor_id, due_at);
                }
                reports.add(source, fit.range.monitor_id, fit.range.revision, fit.report);
                accepted.missed.push(fit.range);
            }
            Err(rejected) => {
                accepted.refused += 1;
                first.get_or_insert(rejected);
            }
        }
    }
    if let Some(rejected) = first {
        tracing::warn!(
            agent = source.agent_id, lane = ?sealed.lane, number = sealed.number,
            refused = accepted.refused, first = %rejected, "rows refused"
        );
    }
    let agent = (source.region_id, source.agent_id.as_str());
    votes::note_abilities(tx, source.organisation_id, agent, &abilities.shown).await?;
    assignments::note_refusals(tx, source.organisation_id, agent, &abilities.refusals).await?;
    Ok(accepted)
}

/// The confirmation checks that rows of this batch answer, if this agent was asked for them.
async fn ordered(
    tx: &mut Tx,
    sealed: &Sealed,
) -> Result<BTreeMap<Uuid, ConfirmationOrder>, StoreError> {
    let source = &sealed.source;
    let named = sealed.batch.rows.iter().filter(|row| !row.burst_id.is_empty());
    let ids: BTreeSet<Uuid> =
        named.filter_map(|row| Uuid::from_slice(&row.burst_id).ok()).collect();
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }
    let (organisation_id, region_id) = (source.organisation_id, source.region_id);
    let ids = ids.into_iter().collect();
    confirmations::ordered(tx, organisation_id, region_id, &source.agent_id, ids).await
}

fn monitor_ids(batch: &ResultBatch) -> Vec<Uuid> {
    let rows = batch.rows.iter().map(|row| &row.monitor_id);
    let missed = batch.missed.iter().map(|range| &range.monitor_id);
    let ids: BTreeSet<Uuid> =
        rows.chain(missed).filter_map(|id| Uuid::from_slice(id).ok()).collect();
    ids.into_iter().collect()
}

fn outcome(sealed: &Sealed, batch: &Batch) -> BatchOutcome {
    let count = |rows: i64| u32::try_from(rows).unwrap_or(u32::MAX);
    BatchOutcome {
        lane: sealed.lane,
        number: sealed.number,
        stored: count(batch.stored),
        duplicates: count(batch.duplicates),
        refused: count(batch.refused),
    }
}
