//! Delays an upgrade until older control planes have stopped using the database.
//!
//! An older control plane would use secret placeholders as passwords, and store new passwords in
//! plain text. The migration that encrypts secrets therefore waits for these processes to exit, and
//! logs which are still running. An older control plane that starts later finds an unknown
//! migration and exits.

use super::StoreError;
use crate::limits::{UPGRADE_WAIT_TIMEOUT, UPGRADE_WARNING_DELAY, UPGRADE_WARNING_INTERVAL};
use hyperverge_control_base::clock;
use std::time::{Duration, Instant};
use tracing::warn;

/// Version of the latest migration that encrypts secrets.
pub(super) const ENCRYPTION_MIGRATION_VERSION: i64 = 15;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Tracks how long an upgrade has been waiting for older control planes to exit.
pub(super) struct UpgradeWaiter {
    started_at: Instant,
    last_warned_at: Option<Instant>,
}

impl UpgradeWaiter {
    pub(super) fn new() -> Self {
        Self { started_at: clock::monotonic(), last_warned_at: None }
    }

    /// Sleeps for one poll interval, periodically logging the processes listed in `who`.
    ///
    /// Fails once the total wait exceeds the timeout.
    pub(super) async fn wait_for(&mut self, who: String) -> Result<(), StoreError> {
        if self.started_at.elapsed() > UPGRADE_WAIT_TIMEOUT {
            return Err(StoreError::OlderVersionRunning(who));
        }

        // Don't warn immediately. Another up-to-date control plane that is starting at the same
        // time is briefly listed as an older process.
        let is_warning_due = self
            .last_warned_at
            .is_none_or(|warned_at| warned_at.elapsed() > UPGRADE_WARNING_INTERVAL);
        if is_warning_due && self.started_at.elapsed() > UPGRADE_WARNING_DELAY {
            self.last_warned_at = Some(clock::monotonic());
            warn!(
                who,
                "the upgrade is waiting for control planes running an older version; stop them to \
                 continue"
            );
        }

        tokio::time::sleep(POLL_INTERVAL).await;
        Ok(())
    }
}
