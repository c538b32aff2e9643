//! Chooses the batches of the next commit: new results first, and a part of the backlog.

use super::Waiting;
use crate::limits::{
    INGEST_BACKLOG_ROWS, INGEST_FAILURE_ROWS, INGEST_GROUP_BATCHES, INGEST_GROUP_ROWS,
    INGEST_QUEUE_BATCHES,
};
use hyperverge_protocol::wire::{Lane, Outcome};
use std::collections::VecDeque;
use tokio::sync::mpsc;

/// Batches that wait for a commit. Each lane keeps its order.
#[derive(Default)]
pub(super) struct WaitingBatches {
    live: VecDeque<Waiting>,
    backlog: VecDeque<Waiting>,
}

impl WaitingBatches {
    pub(super) fn is_empty(&self) -> bool {
        self.live.is_empty() && self.backlog.is_empty()
    }

    pub(super) fn push(&mut self, batch: Waiting) {
        match batch.sealed.lane {
            Lane::Backlog => self.backlog.push_back(batch),
            _ => self.live.push_back(batch),
        }
    }

    /// Takes what has arrived, up to a limit.
    pub(super) fn fill_from(&mut self, queue: &mut mpsc::Receiver<Waiting>) {
        while self.live.len() + self.backlog.len() < INGEST_QUEUE_BATCHES {
            let Ok(next) = queue.try_recv() else { return };
            self.push(next);
        }
    }

    /// A backlog always gets its part, so that it ends under any load.
    pub(super) fn next_group(&mut self) -> Vec<Waiting> {
        let mut group = take(&mut self.live, usize::MAX);
        let live_rows = group.iter().map(|it| it.sealed.batch.rows.len()).sum();
        group.extend(take(&mut self.backlog, INGEST_BACKLOG_ROWS.max(live_rows)));
        group
    }
}

fn take(lane: &mut VecDeque<Waiting>, most_rows: usize) -> Vec<Waiting> {
    let (mut taken, mut rows, mut weight) = (Vec::new(), 0, 0);
    while taken.len() < INGEST_GROUP_BATCHES && rows < most_rows && weight < INGEST_GROUP_ROWS {
        let Some(next) = lane.pop_front() else { break };
        for row in &next.sealed.batch.rows {
            rows += 1;
            weight += if row.outcome() == Outcome::Ok { 1 } else { INGEST_FAILURE_ROWS };
        }
        taken.push(next);
    }
    taken
}
