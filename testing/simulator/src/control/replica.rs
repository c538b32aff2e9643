//! A control plane replica and its agent sessions.

use super::ingest::PendingBatch;
use super::rounds::Task;
use crate::world::topology::{AgentIndex, MonitorIndex};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Maximum gap between runs of the agent liveness task, in milliseconds. After a longer gap, the
/// replica assumes that it missed heartbeats.
const MAX_LIVENESS_GAP_MS: i64 = 15_000;

/// A single control plane process.
#[derive(Debug)]
pub struct Replica {
    pub is_up: bool,
    /// Incremented on each restart.
    pub epoch: u64,
    pub paused_until: Option<i64>,
    pub(super) queue: VecDeque<PendingBatch>,
    pub(super) ingesting: bool,
    /// When the agent liveness task first and last ran since the replica was last interrupted.
    pub(super) listening_period: Option<(i64, i64)>,
    pub(super) cursor: Option<MonitorIndex>,
    /// When the correlator last looked for faulty agents while it had no other work.
    pub(super) last_trust_check_at: Option<i64>,
    /// The session of each agent connected to this replica.
    pub sessions: BTreeMap<AgentIndex, Session>,
    /// Tasks that are currently running.
    pub(super) running_tasks: Vec<Task>,
    /// Tasks that were woken while running, and must run again.
    pub(super) woken_tasks: Vec<Task>,
}

/// The gateway's state for an agent session.
#[derive(Debug, Clone, Default)]
pub struct Session {
    pub connection: u64,
    /// Version of the latest assignment set sent to the agent.
    pub assignments_version: i64,
    pub has_pending_heartbeat: bool,
    /// IDs of the confirmation requests already sent to the agent.
    pub sent_confirmations: BTreeSet<u64>,
    /// Virtual time of the last message from the agent.
    pub last_seen_at: i64,
}

impl Replica {
    pub(super) fn new() -> Self {
        Self {
            is_up: true,
            epoch: 0,
            paused_until: None,
            queue: VecDeque::new(),
            ingesting: false,
            listening_period: None,
            cursor: None,
            last_trust_check_at: None,
            sessions: BTreeMap::new(),
            running_tasks: Vec::new(),
            woken_tasks: Vec::new(),
        }
    }

    /// Returns `true` if the replica is up and not paused at `now`.
    pub fn is_running(&self, now: i64) -> bool {
        self.is_up && self.paused_until.is_none_or(|until| now >= until)
    }

    /// Simulates a crash, dropping all sessions.
    pub fn crash(&mut self) {
        *self = Self { is_up: false, epoch: self.epoch + 1, ..Self::new() };
    }

    pub(super) fn record_liveness_run(&mut self, now: i64) {
        let since = match self.listening_period {
            Some((since, last_run_at))
                if now - last_run_at <= MAX_LIVENESS_GAP_MS && now >= last_run_at =>
            {
                since
            }
            _ => now,
        };
        self.listening_period = Some((since, now));
    }
}
