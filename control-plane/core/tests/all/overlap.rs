//! Tests how consecutive failures are counted when the results of concurrent checks arrive in any
//! order.

use crate::units::{ms, ts};
use hyperverge_control_core::correlation::{
    CheckReport, ConfirmationCheckId, LatestCheck, RegionState, ReportDisposition, SlotReport,
    StateRow, StreakCounter, Thresholds,
};
use hyperverge_control_core::ids::ConfirmationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Outcome;
use proptest::prelude::*;

const THRESHOLDS: Thresholds =
    Thresholds { fail_after: 2, recover_after: 2, stale_after: TimeDelta::from_secs(90) };
const NOW: Timestamp = Timestamp::from_millis(130_000);

/// Returns a counter whose latest result is a success for scheduled check number 9. Checks are 10 s
/// apart.
fn healthy_counter() -> StreakCounter {
    StreakCounter::new(1, THRESHOLDS, None, Some(LatestCheck { slot: 9, started_at: ts(90_000) }))
}

fn check_report(confirmation: Option<u32>, started_at: Timestamp, outcome: Outcome) -> SlotReport {
    let reason = match outcome {
        Outcome::Ok => None,
        Outcome::Policy => Some("policy_address"),
        _ => Some("timeout_connect"),
    };
    SlotReport::Check(CheckReport {
        slot: started_at.as_millis() / 10_000,
        confirmation: confirmation
            .map(|index| ConfirmationCheckId { id: ConfirmationId::from_u128(1), index }),
        started_at,
        outcome,
        reason: reason.map(str::to_owned),
        message: None,
        failure: None,
    })
}

/// Returns the region's state after `reports` arrive in the given order.
fn state_after(reports: &[SlotReport]) -> Option<StateRow> {
    let mut counter = healthy_counter();
    for report in reports {
        counter.record(report, NOW);
    }
    counter.into_row()
}

#[test]
fn concurrent_failures_count_in_any_order() {
    let scheduled_check = check_report(None, ts(100_000), Outcome::Fail);
    let first_confirmation = check_report(Some(1), ts(103_000), Outcome::Fail);
    let second_confirmation = check_report(Some(2), ts(104_000), Outcome::Fail);
    for reports in [
        [&scheduled_check, &first_confirmation, &second_confirmation],
        [&first_confirmation, &scheduled_check, &second_confirmation],
        [&second_confirmation, &first_confirmation, &scheduled_check],
        [&second_confirmation, &scheduled_check, &first_confirmation],
    ] {
        let row = state_after(&reports.map(Clone::clone)).unwrap();
        assert_eq!((row.failures, row.state), (3, RegionState::Down));
        assert_eq!((row.streak_started_at, row.since), (Some(ts(100_000)), Some(ts(100_000))));
        assert_eq!((row.latest_slot, row.latest_check_at), (10, Some(ts(104_000))));

        let mut counter = healthy_counter();
        for report in reports {
            assert_eq!(counter.record(report, NOW), ReportDisposition::Counted);
        }
        for report in reports {
            assert_eq!(
                counter.record(report, NOW),
                ReportDisposition::HistoryOnly,
                "a second copy"
            );
        }
    }
}

#[test]
fn late_failure_is_ignored_if_newer_check_succeeded() {
    // A scheduled check times out after a later confirmation check has already succeeded.
    let timed_out_check = check_report(None, ts(100_000), Outcome::Fail);
    assert_eq!(state_after(&[check_report(Some(1), ts(103_000), Outcome::Ok)]), None);
    let latest_check = LatestCheck { slot: 9, started_at: ts(103_000) };
    let mut counter = StreakCounter::new(1, THRESHOLDS, None, Some(latest_check));
    assert_eq!(counter.record(&timed_out_check, NOW), ReportDisposition::HistoryOnly);
    assert_eq!(counter.into_row(), None);

    // The older failure is also ignored when the success is the first of two needed for recovery.
    let failures = [
        check_report(None, ts(100_000), Outcome::Fail),
        check_report(Some(1), ts(101_000), Outcome::Fail),
    ];
    let recovery = [
        check_report(None, ts(110_000), Outcome::Ok),
        check_report(Some(2), ts(109_000), Outcome::Fail),
    ];
    let row = state_after(&[failures, recovery].concat()).unwrap();
    assert_eq!((row.state, row.failures, row.successes), (RegionState::Down, 0, 1));
}

#[test]
fn late_success_does_not_cancel_newer_failures() {
    let failures = [
        check_report(Some(1), ts(103_000), Outcome::Fail),
        check_report(Some(2), ts(104_000), Outcome::Fail),
    ];
    let late_success = check_report(None, ts(100_000), Outcome::Ok);
    let row = state_after(&[&failures[..], std::slice::from_ref(&late_success)].concat()).unwrap();
    assert_eq!((row.failures, row.state), (2, RegionState::Down));

    // A late result resets the count of consecutive failures if its check started between two of
    // them.
    for outcome in [Outcome::Ok, Outcome::Policy] {
        let late_result = check_report(None, ts(101_000), outcome);
        let reports = [
            check_report(Some(1), ts(100_500), Outcome::Fail),
            check_report(Some(2), ts(104_000), Outcome::Fail),
            late_result,
        ];
        let row = state_after(&reports).unwrap();
        assert_eq!((row.failures, row.streak_started_at), (1, Some(ts(104_000))), "{outcome:?}");
        let older_failure = check_report(Some(3), ts(100_800), Outcome::Fail);
        let mut counter = StreakCounter::new(1, THRESHOLDS, Some(row), None);
        assert_eq!(counter.record(&older_failure, NOW), ReportDisposition::HistoryOnly);
    }
}

