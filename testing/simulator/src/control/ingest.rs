//! Stores each batch exactly once, and applies its effects in the same transaction. Mirrors
//! `control-plane/gateway/src/ingest/`.

use super::confirmations;
use super::database::{BatchRow, Database};
use super::note::{ControlEvent, StoredResult};
use super::reports::PendingReports;
use crate::world::topology::{AgentIndex, MonitorIndex, RegionIndex, Topology};
use hyperverge_agent_core::Lane;
use hyperverge_control_core::correlation::{LatestCheck, SlotReport, can_check_target};
use hyperverge_control_core::evaluation::OutdatedHistory;
use hyperverge_control_core::ids::{BootId, MonitorId};
use hyperverge_control_core::overload::is_late;
use hyperverge_control_core::results::{
    AcceptedRow, AssignedSlots, MAX_CLOCK_SKEW, NewResult, RowValidator,
};
use hyperverge_control_core::time::{Micros, Timestamp};
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::wire::{BatchAcknowledged, Refusal, RefusalCode, ResultBatch};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A received batch that is waiting to be stored.
#[derive(Debug, Clone)]
pub struct PendingBatch {
    pub agent: AgentIndex,
    /// The connection on which to send the response.
    pub connection: u64,
    pub batch: Arc<ResultBatch>,
}

/// The response to the agent that sent a batch.
#[derive(Debug, Clone)]
pub enum BatchResponse {
    Acknowledged(BatchAcknowledged),
    Rejected(Refusal),
}

