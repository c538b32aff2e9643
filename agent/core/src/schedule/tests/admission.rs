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
    started: Vec<(i64, i64)>,
    missed: Vec<MissedRange>,
}

impl Simulation {
    fn new(limits: ConcurrencyLimits, set: Vec<AssignedMonitor<()>>) -> Self {
        let mut schedule = Schedule::new(limits, ResumeState::default());
        schedule.set_assignments(set, 0, i64::MAX, at(0));
        let started = Vec::new();
        let missed = Vec::new();
        Self { schedule, now_ms: 0, completions: BinaryHeap::new(), started, missed }
    }

    fn tick(&mut self, duration_ms: impl Fn(&DueCheck<()>) -> i64) {
        while let Some(Reverse((_, ticket))) =
            self.completions.peek().copied().filter(|Reverse((end, _))| *end <= self.now_ms)
        {
            self.completions.pop();
            self.schedule.handle_finished(ticket, Outcome::Ok, at(self.now_ms));
        }

        self.schedule.handle_timeout(at(self.now_ms));
        let (started, missed) = drain(&mut self.schedule);
        for due in started {
            self.started.push((monitor_index(&due), self.now_ms - due.due_ms));
            self.completions.push(Reverse((self.now_ms + duration_ms(&due), due.ticket)));
        }
        self.missed.extend(missed);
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

    let healthy = sim.started.iter().filter(|(monitor, _)| !hangs(*monitor));
    assert!(healthy.clone().all(|(_, late)| *late == 0));
    assert_eq!(healthy.count() as i64, 3 * COUNT * 19 / 20);
    assert!(sim.missed.is_empty(), "{:?}", sim.missed.first());
}

#[test]
fn slow_quota_protects_healthy_monitors_when_half_hang() {
    const COUNT: i64 = 1_000;
    const INTERVAL: i64 = 10_000;
    let hangs = |monitor: i64| monitor % 2 == 0;
    let mut sim = Simulation::new(
        ConcurrencyLimits { in_flight: 200, per_target: 50 },
        staggered_assignments(COUNT, INTERVAL),
    );
    let duration_ms = |due: &DueCheck<()>| if hangs(monitor_index(due)) { INTERVAL } else { 5 };
    sim.run_until(6 * INTERVAL, duration_ms);
    sim.started.clear();
    sim.missed.clear();
    sim.run_until(12 * INTERVAL, duration_ms);

    let late: Vec<_> =
        sim.started.iter().filter(|(monitor, late)| !hangs(*monitor) && *late > 0).collect();
    assert!(late.is_empty(), "{late:?}");
    let missed_healthy = sim.missed.iter().filter(|missed| !hangs(missed.monitor.as_u128() as i64));
    assert_eq!(missed_healthy.count(), 0);

    // The 500 hanging monitors share the 150 concurrent checks that slow monitors are allowed.
    let mut starts_by_monitor: BTreeMap<i64, u32> = BTreeMap::new();
    for (monitor, _) in sim.started.iter().filter(|(monitor, _)| hangs(*monitor)) {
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
    let with_shared_host = |mut set: Vec<AssignedMonitor<()>>| {
        set.iter_mut().take(100).for_each(|assignment| assignment.target = "hung.example".into());
        set
    };
    let mut sim = Simulation::new(
        ConcurrencyLimits { in_flight: 1_000, per_target: 8 },
        with_shared_host(staggered_assignments(200, 1_000)),
    );
    let mut peak_in_flight = 0;
    for _ in 0..20_000 {
        sim.tick(|due| if monitor_index(due) < 100 { 1_000 } else { 3 });
        let hung =
            sim.schedule.running.values().filter(|check| &*check.host == "hung.example").count();
        peak_in_flight = peak_in_flight.max(hung);
        sim.now_ms += 1;
    }

    assert_eq!(peak_in_flight, 8);
    assert!(sim.started.iter().all(|(monitor, late)| *monitor < 100 || *late == 0));
    let mut starts_by_monitor: BTreeMap<i64, u32> = BTreeMap::new();
    sim.started
        .iter()
        .filter(|(monitor, _)| *monitor < 100)
        .for_each(|(monitor, _)| *starts_by_monitor.entry(*monitor).or_default() += 1);
    let min = starts_by_monitor.values().min();
    let max = starts_by_monitor.values().max();
    assert_eq!(starts_by_monitor.len(), 100);
    assert!(max.zip(min).is_some_and(|(max, min)| max - min <= 1), "{starts_by_monitor:?}");
}

#[test]
fn parked_slot_starts_when_target_has_capacity() {
    let limits = ConcurrencyLimits { in_flight: 10, per_target: 1 };
    let mut schedule = Schedule::new(limits, ResumeState::default());
    schedule.set_assignments(
        vec![test_assignment(1, 1, 60_000), test_assignment(4, 1, 60_000)],
        0,
        i64::MAX,
        at(0),
    );
    let (first, _) = drain(&mut schedule);
    assert_eq!(first.len(), 1, "both watch the same host");
    assert!(!schedule.is_throttled());
    // Replacing the assignments must preserve both the running check and the waiting check.
    schedule.set_assignments(
        vec![test_assignment(4, 1, 60_000), test_assignment(1, 1, 60_000)],
        10,
        i64::MAX,
        at(10),
    );
    assert!(drain(&mut schedule).0.is_empty());
    schedule.handle_finished(first[0].ticket, Outcome::Ok, at(20));
    let (second, _) = drain(&mut schedule);
    assert_eq!(second.len(), 1);
    assert_ne!(second[0].monitor, first[0].monitor);
}

#[test]
fn parked_fast_monitor_is_not_blocked_by_slow_monitors() {
    let entry = |target| {
        let mut entry = Entry::new(test_assignment(1, 1, 60_000), 0, None);
        entry.target_index = target;
        entry
    };
    // Entries 0 to 3 share target 0, and entry 4 uses target 1.
    let entries: Vec<_> = [0, 0, 0, 0, 1].map(entry).into_iter().collect();
    let mut admission = Admission::new(ConcurrencyLimits { in_flight: 2, per_target: 1 });
    admission.clear(2);
    let start = |admission: &mut Admission, target, slow| {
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
fn new_assignment_set_preserves_queue_order() {
    let limits = ConcurrencyLimits { in_flight: 1, per_target: 1 };
    let mut schedule = Schedule::new(limits, ResumeState::default());
    let set = |order: [u128; 4]| order.map(|monitor| test_assignment(monitor, 1, 60_000)).to_vec();
    schedule.set_assignments(set([3, 1, 4, 2]), 0, i64::MAX, at(0));
    let mut order = Vec::new();
    for ms in 1..5 {
        let (started, _) = drain(&mut schedule);
        order.extend(started.iter().map(|due| due.monitor.as_u128()));
        schedule.set_assignments(set([1, 2, 3, 4]), ms, i64::MAX, at(ms));
        schedule.handle_finished(started[0].ticket, Outcome::Ok, at(ms));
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
        let before = self.sim.started.len();
        self.sim.tick(|_| 2);
        let started = (self.sim.started.len() - before) as i64;
        let elapsed_us = (started * self.cost_us).max(50);
        self.longest_tick_us = self.longest_tick_us.max(elapsed_us);
        self.now_us += elapsed_us;
        if self.sim.schedule.is_throttled() {
            self.sim.schedule.record_tick_duration(elapsed_us);
        }
    }
}

#[test]
fn cpu_overload_sheds_evenly_and_keeps_ticks_short() {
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
    cpu.sim.started.clear();
    cpu.sim.missed.clear();
    while cpu.now_us < 35_000_000 {
        cpu.tick();
    }

    assert!(cpu.longest_tick_us <= TARGET_TICK_US * 2, "{} µs", cpu.longest_tick_us);
    let done = cpu.sim.started.len() as i64;
    assert!((29_000..=30_100).contains(&done), "the core is used: {done}");
    let missed: u64 = cpu.sim.missed.iter().map(MissedRange::slot_count).sum();
    assert!((28_000..=31_000).contains(&missed), "{missed}");
    assert!(cpu.sim.missed.iter().all(|missed| missed.reason == MissedReason::Overload));

    let mut starts_by_monitor: BTreeMap<i64, u32> = BTreeMap::new();
    for (monitor, _) in &cpu.sim.started {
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
    assert!(cpu.sim.missed.is_empty());
    assert!(cpu.sim.started.iter().all(|(_, late)| *late <= 5));
}

#[test]
fn start_limit_adapts_to_tick_duration() {
    let simultaneous: Vec<_> = staggered_assignments(1_000, 60_000)
        .into_iter()
        .map(|assignment| AssignedMonitor { anchor_ms: 0, ..assignment })
        .collect();
    let mut sim =
        Simulation::new(ConcurrencyLimits { in_flight: 2_000, per_target: 500 }, simultaneous);
    let mut tick = |elapsed_us| {
        let before = sim.started.len();
        sim.tick(|_| 1);
        assert!(sim.schedule.is_throttled());
        sim.schedule.record_tick_duration(elapsed_us);
        sim.started.len() - before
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
