//! Opens and resolves incidents for what only the record shows.

use super::plan::{plan, resolved};
use super::sentence::{self, UP_AGAIN};
use super::{Change, Ending, EventKind, Input, Intent, Open, flap};
use crate::correlation::Evaluation;
use crate::notification::{FOUND_LATE, NoticeKind, seen_by};
use crate::time_text::{elapsed, utc};
use hyperverge_protocol::monitor::MonitorSpec;
use std::ops::Range;

/// Why an outage was found late.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delay {
    /// No control plane was running, or it had no database.
    Absence,
    /// The agents did not reach the control plane.
    Connection,
    /// Its end arrived before its failures counted, for example because an edit restarted them.
    Overtaken,
}

impl Delay {
    pub(super) fn sentence(self) -> String {
        let why = match self {
            Self::Absence => "HyperVerge was not running when the outage happened",
            Self::Connection => "the agents could not deliver their results earlier",
            Self::Overtaken => "the outage was over before enough results had arrived",
        };
        format!("{FOUND_LATE}, because {why}")
    }
}

/// An outage that is over and has no incident.
#[derive(Debug, Clone)]
pub struct FoundOutage<'a> {
    pub spec: &'a MonitorSpec,
    pub span: Range<i64>,
    pub worst: &'a Evaluation,
    /// `None`: its results were in time, and it was too short for the live verdict.
    pub delay: Option<Delay>,
    /// `None`: the target recovered.
    pub ending: Option<Ending>,
}

/// Opens the incident of an outage of the record. Also returns the input that leads to it.
pub fn opened_late(
    spec: &MonitorSpec,
    worst: &Evaluation,
    started_at: i64,
    group_wait_ms: i64,
    now: i64,
) -> Option<(Input, Change)> {
    let input = Input {
        name: spec.name.clone(),
        open: None,
        evaluation: worst.clone(),
        group_wait_ms,
        labels: spec.labels.clone(),
        flap: flap::Rule::default(),
        turns: Vec::new(),
        settle_until: None,
        unknown_since: None,
        recovered_at: None,
        recheck_ms: None,
        notify_after_ms: None,
        is_rate_off: false,
    };
    let opened = Change { started_at, ..plan(&input, now).change? };
    Some((input, opened))
}

/// Resolves an open incident because the record shows that the monitor was up during `up`.
pub fn ended_late(spec: &MonitorSpec, open: &Open, up: &Range<i64>, now: i64) -> Change {
    let recovered = sentence::recovered(&spec.name, open, up.start);
    let summary =
        format!("{recovered}. It failed again at {}, which is a new incident", utc(up.end));
    let why = format!("the checks show a recovery {}", from_to(up.start, Some(up.end)));
    resolved(open, &spec.labels, summary, why, now)
}

/// The opening and the end of an outage's incident. People get one notification for both.
pub fn found_late(
    outage: &FoundOutage<'_>,
    group_wait_ms: i64,
    now: i64,
) -> Option<(Input, Change, Change)> {
    let FoundOutage { spec, span, worst, delay, ending } = outage;
    let (input, mut opened) = opened_late(spec, worst, span.start, group_wait_ms, now)?;
    if delay.is_none() {
        let why = "it was over before its results arrived".to_owned();
        (opened.intent, opened.reasons) = (None, vec![worst.arithmetic(), why]);
    }
    let regions: Vec<_> = worst.regions.iter().map(Into::into).collect();
    let seen = seen_by(opened.cause.as_deref(), &regions).map(|it| format!("; it was: {it}"));
    let (name, lasted) = (&spec.name, elapsed(span.end - span.start));
    let late = delay.map(|delay| format!(". {}", delay.sentence()));
    let (seen, late) = (seen.unwrap_or_default(), late.unwrap_or_default());
    let ended = match ending {
        None => UP_AGAIN,
        Some(Ending::Deleted) => " was deleted while it was down, after ",
        Some(_) => " was disabled while it was down, after ",
    };
    let end = Change {
        kind: EventKind::Resolved,
        summary: format!("{name}{ended}{lasted}{seen}{late}"),
        intent: opened.intent.map(|_| Intent {
            kind: NoticeKind::Resolved,
            due_at: now,
            quiet: false,
        }),
        reasons: vec![format!("the checks show an outage {}", from_to(span.start, Some(span.end)))],
        ..opened.clone()
    };
    Some((input, opened, end))
}

pub(super) fn from_to(start: i64, end: Option<i64>) -> String {
    match end {
        Some(end) => format!("from {} to {}", utc(start), utc(end)),
        None => format!("from {} on", utc(start)),
    }
}
