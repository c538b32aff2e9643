//! Repeats a stored decision with the present planner.

use super::planners::{self, Answer};
use crate::correlation::{Scope, Verdict};
use crate::incident::{Change, EventKind, Input};
use crate::time::Timestamp;
use crate::words::words;
use serde_json::Value;

/// An event of a timeline, as it is stored.
#[derive(Debug, Clone, Copy)]
pub struct Stored<'a> {
    pub kind: &'a str,
    pub at: Timestamp,
    pub verdict: Verdict,
    pub scope: Scope,
    pub summary: &'a str,
    pub evidence: &'a Value,
    /// The name of the incident's subject.
    pub subject: &'a str,
    /// When the incident began.
    pub started_at: Timestamp,
}

/// What the present planner decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Replayed {
    /// It decides the same.
    Same,
    Different,
    /// This version cannot use the stored evidence.
    Unknown,
    /// No planner decided it: a person did, or it only follows from another decision.
    Nobody,
}
words!(
    /// Whether this version decides the same.
    Replayed as ReplayResult,
    "result of a replay",
    Same = "same",
    Different = "different",
    Unknown = "unknown",
    Nobody = "nobody"
);

/// The answer to [`decided_again`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decided {
    pub result: Replayed,
    /// What differs, or why it is not known.
    pub with: Vec<String>,
}

/// The stored input of the planner for a monitor's incident, if there is one.
pub fn asked(evidence: &Value) -> Option<Input> {
    planners::read(evidence.get("input")?)
}

/// Runs the present planner with the stored input.
pub fn decided_again(stored: &Stored<'_>) -> Decided {
    match stored.kind.parse() {
        Ok(EventKind::Acknowledged | EventKind::Unacknowledged | EventKind::Comment) => {
            nobody("a person did it")
        }
        Ok(EventKind::Paged | EventKind::Delayed | EventKind::Grouped)
            if stored.evidence.get("plan").is_some() =>
        {
            answer(stored, planners::paging(stored.evidence, stored.at))
        }
        Ok(EventKind::Paged | EventKind::Grouped) => nobody("it follows from another decision"),
        Ok(_)
            if ["channels", "acknowledgement"]
                .iter()
                .any(|it| stored.evidence.get(it).is_some()) =>
        {
            nobody("it follows from another decision")
        }
        Ok(_) if stored.evidence.pointer("/input/recorded").is_some() => {
            nobody("it follows from the history of the checks")
        }
        Ok(_) => {
            let Some(input) = stored.evidence.get("input") else { return unknown(UNKNOWN) };
            answer(stored, planners::change(input, stored))
        }
        Err(_) => unknown("this version does not know such an event"),
    }
}

const UNKNOWN: &str = "unknown evidence";

fn answer(stored: &Stored<'_>, answer: Answer) -> Decided {
    let different =
        |with: &str| Decided { result: Replayed::Different, with: vec![with.to_owned()] };
    match answer {
        Answer::Same => Decided { result: Replayed::Same, with: Vec::new() },
        Answer::Changes(change) => compare(stored, &change),
        Answer::Otherwise(why) => different(why),
        Answer::Nothing => different("this version would change nothing"),
        Answer::LeftOut(count) => {
            unknown(&format!("{count} related incidents or agents are not stored"))
        }
        Answer::Unreadable => unknown(UNKNOWN),
    }
}

fn compare(stored: &Stored<'_>, change: &Change) -> Decided {
    let reasons = stored.evidence.get("reasons").cloned();
    let then_reasons: Option<Vec<String>> =
        reasons.and_then(|reasons| serde_json::from_value(reasons).ok());
    let now_reasons = then_reasons.as_ref().map(|_| change.reasons.join("; "));
    let decided = [
        ("kind", Some(stored.kind.to_owned()), Some(change.kind().to_string())),
        ("verdict", Some(stored.verdict.to_string()), Some(change.verdict.to_string())),
        ("scope", Some(stored.scope.to_string()), Some(change.scope.to_string())),
    ];
    // A later version may put the same decision into other words.
    let worded = [
        ("summary", Some(stored.summary.to_owned()), Some(change.summary.clone())),
        ("reasons", then_reasons.map(|reasons| reasons.join("; ")), now_reasons),
    ];
    let differs = |(what, then, now): (&str, Option<String>, Option<String>)| {
        let said = |text: Option<String>| text.unwrap_or_else(|| "nothing".to_owned());
        (then != now).then(|| format!("{what}: {} then, {} now", said(then), said(now)))
    };
    let mut with: Vec<String> = decided.into_iter().filter_map(differs).collect();
    let result = if with.is_empty() { Replayed::Same } else { Replayed::Different };
    with.extend(worded.into_iter().filter_map(differs));
    Decided { result, with }
}

fn nobody(why: &str) -> Decided {
    Decided { result: Replayed::Nobody, with: vec![why.to_owned()] }
}

fn unknown(why: &str) -> Decided {
    Decided { result: Replayed::Unknown, with: vec![why.to_owned()] }
}
