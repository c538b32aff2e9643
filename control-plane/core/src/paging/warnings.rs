//! Lets a warning wait for others with its cause.
//!
//! No confirmation checks hurry a warning. So monitors with one cause turn degraded over a whole
//! interval, which is longer than the group wait.

use super::cause::{Cause, CauseKind, causes, together};
use super::{Candidate, Input};
use crate::correlation::Verdict;
use crate::time::{TimeDelta, Timestamp};
use std::collections::BTreeMap;

/// How long a warning waits for others at most, ms.
const GATHER_MS: TimeDelta = TimeDelta::from_mins(2);
/// Why it waits.
pub(super) const GATHERS: &str = "other warnings with its cause may follow";

impl Candidate {
    /// Whether it is a warning by a quorum of regions, or one of a certificate.
    pub(super) fn is_degraded(&self) -> bool {
        // Only the warning of a certificate has no host.
        let is_of_certificate = self.traits.certificate.is_some() && self.traits.host.is_none();
        let warns = self.verdict == Verdict::Degraded || is_of_certificate;
        warns && !self.paged && !self.resolved
    }
}

/// The warnings of an organisation, by what they may share.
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

    /// Until when `candidate` waits for others. It waits once, and only if it is not alone.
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
