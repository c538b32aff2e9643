//! Joins the past of a part's monitors into one past.
//!
//! The worst monitor counts at each moment. Maintenance excuses only the monitor that it covers.

use super::MonitorFacts;
use crate::correlation::Verdict;
use crate::uptime::{VerdictChange, joined};
use std::ops::Range;

/// What one monitor contributes at a moment. A later one wins over an earlier one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Condition {
    Unwatched,
    Unknown,
    Up,
    Maintenance,
    Degraded,
    Down,
}

impl Condition {
    fn of(monitor: &MonitorFacts, at: i64) -> Self {
        let begun = monitor.changes.partition_point(|(since, _)| *since <= at);
        let next = monitor.maintenance.partition_point(|window| window.end <= at);
        let is_planned = monitor.maintenance.get(next).is_some_and(|window| window.start <= at);
        match monitor.changes[..begun].last().and_then(|(_, verdict)| *verdict) {
            None => Self::Unwatched,
            Some(_) if is_planned => Self::Maintenance,
            Some(Verdict::Unknown) => Self::Unknown,
            Some(Verdict::Up) => Self::Up,
            Some(Verdict::Degraded) => Self::Degraded,
            Some(Verdict::Down) => Self::Down,
        }
    }

    fn verdict(self) -> Option<Verdict> {
        match self {
            Self::Unwatched => None,
            Self::Unknown | Self::Maintenance => Some(Verdict::Unknown),
            Self::Up => Some(Verdict::Up),
            Self::Degraded => Some(Verdict::Degraded),
            Self::Down => Some(Verdict::Down),
        }
    }
}

/// The verdicts and the maintenance of the whole part.
pub(super) fn combined(monitors: &[&MonitorFacts]) -> (Vec<VerdictChange>, Vec<Range<i64>>) {
    let mut moments: Vec<(i64, usize)> = Vec::new();
    for (place, monitor) in monitors.iter().enumerate() {
        let edges = monitor.maintenance.iter().flat_map(|window| [window.start, window.end]);
        let changes = monitor.changes.iter().map(|(since, _)| *since);
        moments.extend(changes.chain(edges).map(|at| (at, place)));
    }
    moments.sort_unstable();
    let mut present = vec![Condition::Unwatched; monitors.len()];
    let (mut changes, mut maintenance) = (Vec::new(), Vec::new());
    for (index, &(at, place)) in moments.iter().enumerate() {
        present[place] = Condition::of(monitors[place], at);
        let until = moments.get(index + 1).map_or(i64::MAX, |(next, _)| *next);
        if until == at {
            continue;
        }
        let worst = present.iter().copied().max().unwrap_or(Condition::Unwatched);
        changes.push((at, worst.verdict()));
        maintenance.extend((worst == Condition::Maintenance).then_some(at..until));
    }
    changes.dedup_by_key(|(_, verdict)| *verdict);
    (changes, joined(maintenance))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::uptime::{TimeSpent, time_spent};

    fn monitor(changes: &[(i64, Verdict)], maintenance: Option<Range<i64>>) -> MonitorFacts {
        MonitorFacts {
            verdict: Verdict::Up,
            since: 0,
            is_paused: false,
            is_deleted: false,
            fails_in_part: false,
            changes: changes.iter().map(|(at, verdict)| (*at, Some(*verdict))).collect(),
            maintenance: maintenance.into_iter().collect(),
        }
    }

    fn spent(monitors: &[&MonitorFacts]) -> TimeSpent {
        let (changes, maintenance) = combined(monitors);
        time_spent(&changes, &maintenance, 0..100)
    }

    #[test]
    fn maintenance_does_not_hide_the_outage_of_another_monitor() {
        let (up, down) = (Verdict::Up, Verdict::Down);
        let planned = monitor(&[(0, up), (20, down), (50, up)], Some(10..60));
        let failing = monitor(&[(0, up), (40, down), (70, up)], None);
        let time = TimeSpent { up: 40, down: 30, maintenance: 30, ..TimeSpent::default() };
        assert_eq!(spent(&[&planned, &failing]), time);
    }

    #[test]
    fn maintenance_does_not_count_before_the_first_check() {
        let new = monitor(&[(50, Verdict::Up)], Some(10..60));
        let old = monitor(&[(0, Verdict::Up)], None);
        let time = TimeSpent { up: 90, maintenance: 10, ..TimeSpent::default() };
        assert_eq!(spent(&[&new, &old]), time);
    }
}
