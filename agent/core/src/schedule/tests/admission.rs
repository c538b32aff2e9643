//! Tests the limits on concurrent checks, on slow monitors, and on checks started per scheduler
//! tick.

use super::*;
use crate::limits::{
    INITIAL_STARTS_PER_TICK, MAX_STARTS_PER_TICK, MIN_STARTS_PER_TICK, TARGET_TICK_US,
};
use std::cmp::Reverse;

/// Creates `count` assignments, each with its own host, spread evenly over `interval_ms`.
fn staggered_assignments(count: i64, interval_ms: i64) -> Vec<AssignedMonitor<()>> {
    let assignment = |index: i64| AssignedMonitor {
        anchor_ms: index * interval_ms / count,
        target: format!("{index}.example").into(),
        paced_host: format!("{index}.example").into(),
        ..test_assignment(index as u128, 1, interval_ms)
    };
    (0..count).map(assignment).collect()
}

fn monitor_index(due: &DueCheck<()>) -> i64 {
    due.monitor.as_u128() as i64
}

/// Drives a schedule with a simulated clock and simulated check durations.
struct Simulation {
    schedule: Schedule<()>,
    now_ms: i64,
    completions: BinaryHeap<Reverse<(i64, Ticket)>>,
    /// `(monitor index, start delay in milliseconds)` for each started check.
    started_checks: Vec<(i64, i64)>,
    missed_ranges: Vec<MissedRange>,
}

impl Simulation {
    fn new(limits: ConcurrencyLimits, assignments: Vec<AssignedMonitor<()>>) -> Self {
        let mut schedule = Schedule::new(limits, ResumeState::default());
        schedule.set_assignments(assignments, 0, i64::MAX, time_at(0));
        let started_checks = Vec::new();
        let missed_ranges = Vec::new();
        Self { schedule, now_ms: 0, completions: BinaryHeap::new(), started_checks, missed_ranges }
    }

    fn tick(&mut self, duration_ms: impl Fn(&DueCheck<()>) -> i64) {
        while let Some(Reverse((_, ticket))) =
            self.completions.peek().copied().filter(|Reverse((end, _))| *end <= self.now_ms)
        {
            self.completions.pop();
            self.schedule.handle_finished(ticket, Outcome::Ok, time_at(self.now_ms));
        }

        self.schedule.handle_timeout(time_at(self.now_ms));
        let (started, missed) = drain_effects(&mut self.schedule);
        for due in started {
            self.started_checks.push((monitor_index(&due), self.now_ms - due.due_ms));
            self.completions.push(Reverse((self.now_ms + duration_ms(&due), due.ticket)));
        }
        self.missed_ranges.extend(missed);
    }

    /// Ticks once per millisecond until `end_ms`.
    fn run_until(&mut self, end_ms: i64, duration_ms: impl Fn(&DueCheck<()>) -> i64) {
        while self.now_ms < end_ms {
            self.tick(&duration_ms);
            self.now_ms += 1;
        }
    }
}

#[test]
fn hung_targets_do_not_delay_healthy_targets() {
    const COUNT: i64 = 10_000;
    const INTERVAL: i64 = 10_000;
    let hangs = |monitor: i64| monitor % 20 == 7;
    let mut sim = Simulation::new(
        ConcurrencyLimits { in_flight: 2_000, per_target: 500 },
        staggered_assignments(COUNT, INTERVAL),
    );
    sim.run_until(3 * INTERVAL, |due| if hangs(monitor_index(due)) { INTERVAL } else { 2 });

    let healthy_starts = sim.started_checks.iter().filter(|(monitor, _)| !hangs(*monitor));
    assert!(healthy_starts.clone().all(|(_, delay_ms)| *delay_ms == 0));
    assert_eq!(healthy_starts.count() as i64, 3 * COUNT * 19 / 20);
    assert!(sim.missed_ranges.is_empty(), "{:?}", sim.missed_ranges.first());
}

