//! Renders public status pages in advance, so that they stay available while the database is not.

use super::reconcile;
use crate::limits::STATUS_PAGE_AGE;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::StoreError;
use std::sync::Arc;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

/// Runs until stopped.
pub async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    reconcile("status_pages", &shared, &Notify::new(), STATUS_PAGE_AGE, stop, || round(&shared))
        .await;
}

async fn round(shared: &Shared) -> Result<(), StoreError> {
    let settings = shared.settings();
    shared.status_pages.refresh(&shared.store, &settings.server).await
}
