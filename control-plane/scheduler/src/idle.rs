//! Puts the process into idle mode while the database contains no pending work, and wakes it again.

use crate::limits::IDLE_HORIZON;
use crate::task::{Backlog, TaskContext, TaskResult, Worker};
use async_trait::async_trait;
use hyperverge_control_base::roles::Role;
use hyperverge_control_store::pending_work::{self, PendingWork};
use hyperverge_control_store::{Dialect, Store, StoreError};

/// Returns `true` if the process runs every role on SQLite, so that it creates all work itself.
pub(crate) fn is_supported(context: &TaskContext) -> bool {
    let roles = [Role::Api, Role::Gateway, Role::Scheduler, Role::Notifier];
    context.shared.store.dialect() == Dialect::Sqlite
        && roles.into_iter().all(|role| context.roles.contains(role))
}

#[derive(Debug, Default)]
pub(crate) struct IdleDetector {
    foreign_version: i64,
}

#[async_trait]
impl Worker for IdleDetector {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        let idle = &context.shared.idle;
        let work = load(&context.shared.store).await.inspect_err(|_| idle.wake())?;
        if work.foreign_version != self.foreign_version {
            self.foreign_version = work.foreign_version;
            idle.wake();
        }
        idle.record_pending_work(work.exists);
        Ok(Backlog::Empty)
    }
}

async fn load(store: &Store) -> Result<PendingWork, StoreError> {
    pending_work::load(&mut store.begin().await?, IDLE_HORIZON).await
}
