//! Property tests for schedule invariants under arbitrary sequences of events.

use super::confirmations::ConfirmationModel;
use super::*;

type Slots = BTreeSet<(u128, u64, i64)>;

#[derive(Debug, Clone)]
enum Step {
    Advance(i64),
    /// Steps the control plane's clock by this many milliseconds.
    JumpClock(i64),
    /// Finishes the oldest running check, successfully if `true`.
    FinishOldest(bool),
    FinishLatest(bool),
    /// Requests confirmation checks: `(monitor, max failures, age in ms, lifetime in ms)`.
    Confirm(u128, u32, i64, i64),
    /// Applies a set of `(monitor, interval)` assignments, with new revisions if the flag is set.
    Replace(Vec<(u128, i64)>, bool),
}

const DAY: i64 = 86_400_000;

fn arb_step() -> impl Strategy<Value = Step> {
    let set = prop::collection::vec((1u128..8, 1i64..4), 0..8);
    prop_oneof![
        8 => (0i64..900).prop_map(Step::Advance),
        1 => (3_000i64..60_000).prop_map(Step::Advance),
        1 => (-5_000i64..5_000).prop_map(Step::JumpClock),
        1 => (-400 * DAY..400 * DAY).prop_map(Step::JumpClock),
        6 => any::<bool>().prop_map(Step::FinishOldest),
        4 => any::<bool>().prop_map(Step::FinishLatest),
        3 => (1u128..8, 0u32..5, -6_000i64..6_000, 0i64..30_000)
            .prop_map(|(monitor, failures, age, lifetime)| Step::Confirm(monitor, failures, age, lifetime)),
        1 => (set, any::<bool>()).prop_map(|(set, bump_revision)| Step::Replace(set, bump_revision)),
    ]
}

/// A reference model that tracks which scheduled checks were assigned, started and missed.
struct Model {
    schedule: Schedule<()>,
    now: Now,
    /// The latest time that was passed to the schedule.
    max_time_ms: i64,
    started_slots: Slots,
    missed_slots: Slots,
    /// The start of each range of missed checks that is too long to track individually, as
    /// `(monitor, revision, first, last)`.
    long_missed_ranges: Vec<(u128, u64, i64, i64)>,
    /// Running checks, with their start times on the boot clock.
    running_checks: Vec<(DueCheck<()>, i64)>,
    assignments: BTreeMap<u128, AssignedMonitor<()>>,
    /// Removed assignments, each with the number of its last check.
    removed_assignments: Vec<(AssignedMonitor<()>, i64)>,
    revision: u64,
    confirmations: ConfirmationModel,
}

/// Returns the number of the last check that the previous agent runs if the monitor is reassigned
/// at `now_ms`.
fn last_slot_before_handover(assignment: &AssignedMonitor<()>, now_ms: i64) -> i64 {
    assignment.slot_at(now_ms + assignment.interval_ms.min(2_000))
}

impl Model {
    fn new(limits: ConcurrencyLimits) -> Self {
        let now = time_at(1_000_000);
        let mut model = Self {
            schedule: Schedule::new(limits, ResumeState::default()),
            now,
            max_time_ms: now.control_ms,
            started_slots: Slots::new(),
            missed_slots: Slots::new(),
            long_missed_ranges: Vec::new(),
            running_checks: Vec::new(),
            assignments: BTreeMap::new(),
            removed_assignments: Vec::new(),
            revision: 0,
            confirmations: ConfirmationModel::default(),
        };
        model.assign(&[(1, 1), (2, 2), (3, 3)], true);
        model
    }

    fn record_effects(&mut self) -> Result<(), TestCaseError> {
        let (started, missed) = drain_effects(&mut self.schedule);
        for due in started {
            let series = (due.monitor, due.revision);
            let concurrent_checks: Vec<_> = self
                .running_checks
                .iter()
                .filter(|(check, _)| (check.monitor, check.revision) == series)
                .collect();
            if due.confirmation.is_some() {
                let hangs = |check: &&(DueCheck<()>, i64)| self.now.boot_ms - check.1 >= 1_000;
                prop_assert!(concurrent_checks.len() <= 1 && concurrent_checks.iter().all(hangs));
                let assignment = self.assignments.get(&due.monitor.as_u128());
                self.confirmations.on_check_started(&due, assignment, self.now.control_ms)?;
            } else {
                prop_assert!(concurrent_checks.is_empty(), "a slot beside another check: {due:?}");
                let key = (due.monitor.as_u128(), due.revision, due.slot);
                prop_assert!(!self.missed_slots.contains(&key), "{key:?} missed, then started");
                prop_assert!(self.started_slots.insert(key), "{key:?} started twice");
            }
            self.running_checks.push((due, self.now.boot_ms));
        }

        for range in missed {
            let first_tracked = range.first_slot.max(range.last_slot - 200);
            let monitor = range.monitor.as_u128();
            let revision = range.revision;
            if range.first_slot < first_tracked {
                self.long_missed_ranges.push((
                    monitor,
                    revision,
                    range.first_slot,
                    first_tracked - 1,
                ));
            }
            for slot in first_tracked..=range.last_slot {
                let key = (range.monitor.as_u128(), range.revision, slot);
                prop_assert!(!self.started_slots.contains(&key), "{key:?} started, then missed");
                prop_assert!(self.missed_slots.insert(key), "{key:?} missed twice");
            }
        }
        Ok(())
    }

