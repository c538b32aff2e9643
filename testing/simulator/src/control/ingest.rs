//! Stores each batch exactly once, and applies its effects in the same transaction. Mirrors
//! `control-plane/gateway/src/ingest/`.

use super::confirmations;
use super::database::{BatchRow, Database};
use super::note::{Note, StoredResult};
use super::reports::GroupReports;
use crate::world::cast::{AgentIndex, Cast, MonitorIndex, RegionIndex};
use hyperverge_agent_core::Lane;
use hyperverge_control_core::correlation::{LatestCheck, SlotReport, can_check_target};
use hyperverge_control_core::ids::{BootId, MonitorId};
use hyperverge_control_core::results::{
    AcceptedRow, AssignedSlots, NewResult, RowValidator, MAX_CLOCK_SKEW,
};
use hyperverge_control_core::time::{Micros, Timestamp};
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::wire::{BatchAcknowledged, Refusal, RefusalCode, ResultBatch};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A received batch that is waiting to be stored.
#[derive(Debug, Clone)]
pub struct Waiting {
    pub agent: AgentIndex,
    /// The connection on which to send the response.
    pub connection: u64,
    pub batch: Arc<ResultBatch>,
}

/// The response to the agent that sent a batch.
#[derive(Debug, Clone)]
pub enum Answer {
    Acknowledged(BatchAcknowledged),
    Refused(Refusal),
}

/// Stores a group of batches and returns their responses in the same order.
pub fn store(
    db: &mut Database,
    cast: &Cast,
    group: &[Waiting],
    reports: &mut GroupReports,
    notes: &mut Vec<Note>,
    now: Timestamp,
) -> Vec<Answer> {
    group.iter().map(|waiting| one(db, cast, waiting, reports, notes, now)).collect()
}

/// Returns the batch's lane. Lanes and batch numbers are trusted, because simulated agents never
/// forge them.
fn lane_of(batch: &ResultBatch) -> Lane {
    Lane::from_wire(batch.lane).unwrap_or(Lane::Live)
}

fn one(
    db: &mut Database,
    cast: &Cast,
    waiting: &Waiting,
    reports: &mut GroupReports,
    notes: &mut Vec<Note>,
    now: Timestamp,
) -> Answer {
    let (agent, batch) = (waiting.agent, &waiting.batch);
    let lane = lane_of(batch);
    let expected = db.lanes.lock(&(agent, lane)).copied().unwrap_or(1);
    let acknowledge = |row: BatchRow| {
        Answer::Acknowledged(BatchAcknowledged {
            lane: batch.lane,
            number: batch.number,
            stored: row.stored,
            duplicates: row.duplicates,
            refused: row.refused,
        })
    };

    if batch.number < expected {
        let known = db.batches.get(&(agent, lane, batch.number)).copied();
        let rows = u32::try_from(batch.rows.len()).unwrap_or(u32::MAX);
        return acknowledge(known.unwrap_or(BatchRow { duplicates: rows, ..BatchRow::default() }));
    }
    if batch.number > expected {
        return Answer::Refused(Refusal {
            code: RefusalCode::WrongNumber.into(),
            lane: batch.lane,
            number: batch.number,
            expected_number: expected,
            ..Refusal::default()
        });
    }

    let row = rows(db, cast, waiting, reports, notes, now);
    // A rejected row leaves a gap, so its batch must not advance the completeness watermark.
    let through = batch.complete_through_ms.filter(|_| !batch.undated && row.refused == 0);
    if let Some(through) = through.filter(|_| is_of_present_set(db, agent, batch)) {
        raise_complete_through(db, agent, Timestamp::from_millis(through), now + MAX_CLOCK_SKEW);
    }

    db.batches.put((agent, lane, batch.number), row);
    db.lanes.put((agent, lane), expected + 1);
    let BatchRow { refused, outdated, .. } = row;
    notes.push(Note::Batch { agent, lane, number: batch.number, refused, outdated });
    acknowledge(row)
}

/// Returns `true` if the batch was produced under the agent's current assignment set.
///
/// A watermark from an older set would imply success for monitors that haven't been checked yet.
fn is_of_present_set(db: &Database, agent: AgentIndex, batch: &ResultBatch) -> bool {
    let present = db.sets.get(&agent).map(|set| set.content_version);
    present.is_none_or(|present| batch.set_version.cast_signed() >= present)
}

/// Advances the agent's completeness watermark, up to `latest`.
///
/// A stored watermark beyond `latest` is overwritten, because the clock must have been set back
/// since it was written.
fn raise_complete_through(
    db: &mut Database,
    agent: AgentIndex,
    through: Timestamp,
    latest: Timestamp,
) {
    let through = through.min(latest);
    if db.complete.get(&agent).is_none_or(|known| *known < through || *known > latest) {
        db.complete.put(agent, through);
    }
}

