//! Incident conditions for a distrusted agent or region, as opposed to the targets that it checks.
//!
//! These incidents only notify routes that explicitly match agents or regions.

use super::concern::is_of;
use super::{Fault, Input};
use crate::correlation::{DISTRUSTED, Scope};
use crate::incident::{Closing, Condition, Failure, Notify};
use crate::recovery::{Ending, Observation, Proof};
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::elapsed;

/// Returns the failing condition for an agent or region that has become distrusted.
pub fn distrusted(
    name: &str,
    fault: &Fault,
    group_wait_ms: TimeDelta,
    now: Timestamp,
) -> Condition {
    let (summary, since) = (format!("{name} {}", fault.sentence()), fault.since.unwrap_or(now));
    let mut failure = Failure {
        scope: Scope::Regional,
        notify: Notify::IfWorse { wait_ms: group_wait_ms },
        ..Failure::warning(DISTRUSTED, summary, since, &fault.arithmetic())
    };
    failure.reasons.push("its results do not count until it agrees with the other regions".into());
    failure.into()
}

/// Returns the condition that resolves the incident of an agent or region that is no longer
/// distrusted.
pub fn trusted(
    input: &Input,
    (kind, id): (SubjectKind, &str),
    (name, since): (&str, Timestamp),
    now: Timestamp,
) -> Condition {
    let after = elapsed(now - since);
    if !input.takes_part(kind, id) {
        let summary =
            format!("{name} was distrusted for {after}, and was then removed or quarantined");
        return Closing::new(summary, "it was revoked, quarantined or removed")
            .because(Ending::Deleted);
    }

    let is_own = |agent: &str| input.agents.iter().any(|it| it.id == agent && is_of(it, kind, id));
    let looks = input.watches.iter().flat_map(|watch| &watch.seats);
    let compared_at = looks.filter(|look| is_own(&look.agent)).map(|look| look.at).max();
    let reason = "its results count again";
    match Proof::from_observation(compared_at.map(Observation::ComparedCheck), since, now) {
        None => {
            let summary =
                format!("{name} was distrusted for {after}, and has no checks to compare");
            Closing::new(summary, reason).because(Ending::Unobserved)
        }
        proof => {
            let summary = format!("{name} agrees with the other regions again after {after}");
            Closing::new(summary, reason).if_proven(proof)
        }
    }
}
