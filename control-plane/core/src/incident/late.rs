//! Opens and resolves incidents for outages and recoveries that only appear in the verdict history.

use super::ending::resolve;
use super::sentence::{self, DETECTED_LATE_PHRASE};
use super::{Change, Details, Input, OpenIncident, OutagePhase, flap, plan};
use crate::correlation::Evaluation;
use crate::recovery::{ClosureReason, ResolutionOutcome};
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{format_elapsed, format_utc};
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// The reason why an outage was detected late.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DetectionDelay {
    /// No control plane was running, or the database was unavailable.
    #[serde(rename = "absence")]
    ControlPlaneDown,
    /// The agents couldn't reach the control plane.
    #[serde(rename = "connection")]
    AgentsDisconnected,
    /// The target recovered before enough consecutive failures had arrived, for example because an
    /// edit reset the failure count.
    #[serde(rename = "overtaken")]
    RecoveredFirst,
}

impl DetectionDelay {
    pub fn description(self) -> String {
        let reason = match self {
            Self::ControlPlaneDown => "HyperVerge was not running when the outage happened",
            Self::AgentsDisconnected => "the agents could not deliver their results earlier",
            Self::RecoveredFirst => "the outage was over before enough results had arrived",
        };
        format!("{DETECTED_LATE_PHRASE}, because {reason}")
    }
}

/// A past outage for which no incident was opened.
#[derive(Debug, Clone)]
pub struct MissedOutage<'a> {
    pub spec: &'a MonitorSpec,
    pub span: Range<Timestamp>,
    pub worst_evaluation: &'a Evaluation,
    /// Why the outage was detected late, or `None` if its results arrived on time but it was too
    /// short to affect the live verdict.
    pub delay: Option<DetectionDelay>,
    pub end: ResolutionOutcome,
}

/// Opens an incident for an outage found in the verdict history. Returns the planner input along
/// with the change.
pub fn open_retroactively(
    spec: &MonitorSpec,
    worst_evaluation: &Evaluation,
    started_at: Timestamp,
    group_wait: TimeDelta,
    now: Timestamp,
) -> Option<(Input, Change)> {
    let input = Input {
        flap: flap::FlapRule::default(),
        ..Input::new(spec, worst_evaluation.clone(), group_wait)
    };
    let mut opened = plan(&input, now).change?;
    opened.started_at = started_at;
    Some((input, opened))
}

/// Resolves an open incident because the verdict history shows that the monitor wasn't down during
/// `up_period`.
pub fn resolve_retroactively(
    spec: &MonitorSpec,
    open: &OpenIncident,
    up_period: &Range<Timestamp>, end: ResolutionOutcome,
    now: Timestamp,
) -> Option<Change> {
    let relapse_note =
        format!(". It failed again at {}, which is a new incident", format_utc(up_period.end));
    let (summary, details) =
        describe_resolution(spec, open, up_period.start, end, &relapse_note, None);
    let reason = format!(
        "the checks show a recovery {}",
        format_time_range(up_period.start, Some(up_period.end))
    );
    resolve(open, &spec.labels, end, Some(details), (summary, &reason), now)
}

/// Returns the changes that open and resolve an incident for a missed outage. Users get a single
/// notification for both.
pub fn backfill_incident(
    outage: &MissedOutage<'_>,
    group_wait: TimeDelta,
    now: Timestamp,
) -> Option<(Input, Change, Change)> {
    let &MissedOutage { spec, ref span, worst_evaluation, delay, end } = outage;
    let (input, mut opened) =
        open_retroactively(spec, worst_evaluation, span.start, group_wait, now)?;
    if delay.is_none() {
        let reason = "it was over before its results arrived".to_owned();
        (opened.intent, opened.reasons) = (None, vec![worst_evaluation.describe_votes(), reason]);
    }

    let open = OpenIncident {
        cause: opened.cause.clone(),
        regions: opened.regions.clone(),
        details: opened.details().clone(),
        phase: OutagePhase::new(false, opened.intent.map(|_| false)),
        ..OpenIncident::new(opened.verdict, opened.scope, span.start, now)
    };

    let (summary, details) = describe_resolution(spec, &open, span.end, end, "", delay);
    let reason =
        format!("the checks show an outage {}", format_time_range(span.start, Some(span.end)));
    let resolved = resolve(&open, &spec.labels, end, Some(details), (summary, &reason), now)?;
    Some((input, opened, resolved))
}

/// Builds the summary and details for the end of an outage. `suffix` is appended after the
/// description of the failure.
fn describe_resolution(
    spec: &MonitorSpec,
    open: &OpenIncident,
    ended_at: Timestamp, end: ResolutionOutcome,
    suffix: &str, delay: Option<DetectionDelay>,
) -> (String, Details) {
    let name = &spec.name;
    let duration = ended_at - open.started_at;
    let mut details = Details { delay, ..open.details.clone() };
    let action = match end {
        ResolutionOutcome::Recovered(_) => {
            let text = details.recovery.insert(sentence::recovery_text(open, &[], suffix));
            return (sentence::recovery_summary(name, duration, text, delay), details);
        }
        ResolutionOutcome::Unrecovered(ClosureReason::Deleted) => "was deleted",
        ResolutionOutcome::Unrecovered(ClosureReason::Disabled) => "was disabled",
        ResolutionOutcome::Unrecovered(_) => "got other regions or another quorum",
    };

    let duration_text = format_elapsed(duration);
    let cause_note = sentence::past_cause_clause(open);
    let delay_note = sentence::delay_suffix(delay);
    (
        format!(
            "{name} {action} while it was down, after {duration_text}{cause_note}{suffix}{delay_note}"
        ),
        details,
    )
}

pub(super) fn format_time_range(start: Timestamp, end: Option<Timestamp>) -> String {
    match end {
        Some(end) => format!("from {} to {}", format_utc(start), format_utc(end)),
        None => format!("from {} on", format_utc(start)),
    }
}
