//! What each subject answers about itself. `life_cycle.rs` compares that with its open incident.

use super::{Details, Intent};
use crate::correlation::{RegionView, Scope, Verdict};
use crate::recovery::{End, Ending, Proof};
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};

/// The condition of a subject.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Condition {
    Failing(Box<Failure>),
    /// It is well, but flaps. Its incident stays open for a while.
    Settling(Proof, Closing),
    Over(End, Closing),
    /// No observation shows a change.
    Unseen,
}

/// What fails.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    pub verdict: Verdict,
    pub scope: Scope,
    pub severity: Severity,
    pub cause: Option<String>,
    /// One sentence for people.
    pub summary: String,
    pub since: Timestamp,
    /// An open incident takes `since` as its start too.
    pub moves_start: bool,
    pub regions: Vec<RegionView>,
    pub details: Details,
    pub notify: Notify,
    pub reasons: Vec<String>,
}

/// The notification that a failure asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Notify {
    /// One of low priority after this wait, if it begins or gets worse.
    IfWorse { wait_ms: TimeDelta },
    /// This one, with any change.
    With(Option<Intent>),
}

/// The words for the end of a failure.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Closing {
    pub summary: String,
    pub severity: Severity,
    /// `None` keeps those of the incident.
    pub regions: Option<Vec<RegionView>>,
    /// `None` keeps those of the incident.
    pub details: Option<Box<Details>>,
    pub reasons: Vec<String>,
}

impl Failure {
    /// A warning about something else than a target. People are notified at once.
    pub fn warning(cause: &str, summary: String, since: Timestamp, reason: &str) -> Self {
        Self {
            verdict: Verdict::Unknown,
            scope: Scope::Global,
            severity: Severity::Warning,
            cause: Some(cause.to_owned()),
            summary,
            since,
            moves_start: false,
            regions: Vec::new(),
            details: Details::default(),
            notify: Notify::IfWorse { wait_ms: TimeDelta::ZERO },
            reasons: vec![reason.to_owned()],
        }
    }
}

impl Closing {
    /// The end of a warning.
    pub fn new(summary: String, reason: &str) -> Self {
        Self {
            summary,
            severity: Severity::Warning,
            regions: None,
            details: None,
            reasons: vec![reason.to_owned()],
        }
    }

    /// The subject is well if there is a proof, and unseen otherwise.
    pub fn if_proven(self, proof: Option<Proof>) -> Condition {
        proof.map_or(Condition::Unseen, |proof| Condition::Over(End::Recovered(proof), self))
    }

    pub fn because(self, ending: Ending) -> Condition {
        Condition::Over(End::Unrecovered(ending), self)
    }
}

impl Condition {
    /// The sentence about a failure.
    pub fn summary(&self) -> Option<&str> {
        if let Self::Failing(failure) = self { Some(&failure.summary) } else { None }
    }
}

impl From<Failure> for Condition {
    fn from(failure: Failure) -> Self {
        Self::Failing(Box::new(failure))
    }
}
