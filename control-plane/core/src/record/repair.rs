//! Makes incidents follow the record: each outage has one, with the outage's span.

use super::{Cause, Outage, Window};
use crate::ids::IncidentId;
use crate::recovery::End;
use crate::time::Timestamp;

/// An incident of the monitor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownIncident {
    pub id: IncidentId,
    pub started_at: Timestamp,
    /// When its outage ended, or else when it resolved. `None` while it is open.
    pub ended_at: Option<Timestamp>,
    /// When it last reached its quorum or widened. `None`: it was never down.
    pub last_down_at: Option<Timestamp>,
    /// When people were first notified that it is down.
    pub notified_at: Option<Timestamp>,
    pub flaps: bool,
    /// It is about a failure rate, and has the span of that.
    pub is_rate: bool,
    /// The monitor was up throughout, and only single regions failed or were slow.
    pub is_local: bool,
}

/// A change that makes the incidents agree with the record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Repair<'a> {
    /// The outage is over, and has no incident.
    Missing(&'a Outage),
    /// The span of an incident, as far as the record shows it.
    Span { incident_id: IncidentId, started_at: Option<Timestamp>, recovered_at: Option<Timestamp> },
    /// The live verdict has missed a recovery. The open incident ends, and `next` gets its own.
    Split { recovered_at: Timestamp, end: End, next: &'a Outage },
}

/// Compares the outages of a window with the incidents that touch it.
pub fn repairs<'a>(
    outages: &'a [Outage],
    incidents: &[KnownIncident],
    window: &Window,
    cause: Cause,
) -> Vec<Repair<'a>> {
    let is_late = cause == Cause::Late;
    let owners: Vec<Option<IncidentId>> =
        outages.iter().map(|outage| owner(outage, incidents, window, is_late)).collect();
    let mut repairs = Vec::new();
    for incident in incidents.iter().filter(|incident| !incident.is_rate) {
        let own = outages.iter().zip(&owners).filter(|(_, owner)| **owner == Some(incident.id));
        let own: Vec<&Outage> = own.map(|(outage, _)| outage).collect();
        let (earlier, own) = own.split_at(notified_outage(incident, &own, window, cause));
        repairs.extend(of_incident(incident, own, window, cause));
        repairs.extend(earlier.iter().copied().map(Repair::Missing));
    }
    let is_missing = |(outage, owner): &(&Outage, &Option<IncidentId>)| {
        // The incident below the quorum already reports a brief overlap of its regions.
        let was_seen = (!is_late && !outage.is_news()) || outage.worst.is_rate();
        // The live verdict may have taken it for a part of the rate.
        let reports = |incident: &KnownIncident| was_seen || (incident.is_rate && !is_late);
        let is_known = incidents.iter().any(|it| reports(it) && overlap(it, outage));
        owner.is_none() && outage.ended_at.is_some() && !is_known && cause != Cause::Upgrade
    };
    let missing = outages.iter().zip(&owners).filter(is_missing);
    repairs.extend(missing.map(|(outage, _)| Repair::Missing(outage)));
    repairs
}

/// The position in `own` of the outage that people were notified of. A notification may wait
/// through an absence until a later outage. The incident then belongs to that outage.
fn notified_outage(
    incident: &KnownIncident,
    own: &[&Outage],
    window: &Window,
    cause: Cause,
) -> usize {
    let may_move =
        !incident.flaps && cause != Cause::Upgrade && window.range.start <= incident.started_at;
    let notified_at = incident.notified_at.filter(|_| may_move);
    let begins =
        |outage: &&Outage| outage.follows_recovery && Some(outage.started_at) <= notified_at;
    own.iter().rposition(begins).unwrap_or(0)
}

/// The repairs of an incident that overlaps the outages `own`. Unless it flaps, it keeps only those
/// before the first recovery.
fn of_incident<'a>(
    incident: &KnownIncident,
    own: &[&'a Outage],
    window: &Window,
    cause: Cause,
) -> Vec<Repair<'a>> {
    let (Some(&first), Some(&last)) = (own.first(), own.last()) else { return Vec::new() };
    let (started_at, recovered_at) = span(incident, (first, last), window);
    let span = |recovered_at| Repair::Span { incident_id: incident.id, started_at, recovered_at };
    let is_open = incident.ended_at.is_none();
    let may_split = !incident.flaps && cause != Cause::Upgrade;
    let recovers_before = |place: &usize| may_split && own[*place].follows_recovery;
    let Some(second) = (1..own.len()).find(recovers_before) else {
        return vec![span(recovered_at)];
    };
    let recovered_at = own[second - 1].ended_at;
    let newest = (1..own.len()).rfind(recovers_before).filter(|_| is_open);
    let over = &own[second..newest.unwrap_or(own.len())];
    let mut repairs = match newest.zip(recovered_at).zip(own[second - 1].end) {
        Some(((place, at), end)) => {
            vec![span(None), Repair::Split { recovered_at: at, end, next: own[place] }]
        }
        None => vec![span(recovered_at)],
    };
    // An outage that lasts beyond the window gets its incident from the next one.
    repairs.extend(over.iter().copied().filter(|it| it.ended_at.is_some()).map(Repair::Missing));
    repairs
}

/// The incident that reports an outage. An incident that was open during an absence does not report
/// another outage that began and ended in that time.
fn owner(
    outage: &Outage,
    incidents: &[KnownIncident],
    window: &Window,
    is_late: bool,
) -> Option<IncidentId> {
    let reports = |incident: &&KnownIncident| {
        let is_separate = |down_at: Timestamp| {
            is_late && down_at < outage.started_at && outage.ended_at.is_some() && !incident.flaps
        };
        // Nobody knows yet whether the outage lasts until an incident after the window.
        incident.started_at <= window.range.end
            && overlap(incident, outage)
            && incident
                .last_down_at
                .is_some_and(|at| !is_separate(at.max(incident.notified_at.unwrap_or(at))))
    };
    incidents.iter().filter(reports).max_by_key(|one| (one.started_at, one.id)).map(|one| one.id)
}

pub(super) fn overlap(incident: &KnownIncident, outage: &Outage) -> bool {
    outage.ended_at.is_none_or(|end| incident.started_at <= end)
        && incident.ended_at.is_none_or(|end| outage.started_at <= end)
}

/// The start and the end of an incident, if the window shows them. It may have further outages
/// before and after the window.
fn span(
    incident: &KnownIncident,
    (first, last): (&Outage, &Outage),
    window: &Window,
) -> (Option<Timestamp>, Option<Timestamp>) {
    let range = &window.range;
    let sees_start = first.started_at < incident.started_at
        || (range.start < first.started_at && range.start <= incident.started_at);
    let sees_end = |end: &Timestamp| {
        window.is_last()
            || incident.ended_at.is_some_and(|known| known <= range.end)
            || (!incident.flaps && incident.last_down_at <= Some(*end))
    };
    (sees_start.then_some(first.started_at), last.ended_at.filter(sees_end))
}
