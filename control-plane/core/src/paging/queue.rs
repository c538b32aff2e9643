//! Reschedules queued notifications while a monitor's verdict history is being recalculated.

use super::{PendingNotification, QueuedNotification, StoredReason};
use crate::notification::NoticeKind;
use crate::time::{TimeDelta, Timestamp};

/// Maximum time that a recovery notification waits for late results.
pub const MAX_RESOLUTION_DELAY: TimeDelta = TimeDelta::from_secs(75);

/// Maximum further delay for a recovery notification once the monitor's next outage has started.
const EXPEDITED_DELAY: TimeDelta = TimeDelta::from_secs(3);

/// A notification request that may already have been processed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredNotification {
    pub request: QueuedNotification,
    /// What happened to the request, or `None` while it is pending.
    pub outcome: Option<StoredReason>,
}

/// A resolved incident's notification that is waiting for the verdict history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeferredNotification {
    pub request: QueuedNotification,
    /// The current best estimate of when the outage ended.
    pub ended_at: Timestamp,
}

impl QueuedNotification {
    /// Makes a resolved incident's notification wait for the outage's recorded duration.
    #[must_use]
    pub fn defer(mut self, now: Timestamp) -> Self {
        // Add the delay instead of replacing the due time. When the delay is lifted, a new
        // incident's notification must still wait to be grouped with related incidents.
        self.pending.due_at = self.pending.due_at.max(now) + MAX_RESOLUTION_DELAY;
        self.suppression_reason = Some(StoredReason::AwaitingRecoveryTime);
        self
    }
}

impl DeferredNotification {
    /// Returns `true` if there is only just enough time left to process the stored results.
    pub fn is_due(&self, now: Timestamp) -> bool {
        self.request.pending.due_at <= now + EXPEDITED_DELAY
    }

    /// Shortens the wait, so that the notification precedes the alert for the next outage.
    pub fn expedite(mut self, now: Timestamp) -> Option<QueuedNotification> {
        if self.is_due(now) {
            return None;
        }
        self.request.pending.due_at = now + EXPEDITED_DELAY;
        Some(self.request)
    }

    /// Ends the wait if the history has been calculated up to the recovery.
    pub fn release(mut self, calculated_through: Timestamp) -> Option<QueuedNotification> {
        self.request.pending.due_at -= MAX_RESOLUTION_DELAY;
        self.request.suppression_reason = None;
        (self.ended_at <= calculated_through).then_some(self.request)
    }
}

/// Returns an incident's last request for an outage alert. An unconfirmed outage only has
/// low-priority requests.
pub fn last_alert(notifications: &[StoredNotification]) -> Option<&StoredNotification> {
    let alerts =
        notifications.iter().filter(|stored| stored.request.pending.kind == NoticeKind::Opened);
    alerts.max_by_key(|stored| {
        (!stored.request.pending.is_low_priority, stored.request.pending.event_number)
    })
}

/// Returns the requests that report a resolved incident's outage and recovery in one message.
pub fn requeue_alert(
    notifications: &[StoredNotification],
    due_at: Timestamp,
) -> Vec<QueuedNotification> {
    let recoveries =
        notifications.iter().filter(|stored| stored.request.pending.kind == NoticeKind::Resolved);
    let requeue = |StoredNotification { request, .. }: &StoredNotification| QueuedNotification {
        pending: PendingNotification { due_at, is_low_priority: false, ..request.pending },
        suppression_reason: None,
        ..*request
    };
    last_alert(notifications).into_iter().chain(recoveries).map(requeue).collect()
}
