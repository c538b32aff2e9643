//! Indexes the monitors that an older release created by their host, so that early checks can find
//! them.

use crate::limits::HOST_INDEX_BATCH_SIZE;
use hyperverge_control_store::{Store, StoreError, monitor_hosts};

/// Indexes one batch of monitors. Returns `true` if more may remain.
pub async fn run_once(store: &Store) -> Result<bool, StoreError> {
    if !monitor_hosts::any_missing(&mut store.read().await?).await? {
        return Ok(false);
    }

    let mut tx = store.begin().await?;
    monitor_hosts::index_missing(&mut tx, HOST_INDEX_BATCH_SIZE).await?;
    tx.commit().await?;
    Ok(true)
}
