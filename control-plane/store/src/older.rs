//! Waits for control planes of an older version that still use the database.
//!
//! They would use markers as passwords, and store new passwords in plain text. So the migration
//! that encrypts secrets waits until they have stopped, and the log names them. One that starts
//! later finds an unknown migration and exits.

use super::StoreError;
use crate::limits::{OLDER_GRACE, OLDER_REMINDER, OLDER_WAIT};
use hyperverge_control_base::clock;
use hyperverge_logging::warn;
use std::time::{Duration, Instant};

/// The newest migration that encrypts secrets.
pub(super) const SEALED: i64 = 15;
const LOOK_AGAIN: Duration = Duration::from_millis(250);

/// A wait for older control planes.
pub(super) struct Wait {
    began: Instant,
    named: Option<Instant>,
}

impl Wait {
    pub(super) fn begin() -> Self {
        Self { began: clock::monotonic(), named: None }
    }

    /// Waits while `who` still runs. Names them in the log now and then, and gives up after a
    /// while.
    pub(super) async fn on(&mut self, who: String) -> Result<(), StoreError> {
        if self.began.elapsed() > OLDER_WAIT {
            return Err(StoreError::Older(who));
        }
        // A control plane of this version that starts at the same moment soon disappears from the
        // list.
        let is_due = self.named.is_none_or(|named| named.elapsed() > OLDER_REMINDER);
        if is_due && self.began.elapsed() > OLDER_GRACE {
            self.named = Some(clock::monotonic());
            warn!(who, "the upgrade waits for control planes of an older version; stop them");
        }
        tokio::time::sleep(LOOK_AGAIN).await;
        Ok(())
    }
}
