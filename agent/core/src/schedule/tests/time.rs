//! Tests for clock steps, checks that expire while waiting, and reassignment of monitors.

use super::*;
use crate::limits::MAX_SLOT_WAIT_MS;

const SECOND: i64 = 1_000;
const HOUR: i64 = 3_600 * SECOND;
const YEAR: i64 = 365 * 24 * HOUR;

/// Builds a `Now` with independent clocks, to simulate a step in control plane time.
fn clocks(control_ms: i64, boot_ms: i64) -> Now {
    Now { control_ms, boot_ms }
}

#[test]
fn checks_continue_after_backward_clock_step() {
    for jump_ms in [YEAR, HOUR, 8 * SECOND] {
        let mut schedule = Schedule::new(limits(8), ResumeState::default());
        let start = 10 * YEAR;
        let assignments =
            || vec![test_assignment(1, 1, SECOND), test_assignment(2, 1, 600 * SECOND)];
        schedule.set_assignments(assignments(), start, i64::MAX, clocks(start, 0));
        run_for(&mut schedule, start, SECOND);
        run_for(&mut schedule, start + jump_ms, 2 * SECOND);
        assert_eq!(schedule.complete_through(i64::MAX), Some(start + jump_ms + 2 * SECOND));

        let rewound_ms = start + 3 * SECOND;
        assert_eq!(
            schedule.complete_through(rewound_ms),
            Some(rewound_ms),
            "never ahead of the clock"
        );
        schedule.handle_timeout(clocks(rewound_ms, 3 * SECOND));
        assert_eq!(schedule.complete_through(rewound_ms), Some(rewound_ms));
        let (slots, missed) = run_for(&mut schedule, rewound_ms, 5 * SECOND);
        assert!(slots.len() >= 5, "{jump_ms}: {slots:?}");
        assert!(missed.is_empty(), "{missed:?}");
    }
}

#[test]
fn backward_clock_step_during_hung_check_skips_no_checks() {
    let mut schedule = Schedule::new(limits(8), ResumeState::default());
    let start = YEAR;
    schedule.set_assignments(
        vec![test_assignment(1, 1, 60 * SECOND)],
        start,
        i64::MAX,
        time_at(start),
    );
    run_for(&mut schedule, start, 120 * SECOND);
    // Step the clock back while a check hangs, so that the check queued behind it is now in the
    // future.
    schedule.handle_timeout(time_at(start + 180 * SECOND));
    let (hung_checks, _) = drain_effects(&mut schedule);
    schedule.handle_timeout(time_at(start + 241 * SECOND));
    let rewound_ms = start - HOUR;
    schedule.handle_timeout(time_at(rewound_ms));
    assert!(
        drain_effects(&mut schedule)
            .1
            .iter()
            .all(|missed| missed.last_slot == hung_checks[0].slot + 1)
    );
    schedule.handle_finished(hung_checks[0].ticket, Outcome::Ok, time_at(rewound_ms + 10));
    let (slots, missed) = run_for(&mut schedule, rewound_ms + 20, 180 * SECOND);
    assert_eq!(slots.len(), 3);
    assert!(missed.is_empty());
}

#[test]
fn saved_progress_with_future_timestamp_is_ignored() {
    let now = YEAR;
    let monitor = Uuid::from_u128(1);
    let future_slot = (now + HOUR) / SECOND;
    let resume = ResumeState {
        complete_through_ms: Some(now + HOUR),
        reported_slots: (0..10).map(|offset| (monitor, 1, future_slot + offset)).collect(),
    };
    let mut schedule = Schedule::new(limits(8), resume);
    schedule.set_assignments(
        vec![test_assignment(1, 1, SECOND)],
        now,
        i64::MAX,
        time_at(now + 500),
    );
    let (slots, missed) = run_for(&mut schedule, now + 510, 5 * SECOND);
    assert_eq!(slots.len(), 5);
    assert!(missed.is_empty());
    assert_eq!(schedule.complete_through(now + 6 * SECOND), Some(now + 5_510));
    let (slots, _) = run_for(&mut schedule, now + HOUR, 5 * SECOND);
    assert_eq!(slots.len(), 6, "the same number at another time is not that slot");
}

#[test]
fn updated_assignment_can_move_first_check_earlier() {
    let mut schedule = Schedule::new(limits(8), ResumeState::default());
    let assignments_starting_at =
        |first_slot| vec![AssignedMonitor { first_slot, ..test_assignment(1, 1, SECOND) }];
    let now = YEAR;
    let future_ms = YEAR + HOUR;
    schedule.set_assignments(
        assignments_starting_at(future_ms / SECOND + 3),
        future_ms,
        i64::MAX,
        time_at(future_ms),
    );
    assert!(run_for(&mut schedule, now, 5 * SECOND).0.is_empty());
    schedule.set_assignments(
        assignments_starting_at(now / SECOND + 8),
        now + 5 * SECOND,
        i64::MAX,
        time_at(now + 5 * SECOND),
    );
    let (slots, missed) = run_for(&mut schedule, now + 5_010, 5 * SECOND);
    assert_eq!(slots, [8, 9, 10].map(|slot| now / SECOND + slot));
    assert!(missed.is_empty());
}