#[test]
fn several_hanging_hosts_leave_capacity_from_the_first_round() {
    const INTERVAL: i64 = 10_000;
    let hangs = |monitor: i64| monitor % 50 != 0;
    for host_count in [4, 40] {
        let mut assignments = staggered_assignments(1_000, INTERVAL);
        for (index, assignment) in (0..).zip(&mut assignments).filter(|(index, _)| hangs(*index)) {
            assignment.target = format!("hanging-{}.example", index % host_count).into();
        }
        let mut sim =
            Simulation::new(ConcurrencyLimits { in_flight: 200, per_target: 50 }, assignments);
        sim.run_until(3 * INTERVAL, |due| if hangs(monitor_index(due)) { INTERVAL } else { 2 });

        let healthy_starts = sim.started_checks.iter().filter(|(monitor, _)| !hangs(*monitor));
        let delays: Vec<_> = healthy_starts.map(|(_, delay_ms)| *delay_ms).collect();
        assert_eq!(delays, [0; 60], "{host_count} hosts");

        // After the outage, every monitor is back on schedule.
        sim.run_until(5 * INTERVAL, |_| 2);
        sim.started_checks.clear();
        sim.run_until(6 * INTERVAL, |_| 2);
        assert_eq!(sim.started_checks.len(), 1_000, "{host_count} hosts");
    }
}

#[test]
fn healthy_monitors_stay_on_schedule_when_half_of_targets_hang() {
    const COUNT: i64 = 1_000;
    const INTERVAL: i64 = 10_000;
    let hangs = |monitor: i64| monitor % 2 == 0;
    let mut sim = Simulation::new(
        ConcurrencyLimits { in_flight: 200, per_target: 50 },
        staggered_assignments(COUNT, INTERVAL),
    );
    let duration_ms = |due: &DueCheck<()>| if hangs(monitor_index(due)) { INTERVAL } else { 5 };
    sim.run_until(6 * INTERVAL, duration_ms);
    sim.started_checks.clear();
    sim.missed_ranges.clear();
    sim.run_until(12 * INTERVAL, duration_ms);

    let delayed_starts: Vec<_> = sim
        .started_checks
        .iter()
        .filter(|(monitor, delay_ms)| !hangs(*monitor) && *delay_ms > 0)
        .collect();
    assert!(delayed_starts.is_empty(), "{delayed_starts:?}");
    let missed_healthy =
        sim.missed_ranges.iter().filter(|missed| !hangs(missed.monitor.as_u128() as i64));
    assert_eq!(missed_healthy.count(), 0);

    // The 500 hanging monitors share the 150 concurrent checks that slow monitors are allowed.
    let mut starts_by_monitor: BTreeMap<i64, u32> = BTreeMap::new();
    for (monitor, _) in sim.started_checks.iter().filter(|(monitor, _)| hangs(*monitor)) {
        *starts_by_monitor.entry(*monitor).or_default() += 1;
    }
    assert_eq!(starts_by_monitor.len(), 500, "every one gets its turn");
    assert!(
        starts_by_monitor.values().all(|count| (1..=3).contains(count)),
        "{starts_by_monitor:?}"
    );
}

#[test]
fn per_target_limit_delays_only_that_target() {
    let with_shared_host = |mut assignments: Vec<AssignedMonitor<()>>| {
        assignments
            .iter_mut()
            .take(100)
            .for_each(|assignment| assignment.target = "hung.example".into());
        assignments
    };
    let mut sim = Simulation::new(
        ConcurrencyLimits { in_flight: 1_000, per_target: 8 },
        with_shared_host(staggered_assignments(200, 1_000)),
    );
    let mut peak_in_flight = 0;
    for _ in 0..20_000 {
        sim.tick(|due| if monitor_index(due) < 100 { 1_000 } else { 3 });
        let hung_count = sim
            .schedule
            .running_checks
            .values()
            .filter(|check| &*check.host == "hung.example")
            .count();
        peak_in_flight = peak_in_flight.max(hung_count);
        sim.now_ms += 1;
    }

    assert_eq!(peak_in_flight, 8);
    assert!(sim.started_checks.iter().all(|(monitor, delay_ms)| *monitor < 100 || *delay_ms == 0));
    let mut starts_by_monitor: BTreeMap<i64, u32> = BTreeMap::new();
    sim.started_checks
        .iter()
        .filter(|(monitor, _)| *monitor < 100)
        .for_each(|(monitor, _)| *starts_by_monitor.entry(*monitor).or_default() += 1);
    let min = starts_by_monitor.values().min();
    let max = starts_by_monitor.values().max();
    assert_eq!(starts_by_monitor.len(), 100);
    assert!(max.zip(min).is_some_and(|(max, min)| max - min <= 1), "{starts_by_monitor:?}");
}

