//! Simulated transactions, which compute their changes up front and commit or fail later.

use super::database::{Database, HeartbeatRow, Transaction};
use super::ingest::{self, Answer, Waiting};
use super::note::Note;
use super::reports::GroupReports;
use super::rounds::Task;
use super::{Control, confirmations, correlator, fleet};
use crate::world::cast::{AgentIndex, Cast, MonitorIndex};
use hyperverge_control_core::liveness::Settings;
use hyperverge_control_core::time::{TimeDelta, Timestamp};

/// Maximum number of attempts for a transaction that conflicts with another.
const ATTEMPTS: u32 = 4;
/// Delay before the scheduler retries signing confirmation orders, in milliseconds.
const SIGN_AGAIN_MS: i64 = 500;
/// Probability that a transaction committed even though the database's response was lost.
const COMMITTED_UNHEARD: f64 = 0.5;

/// A unit of work that runs in one transaction.
#[derive(Debug, Clone)]
pub enum Work {
    Ingest(Vec<Waiting>),
    /// Stores the heartbeats received since the last round, as `(agent, connection)` pairs.
    Heartbeats(Vec<(AgentIndex, u64)>),
    Liveness {
        fence: i64,
    },
    Stale {
        fence: i64,
    },
    Planner {
        fence: i64,
    },
    Correlate {
        fence: i64,
    },
    /// Signs pending confirmation orders.
    Sign,
    /// Acquires or renews a task's lease.
    Lease(Task),
}

/// A transaction that has started but not yet committed.
#[derive(Debug)]
pub struct Pending {
    pub replica: usize,
    pub epoch: u64,
    /// Time until the commit, in milliseconds.
    pub takes: i64,
    /// Virtual time at which the transaction started.
    began: i64,
    work: Work,
    attempt: u32,
    transaction: Transaction,
    answers: Vec<Answer>,
    notes: Vec<Note>,
    fence: Option<i64>,
    cursor: Option<MonitorIndex>,
}

/// The effects of a successful or failed commit.
#[derive(Debug, Default)]
pub struct Outcome {
    pub notes: Vec<Note>,
    pub answers: Vec<(AgentIndex, u64, Answer)>,
    /// Follow-up work to start immediately.
    pub next: Vec<Work>,
    /// Work to retry after a conflict, with the attempt number and the delay in milliseconds.
    pub again: Option<(Work, u32, i64)>,
    /// Whether the transaction committed but the replica never received the acknowledgement.
    pub unheard: bool,
}

impl Control {
    /// Starts a transaction, computing its changes and how long it takes to commit.
    pub fn begin(
        &mut self,
        cast: &Cast,
        replica: usize,
        work: Work,
        attempt: u32,
        now: i64,
    ) -> Pending {
        let clock = self.clock(now);
        let mut pending = Pending {
            replica,
            epoch: self.replicas[replica].epoch,
            takes: self.random.between(1, cast.transaction),
            began: now,
            work,
            attempt,
            transaction: self.db.roll_back(),
            answers: Vec::new(),
            notes: Vec::new(),
            fence: None,
            cursor: None,
        };

        self.decide(cast, &mut pending, Timestamp::from_millis(clock));
        pending.transaction = self.db.roll_back();
        pending
    }

    fn decide(&mut self, cast: &Cast, pending: &mut Pending, clock: Timestamp) {
        let (db, replica, decides) = (&mut self.db, pending.replica, self.decides);
        let holder = (replica, pending.epoch);
        let notes = &mut pending.notes;

        match &pending.work {
            Work::Ingest(group) => {
                let mut reports = GroupReports::default();
                pending.answers = ingest::store(db, cast, group, &mut reports, notes, clock);
                if decides {
                    reports.correlate(db, cast, notes, clock);
                }
            }
            Work::Heartbeats(beats) => beats.iter().for_each(|(agent, connection)| {
                heartbeat(db, *agent, *connection, clock);
            }),
            Work::Lease(task) => {
                if let Some((name, for_ms)) = task.lease() {
                    pending.fence = db.acquire(name, holder, TimeDelta::from_millis(for_ms), clock);
                }
            }
            Work::Liveness { fence } => {
                let since = self.replicas[replica]
                    .listening
                    .map_or(clock, |(since, _)| Timestamp::from_millis(since));
                if db.guard("liveness", holder, *fence, clock) {
                    fleet::liveness(db, cast, since, notes, clock);
                }
            }
            Work::Stale { fence } => {
                let cursor = self.replicas[replica].cursor;
                if db.guard("liveness", holder, *fence, clock) {
                    pending.cursor = fleet::stale(db, cast, cursor, notes, clock);
                }
            }
            Work::Planner { fence } => {
                if db.guard("planner", holder, *fence, clock) {
                    fleet::plan(db, cast, notes, clock);
                }
            }
            Work::Sign => confirmations::sign(db, notes, clock),
            Work::Correlate { fence } => {
                if db.guard("correlator", holder, *fence, clock) {
                    correlator::round(db, cast, notes, clock);
                }
            }
        }
    }

    /// Commits a transaction, unless it conflicts with another or the database is unreachable.
    pub fn commit(&mut self, pending: Pending, now: i64) -> Outcome {
        let replica = pending.replica;
        let mut outcome = self.end(pending, now);

        let (waits, woken): (Vec<Task>, Vec<Task>) =
            std::mem::take(&mut self.replicas[replica].woken)
                .into_iter()
                .partition(|task| self.replicas[replica].busy.contains(task));
        self.replicas[replica].woken = waits;
        for task in woken {
            outcome.next.extend(self.round(replica, task, now));
        }
        outcome
    }

