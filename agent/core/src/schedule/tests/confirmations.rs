//! Tests for the extra checks that confirm a failure, and a model of their invariants for the
//! property tests.

use super::*;
use crate::limits::{MAX_ACTIVE_CONFIRMATIONS, MAX_CONFIRMATION_SKEW_MS};

const SECOND: i64 = 1_000;

fn confirmation_request(id: u128, monitor: u128, max_failures: u32) -> ConfirmationRound {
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
    schedule.set_assignments(vec![test_assignment(1, 1, 60 * SECOND)], 0, i64::MAX, time_at(0));
    let (started, _) = drain_effects(&mut schedule);
    schedule.handle_finished(started[0].ticket, Outcome::Fail, time_at(now));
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
            schedule.handle_timeout(time_at(now));
            if let Some(due) = drain_effects(schedule).0.pop() {
                break due;
            }
            match schedule.next_wakeup() {
                Some(next) if next < 60 * SECOND => now = now.max(next),
                _ => return starts,
            }
        };
        starts.push((now, due.confirmation.map(|check| check.index), due.slot));
        now += duration_ms;
        schedule.handle_finished(due.ticket, *outcome, time_at(now));
    }
    starts
}

#[test]
fn confirmation_checks_run_one_second_apart_until_success() {
    let mut down_schedule = failing_schedule(5);
    down_schedule.handle_confirmation(confirmation_request(1, 1, 3), time_at(100)).expect("taken");
    let starts = run_with_outcomes(&mut down_schedule, &[Outcome::Fail; 9], 100, 20);
    assert_eq!(starts, [(100, Some(1), 0), (1_120, Some(2), 0), (2_140, Some(3), 0)]);
    for success in [Outcome::Ok, Outcome::Degraded] {
        let mut recovering_schedule = failing_schedule(5);
        recovering_schedule
            .handle_confirmation(confirmation_request(1, 1, 3), time_at(100))
            .expect("taken");
        let starts = run_with_outcomes(
            &mut recovering_schedule,
            &[Outcome::Policy, success, Outcome::Fail],
            100,
            20,
        );
        assert_eq!(starts.len(), 2, "{success:?}");
    }
}

#[test]
fn changed_outcomes_and_confirmation_results_are_marked_urgent() {
    let mut schedule = Schedule::new(limits(8), ResumeState::default());
    schedule.set_assignments(vec![test_assignment(1, 1, SECOND)], 0, i64::MAX, time_at(0));
    let mut now = 0;
    let mut run_check = |schedule: &mut Schedule<()>, outcome| {
        schedule.handle_timeout(time_at(now));
        let due_check = drain_effects(schedule).0.remove(0);
        let is_urgent = schedule.is_urgent(due_check.ticket, outcome);
        schedule.handle_finished(due_check.ticket, outcome, time_at(now + 5));
        now += SECOND;
        is_urgent
    };
    use Outcome::{Degraded, Fail, Ok};

    let outcomes = [Ok, Degraded, Fail, Fail, Ok, Ok];
    let urgent_flags = outcomes.map(|outcome| run_check(&mut schedule, outcome));
    assert_eq!(urgent_flags, [false, false, true, false, true, false]);
    schedule.handle_confirmation(confirmation_request(1, 1, 1), time_at(5_100)).expect("taken");
    let due_check = drain_effects(&mut schedule).0.remove(0);
    assert!(schedule.is_urgent(due_check.ticket, Ok), "somebody waits for it");
}

#[test]
fn abandoned_check_does_not_change_last_outcome() {
    let mut schedule = Schedule::new(limits(8), ResumeState::default());
    schedule.set_assignments(vec![test_assignment(1, 1, SECOND)], 0, i64::MAX, time_at(0));
    let (finished, _) = drain_effects(&mut schedule);
    schedule.handle_finished(finished[0].ticket, Outcome::Ok, time_at(5));
    schedule.handle_timeout(time_at(SECOND));
    let (abandoned, _) = drain_effects(&mut schedule);
    schedule.handle_abandoned(abandoned[0].ticket, MissedReason::Overload, time_at(SECOND + 5));
    schedule.handle_timeout(time_at(2 * SECOND));
    let next_ticket = drain_effects(&mut schedule).0.remove(0).ticket;
    assert!(
        schedule.is_urgent(next_ticket, Outcome::Fail)
            && !schedule.is_urgent(next_ticket, Outcome::Ok)
    );
}

