//! Outages that may have started earlier than their incident says.
//!
//! After a disconnection, agents send new results before their backlog, so an ongoing outage seems
//! to start at the reconnection. Its alert waits briefly for the verdict history to correct that.
//! If the backlog takes longer, the message says that the outage may have started earlier.

use super::{PagingSnapshot, QueuedNotification};
use crate::time::{TimeDelta, Timestamp};

/// Maximum time that an alert waits for its outage's start time, once it is due.
const MAX_START_WAIT: TimeDelta = TimeDelta::from_secs(7);

impl PagingSnapshot {
    /// Returns `true` if the alert should wait for the start time to be corrected. An alert that has
    /// already been postponed for another reason doesn't wait again.
    pub(super) fn awaits_start_time(&self, alert: &QueuedNotification, now: Timestamp) -> bool {
        self.uncertain_starts.contains(&alert.incident_id)
            && alert.suppression_reason.is_none()
            && now.abs_diff(alert.pending.due_at) < MAX_START_WAIT
    }
}
