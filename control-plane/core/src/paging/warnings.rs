//! Delays a warning so that it can be grouped with other warnings that have the same cause.
//!
//! Warnings don't trigger confirmation checks, so monitors with a common cause become degraded over
//! a whole check interval, which is longer than the group wait.

use super::cause::{Cause, CauseKind, causes, together};
use super::{Candidate, Input};
use crate::correlation::Verdict;
use crate::time::{TimeDelta, Timestamp};
use std::collections::BTreeMap;

/// Maximum time that a warning waits for related warnings.
const GATHER_MS: TimeDelta = TimeDelta::from_mins(2);
/// Explanation recorded while a warning waits for related warnings.
pub(super) const GATHERS: &str = "other warnings with its cause may follow";

impl Candidate {
    /// Returns `true` for an open warning, raised either by a quorum of regions or by a
    /// certificate.
    pub(super) fn is_degraded(&self) -> bool {
        // Certificate warnings are the only candidates that have a certificate but no host.
        let is_of_certificate = self.traits.certificate.is_some() && self.traits.host.is_none();
        let warns = self.verdict == Verdict::Degraded || is_of_certificate;
        warns && !self.paged && !self.resolved
    }
}

/// An organisation's warnings, indexed by possible cause.
pub(super) struct Warnings<'a>(BTreeMap<Cause, Vec<&'a Candidate>>);

impl<'a> Warnings<'a> {
    pub(super) fn new(input: &'a Input) -> Self {
        let mut by_cause: BTreeMap<Cause, Vec<&Candidate>> = BTreeMap::new();
        for candidate in input.candidates.iter().filter(|one| one.is_degraded()) {
            for cause in causes(candidate) {
                by_cause.entry(cause).or_default().push(candidate);
            }
        }
        by_cause.retain(|cause, _| !matches!(cause.kind, CauseKind::Region | CauseKind::Upgrade));
        Self(by_cause)
    }

    /// Returns the time until which `candidate` should wait for more warnings. A warning is delayed
    /// at most once, and only if a related warning exists.
    pub(super) fn wait_of(&self, candidate: &Candidate, now: Timestamp) -> Option<Timestamp> {
        if candidate.verdict != Verdict::Degraded || candidate.is_collected {
            return None;
        }
        let start = |one: &Candidate| (one.started_at, one.interval_ms);
        let causes = causes(candidate);
        let mut others = causes.iter().filter_map(|cause| self.0.get(cause)).flatten();
        others
            .any(|other| other.name != candidate.name && together(start(other), start(candidate)))
            .then(|| {
                now.saturating_add(candidate.interval_ms.clamp(TimeDelta::MILLISECOND, GATHER_MS))
            })
    }
}
