//! Tests how consecutive check results determine each region's state, and how a quorum of regions
//! determines the verdict.

use crate::units::{ms, ts};
use hyperverge_control_core::assignment::{Slots, voting_region_names};
use hyperverge_control_core::correlation::{
    CheckReport, ConfirmationCheckId, LatestCheck, MonitorRegion, RegionAssignment, RegionState,
    RegionView, ReportDisposition, Scope, SlotReport, StateRow, StreakCounter, Thresholds, Verdict,
    evaluate, view,
};
use hyperverge_control_core::ids::ConfirmationId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::monitor::Quorum;
use hyperverge_protocol::outcome::Outcome;
use proptest::prelude::*;

const THRESHOLDS: Thresholds =
    Thresholds { fail_after: 2, recover_after: 2, stale_after: TimeDelta::from_secs(90) };
const INTERVAL_MS: i64 = 10_000;

fn check_report(slot: i64, outcome: Outcome) -> SlotReport {
    let reason = match outcome {
        Outcome::Ok => None,
        Outcome::Degraded => Some("latency"),
        Outcome::Fail => Some("connect_refused"),
        Outcome::Policy => Some("policy_address"),
        Outcome::Unsupported => Some("unsupported_kind"),
    };
    SlotReport::Check(CheckReport {
        slot,
        confirmation: None,
        started_at: ts(slot * INTERVAL_MS),
        outcome,
        reason: reason.map(str::to_owned),
        message: None,
        failure: None,
    })
}

/// Applies `outcomes` to a healthy region as consecutive scheduled checks, and returns the region's
/// state after each.
fn states_after(outcomes: &[Outcome]) -> Vec<RegionState> {
    let latest_check = LatestCheck { slot: 99, started_at: ts(99 * INTERVAL_MS) };
    let mut counter = StreakCounter::new(1, THRESHOLDS, None, Some(latest_check));
    (100..)
        .zip(outcomes)
        .map(|(slot, outcome)| {
            assert_eq!(
                counter.record(&check_report(slot, *outcome), ts(slot * INTERVAL_MS)),
                ReportDisposition::Counted
            );
            counter.clone().into_row().map_or(RegionState::Up, |row| row.state)
        })
        .collect()
}

#[test]
fn region_state_changes_only_after_consecutive_matching_results() {
    use Outcome::{Degraded as G, Fail as F, Ok as O, Policy as P, Unsupported as N};
    use RegionState::{Degraded as Slow, Down, Unknown, Up};
    for (outcomes, expected) in [
        (vec![F, O, F, O], vec![Up, Up, Up, Up]),
        (vec![F, F, O, F, O, O, O], vec![Up, Down, Down, Down, Down, Up, Up]),
        (vec![F, G, F, F], vec![Up, Up, Up, Down]),
        (vec![G, O, G, G, O, O], vec![Up, Up, Up, Slow, Slow, Up]),
        (vec![F, F, G, G], vec![Up, Down, Down, Slow]),
        (vec![G, G, F, F], vec![Up, Slow, Slow, Down]),
        (vec![P, F, P, P], vec![Up, Up, Up, Unknown]),
        (vec![F, P, F, F], vec![Up, Up, Up, Down]),
        (vec![N, N, O, O], vec![Up, Unknown, Up, Up]),
        (vec![F, F, P, P, F, F], vec![Up, Down, Down, Unknown, Unknown, Down]),
    ] {
        assert_eq!(states_after(&outcomes), expected, "{outcomes:?}");
    }
}

#[test]
fn new_monitor_is_up_after_one_success_and_down_after_two_failures() {
    let mut counter = StreakCounter::new(1, THRESHOLDS, None, None);
    counter.record(&check_report(5, Outcome::Fail), ts(50_000));
    let row = counter.clone().into_row().unwrap();
    assert_eq!((row.state, row.failures), (RegionState::Unknown, 1));
    counter.record(&check_report(6, Outcome::Fail), ts(60_000));
    let row = counter.into_row().unwrap();
    assert_eq!((row.state, row.since), (RegionState::Down, Some(ts(50_000))));

    let mut counter = StreakCounter::new(1, THRESHOLDS, None, None);
    counter.record(&check_report(5, Outcome::Ok), ts(50_000));
    assert_eq!(counter.clone().into_row(), None);
    counter.record(&check_report(6, Outcome::Fail), ts(60_000));
    assert_eq!(counter.into_row().unwrap().state, RegionState::Up);
}

