//! Reconciles incidents with the verdict history, so that each outage has an incident with the same
//! time span.

use super::{ComputedSegment, Outage, RecomputeCause, Window};
use crate::ids::IncidentId;
use crate::recovery::ResolutionOutcome;
use crate::time::Timestamp;
use std::ops::Range;

/// A stored incident to compare with the verdict history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExistingIncident {
    pub id: IncidentId,
    pub started_at: Timestamp,
    /// When the outage ended or, failing that, when the incident was resolved. `None` while the
    /// incident is open.
    pub ended_at: Option<Timestamp>,
    /// When the monitor last went down or its outage became more widespread. `None` if it was never
    /// down during this incident. An unconfirmed outage counts as down.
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
pub enum IncidentRepair<'a> {
    /// Creates an incident for a finished outage that has none.
    CreateMissing(&'a Outage),
    /// Corrects an incident's start and recovery times, where the history establishes them.
    UpdateSpan {
        incident_id: IncidentId,
        started_at: Option<Timestamp>,
        recovered_at: Option<Timestamp>,
    },
    /// Splits the open incident at a recovery that real-time evaluation missed. The incident is
    /// resolved, and a new one is opened for the `next` outage.
    Split { recovered_at: Timestamp, end: ResolutionOutcome, next: &'a Outage },
}

/// One of the outages that an incident reports.
struct MatchedOutage<'a> {
    outage: &'a Outage,
    /// Whether the monitor recovered at any time since the incident's previous outage. Outages that
    /// the incident doesn't report can lie between the two.
    follows_recovery: bool,
}

/// Compares the outages in a window with the incidents that overlap the window, and returns the
/// repairs needed.
pub fn plan_repairs<'a>(
    outages: &'a [Outage],
    incidents: &[ExistingIncident],
    window: &Window,
    cause: RecomputeCause,
) -> Vec<IncidentRepair<'a>> {
    let is_late = cause == RecomputeCause::LateResults;
    let owners: Vec<Option<IncidentId>> =
        outages.iter().map(|outage| owning_incident(outage, incidents, window, is_late)).collect();

    let mut repairs = Vec::new();
    for incident in incidents.iter().filter(|incident| !incident.is_rate) {
        let matched_outages = matched_outages(incident.id, outages, &owners);
        let (earlier_outages, retained_outages) = matched_outages.split_at(notified_outage_index(
            incident,
            &matched_outages,
            window,
            cause,
        ));
        repairs.extend(repairs_for_incident(incident, retained_outages, window, cause));
        repairs.extend(
            earlier_outages.iter().map(|matched| IncidentRepair::CreateMissing(matched.outage)),
        );
    }

    let is_missing = |(outage, owner): &(&Outage, &Option<IncidentId>)| {
        // A brief overlap between regional failures needs no new incident. The low-priority
        // incident for those regions already reports it.
        let already_reported =
            (!is_late && !outage.is_notifiable()) || outage.worst_evaluation.is_failure_rate();
        // Real-time evaluation may have included this outage in an incident about intermittent
        // failures.
        let covers_outage =
            |incident: &ExistingIncident| already_reported || (incident.is_rate && !is_late);
        let is_covered =
            incidents.iter().any(|incident| covers_outage(incident) && overlaps(incident, outage));
        owner.is_none()
            && outage.ended_at.is_some()
            && !is_covered
            && cause != RecomputeCause::Upgrade
    };

    let unreported_outages = outages.iter().zip(&owners).filter(is_missing);
    repairs.extend(unreported_outages.map(|(outage, _)| IncidentRepair::CreateMissing(outage)));

    // A resolved incident can't be reopened, so wait until the outage has certainly ended.
    repairs.retain(|repair| {
        !matches!(repair, IncidentRepair::CreateMissing(outage) if outage.is_provisional(window, cause))
    });
    repairs
}

