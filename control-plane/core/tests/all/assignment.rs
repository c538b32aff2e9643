//! Tests the assignment planner's invariants, including on randomly changing fleets.

use crate::units::{ms, ts};
use hyperverge_control_core::assignment::{
    Agent, CurrentAssignment, EndedAssignment, Health, Monitor, NewAssignment, Plan, PlannerInput,
    Reason, Region, Slots, monitors_without_votes, plan,
};
use hyperverge_control_core::ids::{MonitorId, RegionId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::monitor::Quorum;
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

const CAPABILITY: &str = "probe:http";

pub(crate) fn region(n: u128) -> Region {
    Region { id: RegionId::from_u128(100 + n), name: format!("region-{n}"), is_private: false }
}

pub(crate) fn agent(n: u128, region: u128, health: Health, is_capable: bool) -> Agent {
    let capabilities = is_capable.then(|| CAPABILITY.to_owned()).into_iter().collect();
    Agent {
        id: format!("agent-{n}"),
        region_id: RegionId::from_u128(100 + region),
        health,
        capabilities,
        complete_through: None,
        distrusted: false,
        is_draining: false,
        is_stable: false,
    }
}

pub(crate) fn monitor(n: u128, revision: i64, interval_ms: i64, regions: &[&str]) -> Monitor {
    Monitor {
        id: MonitorId::from_u128(n),
        revision,
        enabled: true,
        interval: ms(interval_ms),
        regions: regions.iter().map(|name| (*name).to_owned()).collect(),
        capability: CAPABILITY.to_owned(),
        required_features: BTreeSet::new(),
        check_revision: revision,
        host: "example.com".to_owned(),
        cost: 1,
        quorum: Quorum::Majority,
    }
}

/// Applies `plan` to `input`, as the scheduler would apply it to the database.
pub(crate) fn apply_plan(input: &mut PlannerInput, plan: &Plan) {
    if let Some(pacer) = &plan.pacer {
        input.pacer.clone_from(pacer);
    }
    for assignment_end in &plan.to_end {
        let key = (assignment_end.monitor_id, assignment_end.region_id);
        let index = input.current.iter().position(|c| (c.monitor_id, c.region_id) == key);
        let current_assignment = input.current.remove(index.expect("only what is current ends"));
        assert_eq!(current_assignment.agent_id, assignment_end.agent_id);
        input.ended.retain(|e| (e.monitor_id, e.region_id) != key);
        input.ended.push(EndedAssignment {
            monitor_id: current_assignment.monitor_id,
            region_id: current_assignment.region_id,
            revision: current_assignment.revision,
            last_slot: assignment_end.last_slot,
            slots: current_assignment.slots,
            is_spread: current_assignment.is_spread,
        });
    }
    for assignment in &plan.to_start {
        let key = (assignment.monitor_id, assignment.region_id);
        assert!(!input.current.iter().any(|c| (c.monitor_id, c.region_id) == key), "two at once");
        input.current.push(CurrentAssignment {
            monitor_id: assignment.monitor_id,
            region_id: assignment.region_id,
            agent_id: assignment.agent_id.clone(),
            revision: assignment.revision,
            first_slot: assignment.first_slot,
            slots: assignment.slots,
            is_spread: assignment.is_spread,
            takeover_slot: assignment.takeover_slot,
            assigned_at: assignment.slots.due_at(assignment.first_slot),
            predecessor_complete_through: assignment.predecessor_complete_through,
        });
    }
}

pub(crate) fn three_region_input() -> PlannerInput {
    PlannerInput {
        monitors: vec![monitor(1, 1, 30_000, &["*"])],
        regions: (0..3).map(region).collect(),
        agents: (0..6).map(|n| agent(n, n % 3, Health::Healthy, true)).collect(),
        ..PlannerInput::default()
    }
}

#[test]
fn new_monitor_staggers_regions_evenly_across_interval() {
    let mut input = three_region_input();
    let initial_plan = plan(&input, ts(1_000_000));
    assert_eq!(initial_plan.to_start.len(), 3);
    for assignment in &initial_plan.to_start {
        assert_eq!(assignment.reason, Reason::New);
        let due_at = assignment.slots.due_at(assignment.first_slot);
        assert!((1_002_001..=1_032_000).contains(&due_at.as_millis()), "{due_at}");
    }

    let anchors: BTreeSet<TimeDelta> =
        initial_plan.to_start.iter().map(|a| a.slots.anchor_ms % ms(10_000)).collect();
    assert_eq!(anchors.len(), 1, "equal but for multiples of a third");

    apply_plan(&mut input, &initial_plan);
    assert!(plan(&input, ts(1_000_001)).is_empty());
}

#[test]
fn check_times_align_to_50_ms_with_many_monitors() {
    let monitor = |n| monitor(n, 1, 30_000, &["*"]);
    let unaligned =
        PlannerInput { monitors: (0..200).map(monitor).collect(), ..three_region_input() };
    let aligned = PlannerInput { monitor_count: 200, ..unaligned.clone() };
    let [unaligned, aligned] =
        [unaligned, aligned].map(|input| plan(&input, ts(1_000_000)).to_start);
    assert_eq!(aligned.len(), 600);
    let first_due = |assignments: &[NewAssignment]| {
        assignments.iter().map(|a| a.slots.due_at(a.first_slot)).min()
    };
    for (unaligned, aligned) in unaligned.chunks(3).zip(aligned.chunks(3)) {
        assert!(
            aligned.iter().all(|assignment| assignment.slots.anchor_ms % ms(50) == ms(0)),
            "{aligned:?}"
        );
        assert!(
            first_due(aligned).unwrap() < first_due(unaligned).unwrap() + ms(50),
            "{aligned:?}"
        );
    }
}

#[test]
fn reassigned_monitor_continues_schedule_without_gap() {
    let mut input = three_region_input();
    let initial_plan = plan(&input, ts(1_000_000));
    apply_plan(&mut input, &initial_plan);
    let original_assignment = initial_plan.to_start[0].clone();

    for agent in &mut input.agents {
        agent.complete_through = Some(ts(1_400_000));
        if agent.id == original_assignment.agent_id {
            agent.health = Health::Offline;
        }
    }

    let handover = plan(&input, ts(1_500_000));
    assert_eq!((handover.to_end.len(), handover.to_start.len()), (1, 1));
    let assignment_end = &handover.to_end[0];
    let new_assignment = &handover.to_start[0];
    assert_eq!(
        (assignment_end.reason, new_assignment.reason),
        (Reason::AgentSilent, Reason::AgentSilent)
    );
    assert_eq!(assignment_end.last_slot + 1, new_assignment.first_slot);
    assert_eq!(new_assignment.slots, Slots { first_due_ms: None, ..original_assignment.slots });
    assert_ne!(new_assignment.agent_id, original_assignment.agent_id);
    assert_eq!(new_assignment.predecessor_complete_through, Some(ts(1_400_000)));

    apply_plan(&mut input, &handover);
    for agent in &mut input.agents {
        agent.health = Health::Healthy;
    }
    assert!(plan(&input, ts(1_600_000)).is_empty(), "it stays where it went");
}

#[test]
fn reassignment_discards_progress_of_faulty_agent() {
    for health in [Health::Offline, Health::Barred] {
        let mut input = three_region_input();
        let initial_plan = plan(&input, ts(1_000_000));
        apply_plan(&mut input, &initial_plan);
        let original_agent = initial_plan.to_start[0].agent_id.clone();
        for agent in &mut input.agents {
            agent.complete_through = Some(ts(1_400_000));
            if agent.id == original_agent {
                (agent.health, agent.distrusted) = (health, true);
            }
        }
        let handover = plan(&input, ts(1_500_000));
        assert!(handover.to_end[0].agent_distrusted);
        assert_eq!(handover.to_start[0].predecessor_complete_through, None, "{health:?}");
    }
}

#[test]
fn only_capable_agent_keeps_monitors_while_offline_unless_banned() {
    let mut input = PlannerInput {
        monitors: vec![monitor(1, 1, 30_000, &["region-0", "region-7"])],
        regions: vec![region(0)],
        agents: vec![
            agent(0, 0, Health::Healthy, true),
            agent(1, 0, Health::Healthy, false),
            agent(2, 1, Health::Healthy, true),
        ],
        ..PlannerInput::default()
    };
    let initial_plan = plan(&input, ts(0));
    assert_eq!(initial_plan.to_start.len(), 1);
    apply_plan(&mut input, &initial_plan);

    input.agents[0].health = Health::Offline;
    assert!(plan(&input, ts(100_000)).is_empty());

    input.monitors[0].revision = 2;
    let plan_after_edit = plan(&input, ts(100_000));
    assert_eq!(
        plan_after_edit.to_start[0].agent_id, "agent-0",
        "it hears of the new revision when it is back"
    );

    input.agents[0].health = Health::Barred;
    let plan_after_ban = plan(&input, ts(100_000));
    assert_eq!((plan_after_ban.to_end.len(), plan_after_ban.to_start.len()), (1, 0));
    assert_eq!(plan_after_ban.to_end[0].reason, Reason::AgentBarred);
}

#[test]
fn assignments_end_when_monitor_no_longer_runs_in_region() {
    let mut input = three_region_input();
    let initial_plan = plan(&input, ts(0));
    apply_plan(&mut input, &initial_plan);

    input.monitors[0].regions = BTreeSet::from(["region-1".to_owned()]);
    let plan_after_region_change = plan(&input, ts(100_000));
    assert_eq!(plan_after_region_change.to_end.len(), 2);
    assert!(plan_after_region_change.to_end.iter().all(|end| end.reason == Reason::OutOfScope));

    input.monitors[0].enabled = false;
    assert_eq!(plan(&input, ts(100_000)).to_end.len(), 3);
    input.monitors.clear();
    assert_eq!(plan(&input, ts(100_000)).to_end.len(), 3);
}

#[test]
fn assignments_restart_immediately_after_clock_set_back() {
    let now = 1_000_000_000;
    let future = 1_000_000_000 + 86_400_000;
    let assert_starts_now = |input: &PlannerInput, plan: &Plan| {
        assert_eq!(plan.to_start.len(), 3);
        for assignment in &plan.to_start {
            let due_at = assignment.slots.due_at(assignment.first_slot);
            assert!((now + 2_001..=now + 32_000).contains(&due_at.as_millis()), "{due_at}");
        }
        let mut updated_input = input.clone();
        apply_plan(&mut updated_input, plan);
        assert!(hyperverge_control_core::assignment::plan(&updated_input, ts(now)).is_empty());
    };

    // An assignment made while the clock was ahead is still active.
    let mut active_input = three_region_input();
    let initial_plan = plan(&active_input, ts(future));
    apply_plan(&mut active_input, &initial_plan);
    let new_plan = plan(&active_input, ts(now));
    assert!(new_plan.to_start.iter().all(|assignment| assignment.reason == Reason::ClockSetBack));
    assert_starts_now(&active_input, &new_plan);

    // The assignment is still active, but its agent is offline.
    let mut offline_agent_input = active_input.clone();
    for agent in &mut offline_agent_input.agents {
        let is_assigned =
            offline_agent_input.current.iter().any(|current| current.agent_id == agent.id);
        agent.health = if is_assigned { Health::Offline } else { Health::Healthy };
    }
    assert_starts_now(&offline_agent_input, &plan(&offline_agent_input, ts(now)));

    // The assignment ended while the clock was ahead.
    let mut ended_input = active_input.clone();
    ended_input.monitors[0].enabled = false;
    let plan_after_disabling = plan(&ended_input, ts(future + 60_000));
    apply_plan(&mut ended_input, &plan_after_disabling);
    ended_input.monitors[0].enabled = true;
    assert_starts_now(&ended_input, &plan(&ended_input, ts(now)));

    // A clock change of a second or two doesn't trigger a reassignment.
    let mut small_skew = three_region_input();
    let initial_plan = plan(&small_skew, ts(now + 2_000));
    apply_plan(&mut small_skew, &initial_plan);
    assert!(plan(&small_skew, ts(now)).is_empty());
}

#[derive(Debug, Clone)]
struct FleetChange {
    health: Vec<Health>,
    capable: Vec<bool>,
    revision_increments: Vec<i64>,
    scopes: Vec<u8>,
    elapsed_ms: i64,
}

fn arb_fleet_change() -> impl Strategy<Value = FleetChange> {
    let health = prop_oneof![4 => Just(Health::Healthy), 2 => Just(Health::Offline), 1 => Just(Health::Barred)];
    (
        proptest::collection::vec(health, 5),
        proptest::collection::vec(prop::bool::weighted(0.9), 5),
        proptest::collection::vec(0i64..2, 3),
        proptest::collection::vec(0u8..5, 3),
        1i64..400_000,
    )
        .prop_map(|(health, capable, revision_increments, scopes, elapsed_ms)| FleetChange {
            health,
            capable,
            revision_increments,
            scopes,
            elapsed_ms,
        })
}

fn updated_fleet(
    change: &FleetChange,
    revisions: &[i64; 3],
    previous_input: PlannerInput,
    now: i64,
) -> PlannerInput {
    let intervals = [1_000, 30_000, 3_600_000];
    let agents = (0..5)
        .map(|n| Agent {
            complete_through: Some(ts(now - 1_000)),
            ..agent(n, n % 2, change.health[n as usize], change.capable[n as usize])
        })
        .collect();
    let monitors = (0..3)
        .filter(|n| change.scopes[*n] != 4)
        .map(|n| {
            let scopes: [&[&str]; 4] = [&["*"], &["region-0"], &["region-1"], &["region-0", "x"]];
            let scope = scopes[change.scopes[n] as usize];
            // Every second revision continues the check.
            Monitor {
                check_revision: revisions[n] & !1,
                ..monitor(n as u128, revisions[n], intervals[n], scope)
            }
        })
        .collect();
    PlannerInput { monitors, agents, regions: (0..2).map(region).collect(), ..previous_input }
}

proptest! {
    #[test]
    fn each_check_is_assigned_once_and_replanning_is_idempotent(
        rounds in proptest::collection::vec(arb_fleet_change(), 1..12),
    ) {
        let mut input = PlannerInput::default();
        let mut revisions = [1; 3];
        let mut now = 1_700_000_000_000;
        // The ranges of scheduled checks assigned so far, in order, keyed by monitor, region and
        // revision. Each is `(first check number, last check number if ended, schedule anchor)`.
        type Span = (i64, Option<i64>, i64);
        let mut assigned_ranges: BTreeMap<(MonitorId, RegionId, i64), Vec<Span>> = BTreeMap::new();
        for round in &rounds {
            now += round.elapsed_ms;
            for (revision, increment) in revisions.iter_mut().zip(&round.revision_increments) { *revision += increment; }
            input = updated_fleet(round, &revisions, input, now);
            let current_plan = plan(&input, ts(now));
            for end in &current_plan.to_end {
                let current = input.current.iter()
                    .find(|c| (c.monitor_id, c.region_id) == (end.monitor_id, end.region_id)).unwrap();
                let spans = assigned_ranges.get_mut(&(end.monitor_id, end.region_id, current.revision)).unwrap();
                spans.last_mut().unwrap().1 = Some(end.last_slot);
            }
            for assignment in &current_plan.to_start {
                let first_slot = assignment.takeover_slot.unwrap_or(assignment.first_slot);
                prop_assert!(assignment.slots.due_at(first_slot) > ts(now));
                let assignee = input.agents.iter().find(|a| a.id == assignment.agent_id).unwrap();
                prop_assert!(assignee.health != Health::Barred);
                prop_assert_eq!(assignee.region_id, assignment.region_id);
                assigned_ranges.entry((assignment.monitor_id, assignment.region_id, assignment.revision)).or_default()
                    .push((first_slot, None, assignment.slots.anchor_ms.as_millis()));
            }
            apply_plan(&mut input, &current_plan);
            let replanned = plan(&input, ts(now));
            prop_assert!(replanned.is_empty(), "{replanned:?}");
            let text = serde_json::to_string(&input).unwrap();
            prop_assert_eq!(serde_json::from_str::<PlannerInput>(&text).unwrap(), input.clone());
        }
        for (key, spans) in assigned_ranges {
            for pair in spans.windows(2) {
                let last_slot = pair[0].1.expect("ended before the next began");
                prop_assert!(last_slot < pair[1].0, "{key:?} {spans:?}");
                prop_assert_eq!(pair[0].2, pair[1].2, "the anchor stays within a revision");
            }
        }
    }

    #[test]
    fn offline_agent_reassigns_only_its_own_monitors(count in 2u128..8, lost in 0u128..8, monitors in 1u128..40) {
        let lost = lost % count;
        let mut input = PlannerInput {
            monitors: (0..monitors).map(|n| monitor(n, 1, 60_000, &["*"])).collect(),
            regions: vec![region(0)],
            agents: (0..count).map(|n| agent(n, 0, Health::Healthy, true)).collect(),
            ..PlannerInput::default()
        };
        let initial_plan = plan(&input, ts(0));
        apply_plan(&mut input, &initial_plan);
        let name = format!("agent-{lost}");
        let assigned_count = input.current.iter().filter(|c| c.agent_id == name).count();
        input.agents[lost as usize].health = Health::Offline;
        let failover_plan = plan(&input, ts(100_000));
        prop_assert_eq!(failover_plan.to_end.len(), assigned_count);
        prop_assert!(failover_plan.to_start.iter().all(|assign| assign.agent_id != name));
    }
}

#[test]
fn monitor_is_flagged_when_too_few_regions_can_check_it() {
    let no_monitors = BTreeSet::new();
    let monitor_1 = BTreeSet::from([MonitorId::from_u128(1)]);
    let mut input = three_region_input();
    assert_eq!(monitors_without_votes(&input, &Plan::default()), monitor_1, "nobody has it yet");
    let initial_plan = plan(&input, ts(1_000_000));
    assert_eq!(monitors_without_votes(&input, &initial_plan), no_monitors);
    apply_plan(&mut input, &initial_plan);

    let input_without_monitors = PlannerInput { monitors: Vec::new(), ..input.clone() };
    assert_eq!(
        monitors_without_votes(
            &input_without_monitors,
            &plan(&input_without_monitors, ts(1_200_000))
        ),
        monitor_1
    );

    let ban_region_agents = |input: &mut PlannerInput, region: u128| {
        let region = RegionId::from_u128(100 + region);
        for agent in input.agents.iter_mut().filter(|agent| agent.region_id == region) {
            agent.health = Health::Barred;
        }
    };
    ban_region_agents(&mut input, 0);
    let second_plan = plan(&input, ts(1_500_000));
    assert_eq!(monitors_without_votes(&input, &second_plan), monitor_1, "it has just lost a voice");
    apply_plan(&mut input, &second_plan);
    let third_plan = plan(&input, ts(1_505_000));
    assert_eq!(
        monitors_without_votes(&input, &third_plan),
        no_monitors,
        "two of three can tell, so it rests"
    );

    // Two regions remain. Mark the agents in one of them as faulty, which leaves too few regions to
    // confirm an outage.
    let mut faulty_region_input = input.clone();
    for agent in &mut faulty_region_input.agents {
        agent.distrusted = agent.region_id == RegionId::from_u128(101);
    }
    assert_eq!(monitors_without_votes(&faulty_region_input, &Plan::default()), monitor_1);

    // New regions without agents join the `*` wildcard and outnumber the regions that have agents.
    let mut five_region_input = input.clone();
    five_region_input.regions.extend([region(3), region(4)]);
    assert_eq!(
        monitors_without_votes(&five_region_input, &plan(&five_region_input, ts(1_510_000))),
        monitor_1
    );
    five_region_input.monitors[0].quorum = Quorum::All;
    assert_eq!(
        monitors_without_votes(&five_region_input, &plan(&five_region_input, ts(1_510_000))),
        no_monitors,
        "three of five are not all"
    );
    five_region_input.monitors[0].quorum = Quorum::Any;
    assert_eq!(
        monitors_without_votes(&five_region_input, &plan(&five_region_input, ts(1_510_000))),
        monitor_1,
        "one would do"
    );
    five_region_input.monitors[0].enabled = false;
    assert_eq!(
        monitors_without_votes(&five_region_input, &plan(&five_region_input, ts(1_510_000))),
        no_monitors
    );
}
