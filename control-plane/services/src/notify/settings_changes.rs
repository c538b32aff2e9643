//! Marks channels as untested when the operator changes the settings that they were tested with.

use crate::fault_log::FaultLog;
use crate::shared::Shared;
use hyperverge_control_store::{StoreError, readiness};
use std::sync::Arc;
use std::time::Duration;
use tokio_util::sync::CancellationToken;

const RETRY_DELAY: Duration = Duration::from_secs(15);

/// Records the delivery settings at startup and after each reload, until `stop` is cancelled.
pub(super) async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let mut settings = shared.watch_settings();
    let work = async {
        let message = "cannot record the settings for the readiness checklist; will retry";
        let mut faults = FaultLog::new("settings", message);
        loop {
            let result = record(&shared).await;
            faults.record(&result);
            if result.is_err() {
                tokio::time::sleep(RETRY_DELAY).await;
            } else if settings.changed().await.is_err() {
                return;
            }
        }
    };
    stop.run_until_cancelled(work).await;
}

async fn record(shared: &Shared) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    readiness::record_delivery_settings(&mut tx, &shared.keys, &shared.settings()).await?;
    tx.commit().await
}
