//! Reports a channel that keeps failing through the other channels.

use super::reconcile;
use hyperverge_control_services::evaluation::evaluate_channel;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{StoreError, channels, leases, organisations};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

const PERIOD: Duration = Duration::from_secs(30);
const LEASE: &str = "channels";
const LEASE_MS: i64 = 60_000;

/// Runs until stopped.
pub async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let (holder, nobody) = (shared.run, Notify::new());
    reconcile("channels", &shared, &nobody, PERIOD, stop, || round(&shared, holder)).await;
}

/// Checks every channel, if this process holds the lease.
pub async fn round(shared: &Shared, holder: Uuid) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    if leases::acquire(&mut tx, Uuid::nil(), LEASE, holder, LEASE_MS).await?.is_none() {
        return Ok(());
    }
    let now = tx.now().await?;
    let mut has_changed = false;
    for organisation in organisations::ids(&mut tx).await? {
        for channel in channels::all(&mut tx, organisation).await? {
            has_changed |= evaluate_channel(&mut tx, &channel, now).await?;
        }
    }
    tx.commit().await?;
    if has_changed {
        shared.wake.correlator.notify_one();
    }
    Ok(())
}
