//! Keeps PostgreSQL's statistics close to the size of its tables.

use super::reconcile;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::statistics;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

const PERIOD: Duration = Duration::from_secs(3);

/// Runs until stopped.
pub async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let nobody = Notify::new();
    reconcile("statistics", &shared, &nobody, PERIOD, stop, || statistics::refresh(&shared.store))
        .await;
}