#[test]
fn duplicate_expired_and_invalid_confirmation_requests_are_rejected() {
    let mut schedule = failing_schedule(5);
    schedule.handle_confirmation(confirmation_request(1, 1, 1), time_at(100)).expect("taken");
    assert_eq!(run_with_outcomes(&mut schedule, &[Outcome::Fail; 3], 100, 20).len(), 1);

    let submit = |schedule: &mut Schedule<()>, request| {
        schedule.handle_confirmation(request, time_at(2_000))
    };
    assert_eq!(submit(&mut schedule, confirmation_request(1, 1, 1)), Err(ConfirmationError::Known));
    let expired_request = ConfirmationRound { expires_ms: 2_000, ..confirmation_request(2, 1, 1) };
    assert_eq!(submit(&mut schedule, expired_request), Err(ConfirmationError::Expired));
    let future_request = ConfirmationRound {
        requested_at_ms: 2_001 + MAX_CONFIRMATION_SKEW_MS,
        ..confirmation_request(2, 1, 1)
    };
    assert_eq!(submit(&mut schedule, future_request), Err(ConfirmationError::TooFar));
    let long_lived_request = ConfirmationRound {
        expires_ms: 2_001 + 600 * SECOND + MAX_CONFIRMATION_SKEW_MS,
        ..confirmation_request(2, 1, 1)
    };
    assert_eq!(submit(&mut schedule, long_lived_request), Err(ConfirmationError::TooFar));
    for failures in [0, 101, u32::MAX] {
        let request = confirmation_request(2, 1, failures);
        assert_eq!(submit(&mut schedule, request), Err(ConfirmationError::Failures), "{failures}");
    }
    for unassigned_request in [
        confirmation_request(2, 9, 1),
        ConfirmationRound { revision: 2, ..confirmation_request(2, 1, 1) },
    ] {
        assert_eq!(submit(&mut schedule, unassigned_request), Err(ConfirmationError::NotHeld));
    }
    schedule.stop();
    assert_eq!(
        submit(&mut schedule, confirmation_request(2, 1, 1)),
        Err(ConfirmationError::NotHeld)
    );
}

#[test]
fn confirmation_does_not_start_before_requested_time() {
    let mut schedule = failing_schedule(5);
    let future_round = ConfirmationRound { requested_at_ms: 700, ..confirmation_request(1, 1, 2) };
    schedule.handle_confirmation(future_round, time_at(100)).expect("our clock may be behind");
    assert_eq!(schedule.next_wakeup(), Some(700));
    assert_eq!(run_with_outcomes(&mut schedule, &[Outcome::Fail], 100, 1), [(700, Some(1), 0)]);
}

#[test]
fn confirmations_interleave_with_scheduled_checks() {
    let mut schedule = Schedule::new(limits(8), ResumeState::default());
    schedule.set_assignments(vec![test_assignment(1, 1, 2 * SECOND)], 0, i64::MAX, time_at(0));
    schedule.handle_timeout(time_at(1_400));
    let (scheduled_checks, _) = drain_effects(&mut schedule);
    schedule.handle_finished(scheduled_checks[0].ticket, Outcome::Ok, time_at(1_401));
    schedule.handle_timeout(time_at(2_000));
    let (scheduled_checks, _) = drain_effects(&mut schedule);

    schedule.handle_confirmation(confirmation_request(1, 1, 2), time_at(2_500)).expect("taken");
    assert!(drain_effects(&mut schedule).0.is_empty(), "it may yet be answered");
    schedule.handle_finished(scheduled_checks[0].ticket, Outcome::Fail, time_at(2_900));
    let (first_confirmation, _) = drain_effects(&mut schedule);
    assert_eq!(first_confirmation[0].confirmation.map(|check| check.index), Some(1));

    schedule.handle_finished(first_confirmation[0].ticket, Outcome::Fail, time_at(3_100));
    schedule.handle_timeout(time_at(4_050));
    let (next_scheduled, _) = drain_effects(&mut schedule);
    assert_eq!(
        (next_scheduled[0].slot, next_scheduled[0].confirmation),
        (2, None),
        "between two checks of the burst"
    );
    schedule.handle_timeout(time_at(4_200));
    assert!(drain_effects(&mut schedule).0.is_empty());

    schedule.handle_finished(next_scheduled[0].ticket, Outcome::Fail, time_at(4_300));
    let (second_confirmation, _) = drain_effects(&mut schedule);
    assert_eq!(second_confirmation[0].confirmation.map(|check| check.index), Some(2));
    assert_eq!(schedule.complete_through(4_300), Some(4_200), "no slot waits for it");
    schedule.handle_timeout(time_at(6_000));
    assert!(drain_effects(&mut schedule).0.is_empty(), "but a slot starts beside nothing");
    assert_eq!(schedule.complete_through(6_000), Some(5_999));
}