    fn end(&mut self, pending: Pending, now: i64) -> Outcome {
        let Pending { replica, work, attempt, .. } = pending;
        let reachable = self.is_reachable(now);
        let asked = self.database_away.is_some_and(|(from, _)| pending.began < from);
        let unheard = !reachable && asked && self.random.chance(COMMITTED_UNHEARD);
        let committed = (reachable || unheard) && self.db.commit(pending.transaction);
        if !committed || unheard {
            let failed = self.failed(replica, work, attempt, reachable);
            let notes = if committed { pending.notes } else { Vec::new() };
            return Outcome { notes, unheard: committed, ..failed };
        }

        let mut outcome = Outcome { notes: pending.notes, ..Outcome::default() };
        let clock = self.clock(now);
        match work {
            Work::Ingest(group) => {
                let replies = group.iter().zip(pending.answers);
                outcome.answers =
                    replies.map(|(it, answer)| (it.agent, it.connection, answer)).collect();
                self.replicas[replica].ingesting = false;
                outcome.next.extend(self.next_group(replica));
            }
            Work::Lease(task) => {
                let fence = pending.fence;
                outcome.next = self.leased(replica, task, fence);
            }
            Work::Stale { .. } => {
                self.replicas[replica].cursor = pending.cursor;
                self.idle(replica, Task::Liveness);
            }
            Work::Planner { .. } => self.idle(replica, Task::Planner),
            Work::Liveness { fence } => {
                let since = self.replicas[replica].listening.map_or(clock, |(since, _)| since);
                if self.decides
                    && Settings::default()
                        .grace_period_elapsed(Timestamp::from_millis(since), Timestamp::from_millis(clock))
                {
                    outcome.next.push(Work::Stale { fence });
                } else {
                    self.idle(replica, Task::Liveness);
                }
            }
            Work::Correlate { .. } => self.idle(replica, Task::Correlator),
            Work::Heartbeats(_) | Work::Sign => {}
        }
        outcome
    }

    /// Finishes a transaction whose replica has crashed. The transaction may still commit, in which
    /// case its events are returned.
    pub fn orphaned(&mut self, pending: Pending, now: i64) -> Vec<Note> {
        let committed = self.is_reachable(now)
            && self.random.chance(COMMITTED_UNHEARD)
            && self.db.commit(pending.transaction);
        if committed { pending.notes } else { Vec::new() }
    }

    fn idle(&mut self, replica: usize, task: Task) {
        self.replicas[replica].busy.retain(|busy| *busy != task);
    }

    /// Returns a task's next work after an attempt to acquire its lease.
    fn leased(&mut self, replica: usize, task: Task, fence: Option<i64>) -> Vec<Work> {
        let Some(fence) = fence else {
            self.idle(replica, task);
            return Vec::new();
        };
        match task {
            Task::Rounds => Vec::new(),
            Task::Liveness => vec![Work::Liveness { fence }],
            Task::Planner => vec![Work::Planner { fence }],
            Task::Correlator => vec![Work::Correlate { fence }],
        }
    }

    fn failed(&mut self, replica: usize, work: Work, attempt: u32, reachable: bool) -> Outcome {
        let mut outcome = Outcome::default();
        match &work {
            Work::Ingest(_) if reachable && attempt < ATTEMPTS => {
                outcome.again = Some((work, attempt + 1, 20));
            }
            // Retry promptly, as production does: a blocked lease query rereads the row, and a
            // correlator that loses a race is woken immediately.
            Work::Lease(_) | Work::Correlate { .. } if reachable && attempt < ATTEMPTS => {
                outcome.again = Some((work, attempt + 1, 20));
            }
            Work::Ingest(group) => {
                let replies = group.iter().map(|it| (it.agent, it.connection, busy(it)));
                outcome.answers = replies.collect();
                self.replicas[replica].ingesting = false;
                outcome.next.extend(self.next_group(replica));
            }
            // Mark the heartbeats as pending again, so that the next round retries them.
            Work::Heartbeats(beats) => {
                for (agent, connection) in beats {
                    let session = self.replicas[replica].sessions.get_mut(agent);
                    if let Some(session) = session.filter(|it| it.connection == *connection) {
                        session.beat = true;
                    }
                }
            }
            Work::Lease(task) => self.idle(replica, *task),
            Work::Liveness { .. } | Work::Stale { .. } => self.idle(replica, Task::Liveness),
            Work::Planner { .. } => self.idle(replica, Task::Planner),
            Work::Correlate { .. } => self.idle(replica, Task::Correlator),
            // Retry indefinitely, because schedulers keep polling for unsigned orders.
            Work::Sign => outcome.again = Some((work, attempt, SIGN_AGAIN_MS)),
        }
        outcome
    }
}

fn busy(waiting: &Waiting) -> Answer {
    Answer::Refused(hyperverge_protocol::wire::Refusal {
        code: hyperverge_protocol::wire::RefusalCode::Busy.into(),
        lane: waiting.batch.lane,
        number: waiting.batch.number,
        retry_after_ms: 1_000,
        ..Default::default()
    })
}

/// Stores a heartbeat, unless the agent already has a newer session.
fn heartbeat(db: &mut Database, agent: AgentIndex, connection: u64, now: Timestamp) {
    let known = db.heartbeats.get(&agent).map_or(0, |beat| beat.connection);
    if known <= connection {
        db.heartbeats.put(agent, HeartbeatRow { at: now, connection });
    }
}
