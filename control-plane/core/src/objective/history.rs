//! Merges the histories of an SLO's monitors, taking the worst state at each point in time.

use super::ObjectiveSpec;
use super::burn::RecentHistory;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{MonitorHistory, OutageIncident, State, Timeline};
use std::ops::Range;

/// How long a monitor must be healthy to count as recovered. Equal to the shortest burn rate
/// window.
const RECOVERY_PERIOD: TimeDelta = TimeDelta::from_mins(5);

/// The history of one of an SLO's monitors.
#[derive(Debug, Clone, Default)]
pub struct MemberHistory {
    pub history: MonitorHistory,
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
pub struct ObjectiveHistory {
    pub corrected: Timeline,
    pub measured: Timeline,
    /// The history used to raise alerts, which excludes silences and maintenance windows.
    pub recent: RecentHistory,
    /// The history used to resolve alerts, in which silences and maintenance windows don't hide an
    /// ongoing failure.
    pub unsuppressed: RecentHistory,
    /// Whether a monitor is down and the channels have been, or are about to be, notified of that.
    pub has_open_outage: bool,
    /// When a failing monitor last left the SLO by being paused, deleted or relabelled.
    pub failing_monitor_removed_at: Option<Timestamp>,
    /// Number of monitors that the SLO includes at the end of the period.
    pub monitor_count: usize,
    pub monitors_without_data: usize,
}

impl ObjectiveHistory {
    /// Computes one monitor's contribution to the SLO's history, up to `end`.
    pub fn from_member(spec: &ObjectiveSpec, member: MemberHistory, end: Timestamp) -> Self {
        let MemberHistory { mut history, slow, selected, suppressed, incidents } = member;
        if spec.count_maintenance {
            history.maintenance.clear();
        }
        history.verdicts = to_slo_timeline(&history.verdicts, slow.as_ref());

        let notified = incidents
            .iter()
            .filter(|incident| incident.is_notified)
            .map(|incident| incident.time.clone());
        let notified = Vec::from_iter(notified);

        // Manually corrected periods shouldn't alert. Mark them as `Unknown`, so that the other
        // monitors decide the state.
        let corrections =
            Vec::from_iter(history.corrections.iter().map(|correction| correction.time.clone()));
        let record = history.verdicts.overlay(&corrections, State::Unknown).restrict_to(&selected);
        let excluding = |hidden: &[Range<Timestamp>]| {
            let timeline = record.overlay(hidden, State::Unknown);
            RecentHistory {
                unnotified: timeline.overlay(&notified, State::Unknown),
                notified: Timeline::from_ranges(&notified, State::Down).restrict_to(&selected),
                timeline,
            }
        };
        let recent = excluding(&suppressed);

        let contains_end = |times: &[Range<Timestamp>]| {
            times.iter().any(|time| time.contains(&(end - TimeDelta::MILLISECOND)))
        };
        let is_selected = contains_end(&selected);
        let has_data = matches!(
            history.verdicts.state_at(end - TimeDelta::MILLISECOND),
            State::Up | State::Degraded | State::Down
        );
        let [corrected, measured] = [history.corrected_timeline(), history.measured_timeline()]
            .map(|timeline| {
                timeline.replace_state(State::Degraded, State::Down).restrict_to(&selected)
            });

        Self {
            corrected,
            measured,
            failing_monitor_removed_at: removed_while_failing_at(&record, end),
            unsuppressed: excluding(if recent.has_consumed_budget(end) {
                &[]
            } else {
                &history.maintenance
            }),
            recent,
            has_open_outage: is_selected
                && !contains_end(&suppressed)
                && incidents.iter().any(|incident| incident.is_open && incident.is_notified),
            monitor_count: usize::from(is_selected),
            monitors_without_data: usize::from(is_selected && !has_data),
        }
    }

    /// Returns `true` if the SLO should alert the channels for which this history was computed.
    pub fn should_alert(&self, spec: &ObjectiveSpec, now: Timestamp) -> bool {
        !self.has_open_outage && self.recent.find_alert(spec.target, now).is_some()
    }

    /// Merges several histories, taking the worst state at each point in time.
    pub fn merge_worst(parts: &[Self]) -> Self {
        Self {
            corrected: Timeline::merge_worst(parts.iter().map(|part| &part.corrected)),
            measured: Timeline::merge_worst(parts.iter().map(|part| &part.measured)),
            recent: RecentHistory::merge_worst(&parts.iter().map(|part| &part.recent)),
            unsuppressed: RecentHistory::merge_worst(&parts.iter().map(|part| &part.unsuppressed)),
            has_open_outage: parts.iter().any(|part| part.has_open_outage),
            failing_monitor_removed_at: parts
                .iter()
                .filter_map(|part| part.failing_monitor_removed_at)
                .max(),
            monitor_count: parts.iter().map(|part| part.monitor_count).sum(),
            monitors_without_data: parts.iter().map(|part| part.monitors_without_data).sum(),
        }
    }
}

/// Returns when the monitor stopped being checked, if it hadn't recovered by then.
fn removed_while_failing_at(record: &Timeline, end: Timestamp) -> Option<Timestamp> {
    let (unchecked, _) = record
        .spans(end - TimeDelta::MILLISECOND..end)
        .find(|(_, state)| *state == State::Unchecked)?;
    let mut final_spans = record.spans(unchecked.start - RECOVERY_PERIOD..unchecked.start);
    final_spans.any(|(_, state)| state > State::Up).then_some(unchecked.start)
}

/// Converts a verdict history to SLO states. `Degraded` marks isolated slow checks, and periods
/// without response times are unknown.
fn to_slo_timeline(record: &Timeline, slow: Option<&Timeline>) -> Timeline {
    let record = record.replace_state(State::Degraded, State::Up);
    let Some(slow) = slow else { return record };
    let combined = record.zip_with(slow, |recorded, latency_state| match recorded {
        State::Up => latency_state.max(State::Unknown),
        _ => recorded,
    });
    combined.with_unresolved()
}
