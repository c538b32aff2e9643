//! Packed storage for all checks in a series that were due on one UTC day.

use super::columns::{Column, Unreadable};
use super::facts::{Fact, Facts};
use super::{Step, StoredCheck};
use crate::history::Through;
use crate::ids::MonitorId;
use crate::results::NewResult;
use crate::time::{Micros, TimeDelta, Timestamp, TimestampMicros};
use hyperverge_protocol::wire::Outcome;
use prost::Message;

/// Number of checks after a failure that keep their exact arrival time, because they may resolve an
/// incident.
const EXACT_AFTER_FAILURE: usize = 16;
/// Resolution of rounded arrival times, in milliseconds.
const ARRIVAL_MS: i64 = 100;
/// Resolution of an agent's rounded reporting lag, in milliseconds.
const BEHIND_MS: i64 = 1_000;
/// Maximum time by which an agent can appear to be ahead of the control plane, in milliseconds.
const AHEAD_MS: i64 = 10_000;
const COLUMNS: usize = 17;

/// One UTC day of checks for a monitor in one region.
#[derive(Debug, Clone, Default)]
pub struct Day {
    facts: Facts,
    checks: Vec<PackedCheck>,
}

/// The compact form of a check within a [`DaySegment`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PackedCheck {
    pub due_us: TimestampMicros,
    pub revision: i64,
    pub burst_index: i64,
    pub slot: i64,
    /// Time between the check's due time and its start.
    pub late_ms: TimeDelta,
    pub total: Step,
    /// Duration of each phase, in the field order of `Phases`.
    pub phases: [Step; 5],
    pub body_bytes: i64,
    /// Time between the check's due time and its result being stored.
    arrived_ms: TimeDelta,
    /// The agent's reporting lag, as encoded by [`encode_lag`].
    behind: i64,
    fact: u32,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Packed {
    #[prost(uint32, tag = "1")]
    pub(super) rows: u32,
    #[prost(message, repeated, tag = "2")]
    pub(super) columns: Vec<Column>,
    #[prost(bytes = "vec", tag = "3")]
    pub(super) facts: Vec<u8>,
}

impl PackedCheck {
    fn key(&self) -> (TimestampMicros, i64, i64) {
        (self.due_us, self.revision, self.burst_index)
    }

    fn received_at(&self) -> Timestamp {
        self.due_us.floor_millis() + self.arrived_ms
    }

    /// Returns the check's [`duration_us`](crate::latency::duration_us). The value is rounded
    /// twice, so it is accurate to within 2%.
    pub fn duration(&self) -> Step {
        if self.phases == [Step::NONE; 5] { self.total } else { self.expected() }
    }

    /// Returns the sum of the phase durations.
    fn expected(&self) -> Step {
        Step::of(Some(self.phases.iter().filter_map(|phase| phase.us()).sum()))
    }
}

/// Encodes how far an agent's reporting lagged when a check arrived.
///
/// 0 means that the agent didn't report its progress, and 1 that the information was deleted. Any
/// other value is 2 + [`MAX_CLOCK_LEAD_MS`] + the lag in milliseconds.
fn behind(received_at: Timestamp, through: Through) -> i64 {
    match through {
        Through::Unsaid => 0,
        Through::Forgotten => 1,
        Through::Said(through) => 2 + ((received_at - through).as_millis() + AHEAD_MS).max(0),
    }
}

impl Day {
    /// Adds checks to the segment. If a key is duplicated, the existing check is kept.
    pub fn add(&mut self, checks: impl IntoIterator<Item = StoredCheck>) {
        for check in checks {
            let StoredCheck { agent_id, received_at, through, row } = check;
            self.checks.push(PackedCheck {
                due_us: row.due_us,
                revision: row.revision,
                burst_index: row.burst_index,
                slot: row.slot,
                late_ms: (row.started_us - row.due_us).floor_millis(),
                total: Step::of(Some(row.ended_us - row.started_us)),
                phases: row.phases_us().map(Step::of),
                body_bytes: row.body_bytes,
                arrived_ms: received_at - row.due_us.floor_millis(),
                behind: behind(received_at, through),
                fact: self.facts.place(Fact::of(agent_id, row)),
            });
        }

        // The sort is stable, so deduplication keeps the check that was added first.
        self.checks.sort_by_key(PackedCheck::key);
        self.checks.dedup_by_key(|check| check.key());
        self.thin_out();
    }

    /// Drops the response data from each check that has the same result as both of its neighbours.
    fn thin_out(&mut self) {
        for place in 1..self.checks.len().saturating_sub(1) {
            let [before, at, after] =
                [place - 1, place, place + 1].map(|place| self.facts.get(self.checks[place].fact));
            if let Some(bare) = at.without_answer()
                && at.says_the_same(before)
                && at.says_the_same(after)
            {
                self.checks[place].fact = self.facts.place(bare);
            }
        }
    }

    /// Replaces each message and body sample for which the callback returns a new value. Returns
    /// `true` if anything was replaced.
    pub fn change_texts(
        &mut self,
        message: impl Fn(&str) -> Option<String>,
        sample: impl Fn(&[u8]) -> Option<Vec<u8>>,
    ) -> bool {
        self.facts.change_texts(message, sample)
    }

    /// Returns all checks, sorted by due time.
    pub fn checks(&self) -> &[PackedCheck] {
        &self.checks
    }

    /// Returns the numeric protobuf `Outcome` of a check in this segment.
    pub fn outcome(&self, check: &PackedCheck) -> i64 {
        self.facts.get(check.fact).outcome
    }