#[test]
fn blocked_check_starts_when_target_has_capacity() {
    let limits = ConcurrencyLimits { in_flight: 10, per_target: 1 };
    let mut schedule = Schedule::new(limits, ResumeState::default());
    schedule.set_assignments(
        vec![test_assignment(1, 1, 60_000), test_assignment(4, 1, 60_000)],
        0,
        i64::MAX,
        time_at(0),
    );
    let (first_checks, _) = drain_effects(&mut schedule);
    assert_eq!(first_checks.len(), 1, "both watch the same host");
    assert!(!schedule.is_throttled());
    // Replacing the assignments must preserve both the running check and the waiting check.
    schedule.set_assignments(
        vec![test_assignment(4, 1, 60_000), test_assignment(1, 1, 60_000)],
        10,
        i64::MAX,
        time_at(10),
    );
    assert!(drain_effects(&mut schedule).0.is_empty());
    schedule.handle_finished(first_checks[0].ticket, Outcome::Ok, time_at(20));
    let (second_checks, _) = drain_effects(&mut schedule);
    assert_eq!(second_checks.len(), 1);
    assert_ne!(second_checks[0].monitor, first_checks[0].monitor);
}

#[test]
fn fast_monitor_is_not_blocked_behind_slow_monitors() {
    let entry = |target| {
        let mut entry = Entry::new(test_assignment(1, 1, 60_000), 0, None);
        entry.target_index = target;
        entry
    };
    // Entries 0 to 3 share target 0, and entry 4 uses target 1.
    let entries: Vec<_> = [0, 0, 0, 0, 1].map(entry).into_iter().collect();
    let mut admission = AdmissionControl::new(ConcurrencyLimits { in_flight: 2, per_target: 1 });
    admission.clear(2);
    let start = |admission: &mut AdmissionControl, target, slow| {
        admission.start_tick();
        let next = admission.pop_ready(&entries);
        next.inspect(|_| admission.on_check_started(target, slow))
    };

    admission.enqueue(0, None, false);
    assert_eq!(start(&mut admission, 0, false), Some(0));
    for (position, slow) in [(1, true), (2, true), (3, false)] {
        admission.enqueue(position, None, slow);
    }
    assert_eq!(start(&mut admission, 0, false), None, "all met the cap");
    // Start a slow check on the other target, which reaches the limit of one concurrent slow check.
    admission.enqueue(4, None, true);
    assert_eq!(start(&mut admission, 1, true), Some(4));
    admission.on_check_finished(Some(0), false);
    assert_eq!(start(&mut admission, 0, false), Some(3));
}

#[test]
fn updating_assignments_preserves_queue_order() {
    let limits = ConcurrencyLimits { in_flight: 1, per_target: 1 };
    let mut schedule = Schedule::new(limits, ResumeState::default());
    let assignments_in_order =
        |order: [u128; 4]| order.map(|monitor| test_assignment(monitor, 1, 60_000)).to_vec();
    schedule.set_assignments(assignments_in_order([3, 1, 4, 2]), 0, i64::MAX, time_at(0));
    let mut order = Vec::new();
    for ms in 1..5 {
        let (started, _) = drain_effects(&mut schedule);
        order.extend(started.iter().map(|due| due.monitor.as_u128()));
        schedule.set_assignments(assignments_in_order([1, 2, 3, 4]), ms, i64::MAX, time_at(ms));
        schedule.handle_finished(started[0].ticket, Outcome::Ok, time_at(ms));
    }
    assert_eq!(order, [3, 1, 4, 2]);
}

/// Simulates a dedicated CPU core on which each check costs `cost_us`. A tick lasts as long as the
/// checks that it starts.
struct SimulatedCpu {
    sim: Simulation,
    cost_us: i64,
    now_us: i64,
    longest_tick_us: i64,
}

impl SimulatedCpu {
    fn tick(&mut self) {
        self.sim.now_ms = self.now_us / 1_000;
        let previous_count = self.sim.started_checks.len();
        self.sim.tick(|_| 2);
        let started_count = (self.sim.started_checks.len() - previous_count) as i64;
        let elapsed_us = (started_count * self.cost_us).max(50);
        self.longest_tick_us = self.longest_tick_us.max(elapsed_us);
        self.now_us += elapsed_us;
        if self.sim.schedule.is_throttled() {
            self.sim.schedule.record_tick_duration(elapsed_us);
        }
    }
}

