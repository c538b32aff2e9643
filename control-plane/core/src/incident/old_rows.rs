//! Recovers structured details from incident summaries written by version 0.3.0 or earlier. No
//! other code parses summaries.

use super::{DetectionDelay, Finding, Incident, QuorumFailure, RecoveryText, Track};
use crate::correlation::FAILURE_RATE;
use crate::recovery::{EndKind, FailedRegion, IncidentCloseReason, StoredResolution};
use crate::subject::SubjectKind;

// These patterns match summaries stored by released versions. Don't update them when you reword a
// summary.
const RECOVERED_PHRASE: &str = " is up again after ";
const UNCONFIRMED_RECOVERY_PHRASE: &str = " is no longer seen failing after ";
const LATE_DETECTION_PHRASE: &str = "This comes late";
const DELAY_PHRASES: [(&str, DetectionDelay); 3] = [
    ("HyperVerge was not running when the outage happened", DetectionDelay::ControlPlaneDown),
    ("the agents could not deliver their results earlier", DetectionDelay::AgentsDisconnected),
    ("the outage was over before enough results had arrived", DetectionDelay::RecoveredFirst),
];

/// The phrases that older versions used for incidents that ended without a recovery.
const LEGACY_ENDING_PHRASES: [(&str, IncidentCloseReason); 15] = [
    (" was deleted", IncidentCloseReason::Deleted),
    (" was disabled while ", IncidentCloseReason::Disabled),
    (" now names other regions ", IncidentCloseReason::RegionsRemoved),
    (" was restored from a backup ", IncidentCloseReason::BackupRestored),
    (" failed only for distrusted agents", IncidentCloseReason::Distrusted),
    (": its rule for the failure rate was turned off", IncidentCloseReason::RuleDisabled),
    (" of its certificate is switched off", IncidentCloseReason::RuleDisabled),
    (": its checks no longer use a certificate", IncidentCloseReason::SubjectChanged),
    (", and was then removed", IncidentCloseReason::Deleted),
    (", and has no agent left", IncidentCloseReason::Deleted),
    (" has its alerts turned off", IncidentCloseReason::RuleDisabled),
    (" has no monitor that is checked", IncidentCloseReason::Unobserved),
    (" is not reported any more, ", IncidentCloseReason::RuleDisabled),
    (" that it counts as usual", IncidentCloseReason::NewBaseline),
    (" cannot be followed any more", IncidentCloseReason::Unobserved),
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
            self.details.delay = parse_detection_delay(&self.summary);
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
        .map(|(_, close_reason)| close_reason);
    StoredResolution { kind: reason.map_or(EndKind::Recovered, IncidentCloseReason::kind), reason }
}

fn parse_detection_delay(summary: &str) -> Option<DetectionDelay> {
    DELAY_PHRASES
        .into_iter()
        .find(|(reason, _)| {
            summary.ends_with(&format!("{LATE_DETECTION_PHRASE}, because {reason}"))
        })
        .map(|(_, delay)| delay)
}

fn parse_recovery(summary: &str) -> Option<RecoveryText> {
    let (_, rest) = summary
        .split_once(RECOVERED_PHRASE)
        .or_else(|| summary.split_once(UNCONFIRMED_RECOVERY_PHRASE))?;
    let rest = rest.split(&format!(". {LATE_DETECTION_PHRASE}")).next().unwrap_or(rest);
    let (duration, rest) = rest.split_at(rest.find([';', '.']).unwrap_or(rest.len()));
    let no_data_note = duration.split_once(": ").map(|(_, regions)| regions.to_owned());
    Some(RecoveryText { no_data_note, suffix: rest.to_owned(), ..RecoveryText::default() })
}

/// Reconstructs the failure for a monitor's open incident, if it has reached the quorum.
fn infer_quorum_failure(incident: &Incident) -> Option<QuorumFailure> {
    let finding = Finding::from_stored(incident.verdict, incident.scope);
    let is_open = incident.resolved_at.is_none() && incident.monitor_id().is_some();
    let failed_regions = incident.regions.iter().filter_map(|region| {
        let state =
            region.state.parse().ok().filter(|state| finding.failed_states().contains(state))?;
        Some(FailedRegion { region: region.region.clone(), state })
    });
    (is_open && incident.track != Track::Certificate && finding >= Finding::Degraded).then(|| {
        QuorumFailure {
            regions: failed_regions.collect(),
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
    fn legacy_summary_parser_ignores_quoted_response_text() {
        for (summary, reason) in [
            ("shop was deleted while its incident was open", Some(IncidentCloseReason::Deleted)),
            ("the objective shop was deleted", Some(IncidentCloseReason::Deleted)),
            ("shop was disabled while it was down, after 5s", Some(IncidentCloseReason::Disabled)),
            ("shop is up again after 5s; it was: the row was deleted", None),
            ("shop is up again after 5s. It still fails in eu: it was deleted", None),
        ] {
            assert_eq!(parse_end(summary).reason, reason, "{summary}");
        }
    }

    #[test]
    fn legacy_summary_parser_keeps_text_after_duration() {
        let delay_note =
            "This comes late, because HyperVerge was not running when the outage happened";
        let summary = format!(
            "a{UNCONFIRMED_RECOVERY_PHRASE}1m 5s: eu has no data; it was: answers 500. {delay_note}"
        );
        assert_eq!(parse_detection_delay(&summary), Some(DetectionDelay::ControlPlaneDown));
        let RecoveryText { no_data_note, suffix, .. } = parse_recovery(&summary).unwrap();
        assert_eq!(
            (no_data_note.as_deref(), &*suffix),
            (Some("eu has no data"), "; it was: answers 500")
        );
    }
}
