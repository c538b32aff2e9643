//! Tests how monitors are distributed among a region's agents.

use crate::units::ms;
use hyperverge_control_core::assignment::{
    Agent, Current, Health, Input, Monitor, Refusal, Region, VersionInput, compare_versions, plan,
};
use hyperverge_control_core::ids::{MonitorId, RegionId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::{FEATURES, Kind, Quorum};
use std::collections::{BTreeMap, BTreeSet};

const REGION: RegionId = RegionId::from_u128(1);
const MONITORS: usize = 300;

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
        is_settled: true,
    }
}

fn fleet(agents: &[&str]) -> Input {
    let monitor = |number| Monitor {
        id: MonitorId::from_u128(number as u128),
        revision: 1,
        enabled: true,
        interval_ms: ms(30_000),
        regions: ["*".to_owned()].into(),
        capability: Kind::Http.capability().to_owned(),
        needs: BTreeSet::new(),
        at_once: false,
        quorum: Quorum::Majority,
    };
    let mut input = Input {
        monitors: (0..MONITORS).map(monitor).collect(),
        regions: vec![Region { id: REGION, name: "eu".to_owned(), is_private: false }],
        agents: agents.iter().copied().map(agent).collect(),
        ..Input::default()
    };
    settle(&mut input);
    input
}

/// Plans and applies assignments, returning the number of monitors moved. Asserts that no slot is
/// skipped or assigned twice.
fn settle(input: &mut Input) -> usize {
    const NOW: Timestamp = Timestamp::from_millis(1_000_000);
    let planned = plan(input, NOW);

    for end in &planned.ends {
        input.current.retain(|held| held.monitor_id != end.monitor_id);
        let next = planned.assigns.iter().find(|next| next.monitor_id == end.monitor_id);
        assert!(next.is_none_or(|next| next.first_slot == end.last_slot + 1));
    }
    input.current.extend(planned.assigns.iter().map(|next| Current {
        monitor_id: next.monitor_id,
        region_id: next.region_id,
        agent_id: next.agent_id.clone(),
        revision: next.revision,
        first_slot: next.first_slot,
        slots: next.slots,
        predecessor_through: None,
    }));

    assert!(plan(input, NOW).is_empty(), "a second plan changes nothing");
    planned.ends.len()
}

fn held(input: &Input, agent: &str) -> usize {
    input.current.iter().filter(|held| held.agent_id == agent).count()
}

fn refuse_all(input: &mut Input, agent: &str, current_revision: Option<i64>) {
    input.refusals.retain(|refusal| refusal.agent_id != agent);
    let refusal =
        |it: &Monitor| Refusal { monitor_id: it.id, agent_id: agent.to_owned(), current_revision };
    input.refusals.extend(input.monitors.iter().map(refusal));
}

#[test]
fn joining_agent_gets_its_share_and_nothing_else_moves() {
    let mut input = fleet(&["a", "b"]);
    input.agents.push(Agent { is_settled: false, ..agent("c") });
    assert_eq!(settle(&mut input), 0);
    input.agents[2].is_settled = true;
    assert_eq!(settle(&mut input), held(&input, "c"));
    assert!((70..130).contains(&held(&input, "c")), "{}", held(&input, "c"));
}

#[test]
fn refused_monitors_move_and_stay_away() {
    let mut input = fleet(&["a", "b"]);
    refuse_all(&mut input, "a", Some(1));
    settle(&mut input);
    assert_eq!(held(&input, "b"), MONITORS);

    input.agents[1].health = Health::Silent;
    assert_eq!(settle(&mut input), 0, "an offline agent may still check");
    input.agents[1].health = Health::Healthy;
    refuse_all(&mut input, "a", None);
    assert_eq!(settle(&mut input), 0, "a restart of the other costs no check");

    refuse_all(&mut input, "b", Some(1));
    assert_eq!(settle(&mut input), MONITORS, "the restarted one is tried again");
    refuse_all(&mut input, "a", Some(1));
    assert_eq!(settle(&mut input), 0, "both refuse");
}

#[test]
fn draining_agent_keeps_only_what_no_other_can_check() {
    let mut input = fleet(&["a", "b"]);
    input.agents[0].is_draining = true;
    settle(&mut input);
    assert_eq!(held(&input, "a"), 0);
    refuse_all(&mut input, "b", Some(1));
    settle(&mut input);
    assert_eq!(held(&input, "a"), MONITORS);
}

#[test]
fn private_region_gets_only_monitors_that_name_it() {
    let mut input = fleet(&["a"]);
    input.regions[0].is_private = true;
    input.monitors[7].regions = ["eu".to_owned()].into();
    settle(&mut input);
    assert_eq!(
        input.current.iter().map(|it| it.monitor_id).collect::<Vec<_>>(),
        [input.monitors[7].id]
    );
}

#[test]
fn versions_show_what_only_the_new_one_fails_and_the_old_one_cannot_run() {
    let mut input = fleet(&["a"]);
    input.monitors[0].needs.insert(FEATURES[0].to_owned());
    let mut old = agent("old");
    old.capabilities.remove(FEATURES[0]);
    let agents = [("0.9.0".to_owned(), old), ("0.10.0".to_owned(), agent("new"))];
    let result = |monitor: usize, agent: &str, fails: bool| {
        (Current { agent_id: agent.to_owned(), ..input.current[monitor].clone() }, fails)
    };
    let results = [
        result(1, "new", true),
        result(1, "old", false),
        result(2, "new", true),
        result(2, "old", true),
        result(3, "new", true),
    ];

    let (regions, monitors) = (&input.regions[..], &input.monitors[..]);
    let groups =
        compare_versions(&VersionInput { agents: &agents, regions, monitors, results: &results });
    let seen: BTreeMap<_, _> = (groups.iter().enumerate())
        .map(|(place, it)| (&*it.version, (place, it.cannot_run.clone(), it.fails_alone.clone())))
        .collect();
    assert_eq!(seen["0.10.0"], (0, [].into(), [monitors[1].id].into()));
    assert_eq!(seen["0.9.0"], (1, [monitors[0].id].into(), [].into()));
}
