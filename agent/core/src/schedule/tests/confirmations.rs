//! Tests for the extra checks that confirm a failure, and a model of their invariants for the
//! property tests.

use super::*;
use crate::limits::{MAX_ACTIVE_CONFIRMATIONS, MAX_CONFIRMATION_SKEW_MS};

const SECOND: i64 = 1_000;

fn test_round(id: u128, monitor: u128, max_failures: u32) -> ConfirmationRound {
    ConfirmationRound {
        id: Uuid::from_u128(id),
        monitor: Uuid::from_u128(monitor),
        revision: 1,
        max_failures,
        requested_at_ms: 0,
        expires_ms: 60 * SECOND,
    }
}

/// Creates a schedule with one 60 s monitor whose first check failed at `now`.
fn failing_schedule(now: i64) -> Schedule<()> {
    let mut schedule = Schedule::new(limits(8), ResumeState::default());
    schedule.set_assignments(vec![test_assignment(1, 1, 60 * SECOND)], 0, i64::MAX, at(0));
    let (started, _) = drain(&mut schedule);
    schedule.handle_finished(started[0].ticket, Outcome::Fail, at(now));
    schedule
}

/// Drives the schedule, finishing each check with the next outcome after `duration_ms`. Returns
/// `(start time, confirmation index, slot)` for each check.
fn run_with_outcomes(
    schedule: &mut Schedule<()>,
    outcomes: &[Outcome],
    mut now: i64,
    duration_ms: i64,
) -> Vec<(i64, Option<u32>, i64)> {
    let mut starts = Vec::new();
    for outcome in outcomes {
        let due = loop {
            schedule.handle_timeout(at(now));
            if let Some(due) = drain(schedule).0.pop() {
                break due;
            }
            match schedule.next_wakeup() {
                Some(next) if next < 60 * SECOND => now = now.max(next),
                _ => return starts,
            }
        };
        starts.push((now, due.confirmation.map(|check| check.index), due.slot));
        now += duration_ms;
        schedule.handle_finished(due.ticket, *outcome, at(now));
    }
    starts
}

#[test]
fn confirmations_run_one_second_apart_until_success() {
    let mut failing = failing_schedule(5);
    failing.handle_confirmation(test_round(1, 1, 3), at(100)).expect("taken");
    let starts = run_with_outcomes(&mut failing, &[Outcome::Fail; 9], 100, 20);
    assert_eq!(starts, [(100, Some(1), 0), (1_120, Some(2), 0), (2_140, Some(3), 0)]);
    for success in [Outcome::Ok, Outcome::Degraded] {
        let mut recovering = failing_schedule(5);
        recovering.handle_confirmation(test_round(1, 1, 3), at(100)).expect("taken");
        let starts =
            run_with_outcomes(&mut recovering, &[Outcome::Policy, success, Outcome::Fail], 100, 20);
        assert_eq!(starts.len(), 2, "{success:?}");
    }
}

#[test]
fn state_changes_and_confirmation_results_are_urgent() {
    let mut schedule = Schedule::new(limits(8), ResumeState::default());
    schedule.set_assignments(vec![test_assignment(1, 1, SECOND)], 0, i64::MAX, at(0));
    let mut now = 0;
    let mut run_check = |schedule: &mut Schedule<()>, outcome| {
        schedule.handle_timeout(at(now));
        let due = drain(schedule).0.remove(0);
        let is_urgent = schedule.is_urgent(due.ticket, outcome);
        schedule.handle_finished(due.ticket, outcome, at(now + 5));
        now += SECOND;
        is_urgent
    };
    use Outcome::{Degraded, Fail, Ok};

    let outcomes = [Ok, Degraded, Fail, Fail, Ok, Ok];
    let urgent_flags = outcomes.map(|outcome| run_check(&mut schedule, outcome));
    assert_eq!(urgent_flags, [false, false, true, false, true, false]);
    schedule.handle_confirmation(test_round(1, 1, 1), at(5_100)).expect("taken");
    let due = drain(&mut schedule).0.remove(0);
    assert!(schedule.is_urgent(due.ticket, Ok), "somebody waits for it");
}

