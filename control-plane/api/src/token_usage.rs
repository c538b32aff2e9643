//! Records when each API token was last used, which decides whether its expiry needs a warning.

use crate::Api;
use crate::limits::{
    TOKEN_USAGE_RETRY_DELAY, TOKEN_USAGE_WRITE_ATTEMPTS, TOKEN_USAGE_WRITE_TIMEOUT,
};
use hyperverge_control_core::ids::{ApiTokenId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{Store, StoreError, api_tokens};
use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use tracing::warn;

/// The tokens whose use is being written, so that each token has at most one waiting task.
#[derive(Debug, Default)]
pub(crate) struct PendingWrites(Mutex<BTreeSet<ApiTokenId>>);

impl PendingWrites {
    fn lock(&self) -> MutexGuard<'_, BTreeSet<ApiTokenId>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Clone, Copy)]
pub(crate) struct TokenUse {
    pub organisation: OrganisationId,
    pub token: ApiTokenId,
    pub at: Timestamp,
}

impl TokenUse {
    /// Stores the use. If the database is busy, the write continues in the background, so that a
    /// read request doesn't have to wait for other writers.
    pub(crate) async fn record(self, api: &Api) {
        if !api.token_usage.lock().insert(self.token) {
            return;
        }

        let api = api.clone();
        let task = tokio::spawn(async move {
            for attempt in 1..=TOKEN_USAGE_WRITE_ATTEMPTS {
                let Err(error) = self.write(&api.shared.store).await else { break };
                if attempt == TOKEN_USAGE_WRITE_ATTEMPTS {
                    warn!(%error, "failed to record the use of an API token");
                }
                tokio::time::sleep(TOKEN_USAGE_RETRY_DELAY).await;
            }
            api.token_usage.lock().remove(&self.token);
        });
        tokio::time::timeout(TOKEN_USAGE_WRITE_TIMEOUT, task).await.ok();
    }

    async fn write(self, store: &Store) -> Result<(), StoreError> {
        let mut tx = store.begin().await?;
        api_tokens::update_last_used(&mut tx, self.organisation, self.token, self.at).await?;
        tx.commit().await
    }
}