/// Drives the schedule until `end_ms`, failing each check after `timeout_ms`. Returns
/// `(start time, confirmation index)` for each check.
fn run_with_timeouts(
    schedule: &mut Schedule<()>,
    start_ms: i64,
    end_ms: i64,
    timeout_ms: i64,
) -> Vec<(i64, u32)> {
    let mut starts = Vec::new();
    let mut running: VecDeque<(i64, Ticket)> = VecDeque::new();
    for now in start_ms..end_ms {
        while let Some((_, ticket)) = running.pop_front_if(|(ends_at, _)| *ends_at <= now) {
            schedule.handle_finished(ticket, Outcome::Fail, time_at(now));
        }
        if schedule.next_wakeup().is_none_or(|next| next > now) && now > start_ms {
            for due in drain_effects(schedule).0 {
                starts.push((now, due.confirmation.map_or(0, |check| check.index)));
                running.push_back((now + timeout_ms, due.ticket));
            }
            continue;
        }
        schedule.handle_timeout(time_at(now));
        for due in drain_effects(schedule).0 {
            starts.push((now, due.confirmation.map_or(0, |check| check.index)));
            running.push_back((now + timeout_ms, due.ticket));
        }
    }
    starts
}

#[test]
fn next_confirmation_check_starts_while_previous_one_hangs() {
    let mut schedule = failing_schedule(5);
    schedule.handle_confirmation(confirmation_request(1, 1, 4), time_at(100)).expect("taken");
    let starts = run_with_timeouts(&mut schedule, 100, 40_000, 10_000);
    // At most two checks run at once, so the last two start only after the first two time out.
    assert_eq!(starts, [(100, 1), (1_100, 2), (10_100, 3), (11_100, 4)]);
}

#[test]
fn confirmation_check_starts_while_scheduled_check_hangs() {
    for (requested_at, starts_at) in [(200, 1_000), (4_000, 4_000)] {
        let mut schedule = Schedule::new(limits(8), ResumeState::default());
        schedule.set_assignments(vec![test_assignment(1, 1, 60 * SECOND)], 0, i64::MAX, time_at(0));
        let (scheduled, _) = drain_effects(&mut schedule);
        schedule
            .handle_confirmation(confirmation_request(1, 1, 2), time_at(requested_at))
            .expect("taken");
        let starts = run_with_timeouts(&mut schedule, requested_at, 9_000, 10_000);
        assert_eq!(starts, [(starts_at, 1)], "not a third beside two");
        schedule.handle_finished(scheduled[0].ticket, Outcome::Fail, time_at(10_000));
        let (second, _) = drain_effects(&mut schedule);
        assert_eq!(second[0].confirmation.map(|check| check.index), Some(2));
    }
}

#[test]
fn confirmation_bypasses_queue_but_respects_limits() {
    let assignments =
        || (1..=6).map(|monitor| test_assignment(monitor, 1, 60 * SECOND)).collect::<Vec<_>>();
    for (limits, blocking_index) in [
        (ConcurrencyLimits { in_flight: 2, per_target: 2 }, 0),
        // Monitors 1 and 4 have the same host.
        (ConcurrencyLimits { in_flight: 8, per_target: 1 }, 0),
    ] {
        let mut schedule = Schedule::new(limits, ResumeState::default());
        schedule.set_assignments(assignments(), 0, i64::MAX, time_at(0));
        let (mut started, _) = drain_effects(&mut schedule);
        schedule.handle_confirmation(confirmation_request(1, 4, 1), time_at(10)).expect("taken");
        assert!(drain_effects(&mut schedule).0.is_empty());
        let finished_check = started.remove(blocking_index);
        schedule.handle_finished(finished_check.ticket, Outcome::Ok, time_at(20));
        let (next, _) = drain_effects(&mut schedule);
        assert_eq!(next.len(), 1, "{limits:?}");
        assert_eq!(next[0].monitor, Uuid::from_u128(4), "{limits:?}");
        assert!(next[0].confirmation.is_some(), "its own slot waits longer: {limits:?}");
    }
}

