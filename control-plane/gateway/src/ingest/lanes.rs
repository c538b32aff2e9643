//! Selects the batches for the next commit: live results first, then part of the backlog.

use super::PendingBatch;
use crate::limits::{
    BACKLOG_ROWS_PER_COMMIT, FAILURE_ROW_WEIGHT, INGEST_QUEUE_CAPACITY, MAX_GROUP_BATCHES,
    MAX_GROUP_ROWS,
};
use hyperverge_protocol::wire::{Lane, Outcome};
use std::collections::VecDeque;
use tokio::sync::mpsc;

/// Batches waiting to be committed, in separate FIFO queues for live and backlog results.
#[derive(Default)]
pub(super) struct LaneQueues {
    live: VecDeque<PendingBatch>,
    backlog: VecDeque<PendingBatch>,
}

impl LaneQueues {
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

    /// Returns `true` if the batches contain nothing but current, successful scheduled checks.
    pub(super) fn is_routine(&self) -> bool {
        self.backlog.is_empty()
            && self.live.iter().all(|pending| {
                let batch = &pending.verified_batch.batch;
                batch.missed.is_empty()
                    && batch
                        .rows
                        .iter()
                        .all(|row| row.outcome() == Outcome::Ok && row.burst_id.is_empty())
            })
    }

    /// Receives batches from `queue` until one of them isn't routine, or a group is full.
    pub(super) async fn collect_routine_batches(
        &mut self,
        queue: &mut mpsc::Receiver<PendingBatch>,
    ) {
        while self.is_routine() && self.live.len() < MAX_GROUP_BATCHES {
            let Some(batch) = queue.recv().await else { return };
            self.push(batch);
        }
    }

    /// Removes and returns the next group to commit.
    ///
    /// Every group includes part of the backlog, so that the backlog drains under any load.
    pub(super) fn next_group(&mut self) -> Vec<PendingBatch> {
        let mut group = take_batches(&mut self.live, usize::MAX);
        let live_rows = group.iter().map(|pending| pending.verified_batch.batch.rows.len()).sum();
        let backlog_rows = BACKLOG_ROWS_PER_COMMIT.max(live_rows);
        group.extend(take_batches(&mut self.backlog, backlog_rows));
        group
    }
}

fn take_batches(queue: &mut VecDeque<PendingBatch>, max_rows: usize) -> Vec<PendingBatch> {
    let mut batches = Vec::new();
    let mut rows = 0;
    let mut weight = 0;
    while batches.len() < MAX_GROUP_BATCHES && rows < max_rows && weight < MAX_GROUP_ROWS {
        let Some(pending_batch) = queue.pop_front() else { break };
        for row in &pending_batch.verified_batch.batch.rows {
            rows += 1;
            weight += if row.outcome() == Outcome::Ok { 1 } else { FAILURE_ROW_WEIGHT };
        }
        batches.push(pending_batch);
    }
    batches
}