fn rows(
    db: &mut Database,
    cast: &Cast,
    waiting: &Waiting,
    reports: &mut GroupReports,
    notes: &mut Vec<Note>,
    now: Timestamp,
) -> BatchRow {
    let (agent, batch) = (waiting.agent, &waiting.batch);
    let region = cast.agents[agent].region;
    let validator = validator(db, cast, agent, batch, now);
    let monitor_of = |id: &MonitorId| cast.monitor_by_id.get(id).copied();

    let mut count = BatchRow::default();
    let mut accepted = Vec::with_capacity(batch.rows.len());
    for row in &batch.rows {
        let found =
            validator.validate_row(row).ok().and_then(|it| Some((monitor_of(&it.row.monitor_id)?, it)));
        let Some((monitor, AcceptedRow { row, outcome, report })) = found else {
            count.refuse(cast, &row.monitor_id, row.revision);
            continue;
        };
        note_ability(db, (monitor, region), report.as_ref());
        accepted
            .push((seen(monitor, agent, region, &row, outcome, !batch.undated), report.clone()));
        reports.add((monitor, region, row.revision), agent, report);
    }

    for missed in &batch.missed {
        let found = validator.validate_missed(missed).ok();
        match found.and_then(|it| Some((monitor_of(&it.range.monitor_id)?, it))) {
            Some((monitor, it)) => {
                reports.add((monitor, region, it.range.revision), agent, it.report);
            }
            None => count.refuse(cast, &missed.monitor_id, missed.revision),
        }
    }

    // Load the previous checks now, before the new rows replace them as the latest.
    reports.read_newest(db, region);
    for ((mut seen, confirmation), report) in accepted {
        let index = seen.confirmation.map_or(0, |(_, index)| index);
        let key = (seen.monitor, region, seen.revision, seen.slot, confirmation, index);
        if db.results.put_new(key, report) {
            confirmations::answer(db, &seen);
            count.stored += 1;
            seen.late = !note_newest(db, &seen, batch.undated);
            notes.push(Note::Stored(seen));
        } else {
            count.duplicates += 1;
        }
    }
    count
}

impl BatchRow {
    fn refuse(&mut self, cast: &Cast, monitor_id: &[u8], revision: u64) {
        let monitor =
            MonitorId::from_slice(monitor_id).ok().and_then(|id| cast.monitor_by_id.get(&id));
        let newest = monitor.map(|monitor| cast.monitors[*monitor].revision.unsigned_abs());
        self.refused += 1;
        self.outdated += u32::from(newest.is_some_and(|newest| revision < newest));
    }
}

/// Records the first check that qualifies a region to vote. Mirrors
/// `control-plane/gateway/src/ingest/abilities.rs`.
fn note_ability(
    db: &mut Database,
    place: (MonitorIndex, RegionIndex),
    report: Option<&SlotReport>,
) {
    if let Some(SlotReport::Check(check)) = report
        && db.able.get(&place).is_none_or(|first| check.started_at < *first)
        && can_check_target(check.outcome, check.reason.as_deref()) == Some(true)
    {
        db.able.put(place, check.started_at);
    }
}

/// Builds a validator from the agent's assignments for the monitors in `batch`.
fn validator(
    db: &Database,
    cast: &Cast,
    agent: AgentIndex,
    batch: &ResultBatch,
    now: Timestamp,
) -> RowValidator {
    let rows = batch.rows.iter().map(|row| &row.monitor_id);
    let named = rows.chain(batch.missed.iter().map(|missed| &missed.monitor_id));
    let monitors: BTreeSet<MonitorIndex> = named
        .filter_map(|id| cast.monitor_by_id.get(&MonitorId::from_slice(id).ok()?).copied())
        .collect();
    let assigned = monitors.into_iter().flat_map(|monitor| {
        let rows = db.asked.get(&(agent, monitor)).into_iter().flatten();
        rows.map(move |row| AssignedSlots {
            monitor_id: cast.monitors[monitor].id,
            revision: row.revision,
            slots: row.slots,
            first_slot: row.first_slot,
            last_slot: row.last_slot,
        })
    });

    let boot = BootId::from_slice(&batch.boot_id).unwrap_or_default();
    let boot = batch.undated.then_some(boot);
    RowValidator::new(assigned, confirmations::orders(db, cast, agent, batch), boot, now)
}

/// Converts an accepted row to a `StoredResult`. Also returns the confirmation or boot ID that
/// forms part of its key.
fn seen(
    monitor: MonitorIndex,
    agent: AgentIndex,
    region: RegionIndex,
    row: &NewResult,
    outcome: Outcome,
    dated: bool,
) -> (StoredResult, u128) {
    let index = u32::try_from(row.confirmation_index).unwrap_or(0);
    let seen = StoredResult {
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
        dated,
        late: false,
    };
    (seen, row.confirmation_id.as_u128())
}

/// Updates the latest check for the result's monitor and region. Returns `true` if the result is
/// newer than all stored results.
fn note_newest(db: &mut Database, seen: &StoredResult, undated: bool) -> bool {
    let place = (seen.monitor, seen.region);
    let known = db.newest.get(&place).filter(|(revision, _)| *revision == seen.revision);
    let known = known.map(|(_, newest)| *newest);
    let newer =
        known.is_none_or(|known| known.started_at < Timestamp::from_millis(seen.started_at));
    if undated {
        return newer;
    }

    // A confirmation check doesn't fill its slot, because the scheduled check for that slot may
    // still arrive.
    let own = if seen.confirmation.is_some() { seen.slot - 1 } else { seen.slot };
    let slot = known.map_or(own, |known| match seen.confirmation {
        Some(_) => known.slot,
        None => known.slot.max(own),
    });
    let started_at = Timestamp::from_millis(seen.started_at);
    let started_at = known.map_or(started_at, |known| known.started_at.max(started_at));
    db.newest.put(place, (seen.revision, LatestCheck { slot, started_at }));
    newer
}