#[test]
fn late_and_out_of_order_reports_are_ignored() {
    let latest_check = LatestCheck { slot: 10, started_at: ts(100_000) };
    let mut counter = StreakCounter::new(1, THRESHOLDS, None, Some(latest_check));
    assert_eq!(
        counter.record(&check_report(10, Outcome::Fail), ts(100_000)),
        ReportDisposition::HistoryOnly
    );
    assert_eq!(
        counter.record(&check_report(9, Outcome::Fail), ts(100_000)),
        ReportDisposition::HistoryOnly
    );
    assert_eq!(
        counter.record(&check_report(11, Outcome::Fail), ts(710_001)),
        ReportDisposition::HistoryOnly
    );
    assert_eq!(counter.clone().into_row(), None);
    assert_eq!(
        counter.record(&check_report(11, Outcome::Fail), ts(710_000)),
        ReportDisposition::Counted
    );
}

#[test]
fn confirmation_checks_count_once_and_do_not_replace_scheduled_checks() {
    let confirmation = |id: u128, index, started_at, outcome| {
        let SlotReport::Check(base) = check_report(10, outcome) else { unreachable!() };
        let confirmation = Some(ConfirmationCheckId { id: ConfirmationId::from_u128(id), index });
        SlotReport::Check(CheckReport { confirmation, started_at, ..base })
    };
    let latest_check = LatestCheck { slot: 10, started_at: ts(100_000) };
    let mut counter = StreakCounter::new(1, THRESHOLDS, None, Some(latest_check));
    let step = |counter: &mut StreakCounter, step: SlotReport| counter.record(&step, ts(115_000));
    let fail = Outcome::Fail;

    assert_eq!(
        step(&mut counter, confirmation(1, 1, ts(99_999), fail)),
        ReportDisposition::HistoryOnly,
        "asked before it"
    );
    assert_eq!(
        step(&mut counter, confirmation(1, 1, ts(102_000), fail)),
        ReportDisposition::Counted
    );
    assert_eq!(
        step(&mut counter, confirmation(1, 1, ts(103_000), fail)),
        ReportDisposition::HistoryOnly,
        "a second copy"
    );
    assert_eq!(counter.clone().into_row().unwrap().state, RegionState::Up);
    assert_eq!(
        step(&mut counter, confirmation(1, 2, ts(103_000), fail)),
        ReportDisposition::Counted
    );
    let row = counter.clone().into_row().unwrap();
    assert_eq!((row.state, row.since), (RegionState::Down, Some(ts(102_000))));
    assert_eq!((row.latest_slot, row.latest_check_at), (10, Some(ts(103_000))));

    assert_eq!(
        step(&mut counter, confirmation(2, 1, ts(104_000), Outcome::Ok)),
        ReportDisposition::Counted
    );
    // The earlier confirmation checks must not cause the next scheduled check to be ignored.
    assert_eq!(step(&mut counter, check_report(11, Outcome::Ok)), ReportDisposition::Counted);
    assert_eq!(counter.into_row().unwrap().state, RegionState::Up);

    let mut healthy_counter = StreakCounter::new(1, THRESHOLDS, None, Some(latest_check));
    assert_eq!(
        step(&mut healthy_counter, confirmation(1, 1, ts(102_000), Outcome::Ok)),
        ReportDisposition::Counted
    );
    assert_eq!(healthy_counter.into_row(), None, "steady success writes no row");
}

