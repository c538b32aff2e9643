//! Estimates the database's time between queries.
//!
//! Every heartbeat reply includes the database's time, which would take 100 queries per second for
//! 1,000 agents. Instead, the gateway queries once per poll and extrapolates with its monotonic
//! clock.

use hyperverge_control_base::clock;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{Store, StoreError};
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Instant;

#[derive(Debug)]
pub(super) struct ControlClock {
    origin: Instant,
    /// The database's time at `origin`, in milliseconds.
    offset_ms: AtomicI64,
}

impl ControlClock {
    /// Creates a clock that is synchronised with the database.
    pub(super) async fn new(store: &Store) -> Result<Self, StoreError> {
        let clock = Self { origin: clock::monotonic(), offset_ms: AtomicI64::new(0) };
        clock.sync(store).await?;
        Ok(clock)
    }

    /// Resynchronises with the database, assuming that it read its clock halfway through the query.
    pub(super) async fn sync(&self, store: &Store) -> Result<(), StoreError> {
        let mut tx = store.read().await?;
        let start_us = self.elapsed_us();
        let database_time = tx.now().await?;
        let midpoint_us = i64::midpoint(start_us, self.elapsed_us());
        self.offset_ms.store(database_time.as_millis() - midpoint_us / 1_000, Ordering::Relaxed);
        Ok(())
    }

    /// Returns the current control plane time.
    pub(super) fn now(&self) -> Timestamp {
        Timestamp::from_millis(self.offset_ms.load(Ordering::Relaxed) + self.elapsed_us() / 1_000)
    }

    fn elapsed_us(&self) -> i64 {
        i64::try_from(self.origin.elapsed().as_micros()).unwrap_or(i64::MAX)
    }
}
