//! Selects the batches for the next commit: live results first, then part of the backlog.

use super::Waiting;
use crate::limits::{
    INGEST_BACKLOG_ROWS, INGEST_FAILURE_ROWS, INGEST_FEWEST_ROWS, INGEST_GROUP_BATCHES,
    INGEST_GROUP_ROWS, INGEST_QUEUE_BATCHES, INGEST_SLOW_COMMIT,
};
use hyperverge_protocol::wire::{Lane, Outcome};
use std::collections::VecDeque;
use std::time::Duration;
use tokio::sync::mpsc;

/// Batches waiting to be committed, in one FIFO queue per lane.
pub(super) struct WaitingBatches {
    live: VecDeque<Waiting>,
    backlog: VecDeque<Waiting>,
    /// Weighted number of rows that the next commit takes from each lane.
    most_weight: usize,
}

impl WaitingBatches {
    pub(super) fn new() -> Self {
        Self { live: VecDeque::new(), backlog: VecDeque::new(), most_weight: INGEST_GROUP_ROWS }
    }

    /// Adapts the group size to the duration of the last commit.
    ///
    /// Commits must stay short because heartbeats and notifications wait for their locks. Fixed
    /// weights aren't enough, since successes cost as much as failures while monitors are
    /// recovering.
    pub(super) fn note_commit(&mut self, took: Duration) {
        let next =
            if took > INGEST_SLOW_COMMIT { self.most_weight / 2 } else { self.most_weight * 5 / 4 };
        self.most_weight = next.clamp(INGEST_FEWEST_ROWS, INGEST_GROUP_ROWS);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.live.is_empty() && self.backlog.is_empty()
    }

    pub(super) fn push(&mut self, batch: Waiting) {
        match batch.sealed.lane {
            Lane::Backlog => self.backlog.push_back(batch),
            _ => self.live.push_back(batch),
        }
    }

    /// Receives batches from `queue` until it is empty or `INGEST_QUEUE_CAPACITY` batches are
    /// pending.
    pub(super) fn fill_from(&mut self, queue: &mut mpsc::Receiver<Waiting>) {
        while self.live.len() + self.backlog.len() < INGEST_QUEUE_BATCHES {
            let Ok(next) = queue.try_recv() else { return };
            self.push(next);
        }
    }

    /// Removes and returns the next group to commit.
    ///
    /// Every group includes part of the backlog, so that the backlog drains under any load.
    pub(super) fn next_group(&mut self) -> Vec<Waiting> {
        let mut group = take(&mut self.live, usize::MAX, self.most_weight);
        let live_rows = group.iter().map(|it| it.sealed.batch.rows.len()).sum();
        let backlog_rows = INGEST_BACKLOG_ROWS.max(live_rows);
        group.extend(take(&mut self.backlog, backlog_rows, self.most_weight));
        group
    }
}

fn take(lane: &mut VecDeque<Waiting>, most_rows: usize, most_weight: usize) -> Vec<Waiting> {
    let (mut taken, mut rows, mut weight) = (Vec::new(), 0, 0);
    while taken.len() < INGEST_GROUP_BATCHES && rows < most_rows && weight < most_weight {
        let Some(next) = lane.pop_front() else { break };
        for row in &next.sealed.batch.rows {
            rows += 1;
            weight += if row.outcome() == Outcome::Ok { 1 } else { INGEST_FAILURE_ROWS };
        }
        taken.push(next);
    }
    taken
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commits_shrink_while_they_are_slow() {
        let mut lanes = WaitingBatches::new();
        let weights = [1, 9, 9, 9, 1].map(|seconds| {
            lanes.note_commit(Duration::from_secs(seconds));
            lanes.most_weight
        });
        assert_eq!(weights, [12_000, 6_000, 3_000, 3_000, 3_750]);
    }
}