#[test]
fn batched_reports_are_counted_in_start_order() {
    let SlotReport::Check(scheduled_check) = check_report(11, Outcome::Ok) else { unreachable!() };
    let scheduled_check = CheckReport { started_at: ts(110_400), ..scheduled_check };
    let confirmation = Some(ConfirmationCheckId { id: ConfirmationId::from_u128(1), index: 2 });
    let confirmation_check =
        CheckReport { confirmation, started_at: ts(110_300), ..scheduled_check.clone() };
    // Both checks fall in the same schedule interval, but the confirmation check started first.
    let mut reports = [SlotReport::Check(scheduled_check), SlotReport::Check(confirmation_check)];
    reports.sort_by_key(SlotReport::sort_key);

    let latest_check = LatestCheck { slot: 10, started_at: ts(100_000) };
    let mut counter = StreakCounter::new(1, THRESHOLDS, None, Some(latest_check));
    let results: Vec<_> =
        reports.iter().map(|report| counter.record(report, ts(111_000))).collect();
    assert_eq!(results, [ReportDisposition::Counted; 2]);
}

#[test]
fn long_gap_or_monitor_edit_resets_consecutive_failure_count() {
    let row = StateRow {
        revision: 1,
        state: RegionState::Up,
        since: None,
        failures: 1,
        successes: 0,
        streak_started_at: Some(ts(100_000)),
        latest_slot: 10,
        latest_check_at: None,
        streak_broken_at: None,
        confirmation: None,
        observed_at: Some(ts(100_000)),
        reason: Some("connect_refused".into()),
        message: None,
        failure: None,
    };

    let mut short_gap = StreakCounter::new(1, THRESHOLDS, Some(row.clone()), None);
    short_gap.record(&check_report(19, Outcome::Fail), ts(190_000));
    assert_eq!(short_gap.into_row().unwrap().state, RegionState::Down);

    let mut long_gap = StreakCounter::new(1, THRESHOLDS, Some(row.clone()), None);
    long_gap.record(&check_report(20, Outcome::Fail), ts(200_000));
    let after_gap = long_gap.into_row().unwrap();
    assert_eq!((after_gap.state, after_gap.failures), (RegionState::Unknown, 1));

    let mut new_revision = StreakCounter::new(2, THRESHOLDS, Some(row), None);
    new_revision.record(&check_report(11, Outcome::Fail), ts(110_000));
    assert_eq!(new_revision.into_row().unwrap().failures, 1);
}

#[test]
fn recovery_time_is_stored_until_next_successful_check() {
    let latest_check = LatestCheck { slot: 1, started_at: ts(10_000) };
    let mut counter = StreakCounter::new(1, THRESHOLDS, None, Some(latest_check));
    for (slot, outcome) in (2..).zip([Outcome::Fail, Outcome::Fail, Outcome::Ok, Outcome::Ok]) {
        counter.record(&check_report(slot, outcome), ts(slot * INTERVAL_MS));
    }
    let row = counter.clone().into_row().unwrap();
    assert_eq!((row.state, row.since, row.reason), (RegionState::Up, Some(ts(40_000)), None));
    counter.record(&check_report(6, Outcome::Ok), ts(60_000));
    assert_eq!(counter.into_row(), None);
}

fn assigned_region(complete_through: Option<i64>, row: Option<StateRow>) -> MonitorRegion {
    MonitorRegion {
        region: "eu".into(),
        region_id: None,
        assignment: Some(RegionAssignment {
            revision: 1,
            first_slot: 10,
            slots: Slots { anchor_ms: ts(0), interval_ms: ms(INTERVAL_MS), first_due_ms: None },
            predecessor_complete_through: None,
            complete_through: complete_through.map(ts),
            distrusted: false,
        }),
        row,
        mismatch: None,
        vote_exclusion: None,
        failure_rate: None,
    }
}

fn state_and_reason(region: &MonitorRegion, now: i64) -> (RegionState, Option<String>) {
    let view = view(region, THRESHOLDS.stale_after, ts(now));
    (view.state, view.reason)
}

