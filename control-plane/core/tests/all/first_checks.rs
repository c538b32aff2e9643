//! Tests when checks run after monitors are created, edited or upgraded.

use crate::assignment::{agent, apply_plan, monitor, region, three_region_input};
use crate::units::{ms, ts};
use hyperverge_control_core::assignment::{
    CurrentAssignment, Health, Plan, PlannerInput, Slots, plan,
};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeSet;

const START: i64 = 1_700_000_000_000;
const MINUTE: i64 = 60_000;
const DAY: i64 = 1_440 * MINUTE;

fn fleet(monitor_count: u128, interval_ms: i64) -> PlannerInput {
    let monitors = (0..monitor_count).map(|n| monitor(n, 1, interval_ms, &["*"])).collect();
    PlannerInput { monitors, ..three_region_input() }
}

/// Plans at `now`, with agents that have reported all of their results.
fn replan(input: &mut PlannerInput, now: i64) -> Plan {
    input.agents.iter_mut().for_each(|agent| agent.complete_through = Some(ts(now)));
    let plan = plan(input, ts(now));
    apply_plan(input, &plan);
    input.current.sort_by_key(|current| (current.monitor_id, current.region_id));
    plan
}

fn first_check(current: &CurrentAssignment) -> Timestamp {
    current.slots.due_at(current.first_slot)
}

fn next_checks(input: &PlannerInput, now: i64) -> Vec<Timestamp> {
    let schedules = input.current.iter().map(|current| current.slots);
    schedules.map(|slots| slots.due_at(slots.first_after(ts(now)))).collect()
}

fn busiest_five_seconds(times: &[Timestamp]) -> usize {
    let count_from = |start: &Timestamp| {
        times.iter().filter(|at| (*start..*start + ms(5_000)).contains(at)).count()
    };
    times.iter().map(count_from).max().unwrap_or(0)
}

#[test]
fn first_checks_share_one_pace_across_plans() {
    let mut input = fleet(0, DAY);
    for n in 0..20 {
        input.monitors.push(monitor(n, 1, DAY, &["*"]));
        replan(&mut input, START);
    }
    let delays =
        BTreeSet::from_iter(input.current.iter().map(|current| first_check(current) - ts(START)));
    assert_eq!(delays, (0..16).map(|turn| ms(2_001 + 500 * turn)).collect());

    input.monitors.push(monitor(20, 1, DAY, &["*"]));
    input.monitors[20].host = "other.example".to_owned();
    replan(&mut input, START);
    assert_eq!(first_check(&input.current[60]), ts(START + 2_001));
}

#[test]
fn monitors_created_together_end_up_spread() {
    let mut input = fleet(60, 60 * MINUTE);
    replan(&mut input, START);
    let first_checks = Vec::from_iter(input.current.iter().map(first_check));
    assert!(first_checks.iter().all(|at| *at < ts(START + 32_000)));
    assert!(busiest_five_seconds(&first_checks) <= 45);

    replan(&mut input, START + MINUTE);
    assert!(busiest_five_seconds(&next_checks(&input, START + MINUTE)) <= 5);
    let is_expedited = |current: &CurrentAssignment| current.slots.first_due_ms.is_some();
    assert!(input.current.iter().any(is_expedited));
}

#[test]
fn unchanged_check_keeps_schedule_and_progress() {
    // The earlier edit arrives while most first checks are still waiting for their turn.
    for edited_at in [START, START + 10 * MINUTE] {
        let mut input = fleet(60, DAY);
        replan(&mut input, START);
        let before = input.current.clone();

        input.monitors.iter_mut().for_each(|monitor| monitor.revision = 2);
        let edit = replan(&mut input, edited_at);
        assert_eq!(edit.pacer, None);
        for (old, new) in before.iter().zip(&input.current) {
            assert_eq!((new.revision, new.slots, new.first_slot), (2, old.slots, old.first_slot));
        }
        for (end, start) in edit.to_end.iter().zip(&edit.to_start) {
            assert_eq!(start.takeover_slot, Some(end.last_slot + 1));
        }
    }
}