#[test]
fn throttled_confirmation_starts_first_in_next_tick() {
    let mut schedule = Schedule::new(limits(1_000), ResumeState::default());
    let assignments = (1..=100).map(|monitor| AssignedMonitor {
        target: monitor.to_string().into(),
        ..test_assignment(monitor, 1, 60_000)
    });
    schedule.set_assignments(assignments.collect(), 0, i64::MAX, time_at(0));
    let (started, _) = drain_effects(&mut schedule);
    let queued_monitor =
        (1..=100).find(|monitor| started.iter().all(|due| due.monitor.as_u128() != *monitor));
    schedule
        .handle_confirmation(
            confirmation_request(1, queued_monitor.expect("not all at once"), 1),
            time_at(1),
        )
        .expect("taken");
    assert!(drain_effects(&mut schedule).0.is_empty());
    assert!(schedule.is_throttled());
    schedule.handle_timeout(time_at(2));
    assert!(drain_effects(&mut schedule).0[0].confirmation.is_some(), "first of the next turn");
}

#[test]
fn confirmation_checks_stop_when_monitor_is_unassigned() {
    let assignments =
        |revision| vec![test_assignment(1, revision, 60_000), test_assignment(2, 1, 60_000)];
    for (new_assignments, assignments_expire, should_continue) in [
        (assignments(1), false, true),
        (assignments(2), false, false),
        (vec![test_assignment(2, 1, 60_000)], false, false),
        (assignments(1), true, false),
    ] {
        let mut schedule = Schedule::new(limits(8), ResumeState::default());
        schedule.set_assignments(assignments(1), 0, 10_000, time_at(0));
        for due in drain_effects(&mut schedule).0 {
            schedule.handle_finished(due.ticket, Outcome::Ok, time_at(1));
        }
        schedule.handle_confirmation(confirmation_request(1, 1, 2), time_at(2)).expect("taken");
        let (first, _) = drain_effects(&mut schedule);
        if assignments_expire {
            schedule.handle_timeout(time_at(10_000));
        }

        schedule.set_assignments(new_assignments, 10_001, i64::MAX, time_at(10_001));
        schedule.handle_finished(first[0].ticket, Outcome::Fail, time_at(10_002));
        schedule.handle_timeout(time_at(12_000));
        let (second, missed) = drain_effects(&mut schedule);
        assert_eq!(second.iter().any(|due| due.confirmation.is_some()), should_continue);
        assert!(missed.is_empty(), "a burst owns no slot");
        let duplicate =
            schedule.handle_confirmation(confirmation_request(1, 1, 2), time_at(12_000));
        assert_eq!(duplicate, Err(ConfirmationError::Known), "remembered all the same");
    }
}

#[test]
fn confirmation_request_over_limit_is_rejected_unless_replacing_another() {
    let mut schedule = Schedule::new(limits(1_000), ResumeState::default());
    let limit = MAX_ACTIVE_CONFIRMATIONS as u128;
    schedule.set_assignments(
        (1..=limit + 1).map(|monitor| test_assignment(monitor, 1, 60_000)).collect(),
        0,
        i64::MAX,
        time_at(0),
    );
    for monitor in 1..=limit {
        schedule
            .handle_confirmation(confirmation_request(monitor, monitor, 5), time_at(1))
            .expect("taken");
    }
    let result =
        schedule.handle_confirmation(confirmation_request(7_000, limit + 1, 5), time_at(1));
    assert_eq!(result, Err(ConfirmationError::Full));
    schedule
        .handle_confirmation(confirmation_request(7_001, 1, 5), time_at(1))
        .expect("in the place of the older one");
}