#[test]
fn region_without_fresh_results_is_unknown() {
    let unknown = |reason: &str| (RegionState::Unknown, Some(reason.to_owned()));
    let unassigned_region = MonitorRegion { assignment: None, ..assigned_region(None, None) };
    assert_eq!(state_and_reason(&unassigned_region, 0), unknown("unassigned"));
    assert_eq!(state_and_reason(&assigned_region(None, None), 100_000), unknown("pending"));
    assert_eq!(state_and_reason(&assigned_region(Some(99_999), None), 100_000), unknown("pending"));
    assert_eq!(
        state_and_reason(&assigned_region(Some(100_000), None), 190_000),
        (RegionState::Up, None)
    );
    assert_eq!(state_and_reason(&assigned_region(Some(100_000), None), 190_001), unknown("silent"));

    // After a reassignment, the previous agent's results apply until the new agent's first check is
    // due.
    let mut reassigned_region = assigned_region(Some(99_999), None);
    reassigned_region.assignment.as_mut().unwrap().predecessor_complete_through = Some(ts(95_000));
    assert_eq!(state_and_reason(&reassigned_region, 100_000), (RegionState::Up, None));
    assert_eq!(state_and_reason(&reassigned_region, 185_001), unknown("silent"));
}

#[test]
fn future_results_are_ignored_after_clock_set_back() {
    let state_at = |now| state_and_reason(&assigned_region(Some(400_000), None), now);
    assert_eq!(state_at(310_000), (RegionState::Up, None));
    assert_eq!(state_at(309_999), (RegionState::Unknown, Some("silent".to_owned())));
}

#[test]
fn region_becomes_unknown_after_missing_checks_for_too_long() {
    let latest_check = LatestCheck { slot: 10, started_at: ts(100_000) };
    let mut counter = StreakCounter::new(1, THRESHOLDS, None, Some(latest_check));
    counter.record(
        &SlotReport::Missed { last_slot: 25, reason: "missed_overload".into() },
        ts(250_000),
    );
    let row = counter.clone().into_row();
    let state_at = |now| state_and_reason(&assigned_region(Some(now), row.clone()), now);
    assert_eq!(state_at(190_000), (RegionState::Up, None));
    assert_eq!(state_at(190_001), (RegionState::Unknown, Some("missed".into())));

    counter.record(&check_report(26, Outcome::Ok), ts(260_000));
    let row = counter.into_row();
    assert_eq!(state_and_reason(&assigned_region(Some(260_000), row), 260_000).0, RegionState::Up);
}

#[test]
fn wildcard_expands_to_all_regions_and_explicit_list_is_kept() {
    let existing_regions = ["b", "a"];
    let explicit = voting_region_names(["z", "a"].into_iter(), existing_regions.into_iter());
    assert_eq!(explicit.into_iter().collect::<Vec<_>>(), ["a", "z"]);
    let wildcard = voting_region_names(["*"].into_iter(), existing_regions.into_iter());
    assert_eq!(wildcard.into_iter().collect::<Vec<_>>(), ["a", "b"]);
}

fn region_view(state: RegionState, since: Option<i64>) -> RegionView {
    let reason = (state == RegionState::Down).then(|| "status".to_owned());
    RegionView {
        region: "r".into(),
        region_id: None,
        state,
        since: since.map(ts),
        reason,
        message: None,
        failure: None,
    }
}

