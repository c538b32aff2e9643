//! Tracks whether the gateway can reach its database.
//!
//! Without a database, the gateway would reply to heartbeats but store nothing. It therefore
//! disconnects its agents and refuses new connections, which makes agents of any version fail over
//! to their next address.

use crate::limits::{
    DATABASE_UNREACHABLE_TIMEOUT, GATEWAY_POLL_INTERVAL, HEARTBEAT_DELAY_THRESHOLD,
    IDLE_KEEP_ALIVE_INTERVAL,
};
use hyperverge_control_base::clock;
use hyperverge_control_store::{Dialect, Store, leases};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Tracks when the gateway last wrote to the database successfully.
#[derive(Debug)]
pub(super) struct DatabaseHealth {
    last_write_at: Mutex<Instant>,
    /// When session reports were last flushed, including flushes with nothing to write.
    last_flush_at: Mutex<Instant>,
    has_replicas: bool,
}

impl DatabaseHealth {
    pub(super) fn new(dialect: Dialect) -> Self {
        let now = || Mutex::new(clock::monotonic());
        Self {
            last_write_at: now(),
            last_flush_at: now(),
            has_replicas: dialect == Dialect::Postgres,
        }
    }

    /// Records a successful database write.
    pub(super) fn record_write(&self) {
        *self.last_write_at.lock().unwrap_or_else(PoisonError::into_inner) = clock::monotonic();
    }

    pub(super) fn record_flush(&self) {
        *self.last_flush_at.lock().unwrap_or_else(PoisonError::into_inner) = clock::monotonic();
    }

    pub(super) fn are_reports_delayed(&self) -> bool {
        self.last_flush_at.lock().unwrap_or_else(PoisonError::into_inner).elapsed()
            > HEARTBEAT_DELAY_THRESHOLD
    }

    /// Tests the database connection whenever no write has succeeded recently.
    ///
    /// This prevents a slow poll from being mistaken for a database outage. For example,
    /// invalidating every monitor's history takes seconds, and would be just as slow on any other
    /// gateway.
    pub(super) async fn probe_loop(&self, store: &Store) {
        loop {
            self.wait_for_failover_check(GATEWAY_POLL_INTERVAL).await;
            let is_due = self.time_since_write() > DATABASE_UNREACHABLE_TIMEOUT / 3;
            if is_due && leases::check_writable(store).await.is_ok() {
                self.record_write();
            }
        }
    }

    /// Waits for `period`, or forever with SQLite, where agents have nowhere to fail over to.
    pub(super) async fn wait_for_failover_check(&self, period: Duration) {
        if !self.has_replicas {
            return std::future::pending().await;
        }
        tokio::time::sleep(period).await;
    }

    fn time_since_write(&self) -> Duration {
        self.last_write_at.lock().unwrap_or_else(PoisonError::into_inner).elapsed()
    }

    pub(super) fn is_unreachable(&self) -> bool {
        let idle_time = if self.has_replicas { Duration::ZERO } else { IDLE_KEEP_ALIVE_INTERVAL };
        self.time_since_write() > DATABASE_UNREACHABLE_TIMEOUT + idle_time
    }

    /// Returns `true` if agents should fail over to another gateway. Always `false` with SQLite,
    /// which supports only one gateway.
    pub(super) fn should_fail_over(&self) -> bool {
        self.has_replicas && self.is_unreachable()
    }
}
