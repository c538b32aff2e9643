//! Delays an upgrade until control planes before the minimum version have stopped.
//!
//! Such a control plane misreads what this version stores: for example, it stops alerting, or uses
//! secret placeholders as passwords. The migrations therefore wait for these processes to exit, and
//! log which are still running. One that starts later finds an unknown migration and exits.

use super::StoreError;
use crate::limits::{UPGRADE_WAIT_TIMEOUT, UPGRADE_WARNING_DELAY, UPGRADE_WARNING_INTERVAL};
use hyperverge_control_base::clock;
use hyperverge_protocol::version::MINIMUM_VERSION;
use std::time::{Duration, Instant};
use tracing::warn;

/// The last migration of [`MINIMUM_VERSION`].
pub(super) const MINIMUM_SCHEMA_VERSION: i64 = 60;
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
                "the upgrade is waiting for control planes older than {MINIMUM_VERSION}; stop them to \
                 continue"
            );
        }

        tokio::time::sleep(POLL_INTERVAL).await;
        Ok(())
    }
}