#[test]
fn first_check_that_agent_never_received_is_not_inherited() {
    let mut input = fleet(1, DAY);
    replan(&mut input, START);
    input.monitors[0].revision = 2;
    let edit = plan(&input, ts(START + MINUTE));
    apply_plan(&mut input, &edit);
    assert_eq!(
        Vec::from_iter(input.current.iter().map(first_check)),
        [ts(START + MINUTE + 2_001); 3]
    );
}

#[test]
fn waiting_first_check_survives_failover() {
    let mut input = fleet(60, DAY);
    replan(&mut input, START);
    let before = Vec::from_iter(input.current.iter().map(first_check));
    input.agents[0].health = Health::Offline;
    assert!(!replan(&mut input, START).is_empty());
    assert_eq!(Vec::from_iter(input.current.iter().map(first_check)), before);
}

#[test]
fn changed_check_never_runs_later_than_old_check_would_have() {
    let mut input = fleet(600, MINUTE);
    replan(&mut input, START);
    let edited_at = START + 10 * MINUTE;
    let old_times = next_checks(&input, edited_at + 2_000);

    input.monitors = (0..600).map(|n| monitor(n, 2, DAY, &["*"])).collect();
    replan(&mut input, edited_at);
    assert!(input.current.iter().zip(old_times).all(|(new, old_at)| first_check(new) <= old_at));
}

#[test]
fn added_region_is_checked_at_once_and_gets_its_own_phase() {
    let agents = (0..2).map(|n| agent(n, n, Health::Healthy, true)).collect();
    let mut input = PlannerInput { regions: vec![region(1)], agents, ..fleet(1, DAY) };
    replan(&mut input, START);

    input.regions.push(region(0));
    assert_eq!(replan(&mut input, START + MINUTE).to_end, []);
    let [added, existing] = &input.current[..] else { panic!("{:?}", input.current) };
    assert_eq!(first_check(added), ts(START + MINUTE + 2_001));
    assert_eq!((added.slots.anchor_ms - existing.slots.anchor_ms).abs(), ms(DAY / 2));
}

#[test]
fn region_that_is_removed_and_added_again_is_checked_at_once() {
    let mut input = fleet(1, DAY);
    for (revision, name) in [(1, "region-0"), (2, "region-1"), (3, "region-0")] {
        input.monitors[0].revision = revision;
        input.monitors[0].regions = [name.to_owned()].into();
        let now = START + revision * MINUTE;
        replan(&mut input, now);
        assert_eq!(first_check(&input.current[0]), ts(now + 2_001));
    }
}

#[test]
fn bunched_schedules_are_spread_without_lengthening_any_gap() {
    let mut input = fleet(60, MINUTE);
    replan(&mut input, START);
    let bunched = Slots::new(ts(0), ms(MINUTE));
    for current in &mut input.current {
        current.slots = bunched;
        current.is_spread = false;
    }

    let now = START + 10 * MINUTE;
    assert!(plan(&input, ts(now)).is_empty(), "the agents haven't caught up yet");
    replan(&mut input, now);
    for current in &input.current {
        assert_eq!((current.revision, current.first_slot), (1, bunched.first_after(ts(now))));
        assert!((ts(now)..=bunched.due_at(current.first_slot)).contains(&first_check(current)));
        assert!(current.slots.due_at(current.first_slot + 1) - first_check(current) <= ms(MINUTE));
    }
    assert!(busiest_five_seconds(&next_checks(&input, now + MINUTE)) <= 30);
    assert!(replan(&mut input, now + 2 * MINUTE).is_empty());
}

#[test]
fn flow_takes_token_for_each_step() {
    let mut input = fleet(20, DAY);
    input.monitors.iter_mut().for_each(|monitor| monitor.cost = 3);
    replan(&mut input, START);
    assert_eq!(input.current.iter().map(first_check).max(), Some(ts(START + 1 + 19 * 1_500)));
}
