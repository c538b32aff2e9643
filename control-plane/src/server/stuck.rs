//! Detects when this process needs a restart.
//!
//! The process recovers from a full disk or a database outage on its own, so restarting would only
//! add downtime. `/live` therefore fails only if all writes have failed for several minutes while
//! the same write succeeds over a new connection.

use crate::limits::{STUCK_CHECK_INTERVAL, STUCK_THRESHOLD};
use hyperverge_control_base::{clock, telemetry};
use hyperverge_control_services::limits::IDLE_UPKEEP_PERIOD;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{Store, StoreError, leases};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;
use tracing::error;

/// Periodically checks whether the process is stuck, and stores the latest result.
#[derive(Debug, Default)]
pub struct StuckDetector(AtomicBool);

impl StuckDetector {
    /// Returns `true` if the process can only recover by restarting.
    pub fn is_stuck(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Checks the database periodically until `stop` is cancelled.
    pub async fn watch(&self, shared: &Shared, stop: CancellationToken) {
        let mut failing_since = None;
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                () = shared.idle.sleep(STUCK_CHECK_INTERVAL, IDLE_UPKEEP_PERIOD) => {}
            }
            self.check(&shared.store, &mut failing_since, STUCK_THRESHOLD).await;
        }
    }

    /// Attempts one write and updates `failing_since`. The process can only be marked as stuck
    /// after writes have failed for `threshold`.
    pub async fn check(
        &self,
        store: &Store,
        failing_since: &mut Option<Instant>,
        threshold: Duration,
    ) {
        let error = match leases::check_writable(store).await {
            Ok(()) => {
                *failing_since = None;
                return self.0.store(false, Ordering::Relaxed);
            }
            // A transient error means that the database is overloaded, which a restart wouldn't
            // fix.
            Err(error) if error.is_transient() => return,
            Err(error) => error,
        };

        let first_failure_at = *failing_since.get_or_insert_with(clock::monotonic);
        if first_failure_at.elapsed() < threshold {
            return;
        }

        let is_stuck = probe_with_new_connection(store).await.is_ok();
        if is_stuck && !self.0.swap(true, Ordering::Relaxed) {
            let error = telemetry::error_chain(&error);
            error!(
                error,
                "the database is healthy, but this process cannot write to it; restart the \
                 control plane"
            );
        }
    }
}

async fn probe_with_new_connection(store: &Store) -> Result<(), StoreError> {
    let fresh_store = store.connect_fresh().await?;
    let result = leases::check_writable(&fresh_store).await;
    fresh_store.close().await;
    result
}
