//! A control plane replica and its agent sessions.

use super::ingest::Waiting;
use super::rounds::Task;
use crate::world::cast::{AgentIndex, MonitorIndex};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Maximum gap between liveness rounds, in milliseconds. After a longer gap, the replica assumes
/// that it missed heartbeats.
const PAUSE_MS: i64 = 15_000;

/// A single control plane process.
#[derive(Debug)]
pub struct Replica {
    pub up: bool,
    /// Incremented on each restart.
    pub epoch: u64,
    pub paused_until: Option<i64>,
    pub(super) queue: VecDeque<Waiting>,
    pub(super) ingesting: bool,
    /// Times of the first and latest liveness rounds since the last interruption.
    pub(super) listening: Option<(i64, i64)>,
    pub(super) cursor: Option<MonitorIndex>,
    /// When agent trust was last evaluated while the correlator had no other work.
    pub(super) compared: Option<i64>,
    /// The session of each agent connected to this replica.
    pub sessions: BTreeMap<AgentIndex, Session>,
    /// Tasks that are currently running.
    pub(super) busy: Vec<Task>,
    /// Tasks that were woken while running, and must run again.
    pub(super) woken: Vec<Task>,
}

/// The gateway's state for an agent session.
#[derive(Debug, Clone, Default)]
pub struct Session {
    pub connection: u64,
    /// Version of the latest assignment set sent to the agent.
    pub set_version: i64,
    pub beat: bool,
    /// IDs of the confirmation orders already sent to the agent.
    pub orders: BTreeSet<u64>,
    /// Virtual time of the last message from the agent.
    pub heard_at: i64,
}

impl Replica {
    pub(super) fn new() -> Self {
        Self {
            up: true,
            epoch: 0,
            paused_until: None,
            queue: VecDeque::new(),
            ingesting: false,
            listening: None,
            cursor: None,
            compared: None,
            sessions: BTreeMap::new(),
            busy: Vec::new(),
            woken: Vec::new(),
        }
    }

    /// Returns `true` if the replica is up and not paused at `now`.
    pub fn runs(&self, now: i64) -> bool {
        self.up && self.paused_until.is_none_or(|until| now >= until)
    }

    /// Simulates a crash, dropping all sessions.
    pub fn crash(&mut self) {
        *self = Self { up: false, epoch: self.epoch + 1, ..Self::new() };
    }

    pub(super) fn listen(&mut self, now: i64) {
        let since = match self.listening {
            Some((since, last)) if now - last <= PAUSE_MS && now >= last => since,
            _ => now,
        };
        self.listening = Some((since, now));
    }
}
