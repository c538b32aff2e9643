//! Gives an incident the span that the record shows.

use super::late::from_to;
use super::sentence::{UNSEEN, UP_AGAIN};
use super::{Delay, Incident};
use crate::notification::FOUND_LATE;
use crate::time_text::elapsed;

/// A span that moves by less than this gets no event in the timeline, ms.
const NOTABLE_MS: i64 = 1_000;

/// An incident with the span of the record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CorrectedSpan {
    pub started_at: i64,
    pub recovered_at: Option<i64>,
    pub summary: String,
    /// The sentence for the timeline, if the span moved noticeably.
    pub event: Option<String>,
}

/// Gives an incident the start and the end that the record shows. `None` if it has them.
/// `is_all_up`: the record shows that every region has seen the recovery.
pub fn corrected(
    incident: &Incident,
    (started_at, recovered_at): (Option<i64>, Option<i64>),
    is_all_up: bool,
    delay: Option<Delay>,
) -> Option<CorrectedSpan> {
    let started_at = started_at.unwrap_or(incident.started_at);
    let recovered_at = incident.resolved_at.and(recovered_at).or(incident.recovered_at);
    let mut summary = incident.summary.clone();
    let split = |ended| Some((ended, incident.summary.split_once(ended)?));
    let parts = split(UP_AGAIN).or_else(|| split(UNSEEN));
    if let Some((end, (ended, (name, rest)))) = recovered_at.zip(parts) {
        // The regions without data stand after a colon.
        let (ended, marks) = if is_all_up { (UP_AGAIN, ";.") } else { (ended, ";.:") };
        let rest = &rest[rest.find(|mark| marks.contains(mark)).unwrap_or(rest.len())..];
        summary = format!("{name}{ended}{}{rest}", elapsed(end - started_at));
        let is_news = !incident.paged && end < incident.opened_at && !rest.contains(FOUND_LATE);
        if let Some(delay) = delay.filter(|_| is_news) {
            summary = format!("{summary}. {}", delay.sentence());
        }
    }
    let end_moved = recovered_at.zip(incident.ended_at()).map_or(0, |(new, old)| (new - old).abs());
    let event =
        (end_moved.max((started_at - incident.started_at).abs()) >= NOTABLE_MS).then(|| {
            format!("The checks show that the outage lasted {}", from_to(started_at, recovered_at))
        });
    let before = (incident.started_at, incident.recovered_at, &incident.summary);
    let changes = (started_at, recovered_at, &summary) != before;
    changes.then_some(CorrectedSpan { started_at, recovered_at, summary, event })
}
