//! Tests streak counting when concurrent checks arrive in any order.

use crate::units::{ms, ts};
use hyperverge_control_core::correlation::{
    CheckReport, ConfirmationMark, Newest, RegionState, SlotReport, StateRow, StreakCounter, Taken,
    Thresholds,
};
use hyperverge_control_core::ids::ConfirmationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Outcome;
use proptest::prelude::*;

const POLICY: Thresholds =
    Thresholds { fail_after: 2, recover_after: 2, stale_after_ms: TimeDelta::from_secs(90) };
const NOW: Timestamp = Timestamp::from_millis(130_000);

/// Returns a counter whose latest check was a success in slot 9. Slots are 10 s apart.
fn track() -> StreakCounter {
    StreakCounter::new(1, POLICY, None, Some(Newest { slot: 9, started_at: ts(90_000) }))
}

fn check(confirmation: Option<u32>, started_at: Timestamp, outcome: Outcome) -> SlotReport {
    let reason = match outcome {
        Outcome::Ok => None,
        Outcome::Policy => Some("policy_address"),
        _ => Some("timeout_connect"),
    };
    SlotReport::Check(CheckReport {
        slot: started_at.as_millis() / 10_000,
        confirmation: confirmation
            .map(|index| ConfirmationMark { id: ConfirmationId::from_u128(1), index }),
        started_at,
        outcome,
        reason: reason.map(str::to_owned),
        message: None,
        failure: None,
    })
}

/// Returns the region's state after `reports` arrive in the given order.
fn after(steps: &[SlotReport]) -> Option<StateRow> {
    let mut track = track();
    for step in steps {
        track.step(step, NOW);
    }
    track.into_row()
}

use Outcome::{Fail, Ok as Well};

#[test]
fn both_of_two_failures_count_in_either_order() {
    let own = check(None, ts(100_000), Fail);
    let (first, second) = (check(Some(1), ts(103_000), Fail), check(Some(2), ts(104_000), Fail));
    for steps in [
        [&own, &first, &second],
        [&first, &own, &second],
        [&second, &first, &own],
        [&second, &own, &first],
    ] {
        let row = after(&steps.map(Clone::clone)).unwrap();
        assert_eq!((row.failures, row.state), (3, RegionState::Down));
        assert_eq!((row.streak_began, row.since), (Some(ts(100_000)), Some(ts(100_000))));
        assert_eq!((row.newest_slot, row.newest_at), (10, Some(ts(104_000))));

        let mut again = track();
        for step in steps {
            assert_eq!(again.step(step, NOW), Taken::Counted);
        }
        for step in steps {
            assert_eq!(again.step(step, NOW), Taken::History, "a second copy");
        }
    }
}

#[test]
fn nothing_from_before_a_success_moves_a_streak() {
    // A scheduled check times out after a later confirmation check has already succeeded.
    let hung = check(None, ts(100_000), Fail);
    assert_eq!(after(&[check(Some(1), ts(103_000), Well)]), None);
    let stored = Newest { slot: 9, started_at: ts(103_000) };
    let mut track = StreakCounter::new(1, POLICY, None, Some(stored));
    assert_eq!(track.step(&hung, NOW), Taken::History);
    assert_eq!(track.into_row(), None);

    // The older failure is also ignored when the success is the first of two needed for recovery.
    let down = [check(None, ts(100_000), Fail), check(Some(1), ts(101_000), Fail)];
    let back = [check(None, ts(110_000), Well), check(Some(2), ts(109_000), Fail)];
    let row = after(&[down, back].concat()).unwrap();
    assert_eq!((row.state, row.failures, row.successes), (RegionState::Down, 0, 1));
}

#[test]
fn a_success_does_not_move_what_started_after_it() {
    let failures = [check(Some(1), ts(103_000), Fail), check(Some(2), ts(104_000), Fail)];
    let slow = check(None, ts(100_000), Well);
    let row = after(&[&failures[..], std::slice::from_ref(&slow)].concat()).unwrap();
    assert_eq!((row.failures, row.state), (2, RegionState::Down));

    // A late result does break the streak if it started between two failures.
    for breaks in [Well, Outcome::Policy] {
        let slow = check(None, ts(101_000), breaks);
        let steps = [check(Some(1), ts(100_500), Fail), check(Some(2), ts(104_000), Fail), slow];
        let row = after(&steps).unwrap();
        assert_eq!((row.failures, row.streak_began), (1, Some(ts(104_000))), "{breaks:?}");
        let older = check(Some(3), ts(100_800), Fail);
        let mut track = StreakCounter::new(1, POLICY, Some(row), None);
        assert_eq!(track.step(&older, NOW), Taken::History);
    }
}

