//! Limits for notifying status page subscribers.

use hyperverge_control_core::status_page::DeliveryLimits;
use std::time::Duration;

/// Timeout for sending one message to a subscriber.
pub const SUBSCRIBER_SEND_TIMEOUT: Duration = Duration::from_secs(30);
/// Per-process concurrency limits for subscriber emails, which all go through the same SMTP server.
pub const SUBSCRIBER_EMAIL_CONCURRENCY: DeliveryLimits =
    DeliveryLimits { per_page: 8, per_organisation: 32, total: 64 };
/// Per-process concurrency limits for subscriber webhooks.
pub const SUBSCRIBER_WEBHOOK_CONCURRENCY: DeliveryLimits =
    DeliveryLimits { per_page: 16, per_organisation: 64, total: 192 };
/// Per-process concurrency limits for subscribers whose last attempt failed, applied separately to
/// emails and webhooks.
pub const SUBSCRIBER_RETRY_CONCURRENCY: DeliveryLimits =
    DeliveryLimits { per_page: 8, per_organisation: 16, total: 32 };
/// How often a process polls for pending subscriber messages when it isn't signalled.
pub const SUBSCRIBER_POLL_INTERVAL: Duration = Duration::from_secs(15);