    fn finish(&mut self, due_check: &DueCheck<()>, succeeded: bool) {
        let outcome = if succeeded { Outcome::Ok } else { Outcome::Fail };
        self.confirmations.on_check_finished(due_check, succeeded, self.now.control_ms);
        self.schedule.handle_finished(due_check.ticket, outcome, self.now);
    }

    /// Asserts that no host has more than `limit` concurrent checks.
    fn assert_per_target_limit(&self, limit: usize) -> Result<(), TestCaseError> {
        for host in 0..3 {
            let targets_host = |check: &&(DueCheck<()>, i64)| check.0.monitor.as_u128() % 3 == host;
            prop_assert!(self.running_checks.iter().filter(targets_host).count() <= limit);
        }
        Ok(())
    }

    /// Applies a new assignment set. As with a real control plane, new assignments start in the
    /// future.
    fn assign(&mut self, monitors: &[(u128, i64)], bump_revision: bool) {
        self.revision += 1;
        let now_ms = self.now.control_ms;
        let mut new_assignments = BTreeMap::new();
        for (monitor, seconds) in monitors {
            let unchanged =
                if bump_revision { None } else { self.assignments.get(monitor).cloned() };
            let new_assignment = || {
                let mut assignment = test_assignment(*monitor, self.revision, seconds * 1_000);
                assignment.first_slot = last_slot_before_handover(&assignment, now_ms) + 1;
                assignment
            };
            new_assignments.insert(*monitor, unchanged.unwrap_or_else(new_assignment));
        }

        for (monitor, old) in std::mem::replace(&mut self.assignments, new_assignments) {
            if self
                .assignments
                .get(&monitor)
                .is_none_or(|assignment| assignment.revision != old.revision)
            {
                let last_slot = last_slot_before_handover(&old, now_ms);
                self.removed_assignments.push((old, last_slot));
            }
        }
        self.apply_assignments();
    }

    fn apply_assignments(&mut self) {
        let set = self.assignments.values().cloned().collect();
        self.schedule.set_assignments(set, self.now.control_ms, i64::MAX, self.now);
        self.max_time_ms = self.max_time_ms.max(self.now.control_ms);
    }

    fn step_clock(&mut self, ms: i64) {
        self.now.control_ms += ms;
        let now_ms = self.now.control_ms;
        if self.max_time_ms - now_ms <= CLOCK_JUMP_THRESHOLD_MS {
            return;
        }
        self.max_time_ms = now_ms;

        // After the clock steps back, checks that are in the future again may be repeated, and
        // assignments that start in the future are moved earlier.
        let retired = self.removed_assignments.iter().map(|(retired, _)| retired);
        let latest_slots: BTreeMap<_, _> = (self.assignments.values().chain(retired))
            .map(|assignment| {
                ((assignment.monitor.as_u128(), assignment.revision), assignment.slot_at(now_ms))
            })
            .collect();
        let latest_slot_for = |monitor, revision| latest_slots.get(&(monitor, revision)).copied();
        let is_in_past = |key: &(u128, u64, i64)| {
            latest_slot_for(key.0, key.1).is_none_or(|latest| key.2 <= latest)
        };
        self.started_slots.retain(is_in_past);
        self.missed_slots.retain(is_in_past);
        for range in &mut self.long_missed_ranges {
            range.3 =
                latest_slot_for(range.0, range.1).map_or(range.3, |latest| range.3.min(latest));
        }

        for (retired, last) in &mut self.removed_assignments {
            *last = retired.slot_at(now_ms).min(*last);
        }
        for assignment in self.assignments.values_mut() {
            let first_slot = last_slot_before_handover(assignment, now_ms) + 1;
            if assignment.due_ms(assignment.first_slot) > assignment.due_ms(first_slot) + 3_000 {
                assignment.first_slot = first_slot;
            }
        }
    }