#[test]
fn abandoned_check_does_not_change_last_outcome() {
    let mut schedule = Schedule::new(limits(8), ResumeState::default());
    schedule.set_assignments(vec![test_assignment(1, 1, SECOND)], 0, i64::MAX, at(0));
    let (finished, _) = drain(&mut schedule);
    schedule.handle_finished(finished[0].ticket, Outcome::Ok, at(5));
    schedule.handle_timeout(at(SECOND));
    let (abandoned, _) = drain(&mut schedule);
    schedule.handle_abandoned(abandoned[0].ticket, MissedReason::Overload, at(SECOND + 5));
    schedule.handle_timeout(at(2 * SECOND));
    let next = drain(&mut schedule).0.remove(0).ticket;
    assert!(schedule.is_urgent(next, Outcome::Fail) && !schedule.is_urgent(next, Outcome::Ok));
}

#[test]
fn duplicate_expired_and_invalid_orders_are_rejected() {
    let mut schedule = failing_schedule(5);
    schedule.handle_confirmation(test_round(1, 1, 1), at(100)).expect("taken");
    assert_eq!(run_with_outcomes(&mut schedule, &[Outcome::Fail; 3], 100, 20).len(), 1);

    let submit =
        |schedule: &mut Schedule<()>, order| schedule.handle_confirmation(order, at(2_000));
    assert_eq!(submit(&mut schedule, test_round(1, 1, 1)), Err(ConfirmationError::Known));
    let expired = ConfirmationRound { expires_ms: 2_000, ..test_round(2, 1, 1) };
    assert_eq!(submit(&mut schedule, expired), Err(ConfirmationError::Expired));
    let early = ConfirmationRound {
        requested_at_ms: 2_001 + MAX_CONFIRMATION_SKEW_MS,
        ..test_round(2, 1, 1)
    };
    assert_eq!(submit(&mut schedule, early), Err(ConfirmationError::TooFar));
    let endless = ConfirmationRound {
        expires_ms: 2_001 + 600 * SECOND + MAX_CONFIRMATION_SKEW_MS,
        ..test_round(2, 1, 1)
    };
    assert_eq!(submit(&mut schedule, endless), Err(ConfirmationError::TooFar));
    for failures in [0, 101, u32::MAX] {
        let order = test_round(2, 1, failures);
        assert_eq!(submit(&mut schedule, order), Err(ConfirmationError::Failures), "{failures}");
    }
    for other in [test_round(2, 9, 1), ConfirmationRound { revision: 2, ..test_round(2, 1, 1) }] {
        assert_eq!(submit(&mut schedule, other), Err(ConfirmationError::NotHeld));
    }
    schedule.stop();
    assert_eq!(submit(&mut schedule, test_round(2, 1, 1)), Err(ConfirmationError::NotHeld));
}

#[test]
fn confirmation_does_not_start_before_requested_time() {
    let mut schedule = failing_schedule(5);
    let future_round = ConfirmationRound { requested_at_ms: 700, ..test_round(1, 1, 2) };
    schedule.handle_confirmation(future_round, at(100)).expect("our clock may be behind");
    assert_eq!(schedule.next_wakeup(), Some(700));
    assert_eq!(run_with_outcomes(&mut schedule, &[Outcome::Fail], 100, 1), [(700, Some(1), 0)]);
}

