//! Opens, changes and ends the incidents of all subjects. Nothing else can make a [`Change`].

use super::condition::{Closing, Condition, Failure, Notify};
use super::{Details, EventKind, Finding, Intent, Open, OutagePhase};
use crate::correlation::{FAILURE_RATE, RegionState, RegionView, Scope, Verdict};
use crate::notification::NoticeKind;
use crate::recovery::{End, Ending};
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use std::cmp::Ordering;

/// The shortest time between two changes of nothing but the cause, ms.
const REWORD_AFTER_MS: TimeDelta = TimeDelta::from_mins(1);
/// An incident shows the share of a failure rate again when it has grown by this many points.
const GROWN_PERCENT: u32 = 10;

/// A change of an incident.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub verdict: Verdict,
    pub scope: Scope,
    pub severity: Severity,
    pub cause: Option<String>,
    /// One sentence for people.
    pub summary: String,
    /// When the quorum was reached. Below the quorum, when the first region failed.
    pub started_at: Timestamp,
    pub regions: Vec<RegionView>,
    pub intent: Option<Intent>,
    /// Why this was decided.
    pub reasons: Vec<String>,
    // Private, so that no other module can end an incident without an `End`.
    kind: EventKind,
    details: Details,
}

impl Change {
    pub fn kind(&self) -> EventKind {
        self.kind
    }

    pub fn details(&self) -> &Details {
        &self.details
    }

    /// Whether the incident must settle before it resolves, given whether it had to `before`.
    /// Flapping below the quorum does not delay the end of an outage that reaches it.
    pub fn flaps(&self, before: bool) -> bool {
        self.kind == EventKind::Delayed || (before && !self.opens_outage())
    }

    /// Whether it asks for the first notification of an outage.
    pub(super) fn opens_outage(&self) -> bool {
        self.intent.is_some_and(|intent| intent.kind == NoticeKind::Opened && !intent.quiet)
    }
}

/// Compares the condition of a subject with its open incident.
pub fn follow(open: Option<&Open>, condition: Condition, now: Timestamp) -> Option<Change> {
    match (open, condition) {
        (None, Condition::Failing(failure)) => {
            Some(failing((EventKind::Opened, false), *failure, now))
        }
        (Some(open), Condition::Failing(failure)) => {
            let since = if failure.moves_start { failure.since } else { open.started_at };
            let step = (
                step(open, &failure, now)?,
                !open.details.spared.is_subset(&failure.details.spared),
            );
            Some(failing(step, Failure { since, ..*failure }, now))
        }
        (Some(open), Condition::Settling(_, closing)) => {
            Some(closed(EventKind::Delayed, open, closing))
        }
        (Some(open), Condition::Over(end, closing)) => {
            let (verdict, scope) = open.worst();
            let intent = Some(end_intent(open, end, now));
            let mut change = closed(EventKind::Resolved, open, closing);
            change.details.end = Some(end.into());
            Some(Change { verdict, scope, intent, ..change })
        }
        (None, Condition::Settling(..) | Condition::Over(..)) | (_, Condition::Unseen) => None,
    }
}

fn step(open: &Open, failure: &Failure, now: Timestamp) -> Option<EventKind> {
    let rank = |verdict, scope, it: &Details| (Finding::stored(verdict, scope), scope, it.stage);
    let before = rank(open.verdict, open.scope, &open.details);
    match rank(failure.verdict, failure.scope, &failure.details).cmp(&before) {
        Ordering::Greater => Some(EventKind::Widened),
        Ordering::Less => Some(EventKind::Narrowed),
        Ordering::Equal => differs(open, failure, now).then_some(EventKind::Changed),
    }
}

/// Whether the cause or what fails has changed. A region that only loses its data, or has data
/// again, is no change.
fn differs(open: &Open, failure: &Failure, now: Timestamp) -> bool {
    let shares = open.details.percent.zip(failure.details.percent);
    let has_grown = shares.is_some_and(|(before, now)| now >= before + GROWN_PERCENT);
    ((has_grown || open.cause != failure.cause) && now - open.changed_at >= REWORD_AFTER_MS)
        || open.is_rate() != (failure.cause.as_deref() == Some(FAILURE_RATE))
        || open.details.members != failure.details.members
        || open.details.spared != failure.details.spared
        || open.details.definition != failure.details.definition
        || !failing_regions(&open.regions).eq(failing_regions(&failure.regions))
}

/// `spares_fewer`: it concerns a channel that it did not concern before.
fn failing((kind, spares_fewer): (EventKind, bool), failure: Failure, now: Timestamp) -> Change {
    let Failure { verdict, scope, severity, cause, summary, regions, details, reasons, .. } =
        failure;
    let after = |kind, ms| Some(Intent { kind, due_at: now.saturating_add(ms), quiet: true });
    let intent = match (failure.notify, kind) {
        (Notify::With(intent), _) => intent,
        (Notify::IfWorse { wait_ms }, EventKind::Opened) => after(NoticeKind::Opened, wait_ms),
        (Notify::IfWorse { wait_ms }, _) => after(NoticeKind::Widened, wait_ms)
            .filter(|_| kind == EventKind::Widened || spares_fewer),
    };
    let started_at = failure.since;
    Change {
        verdict,
        scope,
        severity,
        cause,
        summary,
        started_at,
        regions,
        intent,
        reasons,
        kind,
        details,
    }
}

fn closed(kind: EventKind, open: &Open, closing: Closing) -> Change {
    Change {
        verdict: open.verdict,
        scope: open.scope,
        severity: closing.severity,
        cause: open.cause.clone(),
        summary: closing.summary,
        started_at: open.started_at,
        regions: closing.regions.unwrap_or_else(|| open.regions.clone()),
        intent: None,
        reasons: closing.reasons,
        kind,
        details: closing.details.map_or_else(|| open.details.clone(), |details| *details),
    }
}

/// Every end asks for a comparison, because a channel may hold an alert.
fn end_intent(open: &Open, end: End, now: Timestamp) -> Intent {
    // What only distrusted agents saw is withdrawn together with its waiting announcement.
    let is_withdrawn = end == End::Unrecovered(Ending::Distrusted);
    let is_outage = open.is_announced() || (open.phase != OutagePhase::None && !is_withdrawn);
    Intent { kind: NoticeKind::Resolved, due_at: now, quiet: !is_outage }
}

pub(super) fn failing_regions(regions: &[RegionView]) -> impl Iterator<Item = (&str, RegionState)> {
    regions
        .iter()
        .filter(|region| matches!(region.state, RegionState::Down | RegionState::Degraded))
        .map(|region| (region.region.as_str(), region.state))
}