#[test]
fn cpu_overload_skips_checks_evenly_across_monitors() {
    const COUNT: i64 = 1_000;
    // Schedule 2,000 checks per second on a core that can handle 1,000.
    let sim = Simulation::new(
        ConcurrencyLimits { in_flight: 2_000, per_target: 500 },
        staggered_assignments(COUNT, 500),
    );
    let mut cpu = SimulatedCpu { sim, cost_us: 1_000, now_us: 0, longest_tick_us: 0 };
    while cpu.now_us < 5_000_000 {
        cpu.tick();
    }

    cpu.longest_tick_us = 0;
    cpu.sim.started_checks.clear();
    cpu.sim.missed_ranges.clear();
    while cpu.now_us < 35_000_000 {
        cpu.tick();
    }

    assert!(cpu.longest_tick_us <= TARGET_TICK_US * 2, "{} µs", cpu.longest_tick_us);
    let started_count = cpu.sim.started_checks.len() as i64;
    assert!((29_000..=30_100).contains(&started_count), "the core is used: {started_count}");
    let missed: u64 = cpu.sim.missed_ranges.iter().map(MissedRange::slot_count).sum();
    assert!((28_000..=31_000).contains(&missed), "{missed}");
    assert!(cpu.sim.missed_ranges.iter().all(|missed| missed.reason == MissedReason::Overload));

    let mut starts_by_monitor: BTreeMap<i64, u32> = BTreeMap::new();
    for (monitor, _) in &cpu.sim.started_checks {
        *starts_by_monitor.entry(*monitor).or_default() += 1;
    }
    let min = starts_by_monitor.values().min();
    let max = starts_by_monitor.values().max();
    assert_eq!(starts_by_monitor.len() as i64, COUNT);
    assert!(max.zip(min).is_some_and(|(max, min)| max - min <= 1), "{min:?} {max:?}");
}

#[test]
fn checks_start_on_time_below_cpu_capacity() {
    let sim = Simulation::new(
        ConcurrencyLimits { in_flight: 2_000, per_target: 500 },
        staggered_assignments(1_000, 1_000),
    );
    // Load the core to 80% of its capacity.
    let mut cpu = SimulatedCpu { sim, cost_us: 800, now_us: 0, longest_tick_us: 0 };
    while cpu.now_us < 20_000_000 {
        cpu.tick();
    }
    assert!(cpu.sim.missed_ranges.is_empty());
    assert!(cpu.sim.started_checks.iter().all(|(_, delay_ms)| *delay_ms <= 5));
}

#[test]
fn scheduler_starts_fewer_checks_after_slow_ticks() {
    let simultaneous_assignments: Vec<_> = staggered_assignments(1_000, 60_000)
        .into_iter()
        .map(|assignment| AssignedMonitor { anchor_ms: 0, ..assignment })
        .collect();
    let mut sim = Simulation::new(
        ConcurrencyLimits { in_flight: 2_000, per_target: 500 },
        simultaneous_assignments,
    );
    let mut tick = |elapsed_us| {
        let previous_count = sim.started_checks.len();
        sim.tick(|_| 1);
        assert!(sim.schedule.is_throttled());
        sim.schedule.record_tick_duration(elapsed_us);
        sim.started_checks.len() - previous_count
    };

    // The first count is doubled, because applying the assignments also ran a scheduler tick.
    assert_eq!(tick(TARGET_TICK_US * 3 / 4), 2 * INITIAL_STARTS_PER_TICK);
    assert_eq!(tick(TARGET_TICK_US + 1), INITIAL_STARTS_PER_TICK);
    assert_eq!(tick(TARGET_TICK_US + 1), INITIAL_STARTS_PER_TICK / 2);
    let min_starts = (0..10).map(|_| tick(TARGET_TICK_US * 100)).last();
    assert_eq!(min_starts, Some(MIN_STARTS_PER_TICK));
    let ramp_up: Vec<_> = (0..10).map(|_| tick(100)).collect();
    assert!(ramp_up.is_sorted() && ramp_up[9] > 2 * MIN_STARTS_PER_TICK, "{ramp_up:?}");
    assert!(ramp_up[9] <= MAX_STARTS_PER_TICK);
}
