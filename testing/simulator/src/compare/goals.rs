//! The goals that HyperVerge must meet in every case.

use super::case::Case;
use super::label::{Due, Label};
use super::summary::Scored;
use serde::Serialize;

/// A case in which HyperVerge missed a goal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Miss {
    /// The index of the case.
    pub number: u64,
    pub kind: &'static str,
    pub what: &'static str,
    /// Number of alerts involved, or 0 if the alert was missing.
    pub pages: u64,
}

/// Returns the goals missed by HyperVerge, whose score is first in `scores`. The delay goal applies
/// to the whole campaign, so it isn't checked here.
pub(super) fn misses(number: u64, case: &Case, label: &Label, scores: &[Scored]) -> Vec<Miss> {
    let Some(Scored { score, .. }) = scores.first() else { return Vec::new() };
    let due = label.due == Due::Page;
    let rules = [
        (due && score.right == 0, "no alert", 0),
        (due && score.late(), "first alert too late", score.right),
        (score.right > 1, "more than one alert", score.right),
        (score.wrong > 0, "wrong alert", score.wrong),
    ];
    let kind = case.kind.name();
    let missed = rules.into_iter().filter(|(missed, _, _)| *missed);
    missed.map(|(_, what, pages)| Miss { number, kind, what, pages }).collect()
}
