//! Corrects an incident's start and end times to match the verdict history.

use super::late::from_to;
use super::{Delay, Details, Incident, sentence};
use crate::time::{TimeDelta, Timestamp};

/// Corrections smaller than this don't add an event to the timeline.
const NOTABLE_MS: TimeDelta = TimeDelta::from_secs(1);

/// An incident's times and summary after correction from the verdict history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CorrectedSpan {
    pub started_at: Timestamp,
    pub recovered_at: Option<Timestamp>,
    pub summary: String,
    pub details: Details,
    /// The text of the timeline event, if the times changed enough to report.
    pub event: Option<String>,
}

/// Applies the start and end times from the verdict history to an incident. Returns `None` if
/// nothing changes.
///
/// `all_recovered` indicates that the history shows a recovery in every region.
pub fn corrected(
    incident: &Incident,
    (started_at, recovered_at): (Option<Timestamp>, Option<Timestamp>),
    is_all_up: bool,
    delay: Option<Delay>,
) -> Option<CorrectedSpan> {
    let started_at = started_at.unwrap_or(incident.started_at);
    let recovered_at = incident.resolved_at.and(recovered_at).or(incident.recovered_at);
    let (mut summary, mut details) = (incident.summary.clone(), incident.details.clone());

    if let Some((end, words)) = recovered_at.zip(details.recovery.as_mut()) {
        words.unseen.take_if(|_| is_all_up);
        let is_news = !incident.paged && end < incident.opened_at;
        details.delay = details.delay.or(delay.filter(|_| is_news));
        let lasted = end - started_at;
        let has_moved = incident.ended_at().map(|at| at - incident.started_at) != Some(lasted);
        if has_moved
            || (Some(&*words), details.delay)
                != (incident.details.recovery.as_ref(), incident.details.delay)
        {
            summary = sentence::recovered(&incident.subject_name, lasted, words, details.delay);
        }
    }

    let end_moved = recovered_at
        .zip(incident.ended_at())
        .map_or(TimeDelta::ZERO, |(new, old)| (new - old).abs());
    let event =
        (end_moved.max((started_at - incident.started_at).abs()) >= NOTABLE_MS).then(|| {
            format!("The checks show that the outage lasted {}", from_to(started_at, recovered_at))
        });

    let before = (incident.started_at, incident.recovered_at, &incident.summary);
    let changes = (started_at, recovered_at, &summary) != before;
    changes.then_some(CorrectedSpan { started_at, recovered_at, summary, details, event })
}
