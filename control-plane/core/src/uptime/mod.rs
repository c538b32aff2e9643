//! How long a monitor was up, down or degraded, to the millisecond.
//!
//! Each change of its verdict is stored with its time. Time in a maintenance window counts as
//! maintenance, whatever the verdict was. Time in which the monitor was not checked does not count.

mod mark;
mod past;
mod timeline;

pub use mark::RecordMark;
pub use past::{CorrectionKind, ManualCorrection, MonitorPast, OutageIncident};
pub use timeline::{State, StateCounts, Timeline};

use crate::correlation::Verdict;
use crate::time::{TimeDelta, Timestamp};
use std::ops::{AddAssign, Range};

/// A verdict and when it began, ms. `None`: the monitor is not checked.
pub type VerdictChange = (Timestamp, Option<Verdict>);

/// Time by verdict, ms.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TimeSpent {
    pub up: TimeDelta,
    pub degraded: TimeDelta,
    pub down: TimeDelta,
    pub unknown: TimeDelta,
    pub maintenance: TimeDelta,
    /// By a correction.
    pub excluded: TimeDelta,
}

impl TimeSpent {
    /// The time that counts for uptime.
    pub fn known(&self) -> TimeDelta {
        self.up + self.degraded + self.down
    }

    /// The share of known time in which it was not down, rounded down to a millionth. `None` if
    /// no time is known.
    pub fn uptime(&self) -> Option<f64> {
        let (good, known) = (self.up + self.degraded, self.known());
        // In whole numbers, so that 1 means that it was never down.
        (known > TimeDelta::ZERO).then(|| {
            (i128::from(good.as_millis()) * 1_000_000 / i128::from(known.as_millis())) as f64 / 1e6
        })
    }
}

impl AddAssign for TimeSpent {
    fn add_assign(&mut self, other: Self) {
        self.up += other.up;
        self.degraded += other.degraded;
        self.down += other.down;
        self.unknown += other.unknown;
        self.maintenance += other.maintenance;
        self.excluded += other.excluded;
    }
}

/// The intersection of two ranges. It may be empty.
pub fn overlap(one: &Range<Timestamp>, other: &Range<Timestamp>) -> Range<Timestamp> {
    one.start.max(other.start)..one.end.min(other.end)
}

/// The same time as sorted windows that do not overlap.
pub fn joined(mut windows: Vec<Range<Timestamp>>) -> Vec<Range<Timestamp>> {
    windows.sort_by_key(|window| window.start);
    let mut joined: Vec<Range<Timestamp>> = Vec::new();
    for window in windows.into_iter().filter(|window| window.start < window.end) {
        match joined.last_mut().filter(|last| window.start <= last.end) {
            Some(last) => last.end = last.end.max(window.end),
            None => joined.push(window),
        }
    }
    joined
}

/// An incident of a time before verdicts were recorded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastIncident {
    pub started_at: Timestamp,
    /// The verdicts of its timeline, in order.
    pub verdicts: Vec<(Timestamp, Verdict)>,
    pub resolved_at: Option<Timestamp>,
}

/// Rebuilds the changes of a time before they were recorded. `watched` has the times with results,
/// in order. Outside of incidents, the monitor was up.
pub fn rebuild(watched: &[Range<Timestamp>], incidents: &[PastIncident]) -> Vec<VerdictChange> {
    let mut verdicts: Vec<(Timestamp, Verdict)> = Vec::new();
    for incident in incidents {
        // The verdict of its first event is valid since the incident began.
        let first = incident.verdicts.first().map(|(_, verdict)| (incident.started_at, *verdict));
        verdicts.extend(first.into_iter().chain(incident.verdicts.iter().skip(1).copied()));
        verdicts.extend(incident.resolved_at.map(|at| (at, Verdict::Up)));
    }
    verdicts.sort_by_key(|(at, _)| *at);
    let mut changes: Vec<VerdictChange> = Vec::new();
    for time in watched {
        let begun = verdicts.partition_point(|(at, _)| *at <= time.start);
        let before = begun.checked_sub(1).map_or(Verdict::Up, |last| verdicts[last].1);
        changes.push((time.start, Some(before)));
        let within = verdicts[begun..].iter().take_while(|(at, _)| *at < time.end);
        changes.extend(within.map(|(at, verdict)| (*at, Some(*verdict))));
        changes.push((time.end, None));
    }
    changes.dedup_by_key(|(_, verdict)| *verdict);
    changes
}
