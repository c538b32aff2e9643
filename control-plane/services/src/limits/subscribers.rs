//! Limits of the subscribers of status pages.

use hyperverge_control_core::status_page::Places;
use std::time::Duration;

/// How long one message to a subscriber may take.
pub const STATUS_LETTER: Duration = Duration::from_secs(30);
/// Mails to subscribers that one process sends at once. They all go to one server.
pub const STATUS_MAILS: Places = Places { page: 8, organisation: 32, total: 64 };
/// The same for webhooks.
pub const STATUS_WEBHOOKS: Places = Places { page: 16, organisation: 64, total: 192 };
/// The same for subscribers of one kind whose last attempt failed.
pub const STATUS_RETRIES: Places = Places { page: 8, organisation: 16, total: 32 };
/// How often a process polls for messages to subscribers if nothing wakes it.
pub const STATUS_LETTER_POLL: Duration = Duration::from_secs(15);
