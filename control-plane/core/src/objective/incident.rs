//! The incident of an objective whose budget is used too fast.

use super::burn::{Burn, RecentPast};
use super::{Budget, ObjectiveSpec};
use crate::correlation::{Scope, Verdict};
use crate::incident::{Change, EventKind, Incident, Intent};
use crate::notification::NoticeKind;
use crate::severity::Severity;
use crate::time_text::elapsed;
use crate::uptime::Condition;

/// The cause of such an incident.
pub const CAUSE: &str = "budget_burn";

/// Opens, changes or resolves the incident.
pub fn plan(
    (spec, budget): (&ObjectiveSpec, &Budget),
    recent: &RecentPast,
    open: Option<&Incident>,
    now: i64,
) -> Option<Change> {
    if !spec.alerts {
        return Some(resolve(open?, "has its alerts turned off", now));
    }
    if recent.has_open_outage {
        return None;
    }
    let present = recent.all.at(now - 1);
    if present == Condition::Unchecked {
        return Some(resolve(open?, "has no monitor that is checked", now));
    }
    let Some(burn) = recent.burn(spec.target, now) else {
        // Missing data and silences are no recovery.
        let open = open.filter(|_| matches!(present, Condition::Up | Condition::Degraded))?;
        let news = format!("has stopped using its error budget too fast. {}", rest(budget));
        return Some(resolve(open, &news, now));
    };
    let severity = burn.rule.severity;
    let (kind, notice) = match open {
        None => (EventKind::Opened, NoticeKind::Opened),
        Some(open) if open.severity == severity => return None,
        Some(_) if severity == Severity::Critical => (EventKind::Widened, NoticeKind::Widened),
        Some(open) => {
            let summary = summary(spec, budget, &burn);
            return Some(change(EventKind::Changed, severity, summary, open.started_at));
        }
    };
    let started_at = open.map_or(burn.since, |open| open.started_at);
    let intent = Some(Intent { kind: notice, due_at: now, quiet: true });
    let reasons = vec![burn.rule.reason()];
    Some(Change {
        intent,
        reasons,
        ..change(kind, severity, summary(spec, budget, &burn), started_at)
    })
}

/// Resolves the incident of an objective that does not exist any more.
pub fn deleted(open: &Incident, now: i64) -> Change {
    resolve(open, "was deleted", now)
}

fn summary(spec: &ObjectiveSpec, budget: &Budget, burn: &Burn) -> String {
    let fault = spec.latency.map_or("down".to_owned(), |it| format!("slower than {it} or down"));
    format!(
        "{} was {fault} for {} of the last {}, which is {:.1} times what its objective of {}% allows. {}",
        spec.title.as_ref().unwrap_or(&spec.name),
        elapsed(burn.bad_ms),
        elapsed(burn.rule.window_ms),
        burn.rate,
        spec.target.percent(),
        rest(budget),
    )
}

fn rest(budget: &Budget) -> String {
    match budget.left() {
        Some(left) if left > 0.0 => {
            format!("{}% of the error budget is left", (left * 100.0).floor())
        }
        Some(_) => "The error budget is used up".to_owned(),
        None => "Its window has no data yet".to_owned(),
    }
}

fn resolve(open: &Incident, news: &str, now: i64) -> Change {
    let summary = format!("the objective {} {news}", open.subject_name);
    let intent = Some(Intent { kind: NoticeKind::Resolved, due_at: now, quiet: true });
    Change { intent, ..change(EventKind::Resolved, open.severity, summary, open.started_at) }
}

fn change(kind: EventKind, severity: Severity, summary: String, started_at: i64) -> Change {
    Change {
        kind,
        severity,
        summary,
        started_at,
        verdict: Verdict::Degraded,
        scope: Scope::Global,
        cause: Some(CAUSE.to_owned()),
        regions: Vec::new(),
        intent: None,
        reasons: vec!["burn rates count the time that was bad by the quorum".to_owned()],
    }
}
