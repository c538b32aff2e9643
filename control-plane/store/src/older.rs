//! Delays an upgrade until older control planes have stopped using the database.
//!
//! An older control plane would use secret placeholders as passwords, and store new passwords in
//! plain text. The migration that encrypts secrets therefore waits for these processes to exit, and
//! logs which are still running. An older control plane that starts later finds an unknown
//! migration and exits.

use super::StoreError;
use crate::limits::{OLDER_GRACE, OLDER_REMINDER, OLDER_WAIT};
use hyperverge_control_base::clock;
use hyperverge_logging::warn;
use std::time::{Duration, Instant};

/// Version of the latest migration that encrypts secrets.
pub(super) const SEALED: i64 = 15;
const LOOK_AGAIN: Duration = Duration::from_millis(250);

/// Tracks how long an upgrade has been waiting for older control planes to exit.
pub(super) struct Wait {
    began: Instant,
    named: Option<Instant>,
}

impl Wait {
    pub(super) fn begin() -> Self {
        Self { began: clock::monotonic(), named: None }
    }

    /// Sleeps for one poll interval, periodically logging the processes listed in `who`.
    ///
    /// Fails once the total wait exceeds the timeout.
    pub(super) async fn on(&mut self, who: String) -> Result<(), StoreError> {
        if self.began.elapsed() > OLDER_WAIT {
            return Err(StoreError::Older(who));
        }

        // Delay the first warning, because an up-to-date control plane that is starting
        // concurrently appears in the list briefly.
        let is_due = self.named.is_none_or(|named| named.elapsed() > OLDER_REMINDER);
        if is_due && self.began.elapsed() > OLDER_GRACE {
            self.named = Some(clock::monotonic());
            warn!(who, "the upgrade waits for control planes of an older version; stop them");
        }

        tokio::time::sleep(LOOK_AGAIN).await;
        Ok(())
    }
}
