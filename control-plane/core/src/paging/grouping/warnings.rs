//! Delays a warning so that it can be grouped with other warnings that have the same cause.
//!
//! Warnings don't trigger immediate rechecks, so it can take a whole check interval for all
//! affected monitors to become degraded. The normal grouping delay is too short for that.

use super::cause::{Cause, CauseKind, possible_causes, started_together};
use crate::correlation::Verdict;
use crate::paging::waits::MAX_WARNING_DELAY;
use crate::paging::{Candidate, Input};
use crate::time::{TimeDelta, Timestamp};
use std::collections::BTreeMap;

impl Candidate {
    /// Returns `true` for an open warning, raised either by a quorum of regions or by a
    /// certificate.
    pub(crate) fn is_degraded(&self) -> bool {
        let is_warning = self.verdict == Verdict::Degraded || self.is_certificate_warning();
        is_warning && !self.paged && !self.resolved
    }

    /// Returns `true` if the monitor can't be checked, and no region reports a failure.
    pub(crate) fn has_no_data(&self) -> bool {
        let is_open_warning = !self.paged && !self.resolved && !self.attributes.is_unconfirmed;
        self.attributes.is_challenged || (self.verdict == Verdict::Unknown && is_open_warning)
    }

    pub(crate) fn is_certificate_warning(&self) -> bool {
        // Certificate warnings are the only candidates that have a certificate but no host.
        self.attributes.certificate.is_some() && self.attributes.host.is_none()
    }

    /// Returns `true` for an open certificate warning that has its own alert.
    pub(crate) fn is_sent_certificate_warning(&self) -> bool {
        self.is_certificate_warning() && self.pending.is_empty() && !self.resolved
    }
}

/// An organisation's warnings, indexed by possible cause.
pub(crate) struct WarningIndex<'a>(BTreeMap<Cause, Vec<&'a Candidate>>);

impl<'a> WarningIndex<'a> {
    pub(crate) fn new(input: &'a Input) -> Self {
        let mut by_cause: BTreeMap<Cause, Vec<&Candidate>> = BTreeMap::new();
        for candidate in input.candidates.iter().filter(|candidate| candidate.is_degraded()) {
            for cause in possible_causes(candidate) {
                by_cause.entry(cause).or_default().push(candidate);
            }
        }
        by_cause.retain(|cause, _| !matches!(cause.kind, CauseKind::Region | CauseKind::Upgrade));
        Self(by_cause)
    }

    /// Returns the time until which `candidate` should wait for more warnings. A warning is delayed
    /// at most once, and only if a related warning exists.
    pub(crate) fn delay_until(&self, candidate: &Candidate, now: Timestamp) -> Option<Timestamp> {
        if candidate.verdict != Verdict::Degraded || candidate.has_waited_for_group {
            return None;
        }
        let start_and_interval = |warning: &Candidate| (warning.started_at, warning.interval);
        let causes = possible_causes(candidate);
        let mut related_warnings = causes.iter().filter_map(|cause| self.0.get(cause)).flatten();
        related_warnings
            .any(|other| {
                other.name != candidate.name
                    && started_together(start_and_interval(other), start_and_interval(candidate))
            })
            .then(|| {
                now.saturating_add(
                    candidate.interval.clamp(TimeDelta::MILLISECOND, MAX_WARNING_DELAY),
                )
            })
    }
}