    fn apply(&mut self, step: Step) -> Result<(), TestCaseError> {
        match step {
            Step::Advance(ms) => {
                self.now.control_ms += ms;
                self.now.boot_ms += ms;
            }
            Step::JumpClock(ms) => {
                self.step_clock(ms);
                self.schedule.handle_timeout(self.now);
                self.record_effects()?;
                self.apply_assignments();
            }
            Step::FinishOldest(succeeded) if !self.running_checks.is_empty() => {
                let (due, _) = self.running_checks.remove(0);
                self.finish(&due, succeeded);
            }
            Step::FinishLatest(succeeded) => {
                if let Some((due, _)) = self.running_checks.pop() {
                    self.finish(&due, succeeded);
                }
            }
            Step::FinishOldest(_) => {}
            Step::Confirm(monitor, max_failures, age, lifetime) => {
                let revision =
                    self.assignments.get(&monitor).map_or(0, |assignment| assignment.revision);
                let id = Uuid::nil();
                let monitor = Uuid::from_u128(monitor);
                let requested_at_ms = self.now.control_ms - age;
                let expires_ms = requested_at_ms + lifetime;
                let request = ConfirmationRound {
                    id,
                    monitor,
                    revision,
                    max_failures,
                    requested_at_ms,
                    expires_ms,
                };
                self.confirmations.submit(&mut self.schedule, request, self.now)?;
            }
            Step::Replace(monitors, bump_revision) => self.assign(&monitors, bump_revision),
        }

        self.record_effects()?;
        self.schedule.handle_timeout(self.now);
        self.max_time_ms = self.max_time_ms.max(self.now.control_ms);
        self.record_effects()
    }

    /// Asserts that every check in the period that the schedule reports as complete has finished or
    /// been reported as missed.
    fn assert_no_lost_slots(&mut self) -> Result<(), TestCaseError> {
        let complete_through_ms =
            self.schedule.complete_through(self.now.control_ms).expect("a set came");
        prop_assert!(complete_through_ms <= self.now.control_ms);
        let is_running = |key| {
            let matches_key = |check: &(DueCheck<()>, i64)| {
                check.0.confirmation.is_none()
                    && (check.0.monitor.as_u128(), check.0.revision, check.0.slot) == key
            };
            self.running_checks.iter().any(matches_key)
        };

        let current_assignments =
            self.assignments.values().map(|assignment| (assignment, i64::MAX));
        let ended = self.removed_assignments.iter().map(|(ended, last)| (ended, *last));
        for (assignment, last) in current_assignments.chain(ended) {
            let last = last.min(assignment.slot_at(complete_through_ms));
            for slot in assignment.first_slot.max(last - 20)..=last {
                let key = (assignment.monitor.as_u128(), assignment.revision, slot);
                let finished = self.started_slots.contains(&key) && !is_running(key);
                let contains_slot = |range: &(u128, u64, i64, i64)| {
                    (range.0, range.1) == (key.0, key.1) && (range.2..=range.3).contains(&slot)
                };
                let missed = self.missed_slots.contains(&key)
                    || self.long_missed_ranges.iter().any(contains_slot);
                prop_assert!(finished || missed, "{key:?} lost");
            }
        }

        // Forget removed assignments once all their checks have been verified.
        self.removed_assignments.retain(|(ended, last)| ended.slot_at(complete_through_ms) < *last);
        Ok(())
    }

    /// Asserts that every monitor is checked again once the running checks finish.
    fn assert_no_starvation(&mut self) -> Result<(), TestCaseError> {
        while !self.running_checks.is_empty() {
            self.apply(Step::FinishOldest(true))?;
        }
        let mut checked_monitors = BTreeSet::new();
        for _ in 0..60 {
            self.apply(Step::Advance(200))?;
            while let Some((due, _)) = self.running_checks.first() {
                checked_monitors
                    .extend(due.confirmation.is_none().then_some(due.monitor.as_u128()));
                self.apply(Step::FinishOldest(true))?;
            }
        }
        prop_assert!(
            self.assignments.keys().all(|monitor| checked_monitors.contains(monitor)),
            "{:?}",
            self.assignments
        );
        self.assert_no_lost_slots()
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2 * ProptestConfig::default().cases))]

    /// No scheduled check is repeated or lost, regardless of clock steps, assignment changes and
    /// confirmations. Confirmation checks run as requested and respect the concurrency limits.
    #[test]
    fn every_scheduled_check_is_started_or_missed_exactly_once(
        steps in prop::collection::vec(arb_step(), 1..120),
        max_in_flight in 1usize..6,
        per_target in 1usize..4,
    ) {
        let mut model = Model::new(ConcurrencyLimits { in_flight: max_in_flight, per_target });
        model.record_effects()?;
        for step in steps {
            model.apply(step)?;
            prop_assert!(model.running_checks.len() <= max_in_flight);
            model.assert_per_target_limit(per_target)?;
            model.assert_no_lost_slots()?;
        }
        model.assert_no_starvation()?;
    }
}
