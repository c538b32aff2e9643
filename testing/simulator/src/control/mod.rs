//! The simulated control plane. Its replicas share a database, and run the same tasks and decision
//! logic as production.
//!
//! Each [`Work`] item runs in one transaction. [`ControlPlane::begin`] computes the changes and the
//! commit time, and [`ControlPlane::commit`] applies them unless they conflict with another replica's.
//! The submodules are thin wrappers around the decision logic, named after their production
//! counterparts.

pub mod database;
pub mod history;
pub mod ingest;
pub mod note;
pub mod table;

mod acknowledgements;
mod alerts;
mod apply;
mod changes;
mod confirmations;
mod correlator;
mod evaluation;
mod fleet;
pub(crate) mod incidents;
mod jobs;
mod marks;
mod overload;
mod pacing;
mod paging;
mod queue;
mod record;
mod repair;
mod replica;
mod reports;
mod rounds;
mod transaction;
mod trust;

use crate::random::{Random, Stream};
use crate::scenario::Acknowledgement;
use crate::world::topology::{MonitorIndex, Topology};
use database::Database;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::evaluation::MonitorState;
use hyperverge_control_core::history::Revision;
use hyperverge_control_core::notification::suppression::Suppression;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use note::ControlEvent;

pub use replica::{Replica, Session};
pub use rounds::Task;
pub use transaction::{CommitOutcome, PendingTransaction, Work};

/// The control plane time at virtual time 0, in milliseconds since the Unix epoch
/// (2026-01-01T00:00:00Z).
pub const EPOCH_MS: i64 = 1_767_225_600_000;

/// A simulated control plane: a set of replicas and their shared database.
#[derive(Debug)]
pub struct ControlPlane {
    pub db: Database,
    pub replicas: Vec<Replica>,
    /// Total adjustment of the database clock, in milliseconds.
    pub clock_offset_ms: i64,
    /// Start and end of the period in which the database is unreachable.
    pub database_outage: Option<(i64, i64)>,
    random: Random,
    /// Whether HyperVerge's alerting logic runs. If `false`, results are only stored.
    alerting_enabled: bool,
}

impl ControlPlane {
    /// Creates a control plane with the topology's monitors and no connected agents.
    pub fn new(topology: &Topology, alerting_enabled: bool) -> Self {
        let mut db = Database::default();
        for (monitor, details) in topology.monitors.iter().enumerate() {
            let verdict = Verdict::Unknown;
            let scope = None;
            let state = MonitorState {
                monitor_id: details.id,
                generation: 0,
                verdict,
                scope,
                since: Timestamp::from_millis(EPOCH_MS),
                turns: Vec::new(),
                settle_until: None,
                recovered_at: None,
                recheck: None,
            };
            db.monitor_states.put(monitor, state);

            let spec = topology.monitors[monitor].monitor.spec.clone();
            let first_revision = Revision {
                check_revision: None,
                number: 1,
                spec,
                created_at: Timestamp::from_millis(EPOCH_MS),
                deleted: false,
            };
            db.revisions.put((monitor, 1), first_revision);
        }

        let transaction = db.roll_back();
        db.commit(transaction);
        Self {
            db,
            replicas: (0..topology.replicas).map(|_| Replica::new()).collect(),
            clock_offset_ms: 0,
            database_outage: None,
            random: Random::new(topology.seed, Stream::Control),
            alerting_enabled,
        }
    }

    /// Converts the virtual time `now` to database time.
    pub fn clock(&self, now: i64) -> i64 {
        EPOCH_MS + now + self.clock_offset_ms
    }

    /// Returns `true` if the database is accepting transactions.
    pub fn is_database_reachable(&self, now: i64) -> bool {
        self.database_outage.is_none_or(|(_, until)| now >= until)
    }

    /// Updates a monitor as the API would, or deletes it if `spec` is `None`.
    ///
    /// The change commits immediately, so pending transactions that depend on the old state will
    /// conflict.
    pub fn update_monitor(
        &mut self,
        topology: &Topology,
        monitor: MonitorIndex,
        spec: Option<&MonitorSpec>,
        now: i64,
    ) -> Vec<ControlEvent> {
        let mut events = Vec::new();
        let clock = self.clock(now);
        changes::update_monitor(
            &mut self.db,
            topology,
            monitor,
            spec,
            &mut events,
            Timestamp::from_millis(clock),
        );
        let transaction = self.db.roll_back();
        self.db.commit(transaction);
        events
    }

    /// Acknowledges a channel's alerts as the API would. The change commits immediately.
    pub fn acknowledge(
        &mut self,
        topology: &Topology,
        acknowledgement: &Acknowledgement,
        now: i64,
    ) -> Vec<ControlEvent> {
        let mut events = Vec::new();
        let clock = Timestamp::from_millis(self.clock(now));
        acknowledgements::acknowledge_alerts(
            &mut self.db,
            topology,
            acknowledgement,
            &mut events,
            clock,
        );
        let transaction = self.db.roll_back();
        self.db.commit(transaction);
        events
    }

    /// Returns a silence for the incident of each alert that the channel holds.
    pub fn build_silences(&self, topology: &Topology, channel: &str, now: i64) -> Vec<Suppression> {
        let clock = Timestamp::from_millis(self.clock(now));
        acknowledgements::build_silences(&self.db, topology, channel, clock)
    }

    /// Returns `true` if HyperVerge's alerting logic runs.
    pub fn is_alerting_enabled(&self) -> bool {
        self.alerting_enabled
    }

    /// Picks a random replica that can accept a new session.
    pub fn pick_replica(&mut self, now: i64) -> Option<usize> {
        let running_replicas: Vec<usize> = (0..self.replicas.len())
            .filter(|index| self.replicas[*index].is_running(now))
            .collect();
        self.random.choose(&running_replicas).copied()
    }
}
