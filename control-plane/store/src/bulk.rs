//! The transactions of bulk requests, which may take many seconds.
//!
//! SQLite has one writer. While such a transaction is that writer, the write of `/ready` must wait.
//! The database is then busy and not broken, so `/ready` needs to know.

use super::{Dialect, Store, StoreError, Tx};
use crate::limits::BULK_TRANSACTIONS;
use tokio::sync::{Semaphore, SemaphorePermit, watch};

/// The bulk transactions of this process.
#[derive(Debug)]
pub struct BulkWrites {
    places: Semaphore,
    /// How many of them are SQLite's writer. Two overlap for a moment when one follows the other.
    writers: watch::Sender<usize>,
}

/// Marks a transaction as a bulk transaction. Keep it until the transaction ends.
#[derive(Debug)]
pub struct BulkWrite<'a> {
    writers: Option<&'a watch::Sender<usize>>,
    _place: Option<SemaphorePermit<'a>>,
}

impl Default for BulkWrites {
    fn default() -> Self {
        Self { places: Semaphore::new(BULK_TRANSACTIONS), writers: watch::Sender::new(0) }
    }
}

impl BulkWrites {
    /// Waits for a place, and begins a transaction.
    pub async fn begin(&self, store: &Store) -> Result<(BulkWrite<'_>, Tx), StoreError> {
        // Nothing closes the semaphore.
        let place = self.places.acquire().await.ok();
        let tx = store.begin().await?;
        let writers = (tx.dialect() == Dialect::Sqlite).then_some(&self.writers);
        if let Some(writers) = writers {
            writers.send_modify(|count| *count += 1);
        }
        Ok((BulkWrite { writers, _place: place }, tx))
    }

    /// Returns when a bulk transaction is SQLite's writer.
    pub async fn block_others(&self) {
        self.writers.subscribe().wait_for(|count| *count > 0).await.ok();
    }
}

impl Drop for BulkWrite<'_> {
    fn drop(&mut self) {
        if let Some(writers) = self.writers {
            writers.send_modify(|count| *count -= 1);
        }
    }
}
