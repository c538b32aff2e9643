//! Simulated transactions, which compute their changes up front and commit or fail later.

use super::correlator::DeferredBatch;
use super::database::{Database, HeartbeatRow, Transaction};
use super::ingest::{self, BatchResponse, PendingBatch};
use super::note::ControlEvent;
use super::reports::PendingReports;
use super::rounds::Task;
use super::{ControlPlane, confirmations, correlator, fleet};
use crate::world::topology::{AgentIndex, MonitorIndex, Topology};
use hyperverge_control_core::liveness::Settings;
use hyperverge_control_core::time::{TimeDelta, Timestamp};

/// Maximum number of attempts for a transaction that conflicts with another.
const MAX_ATTEMPTS: u32 = 4;
/// Delay before the scheduler retries signing confirmation requests, in milliseconds.
const SIGN_RETRY_DELAY_MS: i64 = 500;
/// Probability that a transaction committed even though the database's response was lost.
const UNACKED_COMMIT_PROBABILITY: f64 = 0.5;

/// A unit of work that runs in one transaction.
#[derive(Debug, Clone)]
pub enum Work {
    Ingest(Vec<PendingBatch>),
    /// Stores the heartbeats received since the last write, as `(agent, connection)` pairs.
    Heartbeats(Vec<(AgentIndex, u64)>),
    Liveness {
        fence: i64,
    },
    EvaluateStaleMonitors {
        fence: i64,
    },
    Planner {
        fence: i64,
    },
    Correlate {
        fence: i64,
    },
    Record {
        fence: i64,
    },
    /// Writes a deferred part of a large notification plan.
    WriteDeferredBatch {
        fence: i64,
        batch: DeferredBatch,
    },
    /// Signs pending requests for confirmation checks.
    SignConfirmations,
    /// Acquires or renews a task's lease.
    AcquireLease(Task),
}

/// A transaction that has started but not yet committed.
#[derive(Debug)]
pub struct PendingTransaction {
    pub replica: usize,
    pub epoch: u64,
    /// Time until the commit, in milliseconds.
    pub duration_ms: i64,
    /// Virtual time at which the transaction started.
    started_at: i64,
    work: Work,
    attempt: u32,
    transaction: Transaction,
    responses: Vec<BatchResponse>,
    events: Vec<ControlEvent>,
    fencing_token: Option<i64>,
    cursor: Option<MonitorIndex>,
    next_batch: Option<DeferredBatch>,
}

/// The effects of a successful or failed commit.
#[derive(Debug, Default)]
pub struct CommitOutcome {
    pub events: Vec<ControlEvent>,
    pub responses: Vec<(AgentIndex, u64, BatchResponse)>,
    /// Follow-up work to start immediately.
    pub next_work: Vec<Work>,
    /// Work to retry after a conflict, with the attempt number and the delay in milliseconds.
    pub retry: Option<(Work, u32, i64)>,
    /// Whether the transaction committed but the replica never received the acknowledgement.
    pub ack_lost: bool,
}

impl ControlPlane {
    /// Starts a transaction, computing its changes and how long it takes to commit.
    pub fn begin(
        &mut self,
        topology: &Topology,
        replica: usize,
        work: Work,
        attempt: u32,
        now: i64,
    ) -> PendingTransaction {
        let clock = self.clock(now);
        let mut pending = PendingTransaction {
            replica,
            epoch: self.replicas[replica].epoch,
            duration_ms: self.random.between(1, topology.max_transaction_ms),
            started_at: now,
            work,
            attempt,
            transaction: self.db.roll_back(),
            responses: Vec::new(),
            events: Vec::new(),
            fencing_token: None,
            cursor: None,
            next_batch: None,
        };

        self.execute(topology, &mut pending, Timestamp::from_millis(clock));
        pending.transaction = self.db.roll_back();
        pending
    }

