//! Selects the batches for the next commit: live results first, then part of the backlog.

use super::PendingBatch;
use crate::limits::{
    BACKLOG_ROWS_PER_COMMIT, FAILURE_ROW_WEIGHT, INGEST_QUEUE_CAPACITY, MAX_GROUP_BATCHES,
    MAX_GROUP_ROWS, MIN_GROUP_ROWS, SLOW_COMMIT_THRESHOLD,
};
use hyperverge_protocol::wire::{Lane, Outcome};
use std::collections::VecDeque;
use std::time::Duration;
use tokio::sync::mpsc;

/// Batches waiting to be committed, in separate FIFO queues for live and backlog results.
pub(super) struct LaneQueues {
    live: VecDeque<PendingBatch>,
    backlog: VecDeque<PendingBatch>,
    /// Maximum number of rows that the next commit takes from each queue, with failures weighted
    /// more heavily.
    max_weight: usize,
}

impl LaneQueues {
    pub(super) fn new() -> Self {
        Self { live: VecDeque::new(), backlog: VecDeque::new(), max_weight: MAX_GROUP_ROWS }
    }

    /// Adjusts the number of rows per commit based on how long the last commit took.
    ///
    /// Commits must stay short, because they hold locks that heartbeats and notifications need. The
    /// time is measured because the cost of a row varies: while monitors are recovering, successes
    /// cost as much as failures.
    pub(super) fn record_commit_duration(&mut self, elapsed: Duration) {
        let new_weight = if elapsed > SLOW_COMMIT_THRESHOLD {
            self.max_weight / 2
        } else {
            self.max_weight * 5 / 4
        };
        self.max_weight = new_weight.clamp(MIN_GROUP_ROWS, MAX_GROUP_ROWS);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.live.is_empty() && self.backlog.is_empty()
    }

    pub(super) fn push(&mut self, batch: PendingBatch) {
        match batch.verified_batch.lane {
            Lane::Backlog => self.backlog.push_back(batch),
            _ => self.live.push_back(batch),
        }
    }

    /// Receives batches from `queue` until it is empty or `INGEST_QUEUE_CAPACITY` batches are
    /// pending.
    pub(super) fn fill_from(&mut self, queue: &mut mpsc::Receiver<PendingBatch>) {
        while self.live.len() + self.backlog.len() < INGEST_QUEUE_CAPACITY {
            let Ok(batch) = queue.try_recv() else { return };
            self.push(batch);
        }
    }

    /// Removes and returns the next group to commit.
    ///
    /// Every group includes part of the backlog, so that the backlog drains under any load.
    pub(super) fn next_group(&mut self) -> Vec<PendingBatch> {
        let mut group = take_batches(&mut self.live, usize::MAX, self.max_weight);
        let live_rows = group.iter().map(|pending| pending.verified_batch.batch.rows.len()).sum();
        let backlog_rows = BACKLOG_ROWS_PER_COMMIT.max(live_rows);
        group.extend(take_batches(&mut self.backlog, backlog_rows, self.max_weight));
        group
    }
}

fn take_batches(
    queue: &mut VecDeque<PendingBatch>,
    max_rows: usize,
    max_weight: usize,
) -> Vec<PendingBatch> {
    let mut batches = Vec::new();
    let mut rows = 0;
    let mut weight = 0;
    while batches.len() < MAX_GROUP_BATCHES && rows < max_rows && weight < max_weight {
        let Some(pending_batch) = queue.pop_front() else { break };
        for row in &pending_batch.verified_batch.batch.rows {
            rows += 1;
            weight += if row.outcome() == Outcome::Ok { 1 } else { FAILURE_ROW_WEIGHT };
        }
        batches.push(pending_batch);
    }
    batches
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_commits_reduce_rows_per_transaction() {
        let mut lanes = LaneQueues::new();
        let weights = [1, 9, 9, 9, 1].map(|seconds| {
            lanes.record_commit_duration(Duration::from_secs(seconds));
            lanes.max_weight
        });
        assert_eq!(weights, [12_000, 6_000, 3_000, 3_000, 3_750]);
    }
}