#[test]
fn region_states_determine_monitor_state_and_outage_extent() {
    use RegionState::{Degraded as G, Down as D, Unknown as U, Up as O};
    for (states, verdict, scope) in [
        (vec![O, O, O], Verdict::Up, None),
        (vec![D, O, O], Verdict::Up, Some(Scope::Local)),
        (vec![D, D, O], Verdict::Down, Some(Scope::Regional)),
        (vec![D, D, D], Verdict::Down, Some(Scope::Global)),
        (vec![D, D, U], Verdict::Down, Some(Scope::Global)),
        (vec![D, U, O], Verdict::Unknown, Some(Scope::Local)),
        (vec![U, U, O], Verdict::Unknown, None),
        (vec![U, O, O], Verdict::Up, None),
        (vec![G, D, O], Verdict::Degraded, Some(Scope::Regional)),
        (vec![G, O, O], Verdict::Up, Some(Scope::Local)),
        (vec![D], Verdict::Down, Some(Scope::Global)),
        (vec![D, O], Verdict::Up, Some(Scope::Local)),
        (vec![], Verdict::Unknown, None),
    ] {
        let regions = states.iter().map(|state| region_view(*state, None)).collect();
        let evaluation = evaluate(regions, Quorum::Majority);
        assert_eq!((evaluation.verdict, evaluation.scope), (verdict, scope), "{states:?}");
    }

    let all_down = [region_view(D, Some(30)), region_view(D, Some(10)), region_view(D, Some(20))];
    assert_eq!(evaluate(all_down.to_vec(), Quorum::Majority).since, Some(ts(20)));

    let missing_data = [U, U, O, D].map(|state| region_view(state, (state != O).then_some(10)));
    let mut missing_data = missing_data.to_vec();
    (missing_data[0].since, missing_data[1].since) = (Some(ts(30)), Some(ts(20)));
    assert_eq!(
        evaluate(missing_data, Quorum::Majority).since,
        Some(ts(30)),
        "two silent and one down of 3"
    );

    let recovered_regions =
        [region_view(D, Some(5)), region_view(O, Some(70)), region_view(O, None)];
    assert_eq!(evaluate(recovered_regions.to_vec(), Quorum::Majority).since, Some(ts(70)));
}

#[test]
fn each_quorum_type_requires_expected_number_of_failing_regions() {
    use RegionState::{Down as D, Unknown as U, Up as O};
    for (quorum, required_count) in [
        (Quorum::Any, 1),
        (Quorum::Majority, 3),
        (Quorum::All, 4),
        (Quorum::Count(2), 2),
        (Quorum::Count(0), 1),
    ] {
        for down_count in 0..=4u32 {
            let state = |index: u32| region_view(if index < down_count { D } else { O }, None);
            let evaluation = evaluate((0..4).map(state).collect(), quorum);
            let verdict = if down_count >= required_count { Verdict::Down } else { Verdict::Up };
            assert_eq!(
                (evaluation.quorum, evaluation.verdict),
                (required_count, verdict),
                "{quorum:?}, {down_count} down"
            );

            // A region without data doesn't count as down. However, if a failure there would be
            // enough to mark the monitor as down, the verdict is unknown.
            let mut missing_data: Vec<RegionView> = (0..4).map(state).collect();
            missing_data[3].state = U;
            let known_down_count = down_count.min(3);
            let evaluation = evaluate(missing_data, quorum);
            let verdict = match (
                known_down_count >= required_count,
                known_down_count + 1 >= required_count,
            ) {
                (true, _) => Verdict::Down,
                (false, true) => Verdict::Unknown,
                (false, false) => Verdict::Up,
            };
            assert_eq!(
                (evaluation.down, evaluation.verdict),
                (known_down_count, verdict),
                "{quorum:?}, {down_count} down"
            );
        }
    }
}

#[test]
fn quorum_larger_than_region_count_is_not_lowered() {
    let regions = (0..4).map(|_| region_view(RegionState::Down, None));
    let evaluation = evaluate(regions.collect(), Quorum::Count(9));
    assert_eq!((evaluation.quorum, evaluation.verdict), (9, Verdict::Unknown));
}

#[test]
fn check_blocked_by_policy_is_not_shown_as_outage_reason() {
    use Outcome::{Fail, Policy};
    let latest_check = LatestCheck { slot: 99, started_at: ts(99 * INTERVAL_MS) };
    let mut counter = StreakCounter::new(1, THRESHOLDS, None, Some(latest_check));
    for (slot, outcome) in (100..).zip([Fail, Fail, Policy]) {
        counter.record(&check_report(slot, outcome), ts(slot * INTERVAL_MS));
    }

    let now = 102 * INTERVAL_MS;
    let mut region = assigned_region(Some(now), counter.into_row());
    region.assignment.as_mut().unwrap().first_slot = 90;
    let actual = view(&region, THRESHOLDS.stale_after, ts(now));
    assert_eq!((actual.state, actual.reason, actual.message), (RegionState::Down, None, None));
}

