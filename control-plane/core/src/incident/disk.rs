//! An incident about the database: its disk will be full soon.

use super::{Change, EventKind, Intent, Open};
use crate::correlation::{Scope, Verdict};
use crate::notification::NoticeKind;
use crate::severity::Severity;

/// The cause of such an incident.
pub const DISK: &str = "disk_full_soon";

/// Opens the incident of a disk that will be full in `days`.
pub fn fills_up(days: i64, free_bytes: i64, now: i64) -> Change {
    let free = free_bytes / 1_000_000;
    let when = match days {
        0 => "today".to_owned(),
        1 => "in 1 day".to_owned(),
        days => format!("in {days} days"),
    };
    Change {
        kind: EventKind::Opened,
        verdict: Verdict::Unknown,
        scope: Scope::Global,
        severity: Severity::Warning,
        cause: Some(DISK.to_owned()),
        summary: format!(
            "the disk of the database is full {when}: {free} MB are free. Make room, or keep \
             results for fewer days"
        ),
        started_at: now,
        regions: Vec::new(),
        intent: Some(Intent { kind: NoticeKind::Opened, due_at: now, quiet: true }),
        reasons: vec!["results of the last days would fill it by then".to_owned()],
    }
}

/// Resolves the incident of a disk.
pub fn has_room(open: &Open, now: i64) -> Change {
    let notified = open.notified_quietly;
    Change {
        kind: EventKind::Resolved,
        summary: "the disk of the database has room again".to_owned(),
        intent: notified.then_some(Intent { kind: NoticeKind::Resolved, due_at: now, quiet: true }),
        reasons: vec!["it will not be full within weeks".to_owned()],
        ..fills_up(0, 0, open.started_at)
    }
}
