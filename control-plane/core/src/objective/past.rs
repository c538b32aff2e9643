//! Joins the pasts of an objective's monitors. The worst one counts at each moment.

use super::ObjectiveSpec;
use super::burn::RecentPast;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{MonitorPast, OutageIncident, State, Timeline};
use std::ops::Range;

/// A monitor has recovered when it has been good for the shortest window of a burn rate, ms.
const RECOVERED_MS: TimeDelta = TimeDelta::from_mins(5);

/// The past of one monitor of an objective.
#[derive(Debug, Clone, Default)]
pub struct MemberPast {
    pub past: MonitorPast,
    /// Its slow times, if the objective is about latency (`slow.rs`).
    pub slow: Option<Timeline>,
    /// When the objective selected it.
    pub selected: Vec<Range<Timestamp>>,
    /// Its recent silences and maintenance windows.
    pub suppressed: Vec<Range<Timestamp>>,
    /// Its recent outages.
    pub incidents: Vec<OutageIncident>,
}

/// The past of an objective. `Down` is its bad time.
#[derive(Debug, Clone, Default)]
pub struct ObjectivePast {
    pub corrected: Timeline,
    pub measured: Timeline,
    /// What can cause an alert: no time in a silence or a maintenance window.
    pub recent: RecentPast,
    /// What can end an alert: a silence or a maintenance window hides no failure that goes on.
    pub unsuppressed: RecentPast,
    /// A monitor is down, and the channels know that or are about to.
    pub has_open_outage: bool,
    /// When it last lost a monitor that was bad: by a pause, a deletion or another label.
    pub lost_failure_at: Option<Timestamp>,
    /// The monitors that it selects at the end, and those of them without data.
    pub monitors: usize,
    pub monitors_without_data: usize,
}

impl ObjectivePast {
    /// The past that one monitor gives, up to `end`.
    pub fn of(spec: &ObjectiveSpec, member: MemberPast, end: Timestamp) -> Self {
        let MemberPast { mut past, slow, selected, suppressed, incidents } = member;
        if spec.count_maintenance {
            past.maintenance.clear();
        }
        past.record = judged(&past.record, slow.as_ref());
        let notified = incidents.iter().filter(|it| it.is_notified).map(|it| it.time.clone());
        let notified = Vec::from_iter(notified);
        // Corrected time needs no alert. `Unknown` lets the other monitors decide.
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

    /// Whether it is news for the channels in question.
    pub fn alerts(&self, spec: &ObjectiveSpec, now: Timestamp) -> bool {
        !self.has_open_outage && self.recent.burn(spec.target, now).is_some()
    }

    /// The past that several give together.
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

/// When the record ended, if it has not been good for long by then.
fn lost_failure_at(record: &Timeline, end: Timestamp) -> Option<Timestamp> {
    let (unchecked, _) = record
        .spans(end - TimeDelta::MILLISECOND..end)
        .find(|(_, state)| *state == State::Unchecked)?;
    let mut last = record.spans(unchecked.start - RECOVERED_MS..unchecked.start);
    last.any(|(_, state)| state > State::Up).then_some(unchecked.start)
}

/// The record as an objective sees it. `Degraded` is the time of scattered slow checks, and time
/// without durations is unknown.
fn judged(record: &Timeline, slow: Option<&Timeline>) -> Timeline {
    let record = record.replaced(State::Degraded, State::Up);
    let Some(slow) = slow else { return record };
    let judged = record.zip(slow, |recorded, speed| match recorded {
        State::Up => speed.max(State::Unknown),
        _ => recorded,
    });
    judged.with_unresolved()
}
