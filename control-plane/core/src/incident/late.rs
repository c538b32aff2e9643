//! Opens and resolves incidents for outages and recoveries that only appear in the verdict history.

use super::ending::resolve;
use super::sentence::{self, FOUND_LATE};
use super::{Change, Details, Input, Open, OutagePhase, flap, plan};
use crate::correlation::Evaluation;
use crate::recovery::{End, Ending};
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{elapsed, utc};
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// The reason why an outage was detected late.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Delay {
    /// No control plane was running, or the database was unavailable.
    Absence,
    /// The agents couldn't reach the control plane.
    Connection,
    /// The recovery arrived before enough failures had been counted, for example because an edit
    /// reset the streaks.
    Overtaken,
}

impl Delay {
    pub fn sentence(self) -> String {
        let why = match self {
            Self::Absence => "HyperVerge was not running when the outage happened",
            Self::Connection => "the agents could not deliver their results earlier",
            Self::Overtaken => "the outage was over before enough results had arrived",
        };
        format!("{FOUND_LATE}, because {why}")
    }
}

/// A past outage for which no incident was opened.
#[derive(Debug, Clone)]
pub struct FoundOutage<'a> {
    pub spec: &'a MonitorSpec,
    pub span: Range<Timestamp>,
    pub worst: &'a Evaluation,
    /// Why the outage was detected late, or `None` if its results arrived on time but it was too
    /// short to affect the live verdict.
    pub delay: Option<Delay>,
    pub end: End,
}

/// Opens an incident for an outage found in the verdict history. Returns the planner input along
/// with the change.
pub fn opened_late(
    spec: &MonitorSpec,
    worst: &Evaluation,
    started_at: Timestamp,
    group_wait_ms: TimeDelta,
    now: Timestamp,
) -> Option<(Input, Change)> {
    let input =
        Input { flap: flap::Rule::default(), ..Input::new(spec, worst.clone(), group_wait_ms) };
    let mut opened = plan(&input, now).change?;
    opened.started_at = started_at;
    Some((input, opened))
}

/// Resolves an open incident because the verdict history shows that the monitor wasn't down during
/// `up_period`.
pub fn ended_late(
    spec: &MonitorSpec,
    open: &Open,
    (up, end): (&Range<Timestamp>, End),
    now: Timestamp,
) -> Option<Change> {
    let again = format!(". It failed again at {}, which is a new incident", utc(up.end));
    let (summary, details) = words(spec, open, (up.start, end), (&again, None));
    let why = format!("the checks show a recovery {}", from_to(up.start, Some(up.end)));
    resolve(open, &spec.labels, (end, Some(details)), (summary, &why), now)
}

/// Returns the changes that open and resolve an incident for a missed outage. Users get a single
/// notification for both.
pub fn found_late(
    outage: &FoundOutage<'_>,
    group_wait_ms: TimeDelta,
    now: Timestamp,
) -> Option<(Input, Change, Change)> {
    let &FoundOutage { spec, ref span, worst, delay, end } = outage;
    let (input, mut opened) = opened_late(spec, worst, span.start, group_wait_ms, now)?;
    if delay.is_none() {
        let why = "it was over before its results arrived".to_owned();
        (opened.intent, opened.reasons) = (None, vec![worst.arithmetic(), why]);
    }

    let open = Open {
        cause: opened.cause.clone(),
        regions: opened.regions.clone(),
        details: opened.details().clone(),
        phase: OutagePhase::new(false, opened.intent.map(|_| false)),
        ..Open::new(opened.verdict, opened.scope, span.start, now)
    };

    let (summary, details) = words(spec, &open, (span.end, end), ("", delay));
    let why = format!("the checks show an outage {}", from_to(span.start, Some(span.end)));
    let resolved = resolve(&open, &spec.labels, (end, Some(details)), (summary, &why), now)?;
    Some((input, opened, resolved))
}

/// Builds the summary and details for the end of an outage. `suffix` is appended after the
/// description of the failure.
fn words(
    spec: &MonitorSpec,
    open: &Open,
    (ended_at, end): (Timestamp, End),
    (more, delay): (&str, Option<Delay>),
) -> (String, Details) {
    let (name, lasted) = (&spec.name, ended_at - open.started_at);
    let mut details = Details { delay, ..open.details.clone() };
    let what = match end {
        End::Recovered(_) => {
            let words = details.recovery.insert(sentence::recovery_words(open, &[], more));
            return (sentence::recovered(name, lasted, words, delay), details);
        }
        End::Unrecovered(Ending::Deleted) => "was deleted",
        End::Unrecovered(Ending::Disabled) => "was disabled",
        End::Unrecovered(_) => "got other regions or another quorum",
    };

    let (after, was, late) = (elapsed(lasted), sentence::was(open), sentence::late(delay));
    (format!("{name} {what} while it was down, after {after}{was}{more}{late}"), details)
}

pub(super) fn from_to(start: Timestamp, end: Option<Timestamp>) -> String {
    match end {
        Some(end) => format!("from {} to {}", utc(start), utc(end)),
        None => format!("from {} on", utc(start)),
    }
}
