//! Stores that the API is running, so that it is known when the reports of jobs found nobody.

use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{StoreError, presence};

/// Stores that this run of the API works now.
pub async fn round(shared: &Shared, run: ProcessId) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    let now = tx.now().await?;
    presence::hear(&mut tx, Role::Api, run, now).await?;
    tx.commit().await
}