fn matched_outages<'a>(
    incident_id: IncidentId,
    outages: &'a [Outage],
    owners: &[Option<IncidentId>],
) -> Vec<MatchedOutage<'a>> {
    let mut matched = Vec::new();
    let mut has_recovered = false;
    for (outage, owner) in outages.iter().zip(owners) {
        has_recovered |= outage.follows_recovery;
        if *owner == Some(incident_id) {
            matched.push(MatchedOutage { outage, follows_recovery: has_recovered });
            has_recovered = false;
        }
    }
    matched
}

/// Returns the corrections for the resolved incidents of `earlier_outages`.
///
/// These outages ended before `window`, but their history was rewritten too, in order to calculate
/// a failure rate. They were reported earlier, so only their times can change.
pub fn earlier_span_repairs(
    earlier_outages: &[Outage],
    outages: &[Outage],
    incidents: &[ExistingIncident],
    window: &Window,
) -> Vec<IncidentRepair<'static>> {
    let repair = |outage: &Outage| {
        let incident_id = owning_incident(outage, incidents, window, false)?;
        let incident = incidents.iter().find(|incident| incident.id == incident_id)?;
        let all_outages = earlier_outages.iter().chain(outages);
        let is_only_outage = all_outages.filter(|other| overlaps(incident, other)).count() == 1;
        let is_plain_outage =
            !incident.flaps && !incident.is_rate && !outage.worst_evaluation.is_failure_rate();
        let has_moved =
            (incident.started_at, incident.ended_at?) != (outage.started_at, outage.ended_at?);
        (is_only_outage && is_plain_outage && has_moved).then_some(IncidentRepair::UpdateSpan {
            incident_id,
            started_at: Some(outage.started_at),
            recovered_at: outage.ended_at,
        })
    };
    earlier_outages.iter().filter_map(repair).collect()
}

/// Returns the corrections for resolved incidents that report a whole period of intermittent failures.
pub(super) fn rate_span_repairs(
    segment: &ComputedSegment,
    incidents: &[ExistingIncident],
) -> Vec<IncidentRepair<'static>> {
    let repair = |period: &Range<Timestamp>| {
        let overlapping = incidents.iter().filter(|incident| {
            !incident.is_local
                && incident.started_at < period.end
                && incident.ended_at.is_none_or(|end| period.start < end)
        });
        let [incident] = Vec::from_iter(overlapping)[..] else { return None };
        let ended_at = incident.ended_at?;

        // The incident may also include full outages, or another period.
        let outages = segment.all_outages().filter(|outage| overlaps(incident, outage));
        let span = outages
            .filter_map(|outage| Some(outage.started_at..outage.ended_at?))
            .chain(
                segment
                    .rate_periods
                    .iter()
                    .filter(|other| other.start < ended_at && incident.started_at < other.end)
                    .cloned(),
            )
            .reduce(|a, b| a.start.min(b.start)..a.end.max(b.end))?;
        let is_start_known = segment.rewrite_range.start <= incident.started_at.min(span.start);
        Some(IncidentRepair::UpdateSpan {
            incident_id: incident.id,
            started_at: is_start_known.then_some(span.start),
            recovered_at: Some(span.end),
        })
    };
    segment.rate_periods.iter().filter_map(repair).collect()
}

/// Returns the index in `outages` of the outage that users were notified of.
///
/// While the system is offline, a notification may be delayed until a later outage. The incident
/// then belongs to that later outage.
fn notified_outage_index(
    incident: &ExistingIncident,
    outages: &[MatchedOutage<'_>],
    window: &Window,
    cause: RecomputeCause,
) -> usize {
    let may_move = !incident.flaps
        && cause != RecomputeCause::Upgrade
        && window.range.start <= incident.started_at;
    let notified_at = if may_move { incident.notified_at } else { None };
    let started_before_notification = |matched: &MatchedOutage<'_>| {
        matched.follows_recovery && Some(matched.outage.started_at) <= notified_at
    };
    outages.iter().rposition(started_before_notification).unwrap_or(0)
}

