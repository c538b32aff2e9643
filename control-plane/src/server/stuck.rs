//! Detects when this process needs a restart.
//!
//! The process recovers from a full disk or a database outage on its own, so restarting would only
//! add downtime. `/live` therefore fails only if all writes have failed for several minutes while
//! the same write succeeds over a new connection.

use crate::limits::{STUCK_AFTER, STUCK_CHECK};
use hyperverge_control_base::{clock, telemetry};
use hyperverge_control_store::{Store, StoreError, leases};
use hyperverge_logging::error;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

/// Periodically checks whether the process is stuck, and stores the latest result.
#[derive(Debug, Default)]
pub struct Stuck(AtomicBool);

impl Stuck {
    /// Returns `true` if the process can only recover by restarting.
    pub fn is_stuck(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Checks `store` periodically until `stop` is cancelled.
    pub async fn watch(&self, store: &Store, stop: CancellationToken) {
        let mut failing = None;
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                () = tokio::time::sleep(STUCK_CHECK) => {}
            }
            self.check(store, &mut failing, STUCK_AFTER).await;
        }
    }

    /// Attempts one write and updates `failing_since`. The process can only be marked as stuck
    /// after writes have failed for `threshold`.
    pub async fn check(&self, store: &Store, failing: &mut Option<Instant>, after: Duration) {
        let error = match leases::check_writable(store).await {
            Ok(()) => {
                *failing = None;
                return self.0.store(false, Ordering::Relaxed);
            }
            // A transient error means that the database is overloaded, which a restart wouldn't
            // fix.
            Err(error) if error.is_transient() => return,
            Err(error) => error,
        };

        let since = *failing.get_or_insert_with(clock::monotonic);
        if since.elapsed() < after {
            return;
        }

        let stuck = takes_writes(store).await.is_ok();
        if stuck && !self.0.swap(true, Ordering::Relaxed) {
            let error = telemetry::error_chain(&error);
            error!(error, "the database works, but not for this process; restart it");
        }
    }
}

async fn takes_writes(store: &Store) -> Result<(), StoreError> {
    let anew = store.connect_fresh().await?;
    let written = leases::check_writable(&anew).await;
    anew.close().await;
    written
}
