//! Reconciles incidents with the verdict history, so that each outage has an incident with the same
//! time span.

use super::{Cause, Outage, Window};
use crate::ids::IncidentId;
use crate::recovery::End;
use crate::time::Timestamp;

/// A stored incident to compare with the verdict history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownIncident {
    pub id: IncidentId,
    pub started_at: Timestamp,
    /// When the outage ended or, failing that, when the incident was resolved. `None` while the
    /// incident is open.
    pub ended_at: Option<Timestamp>,
    /// When the incident last reached the quorum or escalated in scope, or `None` if it was never
    /// down.
    pub last_down_at: Option<Timestamp>,
    /// When users were first notified of the outage.
    pub notified_at: Option<Timestamp>,
    pub flaps: bool,
    /// Whether the incident reports a high failure rate, in which case it spans that period rather
    /// than an outage.
    pub is_rate: bool,
    /// Whether the monitor stayed up throughout, with only individual regions failing or slow.
    pub is_local: bool,
}

/// A change that makes the incidents consistent with the verdict history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Repair<'a> {
    /// Creates an incident for a finished outage that has none.
    Missing(&'a Outage),
    /// Corrects an incident's start and recovery times, where the history establishes them.
    Span { incident_id: IncidentId, started_at: Option<Timestamp>, recovered_at: Option<Timestamp> },
    /// Resolves the open incident at a recovery that the live verdict missed, and opens a new
    /// incident for `next`.
    Split { recovered_at: Timestamp, end: End, next: &'a Outage },
}

/// Compares the outages in a window with the incidents that overlap the window, and returns the
/// repairs needed.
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
        // A brief overlap of regional failures is already reported by the incident below the
        // quorum.
        let was_seen = (!is_late && !outage.is_news()) || outage.worst.is_rate();
        // The live verdict may have treated the outage as part of a failure rate incident.
        let reports = |incident: &KnownIncident| was_seen || (incident.is_rate && !is_late);
        let is_known = incidents.iter().any(|it| reports(it) && overlap(it, outage));
        owner.is_none() && outage.ended_at.is_some() && !is_known && cause != Cause::Upgrade
    };

    let missing = outages.iter().zip(&owners).filter(is_missing);
    repairs.extend(missing.map(|(outage, _)| Repair::Missing(outage)));
    repairs
}

/// Returns the index in `outages` of the outage that users were notified of.
///
/// While the system is offline, a notification may be delayed until a later outage. The incident
/// then belongs to that later outage.
fn notified_outage(
    incident: &KnownIncident,
    own: &[&Outage],
    window: &Window,
    cause: Cause,
) -> usize {
    let may_move =
        !incident.flaps && cause != Cause::Upgrade && window.range.start <= incident.started_at;
    let notified_at = if may_move { incident.notified_at } else { None };
    let begins =
        |outage: &&Outage| outage.follows_recovery && Some(outage.started_at) <= notified_at;
    own.iter().rposition(begins).unwrap_or(0)
}

/// Returns the repairs for an incident that overlaps `outages`. Unless the incident is flapping, it
/// keeps only the outages before the first recovery.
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

    // Skip outages that continue beyond the window, because the next window creates their
    // incidents.
    repairs.extend(over.iter().copied().filter(|it| it.ended_at.is_some()).map(Repair::Missing));
    repairs
}

/// Returns the ID of the incident that reports `outage`.
///
/// An incident that stayed open while no results were arriving doesn't cover a separate outage that
/// started and ended during that gap.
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
        // Ignore incidents that start after the window, because the outage may not last until then.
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

/// Returns an incident's start and end times, where the window establishes them. The incident may
/// include other outages before or after the window.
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
