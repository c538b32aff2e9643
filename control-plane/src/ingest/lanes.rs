//! Chooses the batches of the next commit: new results first, and a small part of the backlog.

use super::Waiting;
use crate::limits::{
    INGEST_BACKLOG_ROWS, INGEST_GROUP_BATCHES, INGEST_GROUP_ROWS, INGEST_QUEUE_BATCHES,
};
use hyperverge_protocol::wire::Lane;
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
        let mut group = take(&mut self.live, INGEST_GROUP_ROWS);
        group.extend(take(&mut self.backlog, INGEST_BACKLOG_ROWS));
        group
    }
}

fn take(lane: &mut VecDeque<Waiting>, most_rows: usize) -> Vec<Waiting> {
    let (mut taken, mut rows) = (Vec::new(), 0);
    while taken.len() < INGEST_GROUP_BATCHES && rows < most_rows {
        let Some(next) = lane.pop_front() else { break };
        rows += next.sealed.batch.rows.len();
        taken.push(next);
    }
    taken
}
