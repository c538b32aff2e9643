//! Stores an agent's results compactly enough to keep every check of a run in memory.

use hyperverge_protocol::wire::{MissedReason, Outcome, ResultBatch, ResultRow};
use std::collections::BTreeMap;

/// The fields of a check result that the benchmarks use.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CheckRow {
    pub(crate) monitor: u32,
    pub(crate) slot: i64,
    pub(crate) due_us: i64,
    pub(crate) started_us: i64,
    pub(crate) ended_us: i64,
    pub(crate) outcome: Outcome,
    pub(crate) resolve_us: u64,
    pub(crate) connect_us: u64,
    pub(crate) tls_us: u64,
    pub(crate) processing_us: u64,
    pub(crate) transfer_us: u64,
}

impl CheckRow {
    fn from_wire(row: &ResultRow) -> Self {
        let phases = row.phases.unwrap_or_default();
        Self {
            monitor: monitor_index(&row.monitor_id),
            slot: row.slot,
            due_us: row.due_us,
            started_us: row.started_us,
            ended_us: row.ended_us,
            outcome: row.outcome(),
            resolve_us: phases.resolve_us.unwrap_or_default(),
            connect_us: phases.connect_us.unwrap_or_default(),
            tls_us: phases.tls_us.unwrap_or_default(),
            processing_us: phases.processing_us.unwrap_or_default(),
            transfer_us: phases.transfer_us.unwrap_or_default(),
        }
    }

    pub(crate) fn start_delay_ms(&self) -> f64 {
        (self.started_us - self.due_us) as f64 / 1_000.0
    }

    pub(crate) fn duration_ms(&self) -> f64 {
        (self.ended_us - self.started_us) as f64 / 1_000.0
    }
}

/// An inclusive range of scheduled checks that the agent missed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Gap {
    pub(crate) monitor: u32,
    pub(crate) first_slot: i64,
    pub(crate) last_slot: i64,
    pub(crate) reason: MissedReason,
}

/// All results reported by one agent.
#[derive(Debug, Clone, Default)]
pub(crate) struct AgentResults {
    pub(crate) rows: Vec<CheckRow>,
    pub(crate) gaps: Vec<Gap>,
    /// The first error message reported for each failure reason.
    pub(crate) error_messages: BTreeMap<String, String>,
    pub(crate) batches: u64,
}

impl AgentResults {
    pub(crate) fn add_batch(&mut self, batch: &ResultBatch) {
        self.batches += 1;
        for row in &batch.rows {
            self.rows.push(CheckRow::from_wire(row));
            if row.outcome() != Outcome::Ok && !self.error_messages.contains_key(&row.reason) {
                self.error_messages.insert(row.reason.clone(), row.message.clone());
            }
        }
        self.gaps.extend(batch.missed.iter().map(|missed| Gap {
            monitor: monitor_index(&missed.monitor_id),
            first_slot: missed.first_slot,
            last_slot: missed.last_slot,
            reason: missed.reason(),
        }));
    }

    /// Counts the rows with each outcome.
    pub(crate) fn count_outcomes(rows: &[CheckRow]) -> BTreeMap<&'static str, usize> {
        let mut counts = BTreeMap::new();
        for row in rows {
            let label = match row.outcome {
                Outcome::Ok => "ok",
                Outcome::Degraded => "degraded",
                Outcome::Fail => "fail",
                Outcome::Policy => "policy",
                Outcome::Unsupported => "unsupported",
                Outcome::Unspecified => "unspecified",
            };
            *counts.entry(label).or_default() += 1;
        }
        counts
    }
}

/// Extracts the index that `monitors::Workload` encodes in a monitor ID.
fn monitor_index(id: &[u8]) -> u32 {
    id.last_chunk::<4>().map_or(u32::MAX, |last| u32::from_be_bytes(*last))
}

/// Returns the quantile of `values` at `fraction` (0 to 1), or NaN if there are no values.
pub(crate) fn quantile(values: impl IntoIterator<Item = f64>, fraction: f64) -> f64 {
    let mut values: Vec<f64> = values.into_iter().collect();
    values.sort_by(f64::total_cmp);
    let last_index = values.len().saturating_sub(1);
    let index = (fraction * last_index as f64).round() as usize;
    values.get(index).copied().unwrap_or(f64::NAN)
}
