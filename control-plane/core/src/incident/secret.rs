//! An incident about a secret manager from which named secrets cannot be refreshed.

use super::{Change, EventKind, Intent, Open};
use crate::correlation::{Scope, Verdict};
use crate::notification::{NoticeKind, clean};
use crate::secrets::source::Manager;
use crate::severity::Severity;

/// The cause of such an incident.
pub const CAUSE: &str = "secrets_not_refreshed";
/// How many refreshes in a row fail before people are warned. The manager may only be restarting.
pub const FAILED_REFRESHES: i64 = 5;
/// How many secrets a summary names.
const NAMED: usize = 5;

/// A secret that keeps its last value.
#[derive(Debug, Clone)]
pub struct StaleSecret {
    pub name: String,
    /// The first failed refresh, ms.
    pub since: i64,
    pub why: String,
}

/// Opens, updates or resolves the incident of a manager. `open` has its summary. A secret is refreshed every `refresh_ms`.
pub fn plan(
    manager: Manager,
    stale: &[StaleSecret],
    open: Option<(&Open, &str)>,
    (refresh_ms, now): (i64, i64),
) -> Option<Change> {
    let title = manager.title();
    let change = |kind, notice, summary, started_at| Change {
        kind,
        verdict: Verdict::Unknown,
        scope: Scope::Global,
        severity: Severity::Warning,
        cause: Some(CAUSE.to_owned()),
        summary,
        started_at,
        regions: Vec::new(),
        intent: Some(Intent { kind: notice, due_at: now, quiet: true }),
        reasons: vec!["monitors and channels keep the last values".to_owned()],
    };
    let refreshes = |secret: &StaleSecret| (now - secret.since) / refresh_ms.max(1);
    let lasting: Vec<_> = stale.iter().filter(|it| refreshes(it) >= FAILED_REFRESHES).collect();
    let Some(first) = lasting.iter().min_by_key(|secret| secret.since) else {
        let (open, _) = open.filter(|_| stale.is_empty())?;
        let summary = format!("secrets are refreshed from {title} again");
        let change = change(EventKind::Resolved, NoticeKind::Resolved, summary, open.started_at);
        return Some(Change { intent: change.intent.filter(|_| open.notified_quietly), ..change });
    };
    let names: Vec<&str> = lasting.iter().take(NAMED).map(|it| it.name.as_str()).collect();
    let more = lasting.len() - names.len();
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    let names = format!("from {title}, and keep their last values: {}{more}.", names.join(", "));
    let summary =
        format!("secrets cannot be refreshed {names} {}: {}", first.name, clean(&first.why));
    let Some((open, known)) = open else {
        return Some(change(EventKind::Opened, NoticeKind::Opened, summary, first.since));
    };
    let widened = change(EventKind::Widened, NoticeKind::Widened, summary, open.started_at);
    // A round may come late, so a secret counts as new for two of them.
    match lasting.iter().any(|secret| refreshes(secret) <= FAILED_REFRESHES + 1) {
        _ if known.contains(&format!("{names} ")) => None,
        true => Some(widened),
        false => Some(Change { kind: EventKind::Changed, intent: None, ..widened }),
    }
}
