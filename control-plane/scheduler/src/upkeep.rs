//! Vacuums a SQLite file after an upgrade, to erase secrets that older versions stored in plain text.
//!
//! A vacuum blocks writes, so it normally runs at startup, before the process serves requests. The
//! periodic task handles later requests and retries, and tells the operator when to run `vacuum`.

use crate::limits::{
    MAX_AUTOMATIC_VACUUM_BYTES, VACUUM_READER_GRACE_PERIOD, VACUUM_REMINDER_INTERVAL,
    VACUUM_RETRY_AFTER_ERROR,
};
use crate::task::{Backlog, TaskContext, TaskResult, Worker};
use async_trait::async_trait;
use hyperverge_control_base::clock;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_store::{Store, VacuumError};
use std::time::Instant;
use tracing::{info, warn};

/// Runs a requested vacuum, if the pause is short and the disk has room. Errors are ignored, because
/// the periodic task retries and logs them.
pub async fn vacuum_at_startup(store: &Store) {
    if store.is_vacuum_requested().await.unwrap_or(false) {
        vacuum(store).await.ok();
    }
}

async fn vacuum(store: &Store) -> Result<(), VacuumError> {
    let started_at = clock::monotonic();
    store.vacuum(MAX_AUTOMATIC_VACUUM_BYTES).await?;
    let waited = started_at.elapsed();
    info!(?waited, "finished erasing deleted data from the database file");
    Ok(())
}

/// The periodic task.
#[derive(Debug, Default)]
pub(crate) struct AutomaticVacuum {
    next_attempt: Option<Instant>,
    next_warning: Option<Instant>,
}

#[async_trait]
impl Worker for AutomaticVacuum {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        let store = &context.shared.store;
        let is_due = self.next_attempt.is_none_or(|due| clock::monotonic() >= due);
        if is_due && store.is_vacuum_requested().await? {
            match vacuum(store).await {
                Ok(()) => *self = Self::default(),
                Err(error) => self.handle_error(&error, clock::monotonic()),
            }
        }
        Ok(Backlog::Empty)
    }
}

impl AutomaticVacuum {
    fn handle_error(&mut self, error: &VacuumError, now: Instant) {
        match error {
            VacuumError::TooLarge { .. } => {
                self.next_attempt = Some(now + VACUUM_REMINDER_INTERVAL)
            }
            VacuumError::Store(_) => self.next_attempt = Some(now + VACUUM_RETRY_AFTER_ERROR),
            VacuumError::WalInUse => {
                self.next_warning.get_or_insert(now + VACUUM_READER_GRACE_PERIOD);
            }
            VacuumError::DiskSpace { .. } => {}
        }

        if self.next_warning.is_none_or(|due| now >= due) {
            self.next_warning = Some(now + VACUUM_REMINDER_INTERVAL);
            warn!(
                reason = error_chain(error),
                "the database file may still contain secrets that an older version stored in plain \
                 text; to erase them, stop the control plane and run `hyperverge-control-plane \
                 vacuum` with the same configuration"
            );
        }
    }
}
