//! The incident state machine, shared by all subjects. This is the only module that can construct a
//! [`Change`].

use super::condition::{Closing, Condition, Failure, Notify};
use super::{Details, EventKind, Finding, Intent, Open, OutagePhase};
use crate::correlation::{FAILURE_RATE, RegionState, RegionView, Scope, Verdict};
use crate::notification::NoticeKind;
use crate::recovery::{End, Ending};
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use std::cmp::Ordering;

/// Minimum time between updates that only change an incident's cause.
const REWORD_AFTER_MS: TimeDelta = TimeDelta::from_mins(1);
/// An incident is updated when its failure rate rises by this many percentage points.
const GROWN_PERCENT: u32 = 10;

/// A change that opens, updates or resolves an incident.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub verdict: Verdict,
    pub scope: Scope,
    pub severity: Severity,
    pub cause: Option<String>,
    /// One-sentence description shown to users.
    pub summary: String,
    /// When the quorum was reached or, for incidents below the quorum, when the first region
    /// failed.
    pub started_at: Timestamp,
    pub regions: Vec<RegionView>,
    pub intent: Option<Intent>,
    /// Human-readable explanations of the decision.
    pub reasons: Vec<String>,
    // These fields are private so that other modules can't resolve an incident without an `End`.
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

    /// Returns `true` if the incident must settle before resolving, once this change is applied.
    ///
    /// An outage resets the flag, so that earlier flapping below the quorum doesn't delay its
    /// resolution.
    pub fn flaps(&self, before: bool) -> bool {
        self.kind == EventKind::Delayed || (before && !self.opens_outage())
    }

    /// Returns `true` if this change requests the first notification for an outage.
    pub(super) fn opens_outage(&self) -> bool {
        self.intent.is_some_and(|intent| intent.kind == NoticeKind::Opened && !intent.quiet)
    }
}

/// Returns the change, if any, that brings a subject's open incident in line with its `condition`.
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

/// Returns `true` if the cause or the set of failing items has changed. A region losing or
/// regaining data doesn't count as a change.
fn differs(open: &Open, failure: &Failure, now: Timestamp) -> bool {
    let shares = open.details.percent.zip(failure.details.percent);
    let has_grown = shares.is_some_and(|(old, new)| new >= old + GROWN_PERCENT);
    ((has_grown || open.cause != failure.cause) && now - open.changed_at >= REWORD_AFTER_MS)
        || open.is_rate() != (failure.cause.as_deref() == Some(FAILURE_RATE))
        || open.details.members != failure.details.members
        || open.details.spared != failure.details.spared
        || open.details.definition != failure.details.definition
        || !failing_regions(&open.regions).eq(failing_regions(&failure.regions))
}

/// Builds the change for an ongoing failure. `adds_channels` is set if a previously exempt channel
/// is now affected.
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

/// Builds the intent for a resolution. Every resolution needs an intent, because a channel may have
/// an alert to clear.
fn end_intent(open: &Open, end: End, now: Timestamp) -> Intent {
    // A failure that only distrusted agents observed is withdrawn, along with its pending
    // announcement.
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
