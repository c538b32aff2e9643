//! Reports a persistently failing notification channel through the other channels, and retries its
//! deliveries once it recovers.

use crate::table::CHANNELS;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_services::evaluation::evaluate_channel;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{StoreError, channels, deliveries, organisations};

/// Evaluates the health of every channel, if this process holds the lease.
pub async fn run_once(shared: &Shared, process_id: ProcessId) -> Result<(), StoreError> {
    let mut tx = shared.store.begin_unsynced().await?;
    if CHANNELS.acquire_lease(&mut tx, process_id).await?.is_none() {
        return Ok(());
    }

    let now = tx.now().await?;
    let mut has_changed = false;
    for organisation in organisations::list_ids(&mut tx).await? {
        for channel in channels::list_all(&mut tx, organisation).await? {
            has_changed |= evaluate_channel(&mut tx, &channel, now).await?;
        }
    }
    let requeued_count = deliveries::auto_replay(&mut tx).await?;
    tx.commit().await?;

    if requeued_count > 0 {
        shared.wake_signals.delivery.notify_one();
    }
    if has_changed {
        shared.wake_signals.correlator.notify_one();
    }
    Ok(())
}
