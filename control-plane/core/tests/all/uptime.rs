//! Checks uptime calculations against a millisecond-by-millisecond reference model.

use crate::units::{ms, ts};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::{
    LegacyIncident, State, TimeSpent, Timeline, VerdictChange, reconstruct_changes,
};
use proptest::prelude::*;
use std::ops::Range;

fn brute_force_time_spent(
    changes: &[VerdictChange],
    windows: &[Range<Timestamp>],
    range: Range<Timestamp>,
) -> TimeSpent {
    let mut totals = TimeSpent::default();
    for at in (range.start.as_millis()..range.end.as_millis()).map(ts) {
        let Some((_, Some(verdict))) = changes.iter().rfind(|(since, _)| *since <= at) else {
            continue;
        };
        let total = match verdict {
            _ if windows.iter().any(|window| window.contains(&at)) => &mut totals.maintenance,
            Verdict::Up => &mut totals.up,
            Verdict::Degraded => &mut totals.degraded,
            Verdict::Down => &mut totals.down,
            Verdict::Unknown => &mut totals.unknown,
        };
        *total += ms(1);
    }
    totals
}

pub(crate) fn any_verdict() -> impl Strategy<Value = Option<Verdict>> {
    use Verdict::{Degraded, Down, Unknown, Up};
    proptest::option::weighted(0.8, prop::sample::select(vec![Up, Degraded, Down, Unknown]))
}

proptest! {
    #[test]
    fn time_in_each_state_matches_brute_force_calculation(
        changes in proptest::collection::btree_map(0i64..1_000, any_verdict(), 0..20),
        windows in proptest::collection::vec((0i64..1_000, 0i64..200), 0..6),
        from in 0i64..1_000, length in 0i64..1_000,
    ) {
        let changes: Vec<VerdictChange> =
            changes.into_iter().map(|(at, verdict)| (ts(at), verdict)).collect();
        let windows: Vec<Range<Timestamp>> =
            windows.into_iter().map(|(start, length)| ts(start)..ts(start + length)).collect();
        let range = ts(from)..ts(from + length);
        let actual = Timeline::from_verdicts(&changes).overlay(&windows, State::Maintenance).time_spent(range.clone());
        prop_assert_eq!(actual, brute_force_time_spent(&changes, &windows, range));
    }
}

#[test]
fn uptime_rounds_down_and_excludes_unknown_time() {
    let time_spent = TimeSpent {
        up: ms(9_999_999),
        down: ms(1),
        unknown: ms(50),
        maintenance: ms(7),
        degraded: ms(0),
        excluded: ms(3),
    };
    assert_eq!(time_spent.uptime(), Some(0.999_999));
    assert_eq!(TimeSpent { down: ms(0), ..time_spent }.uptime(), Some(1.0));
    assert_eq!(TimeSpent { unknown: ms(5), ..TimeSpent::default() }.uptime(), None);
}

#[test]
fn history_is_reconstructed_from_legacy_incidents() {
    let incident = |started_at, detected_at, resolved_at| LegacyIncident {
        started_at,
        verdicts: vec![(detected_at, Verdict::Down), (detected_at + ms(10), Verdict::Degraded)],
        resolved_at,
    };
    let incidents = [incident(ts(150), ts(160), Some(ts(300))), incident(ts(900), ts(910), None)];
    let changes = reconstruct_changes(&[ts(100)..ts(400), ts(600)..ts(1_000)], &incidents);
    let up = Some(Verdict::Up);
    let down = Some(Verdict::Down);
    let degraded = Some(Verdict::Degraded);
    let expected = [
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
    assert_eq!(changes, expected.map(|(at, verdict)| (ts(at), verdict)));
}

fn timeline_with_maintenance(changes: &[(i64, State)], maintenance: Range<i64>) -> Timeline {
    let maintenance = ts(maintenance.start)..ts(maintenance.end);
    Timeline::from_iter(changes.iter().map(|&(at, state)| (ts(at), state)))
        .overlay(&[maintenance], State::Maintenance)
}

#[test]
fn maintenance_on_one_monitor_does_not_hide_downtime_of_another() {
    let up = State::Up;
    let down = State::Down;
    let in_maintenance = timeline_with_maintenance(&[(0, up), (20, down), (50, up)], 10..60);
    let failing_timeline = timeline_with_maintenance(&[(0, up), (40, down), (70, up)], 0..0);
    let expected = TimeSpent { up: ms(70), down: ms(30), ..TimeSpent::default() };
    assert_eq!(
        Timeline::merge_worst([&in_maintenance, &failing_timeline]).time_spent(ts(0)..ts(100)),
        expected
    );
}

#[test]
fn maintenance_before_first_check_is_ignored() {
    let expected = TimeSpent { up: ms(40), maintenance: ms(10), ..TimeSpent::default() };
    assert_eq!(
        timeline_with_maintenance(&[(50, State::Up)], 10..60).time_spent(ts(0)..ts(100)),
        expected
    );
}