/// Returns the corrections for an incident that overlaps `outages`. If the monitor recovered
/// between them, the later outages are split off from the incident. A flapping incident is never
/// split.
fn repairs_for_incident<'a>(
    incident: &ExistingIncident,
    matched: &[MatchedOutage<'a>],
    window: &Window,
    cause: RecomputeCause,
) -> Vec<IncidentRepair<'a>> {
    let outages: Vec<&Outage> = matched.iter().map(|matched| matched.outage).collect();
    let (Some(&first_outage), Some(&last_outage)) = (outages.first(), outages.last()) else {
        return Vec::new();
    };
    let (started_at, recovered_at) = observed_span(incident, first_outage, last_outage, window);
    let update_span = |recovered_at| IncidentRepair::UpdateSpan {
        incident_id: incident.id,
        started_at,
        recovered_at,
    };

    let is_open = incident.ended_at.is_none();
    let may_split = !incident.flaps && cause != RecomputeCause::Upgrade;
    let follows_recovery = |index: &usize| may_split && matched[*index].follows_recovery;
    let Some(first_split) = (1..outages.len()).find(follows_recovery) else {
        return vec![update_span(recovered_at)];
    };

    let recovered_at = outages[first_split - 1].ended_at;
    let last_split = (1..outages.len()).rfind(follows_recovery).filter(|_| is_open);
    let detached_outages = &outages[first_split..last_split.unwrap_or(outages.len())];
    let mut repairs = match last_split.zip(recovered_at).zip(outages[first_split - 1].outcome) {
        Some(((index, at), end)) => {
            vec![
                update_span(None),
                IncidentRepair::Split { recovered_at: at, end, next: outages[index] },
            ]
        }
        None => vec![update_span(recovered_at)],
    };

    // Skip outages that continue beyond the window, because the next window creates their
    // incidents.
    repairs.extend(
        detached_outages
            .iter()
            .copied()
            .filter(|outage| outage.ended_at.is_some())
            .map(IncidentRepair::CreateMissing),
    );
    repairs
}

/// Returns the ID of the incident that reports `outage`.
///
/// Overlapping in time isn't always enough. An incident can stay open while no results arrive, and
/// a separate outage entirely within that gap doesn't belong to it.
fn owning_incident(
    outage: &Outage,
    incidents: &[ExistingIncident],
    window: &Window,
    is_late: bool,
) -> Option<IncidentId> {
    let covers_outage = |incident: &&ExistingIncident| {
        let is_separate = |down_at: Timestamp| {
            // An earlier repair may have moved the incident's start past its opening.
            let down_at = down_at.max(incident.started_at);
            is_late && down_at < outage.started_at && outage.ended_at.is_some() && !incident.flaps
        };
        // Ignore incidents that start after the window, because the outage may not last until then.
        incident.started_at <= window.range.end
            && overlaps(incident, outage)
            && incident
                .last_down_at
                .is_some_and(|at| !is_separate(at.max(incident.notified_at.unwrap_or(at))))
    };
    incidents
        .iter()
        .filter(covers_outage)
        .max_by_key(|incident| (incident.started_at, incident.id))
        .map(|incident| incident.id)
}

pub(super) fn overlaps(incident: &ExistingIncident, outage: &Outage) -> bool {
    outage.ended_at.is_none_or(|end| incident.started_at <= end)
        && incident.ended_at.is_none_or(|end| outage.started_at <= end)
}

/// Returns an incident's start and end times, as far as the recomputed time window shows them.
/// Either may be unknown, because the incident can include outages outside the window.
fn observed_span(
    incident: &ExistingIncident,
    first_outage: &Outage,
    last: &Outage,
    window: &Window,
) -> (Option<Timestamp>, Option<Timestamp>) {
    let range = &window.range;
    let is_start_known = first_outage.started_at < incident.started_at
        || (range.start < first_outage.started_at && range.start <= incident.started_at);
    let is_end_known = |end: &Timestamp| {
        window.is_last()
            || incident.ended_at.is_some_and(|ended_at| ended_at <= range.end)
            || (!incident.flaps && incident.last_down_at <= Some(*end))
    };
    (is_start_known.then_some(first_outage.started_at), last.ended_at.filter(is_end_known))
}
