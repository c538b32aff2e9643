//! Stores received notifications in order of arrival.

use super::screen::note;
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum number of notifications to store. A long-running demo drops the oldest.
const KEPT: usize = 1_000;

/// The channel on which a notification arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Via {
    /// The on-call webhook.
    Webhook,
    /// The on-call email address.
    Email,
    /// The team chat webhook.
    Chat,
    /// Any other email, such as an escalation, an invitation or a report.
    OtherEmail,
}

impl std::fmt::Display for Via {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Self::Webhook => "webhook",
            Self::Email | Self::OtherEmail => "email",
            Self::Chat => "chat",
        })
    }
}

/// A notification received by the demo's webhook or SMTP server.
#[derive(Debug, Clone)]
pub(super) struct Notice {
    pub(super) via: Via,
    /// The notification kind: `opened`, `widened` or `resolved`.
    pub(super) kind: String,
    /// The subject or summary line shown to the recipient.
    pub(super) headline: String,
}

/// Collects notifications. Clones share one list.
#[derive(Debug, Clone, Default)]
pub(super) struct Inbox(Arc<Mutex<Vec<Notice>>>);

impl Inbox {
    /// Stores and prints a notification.
    pub(super) fn take(&self, notice: Notice) {
        note(&format!("{:7} {}", notice.via, notice.headline));
        let mut notices = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if notices.len() == KEPT {
            notices.remove(0);
        }
        notices.push(notice);
    }

    /// Returns the kinds of the notifications received on `channel`, oldest first.
    pub(super) fn kinds(&self, via: Via) -> Vec<String> {
        let notices = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        notices.iter().filter(|n| n.via == via).map(|n| n.kind.clone()).collect()
    }
}
