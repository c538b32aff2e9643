//! An incident about a channel that accepts no notifications. Other channels are notified of it.

use super::{Change, EventKind, Intent, Open};
use crate::correlation::{Scope, Verdict};
use crate::notification::{NoticeKind, clean};
use crate::severity::Severity;
use crate::time_text::elapsed;

/// The cause of such an incident.
pub const CHANNEL_FAILS: &str = "channel_fails";
/// How long a channel fails before it is reported, ms. Its receiver may only be restarting.
pub const CHANNEL_FAILS_MS: i64 = 300_000;

/// Opens the incident of a channel. `why` is the last error of its receiver.
pub fn channel_fails(name: &str, since: i64, why: &str, now: i64) -> Change {
    let (name, why) = (clean(name), clean(why));
    let lasted = elapsed(now.saturating_sub(since));
    Change {
        kind: EventKind::Opened,
        verdict: Verdict::Unknown,
        scope: Scope::Global,
        severity: Severity::Warning,
        cause: Some(CHANNEL_FAILS.to_owned()),
        summary: format!("the channel {name} has accepted no notification for {lasted}: {why}"),
        started_at: since,
        regions: Vec::new(),
        intent: Some(Intent { kind: NoticeKind::Opened, due_at: now, quiet: true }),
        reasons: vec!["other channels are notified, because this one fails".to_owned()],
    }
}

/// Resolves the incident of a channel.
pub fn channel_works(open: &Open, name: &str, now: i64) -> Change {
    let notified = open.notified_quietly;
    Change {
        kind: EventKind::Resolved,
        summary: format!("the channel {} no longer fails", clean(name)),
        intent: notified.then_some(Intent { kind: NoticeKind::Resolved, due_at: now, quiet: true }),
        reasons: vec!["its receiver accepted one, or somebody changed the channel".to_owned()],
        ..channel_fails(name, open.started_at, "", now)
    }
}
