//! Control-plane time between two queries.
//!
//! Every heartbeat is answered with the database's time. A query for each would mean a hundred
//! queries a second for a thousand agents. So the gateway asks once a second, and adds its own
//! monotonic clock.

use hyperverge_control_base::clock;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{Store, StoreError};
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Instant;

#[derive(Debug)]
pub(super) struct ControlClock {
    origin: Instant,
    /// Database time at `origin`, in ms.
    offset_ms: AtomicI64,
}

impl ControlClock {
    /// Reads the time of the database for the first time.
    pub(super) async fn new(store: &Store) -> Result<Self, StoreError> {
        let clock = Self { origin: clock::monotonic(), offset_ms: AtomicI64::new(0) };
        clock.look(store).await?;
        Ok(clock)
    }

    /// Reads the time again. Assumes that the answer dates from the middle of the query.
    pub(super) async fn look(&self, store: &Store) -> Result<(), StoreError> {
        let mut tx = store.read().await?;
        let before = self.elapsed_us();
        let now_ms = tx.now().await?;
        let middle_us = i64::midpoint(before, self.elapsed_us());
        self.offset_ms.store(now_ms.as_millis() - middle_us / 1_000, Ordering::Relaxed);
        Ok(())
    }

    /// Control-plane time in ms.
    pub(super) fn now_ms(&self) -> Timestamp {
        Timestamp::from_millis(self.offset_ms.load(Ordering::Relaxed) + self.elapsed_us() / 1_000)
    }

    fn elapsed_us(&self) -> i64 {
        i64::try_from(self.origin.elapsed().as_micros()).unwrap_or(i64::MAX)
    }
}
