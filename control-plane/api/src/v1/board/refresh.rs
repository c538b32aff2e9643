//! Refreshes a cached dashboard when a request finds it stale. Only one task refreshes a dashboard
//! at a time.

use super::cache::CachedDashboard;
use super::read::BoardReader;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::{Store, StoreError};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::{Mutex, OwnedMutexGuard};

/// In-process dashboard cache, keyed by organisation ID.
#[derive(Debug, Default)]
pub(crate) struct BoardCache(Mutex<BTreeMap<OrganisationId, SharedBoard>>);

#[derive(Debug, Default, Clone)]
struct SharedBoard {
    board: Arc<Mutex<CachedDashboard>>,
    reader: Arc<Mutex<BoardReader>>,
}

impl BoardCache {
    /// Locks and returns the organisation's dashboard, waiting for a refresh if it is too stale to
    /// serve.
    pub(super) async fn get_or_refresh(
        &self,
        store: &Store,
        organisation: OrganisationId,
    ) -> Result<OwnedMutexGuard<CachedDashboard>, StoreError> {
        let shared_board = self.0.lock().await.entry(organisation).or_default().clone();
        let board = shared_board.board.clone().lock_owned().await;
        if !board.is_stale() || (board.can_serve_stale() && shared_board.reader.try_lock().is_err())
        {
            return Ok(board);
        }

        // Refresh in a separate task that outlives a cancelled request, so that the client's retry
        // succeeds.
        let refresh_task = tokio::spawn(shared_board.clone().refresh(store.clone(), organisation));
        if board.can_serve_stale() {
            return Ok(board);
        }

        drop(board);
        refresh_task.await.map_err(|_| StoreError::Unavailable(sqlx::Error::WorkerCrashed))??;
        Ok(shared_board.board.lock_owned().await)
    }
}

impl SharedBoard {
    async fn refresh(self, store: Store, organisation: OrganisationId) -> Result<(), StoreError> {
        // The timeout prevents refresh tasks from piling up while the database is unresponsive.
        let reader =
            tokio::time::timeout(crate::limits::DASHBOARD_QUEUE_TIMEOUT, self.reader.lock()).await;
        let mut reader = reader.map_err(|_| StoreError::Busy(sqlx::Error::PoolTimedOut))?;
        if self.board.lock().await.is_stale() {
            let start = clock::monotonic();
            let update = reader.read(&store, organisation).await?;
            let mut board = self.board.lock().await;
            board.apply_refresh(update);
            board.last_refresh = Some((clock::monotonic(), start.elapsed()));
        }
        Ok(())
    }
}
