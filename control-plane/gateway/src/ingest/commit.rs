//! Uses sequence numbers to decide whether each batch is new, a duplicate or out of order.

use super::reports::GroupReports;
use super::sealed::Sealed;
use super::{Answer, BatchOutcome, IngestRefusal, write};
use crate::quarantine::quarantine;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::agents::{self, AgentState, Batch, LockedLane};
use hyperverge_control_store::{StoreError, Tx};
use hyperverge_protocol::wire::RefusalCode;
use std::collections::{BTreeMap, BTreeSet};

/// The outcome of a batch, which becomes final when the transaction commits.
#[derive(Debug)]
pub(super) enum Settled {
    Stored(BatchOutcome),
    /// The batch was already stored.
    Again(BatchOutcome),
    Refused(IngestRefusal),
}

impl Settled {
    /// Converts the outcome into the result returned to the sender.
    pub(super) fn answer(self) -> Answer {
        match self {
            Self::Stored(outcome) | Self::Again(outcome) => Ok(outcome),
            Self::Refused(refusal) => Err(refusal),
        }
    }
}

/// Stores the new batches in `group` and adds their results to `reports`.
///
/// Each pass stores the first remaining batch from every agent in bulk. The caller must commit even
/// if a batch is rejected, because a rejection may quarantine the agent.
pub(super) async fn batches(
    tx: &mut Tx,
    group: Vec<&Sealed>,
    reports: &mut GroupReports,
    now: Timestamp,
) -> Result<Vec<Settled>, StoreError> {
    let mut remaining: Vec<(usize, &Sealed)> = group.into_iter().enumerate().collect();
    let mut settled = BTreeMap::new();
    while !remaining.is_empty() {
        let mut agent_ids = BTreeSet::new();
        let pass: Vec<_>;
        (pass, remaining) =
            remaining.into_iter().partition(|(_, it)| agent_ids.insert(it.source.agent_id.clone()));

        let lanes = agents::lock_lanes(tx, Vec::from_iter(agent_ids)).await?;
        let (mut places, mut new) = (Vec::new(), Vec::new());
        for (place, sealed) in pass {
            let lane = lanes.get(&(sealed.source.agent_id.clone(), sealed.stored_lane()));
            if let Some(early) = settle_unless_next(tx, sealed, lane).await? {
                settled.insert(place, early);
            } else {
                places.push(place);
                new.push((sealed, lane.and_then(|lane| lane.content_version)));
            }
        }

        let stored = write::batches(tx, &new, reports, now).await?;
        for ((place, (sealed, _)), batch) in places.into_iter().zip(new).zip(stored) {
            settled.insert(place, Settled::Stored(outcome(sealed, &batch)));
        }
    }
    Ok(settled.into_values().collect())
}

/// Returns the outcome for a duplicate or rejected batch, or `None` if the batch is next in its
/// lane and should be stored.
async fn settle_unless_next(
    tx: &mut Tx,
    sealed: &Sealed,
    lane: Option<&LockedLane>,
) -> Result<Option<Settled>, StoreError> {
    let Some(lane) = lane.filter(|it| it.organisation_id == sealed.source.organisation_id) else {
        let refusal = IngestRefusal::new(RefusalCode::NotEnrolled, "this agent is not enrolled");
        return Ok(Some(Settled::Refused(refusal.fatal())));
    };
    if let Some(refusal) = barred(lane.state) {
        return Ok(Some(Settled::Refused(refusal)));
    }

    // Reject batches from a superseded session. The newer session has already been told the next
    // batch numbers, and an agent that lost its spool would use them for different batches.
    if lane.session_id != sealed.source.session_id {
        return Ok(Some(Settled::Refused(IngestRefusal::busy("the agent has a newer session"))));
    }

    let number = sealed.stored_number();
    if number < lane.next_number {
        return again(tx, sealed).await.map(Some);
    }
    Ok((number > lane.next_number).then(|| {
        let expected = lane.next_number.unsigned_abs();
        let rule = format!("number must be {expected}");
        let mut refusal = IngestRefusal::new(RefusalCode::WrongNumber, rule);
        refusal.0.expected_number = expected;
        Settled::Refused(refusal)
    }))
}

fn barred(state: AgentState) -> Option<IngestRefusal> {
    let (code, message) = match state {
        AgentState::Enrolled => return None,
        AgentState::Quarantined => (RefusalCode::Quarantined, "this agent is quarantined"),
        AgentState::Revoked => (RefusalCode::Revoked, "this agent is revoked"),
    };
    Some(IngestRefusal::new(code, message).fatal())
}

/// Handles a batch whose number is already stored, quarantining the agent if the content differs.
async fn again(tx: &mut Tx, sealed: &Sealed) -> Result<Settled, StoreError> {
    let (source, lane) = (&sealed.source, sealed.stored_lane());
    let (organisation_id, agent_id) = (source.organisation_id, source.agent_id.as_str());
    let number = sealed.stored_number();

    let known = agents::find_batch(tx, organisation_id, agent_id, lane, number).await?;
    match known {
        Some(batch) if batch.payload_hash != sealed.payload_hash => {
            let reason = format!("sent two different batches as number {number} of lane {lane}");
            quarantine(tx, organisation_id, agent_id, &reason).await?;
            let message = "another batch with this number is stored; this agent is quarantined";
            let refusal = IngestRefusal::new(RefusalCode::Quarantined, message);
            Ok(Settled::Refused(refusal.fatal()))
        }
        Some(batch) => Ok(Settled::Again(outcome(sealed, &batch))),
        // The batch predates the retained batch records, but its number shows that it was stored.
        None => Ok(Settled::Again(BatchOutcome {
            lane: sealed.lane,
            number: sealed.number,
            stored: 0,
            duplicates: u32::try_from(sealed.batch.rows.len()).unwrap_or(u32::MAX),
            refused: 0,
        })),
    }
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
