//! Schedules a replica's periodic tasks and batch ingestion.

use super::ingest::Waiting;
use super::transaction::Work;
use super::{Control, confirmations, correlator, trust};
use crate::world::cast::Cast;
use hyperverge_agent_core::schedule::ConfirmationRound;
use hyperverge_control_core::time::Timestamp;

/// Maximum number of batches stored in one transaction.
const GROUP: usize = 64;
/// Minimum time between agent trust evaluations while the correlator is idle, in milliseconds.
const COMPARE_EVERY_MS: i64 = 1_000;

/// A periodic task run by each replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Task {
    /// Stores heartbeats and sends updated assignment sets.
    Rounds,
    Liveness,
    Planner,
    Correlator,
}

impl Task {
    /// All periodic tasks.
    pub const ALL: [Self; 4] = [Self::Rounds, Self::Liveness, Self::Planner, Self::Correlator];

    /// Returns the interval between runs, in milliseconds.
    pub fn period(self) -> i64 {
        match self {
            Self::Rounds | Self::Liveness => 1_000,
            Self::Planner => 5_000,
            Self::Correlator => 500,
        }
    }

    pub(super) fn lease(self) -> Option<(&'static str, i64)> {
        match self {
            Self::Rounds => None,
            Self::Liveness => Some(("liveness", 15_000)),
            Self::Planner => Some(("planner", 30_000)),
            Self::Correlator => Some(("correlator", 30_000)),
        }
    }
}

impl Control {
    /// Starts an iteration of `task` and returns the work to perform, if any.
    pub fn round(&mut self, replica: usize, task: Task, now: i64) -> Vec<Work> {
        // Every replica that can reach the database records that it is listening, even without the
        // lease.
        if task == Task::Liveness && self.is_reachable(now) {
            let clock = self.clock(now);
            self.replicas[replica].listen(clock);
        }

        if task != Task::Rounds && self.replicas[replica].busy.contains(&task) {
            // A task that is woken while running is run again once it finishes.
            if !self.replicas[replica].woken.contains(&task) {
                self.replicas[replica].woken.push(task);
            }
            return Vec::new();
        }

        if !self.decides && matches!(task, Task::Correlator) {
            return Vec::new();
        }
        if !self.is_reachable(now) {
            return Vec::new();
        }
        if task == Task::Correlator && !self.is_worth_it(replica, now) {
            return Vec::new();
        }

        match task {
            Task::Rounds => self.heartbeats(replica),
            _ => {
                self.replicas[replica].busy.push(task);
                vec![Work::Lease(task)]
            }
        }
    }

    /// Returns `true` if the correlator has work to do.
    fn is_worth_it(&mut self, replica: usize, now: i64) -> bool {
        let clock = self.clock(now);
        if correlator::has_work(&self.db, Timestamp::from_millis(clock)) {
            return true;
        }

        let compared = &mut self.replicas[replica].compared;
        if !trust::is_suspicious(&self.db) {
            *compared = None;
            return false;
        }

        let due = compared.is_none_or(|last| !(last..last + COMPARE_EVERY_MS).contains(&clock));
        if due {
            *compared = Some(clock);
        }
        due
    }

    fn heartbeats(&mut self, replica: usize) -> Vec<Work> {
        let sessions = self.replicas[replica].sessions.iter_mut();
        let beats: Vec<_> = sessions
            .filter_map(|(agent, session)| {
                std::mem::take(&mut session.beat).then_some((*agent, session.connection))
            })
            .collect();
        if beats.is_empty() { Vec::new() } else { vec![Work::Heartbeats(beats)] }
    }

    /// Queues a received batch and returns the ingest work to start, if any.
    pub fn submit(&mut self, replica: usize, waiting: Waiting) -> Option<Work> {
        self.replicas[replica].queue.push_back(waiting);
        self.next_group(replica)
    }

    pub(super) fn next_group(&mut self, replica: usize) -> Option<Work> {
        let at = &mut self.replicas[replica];
        if at.ingesting || at.queue.is_empty() {
            return None;
        }

        at.ingesting = true;
        let many = at.queue.len().min(GROUP);
        let mut group: Vec<Waiting> = at.queue.drain(..many).collect();
        group.sort_by_key(|waiting| (waiting.agent, waiting.batch.lane));
        Some(Work::Ingest(group))
    }

    /// Returns the confirmation orders not yet sent to the replica's sessions, and marks them as
    /// sent.
    pub fn new_orders(&mut self, cast: &Cast, replica: usize, now: i64) -> Vec<(u64, ConfirmationRound)> {
        let clock = self.clock(now);
        let mut new = Vec::new();
        for (agent, session) in &mut self.replicas[replica].sessions {
            for (id, order) in
                confirmations::open_orders(&self.db, cast, *agent, Timestamp::from_millis(clock))
            {
                if session.orders.insert(id) {
                    new.push((session.connection, order));
                }
            }
        }
        new
    }
}