/// Ticks the schedule once per second over the given range.
fn tick_seconds(schedule: &mut Schedule<()>, seconds: std::ops::RangeInclusive<i64>) {
    seconds.for_each(|second| schedule.handle_timeout(time_at(second * SECOND)));
}

#[test]
fn monitor_keeps_queue_position_when_its_waiting_check_expires() {
    let limits = ConcurrencyLimits { in_flight: 8, per_target: 1 };
    let mut schedule = Schedule::new(limits, ResumeState::default());
    // Monitors 1 and 4 share a host, which hangs.
    let assignments = vec![test_assignment(1, 1, 60 * SECOND), test_assignment(4, 1, 60 * SECOND)];
    schedule.set_assignments(assignments, 0, i64::MAX, time_at(0));
    let (hung_checks, _) = drain_effects(&mut schedule);
    tick_seconds(&mut schedule, 1..=9);
    schedule.handle_finished(hung_checks[0].ticket, Outcome::Fail, time_at(10_000));
    let (second_checks, _) = drain_effects(&mut schedule);
    tick_seconds(&mut schedule, 10..=60);
    assert_eq!(schedule.complete_through(60_000), Some(-1), "one check of a minute hangs");

    tick_seconds(&mut schedule, 61..=69);
    schedule.handle_finished(second_checks[0].ticket, Outcome::Fail, time_at(69_000));
    let (third_checks, missed) = drain_effects(&mut schedule);
    assert_eq!((third_checks.len(), missed.len()), (1, 0), "the other goes on waiting for it");
    tick_seconds(&mut schedule, 70..=79);
    assert!(drain_effects(&mut schedule).1.is_empty());
    assert_eq!(schedule.next_wakeup(), Some(60_000 + MAX_SLOT_WAIT_MS));

    schedule.handle_timeout(time_at(60_000 + MAX_SLOT_WAIT_MS));
    let (_, missed) = drain_effects(&mut schedule);
    let ranges: Vec<_> = missed
        .iter()
        .map(|range| (range.monitor, range.first_slot, range.last_slot, range.reason))
        .collect();
    let waiting_monitor = if third_checks[0].monitor.as_u128() == 1 { 4 } else { 1 };
    assert_eq!(ranges, [(Uuid::from_u128(waiting_monitor), 1, 1, MissedReason::Overload)]);

    tick_seconds(&mut schedule, 81..=110);
    schedule.handle_finished(third_checks[0].ticket, Outcome::Fail, time_at(110_000));
    assert_eq!(schedule.complete_through(110_000), Some(110_000));
    // The monitor whose waiting check expired kept its queue position, so it runs next.
    tick_seconds(&mut schedule, 111..=120);
    let (fourth_checks, _) = drain_effects(&mut schedule);
    assert_eq!(fourth_checks[0].monitor.as_u128(), waiting_monitor);
}

/// Resumes an agent whose daily checks are all overdue, and returns when each check starts, in
/// milliseconds after resuming. `on_tick` gets the schedule and the same relative time.
fn catch_up(
    monitor_count: u128,
    host_count: u128,
    mut on_tick: impl FnMut(&mut Schedule<()>, i64),
) -> Vec<i64> {
    let limits = ConcurrencyLimits { in_flight: 2_000, per_target: 2_000 };
    let mut schedule = Schedule::new(limits, ResumeState::default());
    let assignment = |monitor: u128| AssignedMonitor {
        anchor_ms: HOUR + monitor as i64,
        paced_host: format!("host-{}", monitor % host_count).into(),
        ..test_assignment(monitor, 1, 24 * HOUR)
    };
    schedule.set_assignments((0..monitor_count).map(assignment).collect(), 0, i64::MAX, time_at(0));

    let mut starts = Vec::new();
    for elapsed in (0..600 * SECOND).step_by(20) {
        let now = time_at(RESUMED_AT + elapsed);
        schedule.handle_timeout(now);
        for due in drain_effects(&mut schedule).0 {
            starts.push(elapsed);
            schedule.handle_finished(due.ticket, Outcome::Ok, now);
        }
        on_tick(&mut schedule, elapsed);
    }
    starts
}

const RESUMED_AT: i64 = 2 * HOUR;