#[test]
fn confirmations_interleave_with_scheduled_checks() {
    let mut schedule = Schedule::new(limits(8), ResumeState::default());
    schedule.set_assignments(vec![test_assignment(1, 1, 2 * SECOND)], 0, i64::MAX, at(0));
    schedule.handle_timeout(at(1_400));
    let (scheduled, _) = drain(&mut schedule);
    schedule.handle_finished(scheduled[0].ticket, Outcome::Ok, at(1_401));
    schedule.handle_timeout(at(2_000));
    let (scheduled, _) = drain(&mut schedule);

    schedule.handle_confirmation(test_round(1, 1, 2), at(2_500)).expect("taken");
    assert!(drain(&mut schedule).0.is_empty(), "it may yet be answered");
    schedule.handle_finished(scheduled[0].ticket, Outcome::Fail, at(2_900));
    let (first, _) = drain(&mut schedule);
    assert_eq!(first[0].confirmation.map(|check| check.index), Some(1));

    schedule.handle_finished(first[0].ticket, Outcome::Fail, at(3_100));
    schedule.handle_timeout(at(4_050));
    let (slot, _) = drain(&mut schedule);
    assert_eq!((slot[0].slot, slot[0].confirmation), (2, None), "between two checks of the burst");
    schedule.handle_timeout(at(4_200));
    assert!(drain(&mut schedule).0.is_empty());

    schedule.handle_finished(slot[0].ticket, Outcome::Fail, at(4_300));
    let (second, _) = drain(&mut schedule);
    assert_eq!(second[0].confirmation.map(|check| check.index), Some(2));
    assert_eq!(schedule.complete_through(4_300), Some(4_200), "no slot waits for it");
    schedule.handle_timeout(at(6_000));
    assert!(drain(&mut schedule).0.is_empty(), "but a slot starts beside nothing");
    assert_eq!(schedule.complete_through(6_000), Some(5_999));
}

/// Drives the schedule until `end_ms`, failing each check after `timeout_ms`. Returns
/// `(start time, confirmation index)` for each check.
fn run_with_timeouts(
    schedule: &mut Schedule<()>,
    from: i64,
    end_ms: i64,
    timeout_ms: i64,
) -> Vec<(i64, u32)> {
    let mut starts = Vec::new();
    let mut running: VecDeque<(i64, Ticket)> = VecDeque::new();
    for now in from..end_ms {
        while let Some((_, ticket)) = running.pop_front_if(|(ends_at, _)| *ends_at <= now) {
            schedule.handle_finished(ticket, Outcome::Fail, at(now));
        }
        if schedule.next_wakeup().is_none_or(|next| next > now) && now > from {
            for due in drain(schedule).0 {
                starts.push((now, due.confirmation.map_or(0, |check| check.index)));
                running.push_back((now + timeout_ms, due.ticket));
            }
            continue;
        }
        schedule.handle_timeout(at(now));
        for due in drain(schedule).0 {
            starts.push((now, due.confirmation.map_or(0, |check| check.index)));
            running.push_back((now + timeout_ms, due.ticket));
        }
    }
    starts
}

#[test]
fn hung_confirmation_is_overlapped_by_next_check() {
    let mut schedule = failing_schedule(5);
    schedule.handle_confirmation(test_round(1, 1, 4), at(100)).expect("taken");
    let starts = run_with_timeouts(&mut schedule, 100, 40_000, 10_000);
    // At most two checks run at once, so the last two start only after the first two time out.
    assert_eq!(starts, [(100, 1), (1_100, 2), (10_100, 3), (11_100, 4)]);
}

#[test]
fn confirmation_overlaps_hung_scheduled_check() {
    for (requested_at, starts_at) in [(200, 1_000), (4_000, 4_000)] {
        let mut schedule = Schedule::new(limits(8), ResumeState::default());
        schedule.set_assignments(vec![test_assignment(1, 1, 60 * SECOND)], 0, i64::MAX, at(0));
        let (scheduled, _) = drain(&mut schedule);
        schedule.handle_confirmation(test_round(1, 1, 2), at(requested_at)).expect("taken");
        let starts = run_with_timeouts(&mut schedule, requested_at, 9_000, 10_000);
        assert_eq!(starts, [(starts_at, 1)], "not a third beside two");
        schedule.handle_finished(scheduled[0].ticket, Outcome::Fail, at(10_000));
        let (second, _) = drain(&mut schedule);
        assert_eq!(second[0].confirmation.map(|check| check.index), Some(2));
    }
}