#[test]
fn what_a_clock_saw_that_was_set_back_keeps_nobody_from_seeing() {
    let day = 86_400_000;
    let mut track = StreakCounter::new(
        1,
        POLICY,
        None,
        Some(Newest { slot: 9_000, started_at: NOW + ms(day) }),
    );
    assert_eq!(track.step(&check(None, ts(110_000), Fail), NOW), Taken::Counted);
    assert_eq!(track.step(&check(None, ts(120_000), Fail), NOW), Taken::Counted);
    assert_eq!(track.into_row().unwrap().state, RegionState::Down);

    let ahead = after(&[check(None, ts(100_000), Fail)]).unwrap();
    let ahead =
        StateRow { newest_slot: 9_000, newest_at: Some(NOW + ms(day)), failures: 9, ..ahead };
    let mut track = StreakCounter::new(1, POLICY, Some(ahead), None);
    assert_eq!(track.step(&check(None, ts(110_000), Fail), NOW), Taken::Counted);
    let row = track.clone().into_row().unwrap();
    assert_eq!((row.state, row.failures, row.newest_slot), (RegionState::Unknown, 1, 11));
    assert_eq!(track.step(&check(None, ts(120_000), Well), NOW), Taken::Counted);
    assert_eq!(track.into_row().unwrap().state, RegionState::Up);
}

/// Generates checks in start order as `(outcome, is confirmation, delay)`, where the delay is the
/// number of later checks that arrive first.
fn checks() -> impl Strategy<Value = Vec<(Outcome, bool, usize)>> {
    let outcome = prop_oneof![4 => Just(Fail), 2 => Just(Well), 1 => Just(Outcome::Policy)];
    prop::collection::vec((outcome, any::<bool>(), 0usize..5), 1..20)
}

proptest! {
    /// The counted streak never exceeds the number of consecutive failures received, ordered by
    /// start time. The two are equal unless a result other than a failure arrived late.
    #[test]
    fn failures_in_a_row_are_counted_by_their_start(checks in checks()) {
        let mut index = 0;
        let mut coming: Vec<(usize, usize, SlotReport)> = Vec::new();
        for (at, (outcome, of_confirmation, late)) in checks.iter().enumerate() {
            let started_at = 91_000 + at as i64 * 1_500;
            index += u32::from(*of_confirmation);
            let mut step = check(of_confirmation.then_some(index), ts( started_at), *outcome);
            // Give each check its own slot. Only confirmation checks are delayed, so scheduled
            // checks arrive in order.
            if let SlotReport::Check(sight) = &mut step {
                sight.slot = 10 + at as i64;
            }
            let late = if *of_confirmation { *late } else { 0 };
            coming.push((at + late, at, step));
        }
        coming.sort_by_key(|(comes, at, _)| (*comes, *at));

        let mut track = track();
        let mut known: Vec<(i64, Outcome)> = vec![(90_000, Well)];
        let mut exact = true;
        for (_, _, step) in &coming {
            let SlotReport::Check(sight) = step else { continue };
            let newest = known.iter().map(|(at, _)| *at).max().unwrap();
            exact &= sight.outcome == Fail || sight.started_at > ts(newest);
            let before = track.row().map(|row| row.state);
            let taken = track.step(step, NOW);
            known.push((sight.started_at.as_millis(), sight.outcome));
            known.sort_by_key(|(at, _)| *at);
            let failing = known.iter().rev().take_while(|(_, outcome)| *outcome == Fail).count();
            let row = track.row();
            let counted = row
                .filter(|row| row.reason.as_deref() != Some("policy_address"))
                .map_or(0, |row| row.failures);
            prop_assert!(counted as usize <= failing, "{counted} {known:?}");
            prop_assert!(!exact || counted as usize == failing, "{counted} {known:?}");
            if row.map(|row| row.state) == Some(RegionState::Down) && before != Some(RegionState::Down) {
                prop_assert!(failing >= 2);
            }
            let row = row.cloned();
            if taken == Taken::Counted && row.is_some() {
                prop_assert_eq!(track.step(step, NOW), Taken::History, "a second copy");
                prop_assert_eq!(track.row(), row.as_ref());
            }
        }
    }
}