#[test]
fn infrequent_checks_catch_up_over_minutes_within_their_hosts_rate() {
    for (monitors, hosts, last_start_seconds, max_per_ten_seconds) in [
        (2, 1, 1..=3, 2),
        (60, 1, 170..=180, 4),
        (300, 1, 170..=180, 20),
        (800, 1, 395..=400, 25),
        (3_000, 3_000, 59..=60, 502),
    ] {
        let starts = catch_up(monitors, hosts, |_, _| {});
        assert_eq!(starts.len() as u128, monitors, "no check is skipped");
        let last_start = starts[starts.len() - 1] / SECOND;
        assert!(last_start_seconds.contains(&last_start), "{monitors} took {last_start} s");
        let windows = starts.chunk_by(|a, b| a / (10 * SECOND) == b / (10 * SECOND));
        let peak = windows.map(<[i64]>::len).max();
        assert!(peak <= Some(max_per_ten_seconds), "{monitors} peaked at {peak:?}");
    }
}

#[test]
fn catching_up_does_not_hold_back_other_results() {
    catch_up(60, 1, |schedule, elapsed| {
        let now = RESUMED_AT + elapsed;
        assert_eq!(schedule.complete_through(now) == Some(now), elapsed >= MAX_SLOT_WAIT_MS);
    });
}

#[test]
fn paused_monitors_do_not_catch_up() {
    let starts = catch_up(60, 1, |schedule, elapsed| {
        if elapsed == 30 * SECOND {
            let now = RESUMED_AT + elapsed;
            schedule.set_assignments(Vec::new(), now, i64::MAX, time_at(now));
        }
    });
    assert!(starts.iter().all(|start| *start <= 30 * SECOND), "{starts:?}");
}

#[test]
fn check_missed_after_suspend_reports_suspend_as_reason() {
    let limits = ConcurrencyLimits { in_flight: 8, per_target: 1 };
    let mut schedule = Schedule::new(limits, ResumeState::default());
    let assignments = vec![test_assignment(1, 1, 10 * SECOND), test_assignment(4, 1, 10 * SECOND)];
    schedule.set_assignments(assignments, 0, i64::MAX, time_at(0));
    let (hung_checks, _) = drain_effects(&mut schedule);
    schedule.handle_timeout(time_at(HOUR + 5 * SECOND));
    drain_effects(&mut schedule);
    schedule.handle_timeout(time_at(HOUR + 10 * SECOND));
    let (_, missed) = drain_effects(&mut schedule);
    assert_eq!(missed.len(), 2, "of the hung one and of the one behind it");
    assert!(missed.iter().all(|missed| missed.reason == MissedReason::Suspend), "{missed:?}");
    schedule.handle_finished(hung_checks[0].ticket, Outcome::Ok, time_at(HOUR + 11 * SECOND));
}

#[test]
fn unassigned_monitor_keeps_running_until_handover_time() {
    let mut schedule = Schedule::new(limits(8), ResumeState::default());
    schedule.set_assignments(
        vec![test_assignment(1, 1, SECOND), test_assignment(2, 1, SECOND)],
        0,
        i64::MAX,
        time_at(0),
    );
    run_for(&mut schedule, 0, 5_500);
    // The new assignments are issued at 5.6 s, arrive 0.2 s later, and take effect after 6.6 s.
    let new_revision = AssignedMonitor { first_slot: 7, ..test_assignment(2, 2, SECOND) };
    schedule.set_assignments(vec![new_revision], 5_600, i64::MAX, time_at(5_800));
    assert_eq!(schedule.assignment_count(), 1);

    let mut starts = Vec::new();
    for now in 5_800..9_500 {
        schedule.handle_timeout(time_at(now));
        let (started, missed) = drain_effects(&mut schedule);
        assert!(missed.is_empty());
        for due in started {
            starts.push((due.monitor.as_u128(), due.revision, due.slot));
            schedule.handle_finished(due.ticket, Outcome::Ok, time_at(now));
        }
    }
    starts.sort_unstable();
    assert_eq!(starts, [(1, 1, 6), (2, 1, 6), (2, 2, 7), (2, 2, 8), (2, 2, 9)]);
}

#[test]
fn late_assignment_update_reports_all_skipped_checks() {
    let mut schedule = Schedule::new(limits(1), ResumeState::default());
    let assignments = vec![test_assignment(1, 1, SECOND), test_assignment(2, 1, SECOND)];
    schedule.set_assignments(assignments, 0, i64::MAX, time_at(0));
    let (first_checks, _) = drain_effects(&mut schedule);
    // The second monitor is queued behind the first, and the scheduler doesn't run again until the
    // new assignments arrive.
    schedule.set_assignments(Vec::new(), 2_600, i64::MAX, time_at(20_000));
    let (_, missed) = drain_effects(&mut schedule);
    let reported_slots: BTreeSet<_> = (missed.iter())
        .flat_map(|range| {
            (range.first_slot..=range.last_slot).map(move |slot| (range.monitor.as_u128(), slot))
        })
        .collect();
    let started_slot = (first_checks[0].monitor.as_u128(), 0);
    let assigned_slots = (1..=2).flat_map(|monitor| (0..=3).map(move |slot| (monitor, slot)));
    assert_eq!(reported_slots, assigned_slots.filter(|slot| *slot != started_slot).collect());
}