    fn execute(&mut self, topology: &Topology, pending: &mut PendingTransaction, clock: Timestamp) {
        let db = &mut self.db;
        let replica = pending.replica;
        let alerting_enabled = self.alerting_enabled;
        let holder = (replica, pending.epoch);
        let events = &mut pending.events;

        match &pending.work {
            Work::Ingest(group) => {
                let mut reports = PendingReports::default();
                pending.responses =
                    ingest::store_batches(db, topology, group, &mut reports, events, clock);
                if alerting_enabled {
                    reports.evaluate_monitors(db, topology, events, clock);
                }
            }
            Work::Heartbeats(heartbeats) => heartbeats.iter().for_each(|(agent, connection)| {
                store_heartbeat(db, *agent, *connection, clock);
            }),
            Work::AcquireLease(task) => {
                if let Some((name, ttl_ms)) = task.lease() {
                    pending.fencing_token =
                        db.acquire_lease(name, holder, TimeDelta::from_millis(ttl_ms), clock);
                }
            }
            Work::Liveness { fence } => {
                let listening_since = self.replicas[replica]
                    .listening_period
                    .map_or(clock, |(since, _)| Timestamp::from_millis(since));
                if db.verify_lease("liveness", holder, *fence, clock) {
                    fleet::update_liveness(db, topology, listening_since, events, clock);
                }
            }
            Work::EvaluateStaleMonitors { fence } => {
                let cursor = self.replicas[replica].cursor;
                if db.verify_lease("liveness", holder, *fence, clock) {
                    pending.cursor =
                        fleet::evaluate_stale_monitors(db, topology, cursor, events, clock);
                }
            }
            Work::Planner { fence } => {
                if db.verify_lease("planner", holder, *fence, clock) {
                    fleet::plan_assignments(db, topology, events, clock);
                }
            }
            Work::Record { fence } => {
                if db.verify_lease("record", holder, *fence, clock) {
                    super::record::run_once(db, topology, events, clock);
                }
            }
            Work::SignConfirmations => {
                super::pacing::release_rounds(db, topology, clock);
                confirmations::sign_pending_requests(db, events, clock);
            }
            Work::Correlate { fence } => {
                if db.verify_lease("correlator", holder, *fence, clock) {
                    pending.next_batch = correlator::run_once(db, topology, events, clock);
                }
            }
            Work::WriteDeferredBatch { fence, batch } => {
                if db.verify_lease("correlator", holder, *fence, clock) {
                    pending.next_batch = batch.write(db, topology, events);
                }
            }
        }
    }

    /// Commits a transaction, unless it conflicts with another or the database is unreachable.
    pub fn commit(&mut self, pending: PendingTransaction, now: i64) -> CommitOutcome {
        let replica = pending.replica;
        let mut outcome = self.finish_transaction(pending, now);

        let (still_running, ready_tasks): (Vec<Task>, Vec<Task>) =
            std::mem::take(&mut self.replicas[replica].woken_tasks)
                .into_iter()
                .partition(|task| self.replicas[replica].running_tasks.contains(task));
        self.replicas[replica].woken_tasks = still_running;
        for task in ready_tasks {
            outcome.next_work.extend(self.start_task(replica, task, now));
        }
        outcome
    }

    fn finish_transaction(&mut self, pending: PendingTransaction, now: i64) -> CommitOutcome {
        let PendingTransaction { replica, work, attempt, .. } = pending;
        let reachable = self.is_database_reachable(now);
        let started_before_outage =
            self.database_outage.is_some_and(|(from, _)| pending.started_at < from);
        let ack_lost =
            !reachable && started_before_outage && self.random.chance(UNACKED_COMMIT_PROBABILITY);
        let committed = (reachable || ack_lost) && self.db.commit(pending.transaction);
        if !committed || ack_lost {
            let failure_outcome = self.handle_failure(replica, work, attempt, reachable);
            let events = if committed { pending.events } else { Vec::new() };
            return CommitOutcome { events, ack_lost: committed, ..failure_outcome };
        }

        let mut outcome = CommitOutcome { events: pending.events, ..CommitOutcome::default() };
        let clock = self.clock(now);
        match work {
            Work::Ingest(group) => {
                let replies = group.iter().zip(pending.responses);
                outcome.responses = replies
                    .map(|(batch, response)| (batch.agent, batch.connection, response))
                    .collect();
                self.replicas[replica].ingesting = false;
                outcome.next_work.extend(self.next_ingest_work(replica));
            }
            Work::AcquireLease(task) => {
                let fence = pending.fencing_token;
                outcome.next_work = self.handle_lease_result(replica, task, fence);
            }
            Work::EvaluateStaleMonitors { .. } => {
                self.replicas[replica].cursor = pending.cursor;
                self.mark_idle(replica, Task::Liveness);
            }
            Work::Planner { .. } => self.mark_idle(replica, Task::Planner),
            Work::Record { .. } => self.mark_idle(replica, Task::Record),
            Work::Liveness { fence } => {
                let listening_since =
                    self.replicas[replica].listening_period.map_or(clock, |(since, _)| since);
                if self.alerting_enabled
                    && Settings::default().grace_period_elapsed(
                        Timestamp::from_millis(listening_since),
                        Timestamp::from_millis(clock),
                    )
                {
                    outcome.next_work.push(Work::EvaluateStaleMonitors { fence });
                } else {
                    self.mark_idle(replica, Task::Liveness);
                }
            }
            Work::Correlate { fence } | Work::WriteDeferredBatch { fence, .. } => {
                match pending.next_batch {
                    Some(batch) => {
                        outcome.next_work.push(Work::WriteDeferredBatch { fence, batch })
                    }
                    None => self.mark_idle(replica, Task::Correlator),
                }
            }
            Work::Heartbeats(_) | Work::SignConfirmations => {}
        }
        outcome
    }

