//! Refreshes a cached dashboard when a request finds it stale. Only one task refreshes a dashboard
//! at a time.

use super::kept::Board;
use super::read::Reader;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::{Store, StoreError};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::{Mutex, OwnedMutexGuard};

/// In-process dashboard cache, keyed by organisation ID.
#[derive(Debug, Default)]
pub(crate) struct Boards(Mutex<BTreeMap<OrganisationId, SharedBoard>>);

#[derive(Debug, Default, Clone)]
struct SharedBoard {
    board: Arc<Mutex<Board>>,
    reader: Arc<Mutex<Reader>>,
}

impl Boards {
    /// Locks and returns the organisation's dashboard, waiting for a refresh if it is too stale to
    /// serve.
    pub(super) async fn of(
        &self,
        store: &Store,
        organisation: OrganisationId,
    ) -> Result<OwnedMutexGuard<Board>, StoreError> {
        let shared = self.0.lock().await.entry(organisation).or_default().clone();
        let board = shared.board.clone().lock_owned().await;
        if !board.is_stale() || (board.answers_meanwhile() && shared.reader.try_lock().is_err()) {
            return Ok(board);
        }

        // Refresh in a separate task that outlives a cancelled request, so that the client's retry
        // succeeds.
        let reading = tokio::spawn(shared.clone().refresh(store.clone(), organisation));
        if board.answers_meanwhile() {
            return Ok(board);
        }

        drop(board);
        reading.await.map_err(|_| StoreError::Unavailable(sqlx::Error::WorkerCrashed))??;
        Ok(shared.board.lock_owned().await)
    }
}

impl SharedBoard {
    async fn refresh(self, store: Store, organisation: OrganisationId) -> Result<(), StoreError> {
        // The timeout prevents refresh tasks from piling up while the database is unresponsive.
        let reader = tokio::time::timeout(crate::limits::BOARD_QUEUE, self.reader.lock()).await;
        let mut reader = reader.map_err(|_| StoreError::Busy(sqlx::Error::PoolTimedOut))?;
        if self.board.lock().await.is_stale() {
            let began = clock::monotonic();
            let reading = reader.read(&store, organisation).await?;
            let mut board = self.board.lock().await;
            board.renew(reading);
            board.read_at = Some((clock::monotonic(), began.elapsed()));
        }
        Ok(())
    }
}