    /// Expands a check in this segment into a full [`StoredCheck`].
    pub fn stored(&self, check: &PackedCheck, monitor_id: MonitorId) -> StoredCheck {
        let fact = self.facts.get(check.fact);
        let started_us = check.due_us + check.late_ms.to_micros();
        let [resolve_us, connect_us, tls_us, processing_us, transfer_us] =
            check.phases.map(Step::us);
        let received_at = check.received_at();

        StoredCheck {
            agent_id: fact.agent_id.clone(),
            received_at,
            through: match check.behind {
                0 => Through::Unsaid,
                1 => Through::Forgotten,
                behind => {
                    Through::Said(received_at - TimeDelta::from_millis(behind - 2 - AHEAD_MS))
                }
            },
            row: NewResult {
                monitor_id,
                revision: check.revision,
                slot: check.slot,
                burst_index: check.burst_index,
                due_us: check.due_us,
                started_us,
                ended_us: started_us + check.total.us().unwrap_or(Micros::ZERO),
                resolve_us,
                connect_us,
                tls_us,
                processing_us,
                transfer_us,
                body_bytes: check.body_bytes,
                ..fact.row()
            },
        }
    }

    /// Encodes the segment for storage.
    pub fn pack(&self) -> Vec<u8> {
        let mut columns: [Vec<i64>; COLUMNS] = Default::default();
        let (mut places, mut used) = (vec![None; self.facts.len()], Vec::new());
        let mut since_failure = EXACT_AFTER_FAILURE;

        for check in &self.checks {
            let is_plain =
                self.outcome(check) == i64::from(Outcome::Ok as i32) && check.burst_index == 0;
            since_failure = if is_plain { since_failure + 1 } else { 0 };
            let is_exact = since_failure <= EXACT_AFTER_FAILURE;
            let fact = *places[check.fact as usize].get_or_insert_with(|| {
                used.push(check.fact);
                used.len() as i64 - 1
            });
            let row = numbers(check, is_exact, fact);
            columns.iter_mut().zip(row).for_each(|(column, number)| column.push(number));
        }

        let packed = Packed {
            rows: self.checks.len() as u32,
            columns: columns.iter().map(|column| Column::pack(column)).collect(),
            facts: self.facts.pack(&used),
        };
        packed.encode_to_vec()
    }

    /// Decodes a segment encoded by [`Self::pack`].
    pub fn unpack(body: &[u8]) -> Result<Self, Unreadable> {
        let packed = Packed::decode(body).map_err(Unreadable::because)?;
        let (rows, facts) = (packed.rows as usize, Facts::unpack(&packed.facts)?);
        let columns: Result<Vec<_>, _> =
            packed.columns.iter().map(|column| column.unpack(rows)).collect();
        let columns = columns?;
        if columns.len() < COLUMNS {
            return Err(Unreadable(format!("it has {} columns", columns.len())));
        }

        let checks = (0..rows).map(|row| check(std::array::from_fn(|column| columns[column][row])));
        let checks: Vec<_> = checks.collect();
        match checks.iter().all(|check| (check.fact as usize) < facts.len()) {
            true => Ok(Self { facts, checks }),
            false => Err(Unreadable("a check has no facts".to_owned())),
        }
    }
}

/// Converts a check to one value per column. The layout must match [`decode_row`] and `timings.rs`.
fn numbers(check: &PackedCheck, is_exact: bool, fact: i64) -> [i64; COLUMNS] {
    let arrived = check.arrived_ms.as_millis().div_euclid(ARRIVAL_MS);
    let mut arrived_rest = check.arrived_ms.as_millis().rem_euclid(ARRIVAL_MS);
    let (mut behind, mut behind_rest) = match check.behind {
        word @ ..2 => (word, 0),
        ms => (2 + (ms - 2) / BEHIND_MS, (ms - 2) % BEHIND_MS),
    };
    if !is_exact {
        // Round the arrival time down and the agent's lag up, so that a check never appears to have
        // arrived later than it did.
        behind += i64::from(behind_rest > 0);
        (arrived_rest, behind_rest) = (0, 0);
    }

    let total = i64::from(check.total.0) - i64::from(check.expected().0);
    let [resolve, connect, tls, processing, transfer] =
        check.phases.map(|phase| i64::from(phase.0));
    [
        check.due_us.as_micros(),
        check.revision,
        check.burst_index,
        check.slot,
        check.late_ms.as_millis(),
        total,
        resolve,
        connect,
        tls,
        processing,
        transfer,
        check.body_bytes,
        arrived,
        arrived_rest,
        behind,
        behind_rest,
        fact,
    ]
}

fn check(numbers: [i64; COLUMNS]) -> PackedCheck {
    let [
        due_us,
        revision,
        burst_index,
        slot,
        late_ms,
        total,
        resolve,
        connect,
        tls,
        processing,
        transfer,
        body_bytes,
        arrived,
        arrived_rest,
        behind,
        behind_rest,
        fact,
    ] = numbers;

    let step = |number: i64| Step(u16::try_from(number).unwrap_or(0));
    let mut check = PackedCheck {
        due_us: TimestampMicros::from_micros(due_us),
        revision,
        burst_index,
        slot,
        late_ms: TimeDelta::from_millis(late_ms),
        total: Step::NONE,
        phases: [resolve, connect, tls, processing, transfer].map(step),
        body_bytes,
        arrived_ms: TimeDelta::from_millis(arrived * ARRIVAL_MS + arrived_rest),
        behind: if behind < 2 { behind } else { 2 + (behind - 2) * BEHIND_MS + behind_rest },
        fact: u32::try_from(fact).unwrap_or(u32::MAX),
    };
    check.total = step(total + i64::from(check.expected().0));
    check
}
