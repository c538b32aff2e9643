//! Lists a monitor's outages and matches them to incidents.

use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{CorrectionKind, MonitorPast, OutageIncident, State, Timeline, overlap};
use std::ops::Range;

/// An outage that overlaps the reporting period.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReportedOutage<'a> {
    /// The outage's full time range. An ongoing outage ends at `i64::MAX`.
    pub time: Range<Timestamp>,
    /// The duration that counts as downtime in the report.
    pub counted_ms: TimeDelta,
    /// Whether the outage was added manually rather than detected by a check.
    pub is_added: bool,
    /// Time to recovery. Pausing or deleting the monitor, changing its quorum and missing data
    /// don't count as recoveries.
    pub recovered_after_ms: Option<TimeDelta>,
    pub incident: Option<&'a OutageIncident>,
    pub acknowledged_after_ms: Option<TimeDelta>,
}

/// Returns the outages that overlap `periods` in chronological order, including excluded outages
/// and outages during maintenance.
pub fn outages<'a>(
    past: &MonitorPast,
    incidents: &'a [OutageIncident],
    times: &[Range<Timestamp>],
) -> Vec<ReportedOutage<'a>> {
    let added = Timeline::during(&past.times(CorrectionKind::Outage), State::Down);
    let (all, counted) = (past.record.zip(&added, Ord::max), past.corrected().within(times));

    let mut found: Vec<ReportedOutage<'_>> = Vec::new();
    for mut time in all.outages(Timestamp::MIN..Timestamp::MAX) {
        let incident = incidents.iter().find(|it| !overlap(&it.time, &time).is_empty());
        let has_same_incident =
            |it: &ReportedOutage<'_>| incident.is_some() && it.incident == incident;

        // Merge with the previous outage if only missing data separates the two.
        let earlier = found.pop_if(|last| {
            has_same_incident(last)
                && all.spent(last.time.end..time.start).known() == TimeDelta::ZERO
        });
        time.start = earlier.map_or(time.start, |earlier| earlier.time.start);
        let is_unresolved =
            all.spans(time.end..Timestamp::MAX).all(|(_, it)| it == State::Unresolved);
        if is_unresolved && incident.is_some_and(|it| it.time.end == Timestamp::MAX) {
            time.end = Timestamp::MAX;
        }

        // A flapping monitor has several outages in one incident. Attribute the acknowledgement to
        // the first outage only.
        let first = incident.filter(|_| !found.last().is_some_and(has_same_incident));
        let acknowledged_at = first.and_then(|it| it.acknowledged_at);
        let is_unrecovered = incident.is_some_and(|it| it.is_unrecovered);
        let has_recovered = (matches!(all.at(time.end), State::Up | State::Degraded)
            && !is_unrecovered)
            || added.at(time.end - TimeDelta::MILLISECOND) == State::Down;
        found.push(ReportedOutage {
            counted_ms: counted.spent(time.clone()).down,
            is_added: past.record.outages(time.clone()).next().is_none(),
            recovered_after_ms: has_recovered.then(|| time.end - time.start),
            acknowledged_after_ms: acknowledged_at.map(|at| (at - time.start).max(TimeDelta::ZERO)),
            incident,
            time,
        });
    }

    found.retain(|outage| times.iter().any(|time| !overlap(time, &outage.time).is_empty()));
    found
}
