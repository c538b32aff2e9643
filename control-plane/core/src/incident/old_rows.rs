//! Recovers structured details from incident summaries written by version 0.3.0 or earlier. No
//! other code parses summaries.

use super::{Delay, Finding, Incident, QuorumFailure, RecoveryWords, Track};
use crate::correlation::FAILURE_RATE;
use crate::recovery::{EndFacts, EndKind, Ending, FailedRegion};
use crate::subject::SubjectKind;

// Released wording. Don't update these patterns when you reword a summary.
const UP_AGAIN: &str = " is up again after ";
const UNSEEN: &str = " is no longer seen failing after ";
const FOUND_LATE: &str = "This comes late";
const DELAYS: [(&str, Delay); 3] = [
    ("HyperVerge was not running when the outage happened", Delay::Absence),
    ("the agents could not deliver their results earlier", Delay::Connection),
    ("the outage was over before enough results had arrived", Delay::Overtaken),
];

/// The phrases that older versions used for incidents that ended without a recovery.
const ENDINGS: [(&str, Ending); 15] = [
    (" was deleted", Ending::Deleted),
    (" was disabled while ", Ending::Disabled),
    (" now names other regions ", Ending::Rescoped),
    (" was restored from a backup ", Ending::Restored),
    (" failed only for distrusted agents", Ending::Distrusted),
    (": its rule for the failure rate was turned off", Ending::RuleOff),
    (" of its certificate is switched off", Ending::RuleOff),
    (": its checks no longer use a certificate", Ending::Changed),
    (", and was then removed", Ending::Deleted),
    (", and has no agent left", Ending::Deleted),
    (" has its alerts turned off", Ending::RuleOff),
    (" has no monitor that is checked", Ending::Unobserved),
    (" is not reported any more, ", Ending::RuleOff),
    (" that it counts as usual", Ending::Usual),
    (" cannot be followed any more", Ending::Unobserved),
];

impl Incident {
    /// Fills in the details that older versions didn't store.
    ///
    /// The resolution details are handled separately, because during an upgrade an older version
    /// can resolve an incident that a newer version opened.
    #[must_use]
    pub fn with_old_details(mut self) -> Self {
        if self.details.is_empty() {
            self.details.percent = percent(&self);
            self.details.quorum = quorum(&self);
            if self.subject_kind == SubjectKind::Objective {
                self.details.stage = self.severity as i64;
            }
            // Versions up to 0.4.0 only stored the delivery error in the summary.
            if self.subject_kind == SubjectKind::Channel && self.resolved_at.is_none() {
                self.details.delivery_error =
                    self.summary.split_once(": ").map(|(_, error)| error.to_owned());
            }
        }
        if self.resolved_at.is_some() && self.details.end.is_none() {
            self.details.end = Some(end(&self.summary));
            self.details.delay = delay(&self.summary);
            self.details.recovery = recovery(&self.summary);
        }
        self
    }
}

/// Infers how an incident ended from its summary.
pub fn end(summary: &str) -> EndFacts {
    // Only search the first clause, because the rest may quote the target's response.
    let own = summary.split("; ").next().and_then(|it| it.split(". ").next()).unwrap_or(summary);
    let reason = ENDINGS.into_iter().find(|(words, _)| own.contains(words)).map(|(_, it)| it);
    EndFacts { kind: reason.map_or(EndKind::Recovered, Ending::kind), reason }
}

fn delay(summary: &str) -> Option<Delay> {
    DELAYS
        .into_iter()
        .find(|(reason, _)| summary.ends_with(&format!("{FOUND_LATE}, because {reason}")))
        .map(|(_, delay)| delay)
}

fn recovery(summary: &str) -> Option<RecoveryWords> {
    let (_, rest) = summary.split_once(UP_AGAIN).or_else(|| summary.split_once(UNSEEN))?;
    let rest = rest.split(&format!(". {FOUND_LATE}")).next().unwrap_or(rest);
    let (duration, rest) = rest.split_at(rest.find([';', '.']).unwrap_or(rest.len()));
    let unseen = duration.split_once(": ").map(|(_, regions)| regions.to_owned());
    Some(RecoveryWords { unseen, rest: rest.to_owned(), was_inverted: false })
}

/// Reconstructs the failure for a monitor's open incident, if it has reached the quorum.
fn quorum(incident: &Incident) -> Option<QuorumFailure> {
    let finding = Finding::stored(incident.verdict, incident.scope);
    let is_open = incident.resolved_at.is_none() && incident.monitor_id().is_some();
    let failed = incident.regions.iter().filter_map(|it| {
        let state =
            it.state.parse().ok().filter(|state| finding.failed_states().contains(state))?;
        Some(FailedRegion { region: it.region.clone(), state })
    });
    (is_open && incident.track != Track::Certificate && finding >= Finding::Degraded)
        .then(|| QuorumFailure { regions: failed.collect(), seen: incident.seen(), rule: None })
}

/// Parses the percentage at the start of a failure rate message.
fn percent(incident: &Incident) -> Option<u32> {
    let mut regions = incident.regions.iter();
    let region = regions.find(|region| region.reason.as_deref() == Some(FAILURE_RATE))?;
    region.message.as_deref()?.split(' ').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn end_is_read_from_our_words_and_not_from_those_of_a_target() {
        for (summary, reason) in [
            ("shop was deleted while its incident was open", Some(Ending::Deleted)),
            ("the objective shop was deleted", Some(Ending::Deleted)),
            ("shop was disabled while it was down, after 5s", Some(Ending::Disabled)),
            ("shop is up again after 5s; it was: the row was deleted", None),
            ("shop is up again after 5s. It still fails in eu: it was deleted", None),
        ] {
            assert_eq!(end(summary).reason, reason, "{summary}");
        }
    }

    #[test]
    fn recovery_keeps_what_follows_its_duration() {
        let late = "This comes late, because HyperVerge was not running when the outage happened";
        let summary = format!("a{UNSEEN}1m 5s: eu has no data; it was: answers 500. {late}");
        assert_eq!(delay(&summary), Some(Delay::Absence));
        let RecoveryWords { unseen, rest, .. } = recovery(&summary).unwrap();
        assert_eq!((unseen.as_deref(), &*rest), (Some("eu has no data"), "; it was: answers 500"));
    }
}