fn any_state() -> impl Strategy<Value = RegionState> {
    prop_oneof![
        Just(RegionState::Up),
        Just(RegionState::Degraded),
        Just(RegionState::Down),
        Just(RegionState::Unknown)
    ]
}

fn any_quorum() -> impl Strategy<Value = Quorum> {
    prop_oneof![
        Just(Quorum::Any),
        Just(Quorum::Majority),
        Just(Quorum::All),
        (1u32..9).prop_map(Quorum::Count)
    ]
}

fn any_outcome() -> impl Strategy<Value = Outcome> {
    prop_oneof![
        3 => Just(Outcome::Ok),
        3 => Just(Outcome::Fail),
        1 => Just(Outcome::Degraded),
        1 => Just(Outcome::Policy),
    ]
}

proptest! {
    #[test]
    fn losing_region_data_never_lowers_quorum(
        states in proptest::collection::vec(any_state(), 1..9), quorum in any_quorum(), silenced in 0usize..9,
    ) {
        let regions: Vec<_> = states.iter().map(|state| region_view(*state, None)).collect();
        let before = evaluate(regions.clone(), quorum);
        let mut with_unknown = regions;
        let index = silenced % with_unknown.len();
        with_unknown[index] = region_view(RegionState::Unknown, None);
        let after = evaluate(with_unknown, quorum);
        prop_assert_eq!(before.quorum, after.quorum);
        for verdict in [Verdict::Down, Verdict::Up] {
            prop_assert!(after.verdict != verdict || before.verdict == verdict
                || (verdict == Verdict::Up && before.verdict == Verdict::Degraded));
        }
    }

    #[test]
    fn region_state_changes_only_at_consecutive_result_threshold(
        outcomes in proptest::collection::vec(any_outcome(), 1..60), fail_after in 1u32..5, recover_after in 1u32..5,
    ) {
        let policy = Thresholds { fail_after, recover_after, stale_after: ms(90_000) };
        let mut counter = StreakCounter::new(1, policy, None, None);
        let mut previous = RegionState::Unknown;
        for (slot, outcome) in (1i64..).zip(&outcomes) {
            counter.record(&check_report(slot, *outcome), ts(slot * INTERVAL_MS));
            let row = counter.clone().into_row();
            let state = row.as_ref().map_or(RegionState::Up, |row| row.state);
            if let Some(row) = &row { prop_assert!(row.failures == 0 || row.successes == 0); }
            let streak_len = |predicate: fn(&Outcome) -> bool| {
                let processed = &outcomes[..usize::try_from(slot).unwrap()];
                processed.iter().rev().take_while(|outcome| predicate(outcome)).count()
            };
            let consecutive_failures = streak_len(|outcome| *outcome == Outcome::Fail);
            if state == RegionState::Down && previous != state { prop_assert!(consecutive_failures >= fail_after as usize); }
            if consecutive_failures >= fail_after as usize { prop_assert_eq!(state, RegionState::Down); }
            if previous == RegionState::Down && state == RegionState::Up {
                let successes = streak_len(|outcome| matches!(outcome, Outcome::Ok | Outcome::Degraded));
                prop_assert!(successes >= recover_after as usize);
            }
            previous = state;
        }
    }

    #[test]
    fn duplicate_reports_do_not_change_state(
        outcomes in proptest::collection::vec(any_outcome(), 1..30), duplicates in proptest::collection::vec(0usize..30, 0..30),
    ) {
        let reports: Vec<_> = (1i64..).zip(&outcomes).map(|(slot, outcome)| check_report(slot, *outcome)).collect();
        let mut counter = StreakCounter::new(1, THRESHOLDS, None, None);
        for report in &reports { counter.record(report, ts(300_000)); }
        let row = counter.clone().into_row();
        for index in duplicates {
            prop_assert_eq!(counter.record(&reports[index % reports.len()], ts(300_000)), ReportDisposition::HistoryOnly);
        }
        prop_assert_eq!(counter.into_row(), row);
    }
}
