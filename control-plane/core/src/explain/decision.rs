//! Replays a stored decision with the current planner.

use super::planners::{self, Answer};
use crate::correlation::{Scope, Verdict};
use crate::incident::{Change, EventKind, Input};
use crate::time::Timestamp;
use crate::words::words;
use serde_json::Value;

/// A stored event from an incident's timeline.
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
    /// When the incident started.
    pub started_at: Timestamp,
}

/// How the current planner's decision compares with the stored decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Replayed {
    /// The current planner makes the same decision.
    Same,
    Different,
    /// This version cannot use the stored evidence.
    Unknown,
    /// No planner was involved, because the event was a user action or a consequence of another
    /// decision.
    Nobody,
}
words!(
    /// Whether the current version makes the same decision from the stored evidence.
    Replayed as ReplayResult,
    "result of a replay",
    Same = "same",
    Different = "different",
    Unknown = "unknown",
    Nobody = "nobody"
);

/// The result of [`replay_decision`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decided {
    pub result: Replayed,
    /// Describes the differences, or why the decision couldn't be replayed.
    pub with: Vec<String>,
}

/// Extracts the monitor incident planner's input from stored evidence, if present.
pub fn asked(evidence: &Value) -> Option<Input> {
    planners::read(evidence.get("input")?)
}

/// Runs the current planner on the stored input, and compares the result with the stored decision.
pub fn decided_again(stored: &Stored<'_>) -> Decided {
    match stored.kind.parse() {
        Ok(EventKind::Acknowledged | EventKind::Unacknowledged | EventKind::Comment) => {
            nobody("a person did it")
        }
        Ok(EventKind::Paged | EventKind::Delayed | EventKind::Grouped)
            if stored.evidence.get("plan").is_some() =>
        {
            classify_output(stored, planners::paging(stored.evidence, stored.at))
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
            classify_output(stored, planners::change(input, stored))
        }
        Err(_) => unknown("this version does not know such an event"),
    }
}

const UNKNOWN: &str = "unknown evidence";

fn classify_output(stored: &Stored<'_>, output: Answer) -> Decided {
    let different =
        |with: &str| Decided { result: Replayed::Different, with: vec![with.to_owned()] };
    match output {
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
    // Differences in wording don't affect the result, because a later version may phrase the same
    // decision differently.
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
