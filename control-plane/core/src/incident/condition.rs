//! The input to the incident state machine.
//!
//! A *subject* is anything that can have an incident, such as a monitor, an agent or an SLO. Each
//! kind of subject has its own health rules, but reports the result as a `Condition`, so that
//! `life_cycle.rs` can open, update and resolve all incidents in the same way.

use super::{Details, NotificationRequest};
use crate::correlation::{RegionView, Scope, Verdict};
use crate::recovery::{IncidentCloseReason, Proof, ResolutionOutcome};
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};

/// The result of evaluating the health of something that can have an incident, such as a monitor or
/// an agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Condition {
    /// Opens an incident, or updates the open incident if the failure has changed.
    Failing(Box<Failure>),
    /// Healthy now, but recently flapping. The incident stays open until the recovery is stable.
    Settling(Proof, Resolution),
    /// Resolves the open incident, if any, and records whether the subject actually recovered.
    Resolved(ResolutionOutcome, Resolution),
    /// There is no evidence of a change, so an open incident stays open.
    ///
    /// This does not imply that the subject is healthy: there may simply be no data.
    Unchanged,
}

/// An ongoing failure, with everything needed to open or update an incident.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    pub verdict: Verdict,
    pub scope: Scope,
    pub severity: Severity,
    /// Machine-readable cause, such as `certificate_days`.
    pub cause: Option<String>,
    /// One-sentence description shown to users.
    pub summary: String,
    pub started_at: Timestamp,
    /// Whether `started_at` replaces the start time of an incident that is already open.
    ///
    /// Monitors set this because their incident opens when the first region fails, but the outage
    /// only starts once enough regions are failing to reach the quorum.
    pub overrides_start: bool,
    pub regions: Vec<RegionView>,
    pub details: Details,
    pub notify: NotifyPolicy,
    /// Human-readable explanations of why the incident was opened or updated.
    pub reasons: Vec<String>,
}

/// Determines when a `Failure` requests a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotifyPolicy {
    /// Requests a low-priority notification when the incident opens or gets worse.
    ///
    /// The delay allows related incidents to be grouped into one notification.
    IfNewOrWorse { delay: TimeDelta },
    /// Requests the given notification if the incident opens or changes in any way. With `None`,
    /// the change is recorded silently.
    Explicit(Option<NotificationRequest>),
}

/// The update applied to an incident when it resolves, or when its resolution is delayed because of
/// flapping.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resolution {
    pub summary: String,
    pub severity: Severity,
    /// New region states, or `None` to leave the incident's regions unchanged.
    pub regions: Option<Vec<RegionView>>,
    /// New details, or `None` to leave the incident's details unchanged.
    pub details: Option<Box<Details>>,
    pub reasons: Vec<String>,
}

impl Failure {
    /// Creates a warning that requests an immediate, low-priority notification.
    ///
    /// Use this for problems other than failed checks, such as an offline agent or low disk space.
    pub fn warning(cause: &str, summary: String, started_at: Timestamp, reason: &str) -> Self {
        Self {
            verdict: Verdict::Unknown,
            scope: Scope::Global,
            severity: Severity::Warning,
            cause: Some(cause.to_owned()),
            summary,
            started_at,
            overrides_start: false,
            regions: Vec::new(),
            details: Details::default(),
            notify: NotifyPolicy::IfNewOrWorse { delay: TimeDelta::ZERO },
            reasons: vec![reason.to_owned()],
        }
    }
}

impl Resolution {
    /// Creates the resolution for an incident opened with `Failure::warning`.
    pub fn for_warning(summary: String, reason: &str) -> Self {
        Self {
            summary,
            severity: Severity::Warning,
            regions: None,
            details: None,
            reasons: vec![reason.to_owned()],
        }
    }

    /// Returns a condition that resolves the incident only if there is proof of recovery.
    ///
    /// Requiring proof ensures that missing data is never mistaken for a recovery.
    pub fn resolve_if_recovered(self, proof: Option<Proof>) -> Condition {
        proof.map_or(Condition::Unchanged, |proof| {
            Condition::Resolved(ResolutionOutcome::Recovered(proof), self)
        })
    }

    /// Returns a condition that resolves the incident even though the subject may still be failing,
    /// for example because its monitor was disabled.
    pub fn resolve_without_recovery(self, close_reason: IncidentCloseReason) -> Condition {
        Condition::Resolved(ResolutionOutcome::Unrecovered(close_reason), self)
    }
}

impl Condition {
    /// Returns the failure's summary, or `None` for any other condition.
    pub fn failure_summary(&self) -> Option<&str> {
        if let Self::Failing(failure) = self { Some(&failure.summary) } else { None }
    }
}

impl From<Failure> for Condition {
    fn from(failure: Failure) -> Self {
        Self::Failing(Box::new(failure))
    }
}
