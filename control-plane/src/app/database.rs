//! Opens the database at the start. PostgreSQL may start later than the control plane.

use crate::limits::DATABASE_WAIT;
use hyperverge_control_store::{Store, StoreError};
use hyperverge_logging::warn;
use tokio_util::sync::CancellationToken;

/// Waits until a server answers. Returns `None` if the process is stopped before.
pub(super) async fn open(url: &str, stop: &CancellationToken) -> Result<Option<Store>, StoreError> {
    let mut pause = DATABASE_WAIT.0;
    loop {
        match Store::open(url).await {
            Err(StoreError::NoServer(why)) => warn!(why, "waiting for the database"),
            opened => return opened.map(Some),
        }
        if stop.run_until_cancelled(tokio::time::sleep(pause)).await.is_none() {
            return Ok(None);
        }
        pause = (2 * pause).min(DATABASE_WAIT.1);
    }
}
