//! Schedules a replica's periodic tasks and batch ingestion.

use super::ingest::PendingBatch;
use super::transaction::Work;
use super::{ControlPlane, confirmations, correlator, trust};
use crate::world::topology::Topology;
use hyperverge_agent_core::schedule::ConfirmationRound;
use hyperverge_control_core::time::Timestamp;

/// Maximum number of batches stored in one transaction.
const MAX_BATCHES_PER_TRANSACTION: usize = 64;
/// Minimum time between checks for faulty agents while the correlator is idle, in milliseconds.
const TRUST_CHECK_INTERVAL_MS: i64 = 1_000;

/// A periodic task run by each replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Task {
    /// Stores heartbeats and sends updated assignment sets.
    SyncSessions,
    Liveness,
    Planner,
    Correlator,
    Record,
}

impl Task {
    /// All periodic tasks.
    pub const ALL: [Self; 5] =
        [Self::SyncSessions, Self::Liveness, Self::Planner, Self::Correlator, Self::Record];

    /// Returns the interval between runs, in milliseconds.
    pub fn period(self) -> i64 {
        match self {
            Self::SyncSessions | Self::Liveness | Self::Record => 1_000,
            Self::Planner => 5_000,
            Self::Correlator => 500,
        }
    }

    pub(super) fn lease(self) -> Option<(&'static str, i64)> {
        match self {
            Self::SyncSessions => None,
            Self::Liveness => Some(("liveness", 15_000)),
            Self::Record => Some(("record", 15_000)),
            Self::Planner => Some(("planner", 30_000)),
            Self::Correlator => Some(("correlator", 30_000)),
        }
    }
}

impl ControlPlane {
    /// Starts an iteration of `task` and returns the work to perform, if any.
    pub fn start_task(&mut self, replica: usize, task: Task, now: i64) -> Vec<Work> {
        // Record that this replica can receive agent heartbeats. Every replica that can reach the
        // database does this, not just the one holding the lease for the liveness task.
        if task == Task::Liveness && self.is_database_reachable(now) {
            let clock = self.clock(now);
            self.replicas[replica].record_liveness_run(clock);
            self.record_presence(Timestamp::from_millis(clock));
        }

        if task != Task::SyncSessions && self.replicas[replica].running_tasks.contains(&task) {
            // A task that is woken while running is run again once it finishes.
            if !self.replicas[replica].woken_tasks.contains(&task) {
                self.replicas[replica].woken_tasks.push(task);
            }
            return Vec::new();
        }

        if !self.alerting_enabled && matches!(task, Task::Correlator | Task::Record) {
            return Vec::new();
        }
        if !self.is_database_reachable(now) {
            return Vec::new();
        }
        let clock = Timestamp::from_millis(self.clock(now));
        if task == Task::Record && super::marks::due_monitors(&self.db, clock).next().is_none() {
            return Vec::new();
        }
        if task == Task::Correlator && !self.should_run_correlator(replica, now) {
            return Vec::new();
        }

        match task {
            Task::SyncSessions => self.take_heartbeats(replica),
            _ => {
                self.replicas[replica].running_tasks.push(task);
                vec![Work::AcquireLease(task)]
            }
        }
    }

    /// Returns `true` if the correlator has work to do.
    fn should_run_correlator(&mut self, replica: usize, now: i64) -> bool {
        let clock = self.clock(now);
        if correlator::has_work(&self.db, Timestamp::from_millis(clock)) {
            return true;
        }

        let last_check = &mut self.replicas[replica].last_trust_check_at;
        if !trust::needs_evaluation(&self.db) {
            *last_check = None;
            return false;
        }

        let is_due =
            last_check.is_none_or(|last| !(last..last + TRUST_CHECK_INTERVAL_MS).contains(&clock));
        if is_due {
            *last_check = Some(clock);
        }
        is_due
    }

    fn take_heartbeats(&mut self, replica: usize) -> Vec<Work> {
        let sessions = self.replicas[replica].sessions.iter_mut();
        let heartbeats: Vec<_> = sessions
            .filter_map(|(agent, session)| {
                std::mem::take(&mut session.has_pending_heartbeat)
                    .then_some((*agent, session.connection))
            })
            .collect();
        if heartbeats.is_empty() { Vec::new() } else { vec![Work::Heartbeats(heartbeats)] }
    }

    /// Queues a received batch and returns the ingest work to start, if any.
    pub fn submit_batch(&mut self, replica: usize, batch: PendingBatch) -> Option<Work> {
        self.replicas[replica].queue.push_back(batch);
        self.next_ingest_work(replica)
    }

    pub(super) fn next_ingest_work(&mut self, replica: usize) -> Option<Work> {
        let state = &mut self.replicas[replica];
        if state.ingesting || state.queue.is_empty() {
            return None;
        }

        state.ingesting = true;
        let count = state.queue.len().min(MAX_BATCHES_PER_TRANSACTION);
        let mut group: Vec<PendingBatch> = state.queue.drain(..count).collect();
        group.sort_by_key(|pending| (pending.agent, pending.batch.lane));
        Some(Work::Ingest(group))
    }

    /// Returns the confirmation requests not yet sent to the replica's agents, and marks them as
    /// sent.
    pub fn take_unsent_confirmations(
        &mut self,
        topology: &Topology,
        replica: usize,
        now: i64,
    ) -> Vec<(u64, ConfirmationRound)> {
        let clock = self.clock(now);
        let mut unsent_requests = Vec::new();
        for (agent, session) in &mut self.replicas[replica].sessions {
            for (id, request) in confirmations::pending_requests(
                &self.db,
                topology,
                *agent,
                Timestamp::from_millis(clock),
            ) {
                if session.sent_confirmations.insert(id) {
                    unsent_requests.push((session.connection, request));
                }
            }
        }
        unsent_requests
    }
}
