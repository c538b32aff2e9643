//! One process of the control plane, and the sessions that it holds.

use super::ingest::Waiting;
use super::rounds::Task;
use crate::world::cast::{AgentIndex, MonitorIndex};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A longer pause between two rounds of liveness means that nobody listened, ms.
const PAUSE_MS: i64 = 15_000;

/// One process.
#[derive(Debug)]
pub struct Replica {
    pub up: bool,
    /// Rises with each start.
    pub epoch: u64,
    pub paused_until: Option<i64>,
    pub(super) queue: VecDeque<Waiting>,
    pub(super) ingesting: bool,
    /// (first, newest) round of liveness without a pause between.
    pub(super) listening: Option<(i64, i64)>,
    pub(super) cursor: Option<MonitorIndex>,
    /// When agents were compared while nothing else was due.
    pub(super) compared: Option<i64>,
    /// Agents with a session here, by connection.
    pub sessions: BTreeMap<AgentIndex, Session>,
    /// A round of this task is under way.
    pub(super) busy: Vec<Task>,
    /// Of those, the ones that somebody woke meanwhile.
    pub(super) woken: Vec<Task>,
}

/// A session as the gateway knows it.
#[derive(Debug, Clone, Default)]
pub struct Session {
    pub connection: u64,
    /// The newest set it was sent.
    pub set_version: i64,
    pub beat: bool,
    /// Orders of confirmations it was sent.
    pub orders: BTreeSet<u64>,
    /// Virtual time.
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

    /// Whether it does anything at `now`.
    pub fn runs(&self, now: i64) -> bool {
        self.up && self.paused_until.is_none_or(|until| now >= until)
    }

    /// The process ends; its sessions are gone.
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
