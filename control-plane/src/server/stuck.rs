//! Whether this process needs a restart.
//!
//! It recovers from a full disk or a lost database by itself, so a restart would only take time.
//! `/live` fails in one case: the database has refused each write of this process for minutes, but
//! accepts the same write over new connections.

use crate::limits::{STUCK_AFTER, STUCK_CHECK};
use hyperverge_control_base::{clock, telemetry};
use hyperverge_control_store::{Store, StoreError, leases};
use hyperverge_logging::error;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

/// The result of the last check.
#[derive(Debug, Default)]
pub struct Stuck(AtomicBool);

impl Stuck {
    /// Whether only a restart helps.
    pub fn is_stuck(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Checks `store` until `stop`.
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

    /// Writes once. `failing` is when writes began to fail, and `after` how long they may fail.
    pub async fn check(&self, store: &Store, failing: &mut Option<Instant>, after: Duration) {
        let error = match leases::probe(store).await {
            Ok(()) => {
                *failing = None;
                return self.0.store(false, Ordering::Relaxed);
            }
            // The database is overloaded. A restart would not change that.
            Err(error) if error.is_transient() => return,
            Err(error) => error,
        };
        let since = *failing.get_or_insert_with(clock::monotonic);
        if since.elapsed() < after {
            return;
        }
        let stuck = takes_writes(store).await.is_ok();
        if stuck && !self.0.swap(true, Ordering::Relaxed) {
            let error = telemetry::chain(&error);
            error!(error, "the database works, but not for this process; restart it");
        }
    }
}

async fn takes_writes(store: &Store) -> Result<(), StoreError> {
    let anew = store.connect_anew().await?;
    let written = leases::probe(&anew).await;
    anew.close().await;
    written
}
