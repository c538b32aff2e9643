//! The control plane: replicas that share a database, each with the tasks of the
//! real one, around the real decisions.
//!
//! A piece of [`Work`] runs in one transaction: [`Control::begin`] decides and
//! says when it commits, [`Control::commit`] makes it true or finds that another
//! replica was faster. The files beside this one are the shells, as thin as the
//! product's, and named after them.

pub mod database;
pub mod history;
pub mod ingest;
pub mod note;
pub mod table;

mod alerts;
mod apply;
mod changes;
mod confirmations;
mod correlator;
mod evaluation;
mod fleet;
mod incidents;
mod paging;
mod replica;
mod reports;
mod rounds;
mod transaction;
mod trust;

use crate::random::{Random, Stream};
use crate::world::cast::{Cast, MonitorIndex};
use database::Database;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::evaluation::MonitorState;
use hyperverge_control_core::history::Revision;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use note::Note;

pub use replica::{Replica, Session};
pub use rounds::Task;
pub use transaction::{Outcome, Pending, Work};

/// When virtual time 0 is in control-plane time, ms: 2026-01-01T00:00:00Z.
pub const EPOCH_MS: i64 = 1_767_225_600_000;

/// See the module's head.
#[derive(Debug)]
pub struct Control {
    pub db: Database,
    pub replicas: Vec<Replica>,
    /// What the database's clock was set by, ms.
    pub stepped: i64,
    /// From when until when the database takes nothing.
    pub database_away: Option<(i64, i64)>,
    random: Random,
    /// Whether the product's rule decides; else only results are stored.
    decides: bool,
}

impl Control {
    /// A control plane that knows the cast and has heard nobody yet.
    pub fn new(cast: &Cast, decides: bool) -> Self {
        let mut db = Database::default();
        for monitor in 0..cast.monitors.len() {
            let (verdict, scope) = (Verdict::Unknown, None);
            let state = MonitorState {
                monitor_id: cast.monitors[monitor].id,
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
            let spec = cast.monitors[monitor].monitor.spec.clone();
            let first = Revision {
                number: 1,
                spec,
                created_at: Timestamp::from_millis(EPOCH_MS),
                deleted: false,
            };
            db.revisions.put((monitor, 1), first);
        }
        let enrolled = db.roll_back();
        db.commit(enrolled);
        Self {
            db,
            replicas: (0..cast.replicas).map(|_| Replica::new()).collect(),
            stepped: 0,
            database_away: None,
            random: Random::new(cast.seed, Stream::Control),
            decides,
        }
    }

    /// The database's clock.
    pub fn clock(&self, now: i64) -> i64 {
        EPOCH_MS + now + self.stepped
    }

    /// Whether the database takes transactions.
    pub fn is_reachable(&self, now: i64) -> bool {
        self.database_away.is_none_or(|(_, until)| now >= until)
    }

    /// Somebody changes a monitor of the cast, by the API; without a specification it is deleted.
    /// It is committed at once: whoever decides by what it was meets another transaction.
    pub fn change(
        &mut self,
        cast: &Cast,
        monitor: MonitorIndex,
        spec: Option<&MonitorSpec>,
        now: i64,
    ) -> Vec<Note> {
        let (mut notes, clock) = (Vec::new(), self.clock(now));
        changes::change(
            &mut self.db,
            cast,
            (monitor, spec),
            &mut notes,
            Timestamp::from_millis(clock),
        );
        let transaction = self.db.roll_back();
        self.db.commit(transaction);
        notes
    }

    /// Whether the product's rule decides.
    pub fn decides(&self) -> bool {
        self.decides
    }

    /// One of the replicas that would take a new session.
    pub fn pick(&mut self, now: i64) -> Option<usize> {
        let able: Vec<usize> =
            (0..self.replicas.len()).filter(|index| self.replicas[*index].runs(now)).collect();
        self.random.one(&able).copied()
    }
}
