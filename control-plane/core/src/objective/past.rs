//! Merges the histories of an SLO's monitors, taking the worst state at each point in time.

use super::ObjectiveSpec;
use super::burn::RecentPast;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{MonitorPast, OutageIncident, State, Timeline};
use std::ops::Range;

/// How long a monitor must be healthy to count as recovered. Equal to the shortest burn rate
/// window.
const RECOVERED_MS: TimeDelta = TimeDelta::from_mins(5);

/// The history of one of an SLO's monitors.
#[derive(Debug, Clone, Default)]
pub struct MemberPast {
    pub past: MonitorPast,
    /// The periods in which the monitor was slow, for latency SLOs (see `slow.rs`).
    pub slow: Option<Timeline>,
    /// The periods in which the SLO included this monitor.
    pub selected: Vec<Range<Timestamp>>,
    /// Recent periods in which the monitor was silenced or under maintenance.
    pub suppressed: Vec<Range<Timestamp>>,
    /// The monitor's recent outages.
    pub incidents: Vec<OutageIncident>,
}

/// An SLO's history. In these timelines, `Down` marks time charged against the error budget.
#[derive(Debug, Clone, Default)]
pub struct ObjectivePast {
    pub corrected: Timeline,
    pub measured: Timeline,
    /// The history used to raise alerts, which excludes silences and maintenance windows.
    pub recent: RecentPast,
    /// The history used to resolve alerts, in which silences and maintenance windows don't hide an
    /// ongoing failure.
    pub unsuppressed: RecentPast,
    /// Whether a monitor is down and the channels have been, or are about to be, notified of that.
    pub has_open_outage: bool,
    /// When a failing monitor last left the SLO by being paused, deleted or relabelled.
    pub lost_failure_at: Option<Timestamp>,
    /// Number of monitors that the SLO includes at the end of the period.
    pub monitors: usize,
    pub monitors_without_data: usize,
}

impl ObjectivePast {
    /// Computes one monitor's contribution to the SLO's history, up to `end`.
    pub fn of(spec: &ObjectiveSpec, member: MemberPast, end: Timestamp) -> Self {
        let MemberPast { mut past, slow, selected, suppressed, incidents } = member;
        if spec.count_maintenance {
            past.maintenance.clear();
        }
        past.record = judged(&past.record, slow.as_ref());

        let notified = incidents.iter().filter(|it| it.is_notified).map(|it| it.time.clone());
        let notified = Vec::from_iter(notified);

        // Manually corrected periods shouldn't alert. Mark them as `Unknown`, so that the other
        // monitors decide the state.
        let corrections = Vec::from_iter(past.corrections.iter().map(|it| it.time.clone()));
        let record = past.record.covered(&corrections, State::Unknown).within(&selected);
        let without = |hidden: &[Range<Timestamp>]| {
            let all = record.covered(hidden, State::Unknown);
            RecentPast {
                unnotified: all.covered(&notified, State::Unknown),
                notified: Timeline::during(&notified, State::Down).within(&selected),
                all,
            }
        };
        let recent = without(&suppressed);

        let is_now = |times: &[Range<Timestamp>]| {
            times.iter().any(|time| time.contains(&(end - TimeDelta::MILLISECOND)))
        };
        let is_selected = is_now(&selected);
        let has_data = matches!(
            past.record.at(end - TimeDelta::MILLISECOND),
            State::Up | State::Degraded | State::Down
        );
        let [corrected, measured] = [past.corrected(), past.measured()]
            .map(|it| it.replaced(State::Degraded, State::Down).within(&selected));

        Self {
            corrected,
            measured,
            lost_failure_at: lost_failure_at(&record, end),
            unsuppressed: without(if recent.has_bad_time(end) { &[] } else { &past.maintenance }),
            recent,
            has_open_outage: is_selected
                && !is_now(&suppressed)
                && incidents.iter().any(|it| it.is_open && it.is_notified),
            monitors: usize::from(is_selected),
            monitors_without_data: usize::from(is_selected && !has_data),
        }
    }

    /// Returns `true` if the SLO should alert the channels for which this history was computed.
    pub fn alerts(&self, spec: &ObjectiveSpec, now: Timestamp) -> bool {
        !self.has_open_outage && self.recent.burn(spec.target, now).is_some()
    }

    /// Merges several histories, taking the worst state at each point in time.
    pub fn worst(parts: &[Self]) -> Self {
        Self {
            corrected: Timeline::worst(parts.iter().map(|it| &it.corrected)),
            measured: Timeline::worst(parts.iter().map(|it| &it.measured)),
            recent: RecentPast::worst(&parts.iter().map(|it| &it.recent)),
            unsuppressed: RecentPast::worst(&parts.iter().map(|it| &it.unsuppressed)),
            has_open_outage: parts.iter().any(|it| it.has_open_outage),
            lost_failure_at: parts.iter().filter_map(|it| it.lost_failure_at).max(),
            monitors: parts.iter().map(|it| it.monitors).sum(),
            monitors_without_data: parts.iter().map(|it| it.monitors_without_data).sum(),
        }
    }
}

/// Returns when the monitor stopped being checked, if it hadn't recovered by then.
fn lost_failure_at(record: &Timeline, end: Timestamp) -> Option<Timestamp> {
    let (unchecked, _) = record
        .spans(end - TimeDelta::MILLISECOND..end)
        .find(|(_, state)| *state == State::Unchecked)?;
    let mut last = record.spans(unchecked.start - RECOVERED_MS..unchecked.start);
    last.any(|(_, state)| state > State::Up).then_some(unchecked.start)
}

/// Converts a verdict history to SLO states. `Degraded` marks isolated slow checks, and periods
/// without response times are unknown.
fn judged(record: &Timeline, slow: Option<&Timeline>) -> Timeline {
    let record = record.replaced(State::Degraded, State::Up);
    let Some(slow) = slow else { return record };
    let judged = record.zip(slow, |recorded, speed| match recorded {
        State::Up => speed.max(State::Unknown),
        _ => recorded,
    });
    judged.with_unresolved()
}
