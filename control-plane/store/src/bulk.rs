//! Tracks bulk transactions, which can run for many seconds.
//!
//! SQLite allows only one writer, so a bulk transaction blocks the test write made by `/ready`.
//! Tracking these transactions lets `/ready` distinguish a busy database from a broken one.

use super::{Dialect, Store, StoreError, Tx};
use crate::limits::MAX_BULK_TRANSACTIONS;
use tokio::sync::{Semaphore, SemaphorePermit, watch};

/// Limits and tracks the bulk transactions in this process.
#[derive(Debug)]
pub struct BulkWrites {
    permits: Semaphore,
    /// Number of bulk transactions holding SQLite's write lock. This can briefly be 2 while the
    /// lock passes from one transaction to the next.
    writers: watch::Sender<usize>,
}

/// Guard that tracks a bulk transaction. Hold it until the transaction ends.
#[derive(Debug)]
pub struct BulkWriteGuard<'a> {
    writers: Option<&'a watch::Sender<usize>>,
    _permit: Option<SemaphorePermit<'a>>,
}

impl Default for BulkWrites {
    fn default() -> Self {
        Self { permits: Semaphore::new(MAX_BULK_TRANSACTIONS), writers: watch::Sender::new(0) }
    }
}

impl BulkWrites {
    /// Waits for a permit, then starts a transaction.
    pub async fn begin(&self, store: &Store) -> Result<(BulkWriteGuard<'_>, Tx), StoreError> {
        // Acquiring cannot fail, because the semaphore is never closed.
        let permit = self.permits.acquire().await.ok();
        let tx = store.begin().await?;
        let writers = (tx.dialect() == Dialect::Sqlite).then_some(&self.writers);
        if let Some(writers) = writers {
            writers.send_modify(|count| *count += 1);
        }
        Ok((BulkWriteGuard { writers, _permit: permit }, tx))
    }

    /// Waits until a bulk transaction holds SQLite's write lock.
    pub async fn wait_for_bulk_writer(&self) {
        self.writers.subscribe().wait_for(|count| *count > 0).await.ok();
    }
}

impl Drop for BulkWriteGuard<'_> {
    fn drop(&mut self) {
        if let Some(writers) = self.writers {
            writers.send_modify(|count| *count -= 1);
        }
    }
}
