//! Makes incidents follow the record: each outage has one, with the outage's span.

use super::{Cause, Outage, Window};
use uuid::Uuid;

/// An incident of the monitor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownIncident {
    pub id: Uuid,
    pub started_at: i64,
    /// When its outage ended, or else when it resolved. `None` while it is open.
    pub ended_at: Option<i64>,
    /// When it last reached its quorum or widened. `None`: it was never down.
    pub last_down_at: Option<i64>,
    pub flaps: bool,
}

/// A change that makes the incidents agree with the record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Repair<'a> {
    /// The outage is over, and has no incident.
    Missing(&'a Outage),
    /// The span of an incident, as far as the record shows it.
    Span { incident_id: Uuid, started_at: Option<i64>, recovered_at: Option<i64> },
}

/// Compares the outages of a window with the incidents that touch it.
pub fn repairs<'a>(
    outages: &'a [Outage],
    incidents: &[KnownIncident],
    window: &Window,
    cause: Cause,
) -> Vec<Repair<'a>> {
    let is_late = cause == Cause::Late;
    let owners: Vec<Option<Uuid>> =
        outages.iter().map(|outage| owner(outage, incidents, is_late)).collect();
    let mut repairs = Vec::new();
    for incident in incidents {
        let own = outages.iter().zip(&owners).filter(|(_, owner)| **owner == Some(incident.id));
        let own: Vec<&Outage> = own.map(|(outage, _)| outage).collect();
        if let (Some(first), Some(last)) = (own.first(), own.last()) {
            repairs.push(span(incident, (first, last), window));
        }
    }
    let is_missing = |(outage, owner): &(&Outage, &Option<Uuid>)| {
        // Regions that fail one after the other may overlap for a moment. The incident below the
        // quorum already reports that.
        let is_known = !is_late && incidents.iter().any(|incident| overlap(incident, outage));
        owner.is_none() && outage.ended_at.is_some() && !is_known && cause != Cause::Upgrade
    };
    let missing = outages.iter().zip(&owners).filter(is_missing);
    repairs.extend(missing.map(|(outage, _)| Repair::Missing(outage)));
    repairs
}

/// The incident that reports an outage. An incident that was open during an absence does not report
/// another outage that began and ended in that time.
fn owner(outage: &Outage, incidents: &[KnownIncident], is_late: bool) -> Option<Uuid> {
    let reports = |incident: &&KnownIncident| {
        let is_separate = |down_at: i64| {
            is_late && down_at < outage.started_at && outage.ended_at.is_some() && !incident.flaps
        };
        overlap(incident, outage) && incident.last_down_at.is_some_and(|at| !is_separate(at))
    };
    incidents.iter().filter(reports).max_by_key(|one| (one.started_at, one.id)).map(|one| one.id)
}

fn overlap(incident: &KnownIncident, outage: &Outage) -> bool {
    outage.ended_at.is_none_or(|end| incident.started_at <= end)
        && incident.ended_at.is_none_or(|end| outage.started_at <= end)
}

/// An incident may have further outages before and after the window.
fn span(
    incident: &KnownIncident,
    (first, last): (&Outage, &Outage),
    window: &Window,
) -> Repair<'static> {
    let range = &window.range;
    let sees_start = range.start < first.started_at
        && (range.start <= incident.started_at || first.started_at < incident.started_at);
    let sees_end = |end: &i64| {
        window.is_last()
            || incident.ended_at.is_some_and(|known| known <= range.end)
            || (!incident.flaps && incident.last_down_at <= Some(*end))
    };
    Repair::Span {
        incident_id: incident.id,
        started_at: sees_start.then_some(first.started_at),
        recovered_at: last.ended_at.filter(sees_end),
    }
}
