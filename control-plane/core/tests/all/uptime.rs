//! Uptime equals what one gets by asking of each millisecond.

use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::uptime::{
    PastIncident, State, TimeSpent, Timeline, VerdictChange, rebuild,
};
use proptest::prelude::*;
use std::ops::Range;

fn by_brute_force(
    changes: &[VerdictChange],
    windows: &[Range<i64>],
    range: Range<i64>,
) -> TimeSpent {
    let mut spent = TimeSpent::default();
    for at in range {
        let Some((_, Some(verdict))) = changes.iter().rfind(|(since, _)| *since <= at) else {
            continue;
        };
        let time = match verdict {
            _ if windows.iter().any(|window| window.contains(&at)) => &mut spent.maintenance,
            Verdict::Up => &mut spent.up,
            Verdict::Degraded => &mut spent.degraded,
            Verdict::Down => &mut spent.down,
            Verdict::Unknown => &mut spent.unknown,
        };
        *time += 1;
    }
    spent
}

pub(crate) fn any_verdict() -> impl Strategy<Value = Option<Verdict>> {
    use Verdict::{Degraded, Down, Unknown, Up};
    proptest::option::weighted(0.8, prop::sample::select(vec![Up, Degraded, Down, Unknown]))
}

proptest! {
    #[test]
    fn time_is_exact(
        changes in proptest::collection::btree_map(0i64..1_000, any_verdict(), 0..20),
        windows in proptest::collection::vec((0i64..1_000, 0i64..200), 0..6),
        from in 0i64..1_000, length in 0i64..1_000,
    ) {
        let changes: Vec<VerdictChange> = changes.into_iter().collect();
        let windows: Vec<Range<i64>> =
            windows.into_iter().map(|(start, length)| start..start + length).collect();
        let range = from..from + length;
        let found = Timeline::of(&changes).covered(&windows, State::Maintenance).spent(range.clone());
        prop_assert_eq!(found, by_brute_force(&changes, &windows, range));
    }
}

#[test]
fn uptime_is_rounded_down_and_leaves_out_what_nobody_knows() {
    let spent =
        TimeSpent { up: 9_999_999, down: 1, unknown: 50, maintenance: 7, degraded: 0, excluded: 3 };
    assert_eq!(spent.uptime(), Some(0.999_999));
    assert_eq!(TimeSpent { down: 0, ..spent }.uptime(), Some(1.0));
    assert_eq!(TimeSpent { unknown: 5, ..TimeSpent::default() }.uptime(), None);
}

#[test]
fn the_past_is_made_of_incidents_while_somebody_watched() {
    let incident = |started_at, known_at, resolved_at| PastIncident {
        started_at,
        verdicts: vec![(known_at, Verdict::Down), (known_at + 10, Verdict::Degraded)],
        resolved_at,
    };
    let incidents = [incident(150, 160, Some(300)), incident(900, 910, None)];
    let changes = rebuild(&[100..400, 600..1_000], &incidents);
    let (up, down, degraded) = (Some(Verdict::Up), Some(Verdict::Down), Some(Verdict::Degraded));
    let wanted = [
        (100, up),
        (150, down),
        (170, degraded),
        (300, up),
        (400, None),
        (600, up),
        (900, down),
        (920, degraded),
        (1_000, None),
    ];
    assert_eq!(changes, wanted);
}

fn timeline(changes: &[(i64, State)], maintenance: Range<i64>) -> Timeline {
    Timeline::from_iter(changes.iter().copied()).covered(&[maintenance], State::Maintenance)
}

#[test]
fn maintenance_hides_neither_good_nor_bad_time_of_another_monitor() {
    let (up, down) = (State::Up, State::Down);
    let planned = timeline(&[(0, up), (20, down), (50, up)], 10..60);
    let failing = timeline(&[(0, up), (40, down), (70, up)], 0..0);
    let time = TimeSpent { up: 70, down: 30, ..TimeSpent::default() };
    assert_eq!(Timeline::worst([&planned, &failing]).spent(0..100), time);
}

#[test]
fn maintenance_does_not_count_before_the_first_check() {
    let time = TimeSpent { up: 40, maintenance: 10, ..TimeSpent::default() };
    assert_eq!(timeline(&[(50, State::Up)], 10..60).spent(0..100), time);
}
