//! Records when the API is running, to identify the periods in which heartbeat pings couldn't be
//! received.

use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{StoreError, presence};

/// Records that this API process is currently running.
pub async fn run_once(shared: &Shared, run_id: ProcessId) -> Result<(), StoreError> {
    let mut tx = shared.store.begin_unsynced().await?;
    let now = tx.now().await?;
    presence::record_alive(&mut tx, Role::Api, run_id, now).await?;
    tx.commit().await
}
