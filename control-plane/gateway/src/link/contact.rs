//! Tracks whether the gateway can reach its database.
//!
//! Without a database, the gateway would reply to heartbeats but store nothing. It therefore
//! disconnects its agents and refuses new connections, which makes agents of any version fail over
//! to their next address.

use crate::limits::{GATEWAY_CUT_OFF, GATEWAY_POLL, REPORTS_DELAYED};
use hyperverge_control_base::clock;
use hyperverge_control_store::{Dialect, Store, leases};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Tracks when the gateway last wrote to the database successfully.
#[derive(Debug)]
pub(super) struct Contact {
    last: Mutex<Instant>,
    /// When session reports were last flushed, including flushes with nothing to write.
    reported: Mutex<Instant>,
    has_replicas: bool,
}

impl Contact {
    pub(super) fn new(dialect: Dialect) -> Self {
        let now = || Mutex::new(clock::monotonic());
        Self { last: now(), reported: now(), has_replicas: dialect == Dialect::Postgres }
    }

    /// Records a successful database write.
    pub(super) fn note(&self) {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = clock::monotonic();
    }

    pub(super) fn note_reports(&self) {
        *self.reported.lock().unwrap_or_else(PoisonError::into_inner) = clock::monotonic();
    }

    pub(super) fn are_reports_delayed(&self) -> bool {
        self.reported.lock().unwrap_or_else(PoisonError::into_inner).elapsed() > REPORTS_DELAYED
    }

    /// Probes the database whenever no write has succeeded recently.
    ///
    /// This distinguishes an outage from a slow poll: invalidating every monitor's history takes
    /// seconds, and would be just as slow on any other gateway.
    pub(super) async fn probe(&self, store: &Store) {
        loop {
            tokio::time::sleep(GATEWAY_POLL).await;
            let is_due = self.has_replicas && self.age() > GATEWAY_CUT_OFF / 3;
            if is_due && leases::check_writable(store).await.is_ok() {
                self.note();
            }
        }
    }

    fn age(&self) -> Duration {
        self.last.lock().unwrap_or_else(PoisonError::into_inner).elapsed()
    }

    pub(super) fn is_lost(&self) -> bool {
        self.age() > GATEWAY_CUT_OFF
    }

    /// Returns `true` if agents should fail over to another gateway. Always `false` with SQLite,
    /// which supports only one gateway.
    pub(super) fn sends_away(&self) -> bool {
        self.has_replicas && self.is_lost()
    }
}
