//! Keeps the notifications that arrived, in their order.

use super::screen::note;
use std::sync::{Arc, Mutex, PoisonError};

/// The most notifications that it keeps. A demo that runs for weeks drops the oldest.
const KEPT: usize = 1_000;

/// The channel of a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Via {
    /// The webhook of the person on call.
    Webhook,
    /// The mail address of the person on call.
    Email,
    /// The webhook of the team's chat.
    Chat,
    /// Any other mail, such as an escalation, an invitation or a report.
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

/// A notification that arrived.
#[derive(Debug, Clone)]
pub(super) struct Notice {
    pub(super) via: Via,
    /// `opened`, `widened` or `resolved`.
    pub(super) kind: String,
    /// The first line that a person reads.
    pub(super) headline: String,
}

/// Collects notifications. Clones share one list.
#[derive(Debug, Clone, Default)]
pub(super) struct Inbox(Arc<Mutex<Vec<Notice>>>);

impl Inbox {
    /// Keeps a notification and prints it.
    pub(super) fn take(&self, notice: Notice) {
        note(&format!("{:7} {}", notice.via, notice.headline));
        let mut notices = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if notices.len() == KEPT {
            notices.remove(0);
        }
        notices.push(notice);
    }

    /// The kinds of the notifications that `via` received, the oldest first.
    pub(super) fn kinds(&self, via: Via) -> Vec<String> {
        let notices = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        notices.iter().filter(|n| n.via == via).map(|n| n.kind.clone()).collect()
    }
}
