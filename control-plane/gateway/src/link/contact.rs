//! Whether this gateway still reaches its database.
//!
//! Without it, a gateway answers heartbeats but stores nothing. So it sends its agents away, and
//! refuses new ones, which makes agents of every version try their next address.

use crate::limits::{GATEWAY_CUT_OFF, GATEWAY_POLL, REPORTS_DELAYED};
use hyperverge_control_base::clock;
use hyperverge_control_store::{Dialect, Store, leases};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// When the database last took a write of this gateway.
#[derive(Debug)]
pub(super) struct Contact {
    last: Mutex<Instant>,
    /// When the reports of its sessions were last written, or none was waiting.
    reported: Mutex<Instant>,
    has_replicas: bool,
}

impl Contact {
    pub(super) fn new(dialect: Dialect) -> Self {
        let now = || Mutex::new(clock::monotonic());
        Self { last: now(), reported: now(), has_replicas: dialect == Dialect::Postgres }
    }

    /// A write has succeeded.
    pub(super) fn note(&self) {
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = clock::monotonic();
    }

    pub(super) fn note_reports(&self) {
        *self.reported.lock().unwrap_or_else(PoisonError::into_inner) = clock::monotonic();
    }

    pub(super) fn are_reports_delayed(&self) -> bool {
        self.reported.lock().unwrap_or_else(PoisonError::into_inner).elapsed() > REPORTS_DELAYED
    }

    /// Tests the database whenever no write has succeeded for a while. A round that marks the
    /// records of all monitors takes seconds, and it would at every other gateway too.
    pub(super) async fn probe(&self, store: &Store) {
        loop {
            tokio::time::sleep(GATEWAY_POLL).await;
            let is_due = self.has_replicas && self.age() > GATEWAY_CUT_OFF / 3;
            if is_due && leases::probe(store).await.is_ok() {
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

    /// With SQLite there is no other gateway, so agents stay.
    pub(super) fn sends_away(&self) -> bool {
        self.has_replicas && self.is_lost()
    }
}