/// Stores a group of batches and returns their responses in the same order.
pub fn store_batches(
    db: &mut Database,
    topology: &Topology,
    group: &[PendingBatch],
    reports: &mut PendingReports,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> Vec<BatchResponse> {
    group.iter().map(|pending| store_batch(db, topology, pending, reports, events, now)).collect()
}

/// Returns whether the batch came from the live or the backlog queue. The queue and batch number
/// aren't validated, because simulated agents never forge them.
fn batch_lane(batch: &ResultBatch) -> Lane {
    Lane::from_wire(batch.lane).unwrap_or(Lane::Live)
}

fn store_batch(
    db: &mut Database,
    topology: &Topology,
    pending: &PendingBatch,
    reports: &mut PendingReports,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> BatchResponse {
    let agent = pending.agent;
    let batch = &pending.batch;
    let lane = batch_lane(batch);
    let expected_number = db.lanes.lock(&(agent, lane)).copied().unwrap_or(1);
    let acknowledge = |row: BatchRow| {
        BatchResponse::Acknowledged(BatchAcknowledged {
            lane: batch.lane,
            number: batch.number,
            stored: row.stored,
            duplicates: row.duplicates,
            refused: row.rejected,
        })
    };

    if batch.number < expected_number {
        let stored_counts = db.batches.get(&(agent, lane, batch.number)).copied();
        let rows = u32::try_from(batch.rows.len()).unwrap_or(u32::MAX);
        return acknowledge(
            stored_counts.unwrap_or(BatchRow { duplicates: rows, ..BatchRow::default() }),
        );
    }
    if batch.number > expected_number {
        return BatchResponse::Rejected(Refusal {
            code: RefusalCode::WrongNumber.into(),
            lane: batch.lane,
            number: batch.number,
            expected_number,
            ..Refusal::default()
        });
    }

    let row = store_rows(db, topology, pending, reports, events, now);
    // A rejected row leaves a gap, so its batch must not advance the completeness watermark.
    let watermark = batch.complete_through_ms.filter(|_| !batch.undated && row.rejected == 0);
    if let Some(watermark) = watermark.filter(|_| uses_current_assignment_set(db, agent, batch)) {
        advance_watermark(db, agent, Timestamp::from_millis(watermark), now + MAX_CLOCK_SKEW);
    }

    db.batches.put((agent, lane, batch.number), row);
    db.lanes.put((agent, lane), expected_number + 1);
    if lane == Lane::Backlog {
        db.backlog_received_at.put(agent, now);
    }
    let BatchRow { rejected, outdated, .. } = row;
    events.push(ControlEvent::BatchCommitted {
        agent,
        lane,
        number: batch.number,
        rejected,
        outdated,
    });
    acknowledge(row)
}

/// Returns `true` if the batch was produced under the agent's current assignments.
///
/// Only such a batch may advance the time up to which the agent's results count as complete.
/// Otherwise, newly assigned monitors would appear healthy before they had been checked.
fn uses_current_assignment_set(db: &Database, agent: AgentIndex, batch: &ResultBatch) -> bool {
    let current_version = db.assignment_sets.get(&agent).map(|set| set.content_version);
    current_version.is_none_or(|current| batch.set_version.cast_signed() >= current)
}

/// Advances the time up to which the agent has reported all results, capped at `max_watermark`.
///
/// A stored value beyond `max_watermark` is overwritten, because the clock must have been set back
/// since it was written.
fn advance_watermark(
    db: &mut Database,
    agent: AgentIndex,
    watermark: Timestamp,
    max_watermark: Timestamp,
) {
    let watermark = watermark.min(max_watermark);
    if db
        .complete_through
        .get(&agent)
        .is_none_or(|stored| *stored < watermark || *stored > max_watermark)
    {
        db.complete_through.put(agent, watermark);
    }
}

fn store_rows(
    db: &mut Database,
    topology: &Topology,
    pending: &PendingBatch,
    reports: &mut PendingReports,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> BatchRow {
    let agent = pending.agent;
    let batch = &pending.batch;
    let region = topology.agents[agent].region;
    let validator = build_validator(db, topology, agent, batch, now);
    let monitor_index = |id: &MonitorId| topology.monitor_by_id.get(id).copied();

    let mut counts = BatchRow::default();
    let mut accepted_rows = Vec::with_capacity(batch.rows.len());
    for row in &batch.rows {
        let validated = validator
            .validate_row(row)
            .ok()
            .and_then(|valid| Some((monitor_index(&valid.row.monitor_id)?, valid)));
        let Some((monitor, AcceptedRow { row, outcome, report })) = validated else {
            counts.count_rejected(topology, &row.monitor_id, row.revision);
            continue;
        };
        record_first_check(db, (monitor, region), report.as_ref());
        mark_if_late(db, monitor, report.as_ref(), row.ended.to_millis(), now);
        accepted_rows.push((
            to_stored_result(monitor, agent, region, &row, outcome, !batch.undated),
            report.clone(),
        ));
        let report = report.filter(|report| !report.is_too_old(now));
        reports.add(monitor, region, db.check_revision(monitor, row.revision), agent, report);
    }

    for missed in &batch.missed {
        let validated = validator.validate_missed(missed).ok();
        match validated.and_then(|valid| Some((monitor_index(&valid.range.monitor_id)?, valid))) {
            Some((monitor, valid)) => {
                reports.add(
                    monitor,
                    region,
                    db.check_revision(monitor, valid.range.revision),
                    agent,
                    valid.report,
                );
            }
            None => counts.count_rejected(topology, &missed.monitor_id, missed.revision),
        }
    }

    // Load the previous checks now, before the new rows replace them as the latest.
    reports.load_previous_checks(db, region);
    for ((mut result, confirmation), report) in accepted_rows {
        let index = result.confirmation.map_or(0, |(_, index)| index);
        let key = (result.monitor, region, result.revision, result.slot, confirmation, index);
        if db.results.put_if_absent(key, report) {
            confirmations::record_result(db, &result);
            counts.stored += 1;
            result.is_late = !update_latest_check(db, &result, batch.undated);
            events.push(ControlEvent::ResultStored(result));
        } else {
            counts.duplicates += 1;
        }
    }
    counts
}

fn mark_if_late(
    db: &mut Database,
    monitor: MonitorIndex,
    report: Option<&SlotReport>,
    ended_at: Timestamp,
    now: Timestamp,
) {
    if let Some(SlotReport::Check(check)) = report
        && is_late(ended_at, now)
    {
        let outdated = OutdatedHistory { from: check.started_at, is_late: true };
        super::marks::mark_outdated(db, monitor, outdated, None, now);
    }
}

impl BatchRow {
    fn count_rejected(&mut self, topology: &Topology, monitor_id: &[u8], revision: u64) {
        let monitor =
            MonitorId::from_slice(monitor_id).ok().and_then(|id| topology.monitor_by_id.get(&id));
        let latest_revision =
            monitor.map(|monitor| topology.monitors[*monitor].revision.unsigned_abs());
        self.rejected += 1;
        self.outdated += u32::from(latest_revision.is_some_and(|latest| revision < latest));
    }
}

/// Records when a region was first able to check the target. From then on, the region counts when
/// deciding whether the monitor is down. Mirrors `control-plane/gateway/src/ingest/abilities.rs`.
fn record_first_check(
    db: &mut Database,
    key: (MonitorIndex, RegionIndex),
    report: Option<&SlotReport>,
) {
    if let Some(SlotReport::Check(check)) = report
        && db.first_check_at.get(&key).is_none_or(|first| check.started_at < *first)
        && can_check_target(check.outcome, check.reason.as_deref()) == Some(true)
    {
        db.first_check_at.put(key, check.started_at);
    }
}

/// Builds a validator from the agent's assignments for the monitors in `batch`.
fn build_validator(
    db: &Database,
    topology: &Topology,
    agent: AgentIndex,
    batch: &ResultBatch,
    now: Timestamp,
) -> RowValidator {
    let rows = batch.rows.iter().map(|row| &row.monitor_id);
    let monitor_ids = rows.chain(batch.missed.iter().map(|missed| &missed.monitor_id));
    let monitors: BTreeSet<MonitorIndex> = monitor_ids
        .filter_map(|id| topology.monitor_by_id.get(&MonitorId::from_slice(id).ok()?).copied())
        .collect();
    let assigned_slots = monitors.into_iter().flat_map(|monitor| {
        let rows = db.assignment_history.get(&(agent, monitor)).into_iter().flatten();
        rows.map(move |row| AssignedSlots {
            monitor_id: topology.monitors[monitor].id,
            revision: row.revision,
            slots: row.slots,
            first_slot: row.first_slot,
            last_slot: row.last_slot,
        })
    });

    let boot = BootId::from_slice(&batch.boot_id).unwrap_or_default();
    let boot = batch.undated.then_some(boot);
    RowValidator::new(
        assigned_slots,
        confirmations::requests_for_batch(db, topology, agent, batch),
        boot,
        now,
    )
}

/// Converts an accepted row to a `StoredResult`. Also returns the confirmation or boot ID that
/// forms part of its key.
fn to_stored_result(
    monitor: MonitorIndex,
    agent: AgentIndex,
    region: RegionIndex,
    row: &NewResult,
    outcome: Outcome,
    has_timestamp: bool,
) -> (StoredResult, u128) {
    let index = u32::try_from(row.confirmation_index).unwrap_or(0);
    let result = StoredResult {
        monitor,
        region,
        agent,
        revision: row.revision,
        slot: row.slot,
        confirmation: (index > 0).then(|| (row.confirmation_id.as_u128(), index)),
        started_at: row.started.div_euclid(Micros::from_millis(1)),
        ended_at: row.ended.div_euclid(Micros::from_millis(1)),
        outcome,
        reason: row.reason.clone().unwrap_or_default(),
        has_timestamp,
        is_late: false,
    };
    (result, row.confirmation_id.as_u128())
}

/// Updates the latest check for the result's monitor and region. Returns `true` if the result is
/// newer than all stored results.
fn update_latest_check(db: &mut Database, result: &StoredResult, lacks_timestamp: bool) -> bool {
    let key = (result.monitor, result.region);
    let check_revision = db.check_revision(result.monitor, result.revision);
    let previous = db.latest_checks.get(&key).filter(|(revision, _)| *revision == check_revision);
    let previous = previous.map(|(_, latest)| *latest);
    let is_newer = previous
        .is_none_or(|previous| previous.started_at < Timestamp::from_millis(result.started_at));
    if lacks_timestamp {
        return is_newer;
    }

    // A confirmation check doesn't advance the schedule position, because the regular check for the
    // same interval may still arrive.
    let filled_slot = if result.confirmation.is_some() { result.slot - 1 } else { result.slot };
    let slot = previous.map_or(filled_slot, |previous| match result.confirmation {
        Some(_) => previous.slot,
        None => previous.slot.max(filled_slot),
    });
    let started_at = Timestamp::from_millis(result.started_at);
    let started_at = previous.map_or(started_at, |previous| previous.started_at.max(started_at));
    db.latest_checks.put(key, (check_revision, LatestCheck { slot, started_at }));
    is_newer
}