#[test]
fn checks_update_region_state_after_clock_is_set_back() {
    let day = 86_400_000;
    let mut counter = StreakCounter::new(
        1,
        THRESHOLDS,
        None,
        Some(LatestCheck { slot: 9_000, started_at: NOW + ms(day) }),
    );
    assert_eq!(
        counter.record(&check_report(None, ts(110_000), Outcome::Fail), NOW),
        ReportDisposition::Counted
    );
    assert_eq!(
        counter.record(&check_report(None, ts(120_000), Outcome::Fail), NOW),
        ReportDisposition::Counted
    );
    assert_eq!(counter.into_row().unwrap().state, RegionState::Down);

    let future_row = state_after(&[check_report(None, ts(100_000), Outcome::Fail)]).unwrap();
    let future_row = StateRow {
        latest_slot: 9_000,
        latest_check_at: Some(NOW + ms(day)),
        failures: 9,
        ..future_row
    };
    let mut counter = StreakCounter::new(1, THRESHOLDS, Some(future_row), None);
    assert_eq!(
        counter.record(&check_report(None, ts(110_000), Outcome::Fail), NOW),
        ReportDisposition::Counted
    );
    let row = counter.clone().into_row().unwrap();
    assert_eq!((row.state, row.failures, row.latest_slot), (RegionState::Unknown, 1, 11));
    assert_eq!(
        counter.record(&check_report(None, ts(120_000), Outcome::Ok), NOW),
        ReportDisposition::Counted
    );
    assert_eq!(counter.into_row().unwrap().state, RegionState::Up);
}

/// Generates checks in start order as `(outcome, is confirmation, delay)`, where the delay is the
/// number of later checks that arrive first.
fn arb_checks() -> impl Strategy<Value = Vec<(Outcome, bool, usize)>> {
    let outcome =
        prop_oneof![4 => Just(Outcome::Fail), 2 => Just(Outcome::Ok), 1 => Just(Outcome::Policy)];
    prop::collection::vec((outcome, any::<bool>(), 0usize..5), 1..20)
}

proptest! {
    /// Compares the stored failure count with the actual run of failures, found by sorting the
    /// received results by start time. The stored count is never higher. It can only be lower if a
    /// result other than a failure arrived late.
    #[test]
    fn consecutive_failures_are_counted_by_start_time(checks in arb_checks()) {
        let mut index = 0;
        let mut arrivals: Vec<(usize, usize, SlotReport)> = Vec::new();
        for (position, (outcome, is_confirmation, delay)) in checks.iter().enumerate() {
            let started_at = 91_000 + position as i64 * 1_500;
            index += u32::from(*is_confirmation);
            let mut report = check_report(is_confirmation.then_some(index), ts( started_at), *outcome);
            // Put each check in its own schedule interval. Scheduled checks arrive in order,
            // because only confirmation checks are delayed.
            if let SlotReport::Check(check) = &mut report {
                check.slot = 10 + position as i64;
            }
            let delay = if *is_confirmation { *delay } else { 0 };
            arrivals.push((position + delay, position, report));
        }
        arrivals.sort_by_key(|(arrival_order, position, _)| (*arrival_order, *position));

        let mut counter = healthy_counter();
        let mut received: Vec<(i64, Outcome)> = vec![(90_000, Outcome::Ok)];
        let mut expect_exact = true;
        for (_, _, report) in &arrivals {
            let SlotReport::Check(check) = report else { continue };
            let latest_start = received.iter().map(|(at, _)| *at).max().unwrap();
            expect_exact &= check.outcome == Outcome::Fail || check.started_at > ts(latest_start);
            let previous_state = counter.row().map(|row| row.state);
            let disposition = counter.record(report, NOW);
            received.push((check.started_at.as_millis(), check.outcome));
            received.sort_by_key(|(at, _)| *at);
            let failing =
                received.iter().rev().take_while(|(_, outcome)| *outcome == Outcome::Fail).count();
            let row = counter.row();
            let counted = row
                .filter(|row| row.reason.as_deref() != Some("policy_address"))
                .map_or(0, |row| row.failures);
            prop_assert!(counted as usize <= failing, "{counted} {received:?}");
            prop_assert!(!expect_exact || counted as usize == failing, "{counted} {received:?}");
            if row.map(|row| row.state) == Some(RegionState::Down) && previous_state != Some(RegionState::Down) {
                prop_assert!(failing >= 2);
            }
            let row = row.cloned();
            if disposition == ReportDisposition::Counted && row.is_some() {
                prop_assert_eq!(counter.record(report, NOW), ReportDisposition::HistoryOnly, "a second copy");
                prop_assert_eq!(counter.row(), row.as_ref());
            }
        }
    }
}
