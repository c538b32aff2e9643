//! Tests how monitors are distributed among a region's agents.

use crate::units::ms;
use hyperverge_control_core::assignment::{
    Agent, AgentResult, AssignmentRejection, CanaryProblem, CurrentAssignment, Health, Monitor,
    PlannerInput, Region, UpgradeState, VersionInput, VersionedAgent, compare_versions,
    find_canary_problems, plan,
};
use hyperverge_control_core::ids::{MonitorId, RegionId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::{FEATURES, Kind, Quorum};
use std::collections::{BTreeMap, BTreeSet};

const REGION: RegionId = RegionId::from_u128(1);
const MONITOR_COUNT: usize = 300;

fn agent(id: &str) -> Agent {
    let kinds = Kind::ALL.into_iter().map(Kind::capability);
    Agent {
        id: id.to_owned(),
        region_id: REGION,
        health: Health::Healthy,
        capabilities: kinds.chain(FEATURES).map(str::to_owned).collect(),
        complete_through: None,
        distrusted: false,
        is_draining: false,
        is_stable: true,
    }
}

fn assigned_fleet(agents: &[&str]) -> PlannerInput {
    let monitor = |number| Monitor {
        id: MonitorId::from_u128(number as u128),
        revision: 1,
        enabled: true,
        interval: ms(30_000),
        regions: ["*".to_owned()].into(),
        capability: Kind::Http.capability().to_owned(),
        required_features: BTreeSet::new(),
        check_revision: 1,
        host: "example.com".to_owned(),
        cost: 1,
        quorum: Quorum::Majority,
    };
    let mut input = PlannerInput {
        monitors: (0..MONITOR_COUNT).map(monitor).collect(),
        regions: vec![Region { id: REGION, name: "eu".to_owned(), is_private: false }],
        agents: agents.iter().copied().map(agent).collect(),
        ..PlannerInput::default()
    };
    rebalance(&mut input);
    input
}

/// Plans and applies assignments, returning the number of monitors moved. Asserts that no scheduled
/// check is skipped or assigned twice.
fn rebalance(input: &mut PlannerInput) -> usize {
    const NOW: Timestamp = Timestamp::from_millis(1_000_000);
    let assignment_plan = plan(input, NOW);

    for end in &assignment_plan.to_end {
        input.current.retain(|assignment| assignment.monitor_id != end.monitor_id);
        let next = assignment_plan.to_start.iter().find(|next| next.monitor_id == end.monitor_id);
        assert!(next.is_none_or(|next| next.first_slot == end.last_slot + 1));
    }
    input.current.extend(assignment_plan.to_start.iter().map(|assignment| CurrentAssignment {
        is_spread: true,
        takeover_slot: None,
        assigned_at: crate::units::ts(0),
        monitor_id: assignment.monitor_id,
        region_id: assignment.region_id,
        agent_id: assignment.agent_id.clone(),
        revision: assignment.revision,
        first_slot: assignment.first_slot,
        slots: assignment.slots,
        predecessor_complete_through: None,
    }));

    assert!(plan(input, NOW).is_empty(), "a second plan changes nothing");
    assignment_plan.to_end.len()
}

fn assigned_count(input: &PlannerInput, agent: &str) -> usize {
    input.current.iter().filter(|assignment| assignment.agent_id == agent).count()
}

fn reject_all_monitors(input: &mut PlannerInput, agent: &str, current_revision: Option<i64>) {
    input.rejections.retain(|rejection| rejection.agent_id != agent);
    let to_rejection = |monitor: &Monitor| AssignmentRejection {
        monitor_id: monitor.id,
        agent_id: agent.to_owned(),
        current_revision,
    };
    input.rejections.extend(input.monitors.iter().map(to_rejection));
}

#[test]
fn adding_agent_moves_only_its_share_of_monitors() {
    let mut input = assigned_fleet(&["a", "b"]);
    input.agents.push(Agent { is_stable: false, ..agent("c") });
    assert_eq!(rebalance(&mut input), 0);
    input.agents[2].is_stable = true;
    assert_eq!(rebalance(&mut input), assigned_count(&input, "c"));
    assert!((70..130).contains(&assigned_count(&input, "c")), "{}", assigned_count(&input, "c"));
}

#[test]
fn rejected_monitors_move_to_another_agent() {
    let mut input = assigned_fleet(&["a", "b"]);
    reject_all_monitors(&mut input, "a", Some(1));
    rebalance(&mut input);
    assert_eq!(assigned_count(&input, "b"), MONITOR_COUNT);

    input.agents[1].health = Health::Offline;
    assert_eq!(rebalance(&mut input), 0, "an offline agent may still check");
    input.agents[1].health = Health::Healthy;
    reject_all_monitors(&mut input, "a", None);
    assert_eq!(rebalance(&mut input), 0, "a restart of the other costs no check");

    reject_all_monitors(&mut input, "b", Some(1));
    assert_eq!(rebalance(&mut input), MONITOR_COUNT, "the restarted one is tried again");
    reject_all_monitors(&mut input, "a", Some(1));
    assert_eq!(rebalance(&mut input), 0, "both refuse");
}

#[test]
fn draining_agent_keeps_only_monitors_no_other_agent_accepts() {
    let mut input = assigned_fleet(&["a", "b"]);
    input.agents[0].is_draining = true;
    rebalance(&mut input);
    assert_eq!(assigned_count(&input, "a"), 0);
    reject_all_monitors(&mut input, "b", Some(1));
    rebalance(&mut input);
    assert_eq!(assigned_count(&input, "a"), MONITOR_COUNT);
}

#[test]
fn private_region_requires_explicit_selection() {
    let mut input = assigned_fleet(&["a"]);
    input.regions[0].is_private = true;
    input.monitors[7].regions = ["eu".to_owned()].into();
    rebalance(&mut input);
    assert_eq!(
        input.current.iter().map(|assignment| assignment.monitor_id).collect::<Vec<_>>(),
        [input.monitors[7].id]
    );
}

/// Returns an agent that was upgraded at 1,000 ms, and has reported results since.
fn upgraded(version: &str, agent: Agent) -> VersionedAgent {
    let upgrade = UpgradeState {
        host_name: agent.id.clone(),
        is_ephemeral: false,
        version_since: Timestamp::UNIX_EPOCH + ms(1_000),
        distrusted_at: None,
        latest_result_at: Some(Timestamp::UNIX_EPOCH + ms(3_000)),
    };
    VersionedAgent { agent, version: version.to_owned(), upgrade }
}

#[test]
fn canary_must_report_reliable_results() {
    let fleet = assigned_fleet(&["a"]);
    let problems_after = |change: fn(&mut UpgradeState)| {
        let mut agents = [upgraded("0.10.0", agent("new")), upgraded("0.9.0", agent("old"))];
        change(&mut agents[0].upgrade);
        let input = VersionInput {
            agents: &agents,
            regions: &fleet.regions,
            monitors: &fleet.monitors,
            results: &[],
        };
        find_canary_problems(&input, &compare_versions(&input))
    };

    assert_eq!(problems_after(|state| state.distrusted_at = Some(state.version_since)), []);
    assert_eq!(
        problems_after(|state| state.distrusted_at = state.latest_result_at),
        [CanaryProblem::Unreliable { host_name: "new".to_owned() }]
    );
    assert_eq!(
        problems_after(|state| state.latest_result_at = Some(state.version_since)),
        [CanaryProblem::NoResults]
    );
    assert_eq!(problems_after(|state| state.latest_result_at = None), [CanaryProblem::NoResults]);
}

#[test]
fn canary_does_not_pass_for_lack_of_a_comparison() {
    let fleet = assigned_fleet(&["a"]);
    let problems = |canary: VersionedAgent, results: &[AgentResult]| {
        let agents = &[canary, upgraded("0.9.0", agent("old"))];
        let input =
            VersionInput { agents, regions: &fleet.regions, monitors: &fleet.monitors, results };
        find_canary_problems(&input, &compare_versions(&input))
    };

    let mut canary = upgraded("0.10.0", agent("new"));
    let failure = AgentResult {
        monitor_id: fleet.monitors[0].id,
        agent_id: "new".to_owned(),
        failing_since: canary.upgrade.latest_result_at,
    };
    assert_eq!(
        problems(canary.clone(), &[failure]),
        [CanaryProblem::UncomparedFailures { count: 1 }]
    );

    canary.agent.is_draining = true;
    canary.upgrade.latest_result_at = None;
    assert_eq!(problems(canary, &[]), [CanaryProblem::Drained]);
}

#[test]
fn version_comparison_reports_regressions_and_unsupported_monitors() {
    let mut input = assigned_fleet(&["a"]);
    input.monitors[0].required_features.insert(FEATURES[0].to_owned());
    let mut old_agent = agent("old");
    old_agent.capabilities.remove(FEATURES[0]);
    let agents = [upgraded("0.9.0", old_agent), upgraded("0.10.0", agent("new"))];
    let result = |monitor: usize, agent: &str, failing_since_ms: Option<i64>| AgentResult {
        monitor_id: input.monitors[monitor].id,
        agent_id: agent.to_owned(),
        failing_since: failing_since_ms.map(|since| Timestamp::UNIX_EPOCH + ms(since)),
    };
    let results = [
        result(1, "new", Some(2_000)),
        result(1, "old", None),
        result(2, "new", Some(2_000)),
        result(2, "old", Some(2_000)),
        result(3, "new", Some(2_000)),
        result(4, "new", Some(1_000)),
        result(4, "old", None),
    ];

    let regions = &input.regions[..];
    let monitors = &input.monitors[..];
    let groups =
        compare_versions(&VersionInput { agents: &agents, regions, monitors, results: &results });
    let by_version: BTreeMap<_, _> = (groups.iter().enumerate())
        .map(|(index, group)| {
            (
                &*group.version,
                (index, group.unsupported_monitors.clone(), group.exclusive_failures.clone()),
            )
        })
        .collect();
    assert_eq!(by_version["0.10.0"], (0, [].into(), [monitors[1].id].into()));
    assert_eq!(by_version["0.9.0"], (1, [monitors[0].id].into(), [].into()));
}
