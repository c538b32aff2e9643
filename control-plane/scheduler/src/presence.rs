//! Stores that the API is running, so that it is known when the reports of jobs found nobody.

use super::reconcile;
use hyperverge_control_base::roles::Role;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{StoreError, presence};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

const PERIOD: Duration = Duration::from_secs(2);

/// Runs until stopped.
pub async fn run(shared: Arc<Shared>, run: Uuid, stop: CancellationToken) {
    reconcile("presence", &shared, &Notify::new(), PERIOD, stop, || round(&shared, run)).await;
}

/// Stores that this run of the API works now.
pub async fn round(shared: &Shared, run: Uuid) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    let now = tx.now().await?;
    presence::hear(&mut tx, Role::Api, run, now).await?;
    tx.commit().await
}
