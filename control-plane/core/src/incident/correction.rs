//! Gives an incident the span that the record shows.

use super::late::from_to;
use super::{Delay, Details, Incident, sentence};
use crate::time::{TimeDelta, Timestamp};

/// A span that moves by less than this gets no event in the timeline, ms.
const NOTABLE_MS: TimeDelta = TimeDelta::from_secs(1);

/// An incident with the span of the record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CorrectedSpan {
    pub started_at: Timestamp,
    pub recovered_at: Option<Timestamp>,
    pub summary: String,
    pub details: Details,
    /// The sentence for the timeline, if the span moved noticeably.
    pub event: Option<String>,
}

/// Gives an incident the start and the end that the record shows. `None` if it has them.
/// `is_all_up`: the record shows that every region has seen the recovery.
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