    /// Finishes a transaction whose replica has crashed. The transaction may still commit, in which
    /// case its events are returned.
    pub fn finish_orphaned(&mut self, pending: PendingTransaction, now: i64) -> Vec<ControlEvent> {
        let committed = self.is_database_reachable(now)
            && self.random.chance(UNACKED_COMMIT_PROBABILITY)
            && self.db.commit(pending.transaction);
        if committed { pending.events } else { Vec::new() }
    }

    fn mark_idle(&mut self, replica: usize, task: Task) {
        self.replicas[replica].running_tasks.retain(|running| *running != task);
    }

    /// Returns a task's next work after an attempt to acquire its lease.
    fn handle_lease_result(&mut self, replica: usize, task: Task, fence: Option<i64>) -> Vec<Work> {
        let Some(fence) = fence else {
            self.mark_idle(replica, task);
            return Vec::new();
        };
        match task {
            Task::SyncSessions => Vec::new(),
            Task::Liveness => vec![Work::Liveness { fence }],
            Task::Record => vec![Work::Record { fence }],
            Task::Planner => vec![Work::Planner { fence }],
            Task::Correlator => vec![Work::Correlate { fence }],
        }
    }

    fn handle_failure(
        &mut self,
        replica: usize,
        work: Work,
        attempt: u32,
        reachable: bool,
    ) -> CommitOutcome {
        let mut outcome = CommitOutcome::default();
        match &work {
            Work::Ingest(_) if reachable && attempt < MAX_ATTEMPTS => {
                outcome.retry = Some((work, attempt + 1, 20));
            }
            // Retry promptly, because production doesn't wait in either case. A blocked lease query
            // rereads the row once it is unlocked, and the correlator reruns immediately after a
            // conflict.
            Work::AcquireLease(_) | Work::Correlate { .. } | Work::WriteDeferredBatch { .. }
                if reachable && attempt < MAX_ATTEMPTS =>
            {
                outcome.retry = Some((work, attempt + 1, 20));
            }
            Work::Ingest(group) => {
                let replies =
                    group.iter().map(|batch| (batch.agent, batch.connection, busy_response(batch)));
                outcome.responses = replies.collect();
                self.replicas[replica].ingesting = false;
                outcome.next_work.extend(self.next_ingest_work(replica));
            }
            // Mark the heartbeats as pending again, so that the next session sync retries them.
            Work::Heartbeats(heartbeats) => {
                for (agent, connection) in heartbeats {
                    let session = self.replicas[replica].sessions.get_mut(agent);
                    if let Some(session) =
                        session.filter(|session| session.connection == *connection)
                    {
                        session.has_pending_heartbeat = true;
                    }
                }
            }
            Work::AcquireLease(task) => self.mark_idle(replica, *task),
            Work::Liveness { .. } | Work::EvaluateStaleMonitors { .. } => {
                self.mark_idle(replica, Task::Liveness)
            }
            Work::Planner { .. } => self.mark_idle(replica, Task::Planner),
            Work::Record { .. } => self.mark_idle(replica, Task::Record),
            Work::Correlate { .. } | Work::WriteDeferredBatch { .. } => {
                self.mark_idle(replica, Task::Correlator)
            }
            // Retry indefinitely, because the production scheduler keeps polling for unsigned
            // confirmation requests.
            Work::SignConfirmations => outcome.retry = Some((work, attempt, SIGN_RETRY_DELAY_MS)),
        }
        outcome
    }
}

fn busy_response(pending: &PendingBatch) -> BatchResponse {
    BatchResponse::Rejected(hyperverge_protocol::wire::Refusal {
        code: hyperverge_protocol::wire::RefusalCode::Busy.into(),
        lane: pending.batch.lane,
        number: pending.batch.number,
        retry_after_ms: 1_000,
        ..Default::default()
    })
}

/// Stores a heartbeat, unless the agent already has a newer session.
fn store_heartbeat(db: &mut Database, agent: AgentIndex, connection: u64, now: Timestamp) {
    let latest_connection = db.heartbeats.get(&agent).map_or(0, |row| row.connection);
    if latest_connection <= connection {
        db.heartbeats.put(agent, HeartbeatRow { received_at: now, connection });
    }
}
