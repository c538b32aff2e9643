//! Opens and resolves incidents for outages and recoveries that only appear in the verdict history.

use super::ending::resolve;
use super::{
    Change, CrashLoop, Details, Input, OpenIncident, OutagePhase, RecordedOutage,
    UNCONFIRMED_AFTER, flap, plan, sentence,
};
use crate::correlation::{Evaluation, Verdict};
use crate::recovery::{IncidentCloseReason, ResolutionOutcome};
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
            Self::AgentsDisconnected => "the agents could not reach the control plane",
            Self::RecoveredFirst => "the outage ended before enough results had arrived",
        };
        format!("Reported late because {reason}")
    }
}

/// A past outage for which no incident was opened.
#[derive(Debug, Clone)]
pub struct MissedOutage<'a> {
    pub spec: &'a MonitorSpec,
    pub span: Range<Timestamp>,
    pub worst_evaluation: &'a Evaluation,
    /// Why the outage was detected late. `None` if the results arrived on time, but the outage was
    /// too short to change the monitor's state when it happened.
    pub delay: Option<DetectionDelay>,
    pub outcome: ResolutionOutcome,
    pub recorded: Option<RecordedOutage>,
    pub crash_loop: Option<CrashLoop>,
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
        unknown_since: (worst_evaluation.verdict == Verdict::Unknown)
            .then(|| started_at.min(now - UNCONFIRMED_AFTER)),
        ..Input::new(spec, worst_evaluation.clone(), group_wait)
    };
    let mut opening_change = plan(&input, now).change?;
    opening_change.started_at = started_at;
    Some((input, opening_change))
}

/// Resolves an open incident because the verdict history shows that the monitor wasn't down during
/// `up_period`. `delay` is why the outage's results arrived late, if they did.
pub fn resolve_retroactively(
    spec: &MonitorSpec,
    open_incident: &OpenIncident,
    up_period: &Range<Timestamp>,
    end: ResolutionOutcome,
    delay: Option<DetectionDelay>,
    now: Timestamp,
) -> Option<Change> {
    let was_detected_late =
        !open_incident.is_announced() && up_period.start < open_incident.opened_at;
    let delay = delay.filter(|_| was_detected_late);
    let relapse_note = format!(". A new incident started on {}", format_utc(up_period.end));
    let (summary, details) =
        describe_resolution(spec, open_incident, up_period.start, end, &relapse_note, delay);
    let reason = format!(
        "check results show that the monitor was up {}",
        format_time_range(up_period.start, Some(up_period.end))
    );
    resolve(open_incident, &spec.labels, end, Some(details), (summary, &reason), now)
}

/// Returns the changes that open and resolve an incident for a missed outage. Users get a single
/// notification for both.
pub fn backfill_incident(
    outage: &MissedOutage<'_>,
    group_wait: TimeDelta,
    now: Timestamp,
) -> Option<(Input, Change, Change)> {
    let &MissedOutage { spec, ref span, worst_evaluation, delay, outcome, recorded, crash_loop } =
        outage;
    let (input, mut opening_change) =
        open_retroactively(spec, worst_evaluation, span.start, group_wait, now)?;
    if delay.is_none() {
        let reason = "the outage ended before the check results arrived".to_owned();
        (opening_change.intent, opening_change.reasons) =
            (None, vec![worst_evaluation.describe_votes(), reason]);
    }

    let open_incident = OpenIncident {
        cause: opening_change.cause.clone(),
        regions: opening_change.regions.clone(),
        details: Details { recorded, crash_loop, ..opening_change.details().clone() },
        phase: OutagePhase::new(false, opening_change.intent.map(|_| false)),
        ..OpenIncident::new(opening_change.verdict, opening_change.scope, span.start, now)
    };

    let mut note = sentence::unconfirmed_note(worst_evaluation);
    note.extend(crash_loop.map(sentence::crash_loop_note));
    let (summary, details) =
        describe_resolution(spec, &open_incident, span.end, outcome, &note, delay);
    let reason =
        format!("check results show an outage {}", format_time_range(span.start, Some(span.end)));
    let resolving_change =
        resolve(&open_incident, &spec.labels, outcome, Some(details), (summary, &reason), now)?;
    Some((input, opening_change, resolving_change))
}

/// Builds the summary and details for the end of an outage. `suffix` is appended after the
/// description of the failure.
fn describe_resolution(
    spec: &MonitorSpec,
    open_incident: &OpenIncident,
    ended_at: Timestamp,
    outcome: ResolutionOutcome,
    suffix: &str,
    delay: Option<DetectionDelay>,
) -> (String, Details) {
    let name = &spec.name;
    let duration = ended_at - open_incident.started_at;
    let details = Details { delay, ..open_incident.details.clone() };
    let action = match outcome {
        ResolutionOutcome::Recovered(_) => {
            let text = sentence::recovery_text(open_incident, &[], suffix);
            let summary = sentence::recovery_summary(name, duration, &text, &details);
            return (summary, Details { recovery: Some(text), ..details });
        }
        ResolutionOutcome::Unrecovered(IncidentCloseReason::Deleted) => "was deleted",
        ResolutionOutcome::Unrecovered(IncidentCloseReason::Disabled) => "was paused",
        ResolutionOutcome::Unrecovered(_) => "had its regions or quorum changed",
    };

    let duration_text = format_elapsed(duration);
    let cause_note = sentence::past_cause_clause(open_incident);
    let delay_note = sentence::delay_suffix(delay);
    (
        format!(
            "{name} {action} after being down for {duration_text}{cause_note}{suffix}{delay_note}"
        ),
        details,
    )
}

pub(super) fn format_time_range(start: Timestamp, end: Option<Timestamp>) -> String {
    match end {
        Some(end) => format!("from {} to {}", format_utc(start), format_utc(end)),
        None => format!("since {}", format_utc(start)),
    }
}
