//! Incidents that follow the record: an outage that is found late, and a span that is corrected.

use super::sentence::UP_AGAIN;
use super::{Change, EventKind, Incident, Input, Intent, flap, plan};
use crate::correlation::Evaluation;
use crate::notification::{FOUND_LATE, NoticeKind, seen_by};
use crate::time_text::{elapsed, utc};
use hyperverge_protocol::monitor::MonitorSpec;
use std::ops::Range;

/// A span that moves by less than this gets no event in the timeline, ms.
const NOTABLE_MS: i64 = 1_000;

/// Why results came late.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delay {
    /// No control plane was running, or it had no database.
    Absence,
    /// The agents did not reach the control plane.
    Connection,
}

impl Delay {
    fn sentence(self) -> String {
        let why = match self {
            Self::Absence => "HyperVerge was not running when the outage happened",
            Self::Connection => "the agents could not deliver their results earlier",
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
    /// A silence or a maintenance window covered all of it.
    pub is_suppressed: bool,
}

/// The opening of the outage's incident with the input that leads to it, and its end. People get
/// one notification for both.
pub fn found_late(
    outage: &FoundOutage<'_>,
    group_wait_ms: i64,
    now: i64,
) -> Option<(Input, Change, Change)> {
    let FoundOutage { spec, span, worst, delay, is_suppressed } = outage;
    let input = Input {
        name: spec.name.clone(),
        open: None,
        evaluation: (*worst).clone(),
        group_wait_ms,
        labels: spec.labels.clone(),
        flap: flap::Rule::default(),
        turns: Vec::new(),
        settle_until: None,
        unknown_since: None,
        recovered_at: None,
    };
    let mut opened = Change { started_at: span.start, ..plan(&input, now).change? };
    let why_silent = match (delay, is_suppressed) {
        (None, _) => Some("it was over before its results arrived"),
        (_, true) => Some("a silence or a maintenance window covered it"),
        _ => None,
    };
    if let Some(why) = why_silent {
        (opened.intent, opened.reasons) = (None, vec![worst.arithmetic(), why.to_owned()]);
    }
    let regions: Vec<_> = worst.regions.iter().map(Into::into).collect();
    let seen = seen_by(opened.cause.as_deref(), &regions).map(|it| format!("; it was: {it}"));
    let (name, lasted) = (&spec.name, elapsed(span.end - span.start));
    let late = delay.map(|delay| format!(". {}", delay.sentence()));
    let (seen, late) = (seen.unwrap_or_default(), late.unwrap_or_default());
    let resolved = Change {
        kind: EventKind::Resolved,
        summary: format!("{name}{UP_AGAIN}{lasted}{seen}{late}"),
        intent: opened.intent.map(|_| Intent {
            kind: NoticeKind::Resolved,
            due_at: now,
            quiet: false,
        }),
        reasons: vec![format!("the checks show an outage {}", from_to(span.start, Some(span.end)))],
        ..opened.clone()
    };
    Some((input, opened, resolved))
}

/// An incident with the span of the record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CorrectedSpan {
    pub started_at: i64,
    pub recovered_at: Option<i64>,
    pub summary: String,
    /// The sentence for the timeline, if the span moved noticeably.
    pub event: Option<String>,
}

/// Gives an incident the start and the end that the record shows. `None` if it has them.
pub fn corrected(
    incident: &Incident,
    (started_at, recovered_at): (Option<i64>, Option<i64>),
    delay: Option<Delay>,
) -> Option<CorrectedSpan> {
    let started_at = started_at.unwrap_or(incident.started_at);
    let recovered_at = incident.resolved_at.and(recovered_at).or(incident.recovered_at);
    let mut summary = incident.summary.clone();
    if let (Some(end), Some((name, rest))) = (recovered_at, incident.summary.split_once(UP_AGAIN)) {
        let rest = &rest[rest.find([';', '.']).unwrap_or(rest.len())..];
        summary = format!("{name}{UP_AGAIN}{}{rest}", elapsed(end - started_at));
        let is_news = !incident.paged && end < incident.opened_at && !rest.contains(FOUND_LATE);
        if let Some(delay) = delay.filter(|_| is_news) {
            summary = format!("{summary}. {}", delay.sentence());
        }
    }
    let end_moved = recovered_at.zip(incident.ended_at()).map_or(0, |(new, old)| (new - old).abs());
    let event =
        (end_moved.max((started_at - incident.started_at).abs()) >= NOTABLE_MS).then(|| {
            format!("The checks show that the outage lasted {}", from_to(started_at, recovered_at))
        });
    let before = (incident.started_at, incident.recovered_at, &incident.summary);
    let changes = (started_at, recovered_at, &summary) != before;
    changes.then_some(CorrectedSpan { started_at, recovered_at, summary, event })
}

fn from_to(start: i64, end: Option<i64>) -> String {
    match end {
        Some(end) => format!("from {} to {}", utc(start), utc(end)),
        None => format!("from {} on", utc(start)),
    }
}
