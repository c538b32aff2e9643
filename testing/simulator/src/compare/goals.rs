//! The goals that HyperVerge must meet in every case.

use super::case::Case;
use super::label::{AlertExpectation, Label};
use super::summary::RuleScore;
use serde::Serialize;

/// A case in which HyperVerge missed a goal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct MissedGoal {
    /// The index of the case.
    pub number: u64,
    pub kind: &'static str,
    #[serde(rename = "what")]
    pub description: &'static str,
    /// Number of alerts involved, or 0 if the alert was missing.
    #[serde(rename = "pages")]
    pub alert_count: u64,
}

/// Returns the goals that HyperVerge missed in one case. HyperVerge's score must be first in
/// `scores`. The alert delay goal is measured across all cases, so it isn't checked here.
pub(super) fn missed_goals(
    number: u64,
    case: &Case,
    label: &Label,
    scores: &[RuleScore],
) -> Vec<MissedGoal> {
    let Some(RuleScore { score, .. }) = scores.first() else { return Vec::new() };
    let alert_required = label.expectation == AlertExpectation::Required;
    let goal_checks = [
        (alert_required && score.correct_alerts == 0, "no alert", 0),
        (alert_required && score.is_late(), "first alert too late", score.correct_alerts),
        (score.correct_alerts > 1, "more than one alert", score.correct_alerts),
        (score.false_alerts > 0, "wrong alert", score.false_alerts),
    ];
    let kind = case.kind.name();
    let missed = goal_checks.into_iter().filter(|(missed, _, _)| *missed);
    missed
        .map(|(_, description, alert_count)| MissedGoal { number, kind, description, alert_count })
        .collect()
}