#[test]
fn confirmation_bypasses_queue_but_respects_limits() {
    let set =
        || (1..=6).map(|monitor| test_assignment(monitor, 1, 60 * SECOND)).collect::<Vec<_>>();
    for (limits, blocking_index) in [
        (ConcurrencyLimits { in_flight: 2, per_target: 2 }, 0),
        // Monitors 1 and 4 have the same host.
        (ConcurrencyLimits { in_flight: 8, per_target: 1 }, 0),
    ] {
        let mut schedule = Schedule::new(limits, ResumeState::default());
        schedule.set_assignments(set(), 0, i64::MAX, at(0));
        let (mut started, _) = drain(&mut schedule);
        schedule.handle_confirmation(test_round(1, 4, 1), at(10)).expect("taken");
        assert!(drain(&mut schedule).0.is_empty());
        let ended = started.remove(blocking_index);
        schedule.handle_finished(ended.ticket, Outcome::Ok, at(20));
        let (next, _) = drain(&mut schedule);
        assert_eq!(next.len(), 1, "{limits:?}");
        assert_eq!(next[0].monitor, Uuid::from_u128(4), "{limits:?}");
        assert!(next[0].confirmation.is_some(), "its own slot waits longer: {limits:?}");
    }
}

#[test]
fn throttled_confirmation_starts_first_in_next_tick() {
    let mut schedule = Schedule::new(limits(1_000), ResumeState::default());
    let set = (1..=100).map(|monitor| AssignedMonitor {
        target: monitor.to_string().into(),
        ..test_assignment(monitor, 1, 60_000)
    });
    schedule.set_assignments(set.collect(), 0, i64::MAX, at(0));
    let (started, _) = drain(&mut schedule);
    let queued_monitor =
        (1..=100).find(|monitor| started.iter().all(|due| due.monitor.as_u128() != *monitor));
    schedule
        .handle_confirmation(test_round(1, queued_monitor.expect("not all at once"), 1), at(1))
        .expect("taken");
    assert!(drain(&mut schedule).0.is_empty());
    assert!(schedule.is_throttled());
    schedule.handle_timeout(at(2));
    assert!(drain(&mut schedule).0[0].confirmation.is_some(), "first of the next turn");
}

#[test]
fn round_is_cancelled_when_assignment_ends() {
    let assignments =
        |revision| vec![test_assignment(1, revision, 60_000), test_assignment(2, 1, 60_000)];
    for (set, set_expires, should_continue) in [
        (assignments(1), false, true),
        (assignments(2), false, false),
        (vec![test_assignment(2, 1, 60_000)], false, false),
        (assignments(1), true, false),
    ] {
        let mut schedule = Schedule::new(limits(8), ResumeState::default());
        schedule.set_assignments(assignments(1), 0, 10_000, at(0));
        for due in drain(&mut schedule).0 {
            schedule.handle_finished(due.ticket, Outcome::Ok, at(1));
        }
        schedule.handle_confirmation(test_round(1, 1, 2), at(2)).expect("taken");
        let (first, _) = drain(&mut schedule);
        if set_expires {
            schedule.handle_timeout(at(10_000));
        }

        schedule.set_assignments(set, 10_001, i64::MAX, at(10_001));
        schedule.handle_finished(first[0].ticket, Outcome::Fail, at(10_002));
        schedule.handle_timeout(at(12_000));
        let (second, missed) = drain(&mut schedule);
        assert_eq!(second.iter().any(|due| due.confirmation.is_some()), should_continue);
        assert!(missed.is_empty(), "a burst owns no slot");
        let duplicate = schedule.handle_confirmation(test_round(1, 1, 2), at(12_000));
        assert_eq!(duplicate, Err(ConfirmationError::Known), "remembered all the same");
    }
}

#[test]
fn round_limit_rejects_new_orders_but_allows_replacement() {
    let mut schedule = Schedule::new(limits(1_000), ResumeState::default());
    let limit = MAX_ACTIVE_CONFIRMATIONS as u128;
    schedule.set_assignments(
        (1..=limit + 1).map(|monitor| test_assignment(monitor, 1, 60_000)).collect(),
        0,
        i64::MAX,
        at(0),
    );
    for monitor in 1..=limit {
        schedule.handle_confirmation(test_round(monitor, monitor, 5), at(1)).expect("taken");
    }
    let result = schedule.handle_confirmation(test_round(7_000, limit + 1, 5), at(1));
    assert_eq!(result, Err(ConfirmationError::Full));
    schedule
        .handle_confirmation(test_round(7_001, 1, 5), at(1))
        .expect("in the place of the older one");
}