#[test]
fn aborted_confirmation_check_is_not_reported_as_missed() {
    let mut schedule = failing_schedule(5);
    schedule.handle_confirmation(confirmation_request(1, 1, 2), time_at(100)).expect("taken");
    for index in 1..=2 {
        schedule.handle_timeout(time_at(100 + (i64::from(index) - 1) * 1_010));
        let (started, missed) = drain_effects(&mut schedule);
        assert_eq!(
            (started[0].confirmation.map(|check| check.index), missed.len()),
            (Some(index), 0)
        );
        let now = time_at(110 + (i64::from(index) - 1) * 1_010);
        schedule.handle_abandoned(started[0].ticket, MissedReason::Overload, now);
    }
    schedule.handle_timeout(time_at(10_000));
    let (started, missed) = drain_effects(&mut schedule);
    assert!(started.is_empty() && missed.is_empty());
}

/// Verifies the invariants of confirmation checks during property tests.
#[derive(Default)]
pub(super) struct ConfirmationModel {
    next_id: u128,
    last_request: Option<ConfirmationRound>,
    accepted_requests: BTreeMap<Uuid, AcceptedRequest>,
}

struct AcceptedRequest {
    request: ConfirmationRound,
    started_checks: u32,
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
        request: ConfirmationRound,
        now: Now,
    ) -> Result<(), TestCaseError> {
        let now_ms = now.control_ms;
        let resubmitted = if now_ms % 4 == 0 { self.last_request } else { None };
        let request = resubmitted.unwrap_or_else(|| {
            self.next_id += 1;
            ConfirmationRound { id: Uuid::from_u128(self.next_id), ..request }
        });
        self.last_request = Some(request);
        if schedule.handle_confirmation(request, now).is_ok() {
            prop_assert!((1..=100).contains(&request.max_failures) && now_ms < request.expires_ms);
            let accepted = AcceptedRequest {
                request,
                started_checks: 0,
                last_activity_ms: None,
                finished_checks: 0,
                is_finished: false,
            };
            prop_assert!(
                self.accepted_requests.insert(request.id, accepted).is_none(),
                "{request:?} taken twice"
            );
        }
        Ok(())
    }

    pub(super) fn on_check_started(
        &mut self,
        due_check: &DueCheck<()>,
        assignment: Option<&AssignedMonitor<()>>,
        now_ms: i64,
    ) -> Result<(), TestCaseError> {
        let check = due_check.confirmation.expect("of a burst");
        let accepted = self.accepted_requests.get_mut(&check.id).expect("only what was taken runs");
        let request = accepted.request;
        prop_assert!(!accepted.is_finished, "{request:?} goes on after its end");
        prop_assert_eq!(
            (due_check.monitor, due_check.revision),
            (request.monitor, request.revision)
        );
        prop_assert_eq!(assignment.map(|assignment| assignment.revision), Some(request.revision));
        prop_assert!(
            (request.requested_at_ms..request.expires_ms).contains(&now_ms),
            "out of its time"
        );

        accepted.started_checks += 1;
        prop_assert_eq!(check.index, accepted.started_checks);
        prop_assert!(accepted.started_checks <= request.max_failures);
        if let Some(previous_ms) = accepted.last_activity_ms.replace(now_ms) {
            prop_assert!(
                now_ms - previous_ms >= SECOND || now_ms < previous_ms,
                "{previous_ms} to {now_ms}"
            );
        }
        prop_assert_eq!(
            Some(due_check.slot),
            assignment.map(|assignment| assignment.slot_at(now_ms))
        );
        Ok(())
    }

    pub(super) fn on_check_finished(
        &mut self,
        due_check: &DueCheck<()>,
        succeeded: bool,
        now_ms: i64,
    ) {
        let accepted =
            due_check.confirmation.and_then(|check| self.accepted_requests.get_mut(&check.id));
        if let Some(accepted) = accepted {
            accepted.finished_checks += 1;
            if due_check.confirmation.is_some_and(|check| check.index == accepted.started_checks) {
                accepted.last_activity_ms = Some(now_ms);
            }
            accepted.is_finished |=
                succeeded || accepted.finished_checks >= accepted.request.max_failures;
        }
    }
}
