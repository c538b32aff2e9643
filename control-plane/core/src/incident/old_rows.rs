//! Recovers structured details from incident summaries written by version 0.3.0 or earlier. No
//! other code parses summaries.

use super::{DetectionDelay, Finding, Incident, QuorumFailure, RecoveryText, Track};
use crate::correlation::FAILURE_RATE;
use crate::recovery::{ClosureReason, EndKind, FailedRegion, StoredResolution};
use crate::subject::SubjectKind;

// These patterns match summaries stored by released versions. Don't update them when you reword a
// summary.
const UP_AGAIN: &str = " is up again after ";
const UNSEEN: &str = " is no longer seen failing after ";
const FOUND_LATE: &str = "This comes late";
const DELAYS: [(&str, DetectionDelay); 3] = [
    ("HyperVerge was not running when the outage happened", DetectionDelay::ControlPlaneDown),
    ("the agents could not deliver their results earlier", DetectionDelay::AgentsDisconnected),
    ("the outage was over before enough results had arrived", DetectionDelay::RecoveredFirst),
];

/// The phrases that older versions used for incidents that ended without a recovery.
const LEGACY_ENDING_PHRASES: [(&str, ClosureReason); 15] = [
    (" was deleted", ClosureReason::Deleted),
    (" was disabled while ", ClosureReason::Disabled),
    (" now names other regions ", ClosureReason::RegionsRemoved),
    (" was restored from a backup ", ClosureReason::BackupRestored),
    (" failed only for distrusted agents", ClosureReason::Distrusted),
    (": its rule for the failure rate was turned off", ClosureReason::RuleDisabled),
    (" of its certificate is switched off", ClosureReason::RuleDisabled),
    (": its checks no longer use a certificate", ClosureReason::SubjectChanged),
    (", and was then removed", ClosureReason::Deleted),
    (", and has no agent left", ClosureReason::Deleted),
    (" has its alerts turned off", ClosureReason::RuleDisabled),
    (" has no monitor that is checked", ClosureReason::Unobserved),
    (" is not reported any more, ", ClosureReason::RuleDisabled),
    (" that it counts as usual", ClosureReason::NewBaseline),
    (" cannot be followed any more", ClosureReason::Unobserved),
];

impl Incident {
    /// Fills in the details that older versions didn't store.
    ///
    /// The resolution details are handled separately, because during an upgrade an older version
    /// can resolve an incident that a newer version opened.
    #[must_use]
    pub fn with_legacy_details(mut self) -> Self {
        if self.details.is_empty() {
            self.details.failure_percent = parse_failure_percent(&self);
            self.details.quorum_failure = infer_quorum_failure(&self);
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
            self.details.end = Some(parse_end(&self.summary));
            self.details.delay = delay(&self.summary);
            self.details.recovery = parse_recovery(&self.summary);
        }
        self
    }
}

/// Infers how an incident ended from its summary.
pub fn parse_end(summary: &str) -> StoredResolution {
    // Only search the first clause, because the rest may quote the target's response.
    let first_clause =
        summary.split("; ").next().and_then(|text| text.split(". ").next()).unwrap_or(summary);
    let reason = LEGACY_ENDING_PHRASES
        .into_iter()
        .find(|(phrase, _)| first_clause.contains(phrase))
        .map(|(_, ending)| ending);
    StoredResolution { kind: reason.map_or(EndKind::Recovered, ClosureReason::kind), reason }
}

fn delay(summary: &str) -> Option<DetectionDelay> {
    DELAYS
        .into_iter()
        .find(|(reason, _)| summary.ends_with(&format!("{FOUND_LATE}, because {reason}")))
        .map(|(_, delay)| delay)
}

fn parse_recovery(summary: &str) -> Option<RecoveryText> {
    let (_, rest) = summary.split_once(UP_AGAIN).or_else(|| summary.split_once(UNSEEN))?;
    let rest = rest.split(&format!(". {FOUND_LATE}")).next().unwrap_or(rest);
    let (duration, rest) = rest.split_at(rest.find([';', '.']).unwrap_or(rest.len()));
    let no_data_note = duration.split_once(": ").map(|(_, regions)| regions.to_owned());
    Some(RecoveryText { no_data_note, suffix: rest.to_owned(), was_inverted: false })
}

/// Reconstructs the failure for a monitor's open incident, if it has reached the quorum.
fn infer_quorum_failure(incident: &Incident) -> Option<QuorumFailure> {
    let finding = Finding::from_stored(incident.verdict, incident.scope);
    let is_open = incident.resolved_at.is_none() && incident.monitor_id().is_some();
    let failed = incident.regions.iter().filter_map(|region| {
        let state =
            region.state.parse().ok().filter(|state| finding.failed_states().contains(state))?;
        Some(FailedRegion { region: region.region.clone(), state })
    });
    (is_open && incident.track != Track::Certificate && finding >= Finding::Degraded).then(|| {
        QuorumFailure {
            regions: failed.collect(),
            description: incident.describe_cause(),
            rule: None,
        }
    })
}

/// Parses the percentage at the start of a failure rate message.
fn parse_failure_percent(incident: &Incident) -> Option<u32> {
    let mut regions = incident.regions.iter();
    let region = regions.find(|region| region.reason.as_deref() == Some(FAILURE_RATE))?;
    region.message.as_deref()?.split(' ').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_end_ignores_text_quoted_from_target() {
        for (summary, reason) in [
            ("shop was deleted while its incident was open", Some(ClosureReason::Deleted)),
            ("the objective shop was deleted", Some(ClosureReason::Deleted)),
            ("shop was disabled while it was down, after 5s", Some(ClosureReason::Disabled)),
            ("shop is up again after 5s; it was: the row was deleted", None),
            ("shop is up again after 5s. It still fails in eu: it was deleted", None),
        ] {
            assert_eq!(parse_end(summary).reason, reason, "{summary}");
        }
    }

    #[test]
    fn parse_recovery_keeps_text_after_duration() {
        let late = "This comes late, because HyperVerge was not running when the outage happened";
        let summary = format!("a{UNSEEN}1m 5s: eu has no data; it was: answers 500. {late}");
        assert_eq!(delay(&summary), Some(DetectionDelay::ControlPlaneDown));
        let RecoveryText { no_data_note, suffix, .. } = parse_recovery(&summary).unwrap();
        assert_eq!(
            (no_data_note.as_deref(), &*suffix),
            (Some("eu has no data"), "; it was: answers 500")
        );
    }
}
