//! Limits for notifying status page subscribers.

use hyperverge_control_core::status_page::DeliveryLimits;
use std::time::Duration;

/// Timeout for sending one message to a subscriber.
pub const STATUS_LETTER: Duration = Duration::from_secs(30);
/// Per-process concurrency limits for subscriber emails, which all go through the same SMTP server.
pub const STATUS_MAILS: DeliveryLimits = DeliveryLimits { per_page: 8, per_organisation: 32, total: 64 };
/// Per-process concurrency limits for subscriber webhooks.
pub const STATUS_WEBHOOKS: DeliveryLimits = DeliveryLimits { per_page: 16, per_organisation: 64, total: 192 };
/// Per-process concurrency limits for subscribers whose last attempt failed, applied separately to
/// emails and webhooks.
pub const STATUS_RETRIES: DeliveryLimits = DeliveryLimits { per_page: 8, per_organisation: 16, total: 32 };
/// How often a process polls for pending subscriber messages when it isn't signalled.
pub const STATUS_LETTER_POLL: Duration = Duration::from_secs(15);
