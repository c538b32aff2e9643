//! Incidents about distrusted agents, not about their targets.
//!
//! Only routes that name agents or regions are notified of them.

use super::Fault;
use crate::correlation::{DISTRUSTED, Scope, Verdict};
use crate::incident::{Change, EventKind, Intent};
use crate::notification::NoticeKind;
use crate::severity::Severity;
use crate::time_text::elapsed;

/// Opens the incident of an agent or region that becomes distrusted.
pub fn lose_trust(name: &str, fault: &Fault, group_wait_ms: i64, now: i64) -> Change {
    Change {
        summary: format!("{name} {}", fault.sentence()),
        started_at: fault.since.unwrap_or(now),
        intent: Some(Intent {
            kind: NoticeKind::Opened,
            due_at: now.saturating_add(group_wait_ms),
            quiet: true,
        }),
        reasons: vec![
            fault.arithmetic(),
            "its results do not count until it agrees with the other regions".to_owned(),
        ],
        ..about_us(EventKind::Opened, now)
    }
}

/// Resolves the incident of an agent or region that is trusted again.
pub fn regain_trust(name: &str, started_at: i64, notified: bool, now: i64) -> Change {
    let after = elapsed(now - started_at);
    Change {
        summary: format!("{name} agrees with the other regions again after {after}"),
        started_at,
        intent: notified.then_some(Intent { kind: NoticeKind::Resolved, due_at: now, quiet: true }),
        reasons: vec!["its results count again".to_owned()],
        ..about_us(EventKind::Resolved, now)
    }
}

/// Resolves the incident because the agent, or every agent of the region, is not enrolled any more.
pub fn leave_distrusted(name: &str, started_at: i64, notified: bool, now: i64) -> Change {
    let after = elapsed(now - started_at);
    Change {
        summary: format!("{name} was distrusted for {after}, and was then removed or quarantined"),
        reasons: vec!["it was revoked, quarantined or removed".to_owned()],
        ..regain_trust(name, started_at, notified, now)
    }
}

fn about_us(kind: EventKind, now: i64) -> Change {
    Change {
        kind,
        verdict: Verdict::Unknown,
        scope: Scope::Regional,
        severity: Severity::Warning,
        cause: Some(DISTRUSTED.to_owned()),
        summary: String::new(),
        started_at: now,
        regions: Vec::new(),
        intent: None,
        reasons: Vec::new(),
    }
}