#[test]
fn abandoned_confirmation_counts_as_failure_without_missed_slot() {
    let mut schedule = failing_schedule(5);
    schedule.handle_confirmation(test_round(1, 1, 2), at(100)).expect("taken");
    for index in 1..=2 {
        schedule.handle_timeout(at(100 + (i64::from(index) - 1) * 1_010));
        let (started, missed) = drain(&mut schedule);
        assert_eq!(
            (started[0].confirmation.map(|check| check.index), missed.len()),
            (Some(index), 0)
        );
        let now = at(110 + (i64::from(index) - 1) * 1_010);
        schedule.handle_abandoned(started[0].ticket, MissedReason::Overload, now);
    }
    schedule.handle_timeout(at(10_000));
    let (started, missed) = drain(&mut schedule);
    assert!(started.is_empty() && missed.is_empty());
}

/// Verifies the invariants of confirmation checks during property tests.
#[derive(Default)]
pub(super) struct ConfirmationModel {
    next_id: u128,
    last_order: Option<ConfirmationRound>,
    accepted: BTreeMap<Uuid, AcceptedOrder>,
}

struct AcceptedOrder {
    order: ConfirmationRound,
    checks: u32,
    /// When the latest check finished, or when it started if it is still running.
    last_activity_ms: Option<i64>,
    finished_checks: u32,
    is_finished: bool,
}

impl ConfirmationModel {
    /// Submits a confirmation request with a new ID, or occasionally resubmits the previous request
    /// instead.
    pub(super) fn submit(
        &mut self,
        schedule: &mut Schedule<()>,
        order: ConfirmationRound,
        now: Now,
    ) -> Result<(), TestCaseError> {
        let now_ms = now.control_ms;
        let resubmitted = if now_ms % 4 == 0 { self.last_order } else { None };
        let order = resubmitted.unwrap_or_else(|| {
            self.next_id += 1;
            ConfirmationRound { id: Uuid::from_u128(self.next_id), ..order }
        });
        self.last_order = Some(order);
        if schedule.handle_confirmation(order, now).is_ok() {
            prop_assert!((1..=100).contains(&order.max_failures) && now_ms < order.expires_ms);
            let accepted = AcceptedOrder {
                order,
                checks: 0,
                last_activity_ms: None,
                finished_checks: 0,
                is_finished: false,
            };
            prop_assert!(
                self.accepted.insert(order.id, accepted).is_none(),
                "{order:?} taken twice"
            );
        }
        Ok(())
    }

    pub(super) fn on_check_started(
        &mut self,
        due: &DueCheck<()>,
        assignment: Option<&AssignedMonitor<()>>,
        now_ms: i64,
    ) -> Result<(), TestCaseError> {
        let check = due.confirmation.expect("of a burst");
        let accepted = self.accepted.get_mut(&check.id).expect("only what was taken runs");
        let order = accepted.order;
        prop_assert!(!accepted.is_finished, "{order:?} goes on after its end");
        prop_assert_eq!((due.monitor, due.revision), (order.monitor, order.revision));
        prop_assert_eq!(assignment.map(|assignment| assignment.revision), Some(order.revision));
        prop_assert!(
            (order.requested_at_ms..order.expires_ms).contains(&now_ms),
            "out of its time"
        );

        accepted.checks += 1;
        prop_assert_eq!(check.index, accepted.checks);
        prop_assert!(accepted.checks <= order.max_failures);
        if let Some(previous_ms) = accepted.last_activity_ms.replace(now_ms) {
            prop_assert!(
                now_ms - previous_ms >= SECOND || now_ms < previous_ms,
                "{previous_ms} to {now_ms}"
            );
        }
        prop_assert_eq!(Some(due.slot), assignment.map(|assignment| assignment.slot_at(now_ms)));
        Ok(())
    }

    pub(super) fn on_check_finished(&mut self, due: &DueCheck<()>, succeeded: bool, now_ms: i64) {
        let accepted = due.confirmation.and_then(|check| self.accepted.get_mut(&check.id));
        if let Some(accepted) = accepted {
            accepted.finished_checks += 1;
            if due.confirmation.is_some_and(|check| check.index == accepted.checks) {
                accepted.last_activity_ms = Some(now_ms);
            }
            accepted.is_finished |=
                succeeded || accepted.finished_checks >= accepted.order.max_failures;
        }
    }
}
