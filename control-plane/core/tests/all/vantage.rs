//! Tests the detection of faulty agents.

use crate::units::ms;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::vantage::{
    Agent, AgentObservation, MAX_SUDDEN_FAILURE_AGE, MIN_DISTRUST_DURATION, ObservedTarget,
    SingleRegionCheck, TrustInput, TrustPlan, plan_trust,
};
use std::collections::BTreeSet;

const NOW: Timestamp = Timestamp::from_millis(1_000_000);

/// Builds an input in which agents `a`, `b` and `c` check ten sites, and `fails(agent, site)`
/// selects the failures.
///
/// All agents check a site at the same time. Sites are checked four seconds apart, with site 0 the
/// most recent.
fn fleet_input(fails: impl Fn(usize, usize) -> bool) -> TrustInput {
    let agents = ["a", "b", "c"];
    let checked_at = |site: usize| NOW - ms(site as i64 * 4_000);
    let observation = |agent: usize, site: usize| AgentObservation {
        agent: agents[agent].to_owned(),
        failing_since: fails(agent, site).then_some(checked_at(site)),
        healthy_since: (!fails(agent, site)).then_some(checked_at(site) - ms(60_000)),
        observed_at: checked_at(site),
    };
    TrustInput {
        agents: agents.iter().map(|id| trusted_agent(id, &format!("region-{id}"))).collect(),
        targets: (0..10)
            .map(|site| ObservedTarget {
                host: format!("www.site-{site}.example"),
                network: None,
                quorum: 2,
                peer_wait: ms(25_000),
                observations: (0..agents.len()).map(|agent| observation(agent, site)).collect(),
                stale_failures: Vec::new(),
                single_region: None,
            })
            .collect(),
        open_incidents: BTreeSet::new(),
    }
}

/// Marks the target as failing since `since`, with the latest check at `observed_at`.
fn set_failing(observation: &mut AgentObservation, since: Timestamp, observed_at: Timestamp) {
    *observation = AgentObservation {
        agent: observation.agent.clone(),
        failing_since: Some(since),
        healthy_since: None,
        observed_at,
    };
}

/// Marks the target as healthy since `since`, with the latest check at `observed_at`.
fn set_healthy(observation: &mut AgentObservation, since: Timestamp, observed_at: Timestamp) {
    *observation = AgentObservation {
        agent: observation.agent.clone(),
        failing_since: None,
        healthy_since: Some(since),
        observed_at,
    };
}

fn trusted_agent(id: &str, region: &str) -> Agent {
    Agent {
        id: id.to_owned(),
        region_id: region.to_owned(),
        distrusted_at: None,
        has_assignments: true,
    }
}

#[test]
fn agent_failing_on_targets_healthy_elsewhere_is_marked_faulty() {
    // The fault started 9 s ago, so only the three latest observations are failures.
    let plan = plan_trust(&fleet_input(|agent, site| agent == 0 && site < 3), NOW);
    assert_eq!(plan.to_distrust, ["a"]);
    assert_eq!(plan.incidents_to_open[0].subject, SubjectKind::Agent);
    assert_eq!(
        (plan.incidents_to_open[0].contradicted_count, plan.incidents_to_open[0].compared_count),
        (3, 10)
    );
    assert_eq!(plan.incidents_to_open[0].since, Some(NOW - ms(8_000)));
}

#[test]
fn long_standing_failures_on_few_targets_do_not_mark_agent_faulty() {
    let mut blocked_agent_input = fleet_input(|agent, site| agent == 0 && site < 3);
    for target in &mut blocked_agent_input.targets[..3] {
        target.observations[0].failing_since = Some(NOW - MAX_SUDDEN_FAILURE_AGE - ms(1));
    }
    assert!(plan_trust(&blocked_agent_input, NOW).is_empty());
}

#[test]
fn failures_seen_by_most_agents_do_not_mark_them_faulty() {
    assert!(plan_trust(&fleet_input(|_, _| true), NOW).is_empty());
    assert!(plan_trust(&fleet_input(|agent, _| agent < 2), NOW).is_empty(), "two against one");
    assert!(plan_trust(&fleet_input(|_, _| false), NOW).is_empty());
}

#[test]
fn stale_results_from_other_agents_do_not_mark_agent_faulty() {
    // Each agent has checked different sites since the outage started, and all of those checks
    // failed.
    let mut outage = fleet_input(|agent, site| site % 3 == agent);
    for (site, target) in outage.targets.iter_mut().enumerate() {
        for (agent, observation) in target.observations.iter_mut().enumerate() {
            if site % 3 == agent {
                set_failing(observation, NOW - ms(1_000), NOW - ms(1_000))
            } else {
                set_healthy(observation, NOW - ms(90_000), NOW - ms(40_000))
            }
        }
    }
    assert!(plan_trust(&outage, NOW).is_empty());
}

#[test]
fn agent_is_marked_faulty_only_after_other_agents_recheck_targets() {
    // Three targets fail together, and agent `a` is the first to check each of them.
    let mut outage = fleet_input(|_, _| false);
    for (site, target) in outage.targets.iter_mut().enumerate() {
        for (agent, observation) in target.observations.iter_mut().enumerate() {
            if agent == 0 && site < 3 {
                set_failing(observation, NOW - ms(10_000), NOW - ms(10_000))
            } else {
                set_healthy(observation, NOW - ms(90_000), NOW - ms(30_000))
            }
        }
    }
    assert!(plan_trust(&outage, NOW).is_empty());

    // Agent `a` is only at fault once its peers have checked the targets again and found them
    // healthy.
    let mut one_peer = outage.clone();
    for target in &mut one_peer.targets[..3] {
        target.observations[1].observed_at = NOW - ms(9_000);
    }
    // One healthy peer isn't enough to blame the agent. Agent `c` could still fail too, and two
    // failures would confirm a real outage.
    assert!(plan_trust(&one_peer, NOW).is_empty());
    let mut both_peers = one_peer.clone();
    both_peers.targets[..3]
        .iter_mut()
        .for_each(|target| target.observations[2].observed_at = NOW - ms(8_000));
    assert_eq!(plan_trust(&both_peers, NOW).to_distrust, ["a"]);

    // The wait for the last agent's result eventually times out. There is no wait if one failing
    // region is enough to mark the monitor as down.
    let mut timed_out_input = one_peer.clone();
    timed_out_input.targets[..3].iter_mut().for_each(|target| target.peer_wait = ms(9_999));
    assert_eq!(plan_trust(&timed_out_input, NOW).to_distrust, ["a"]);
    let mut quorum_of_one = one_peer.clone();
    quorum_of_one.targets[..3].iter_mut().for_each(|target| target.quorum = 1);
    assert_eq!(plan_trust(&quorum_of_one, NOW).to_distrust, ["a"]);

    // If another agent sees the same failures, no agent is marked as faulty.
    for target in &mut outage.targets[..3] {
        set_failing(&mut target.observations[1], NOW - ms(9_000), NOW - ms(9_000));
    }
    assert!(plan_trust(&outage, NOW).is_empty());
}

#[test]
fn last_agent_to_see_recovery_is_not_marked_faulty() {
    // Three targets failed everywhere for a minute, and every agent except `a` has since seen them
    // recover.
    let mut recovery_input = fleet_input(|_, _| false);
    for target in &mut recovery_input.targets[..3] {
        set_failing(&mut target.observations[0], NOW - ms(60_000), NOW - ms(9_000));
        set_healthy(&mut target.observations[1], NOW - ms(6_000), NOW - ms(6_000));
        set_healthy(&mut target.observations[2], NOW - ms(3_000), NOW - ms(3_000));
    }
    assert!(plan_trust(&recovery_input, NOW).is_empty());

    // It makes no difference if the targets recovered just after its latest check.
    for target in &mut recovery_input.targets[..3] {
        set_failing(&mut target.observations[0], NOW - ms(60_000), NOW - ms(6_500));
        set_healthy(&mut target.observations[2], NOW - ms(5_000), NOW - ms(5_000));
    }
    assert!(plan_trust(&recovery_input, NOW).is_empty());

    // Agent `a` checks again and still fails.
    for target in &mut recovery_input.targets[..3] {
        set_failing(&mut target.observations[0], NOW - ms(60_000), NOW - ms(2_000));
    }
    assert_eq!(plan_trust(&recovery_input, NOW).to_distrust, ["a"]);

    // The other agents found the targets healthy just after agent `a` failed. Their later checks
    // must not prevent `a` from being marked as faulty.
    for target in &mut recovery_input.targets[..3] {
        set_failing(&mut target.observations[0], NOW - ms(9_000), NOW - ms(9_000));
        set_healthy(&mut target.observations[1], NOW - ms(8_000), NOW - ms(1_000));
        set_healthy(&mut target.observations[2], NOW - ms(8_000), NOW - ms(1_000));
    }
    assert_eq!(plan_trust(&recovery_input, NOW).to_distrust, ["a"]);
}

#[test]
fn one_healthy_region_does_not_mark_failing_majority_as_faulty() {
    // Two of three regions are failing, and agent `a` was marked as faulty before `b` had checked.
    let mut outage = fleet_input(|agent, _| agent < 2);
    outage.agents[0].distrusted_at = Some(NOW - MIN_DISTRUST_DURATION);
    outage.open_incidents.insert((SubjectKind::Agent, "a".to_owned()));
    let changes = plan_trust(&outage, NOW);
    assert_eq!((changes.to_distrust.len(), changes.to_trust), (0, vec!["a".to_owned()]));

    // If agent `a` was failing much earlier, its failures no longer corroborate those of `b`.
    for target in &mut outage.targets {
        target.observations[0].failing_since =
            Some(target.observations[1].observed_at - target.peer_wait - ms(1));
    }
    assert_eq!(plan_trust(&outage, NOW).to_distrust, ["b"]);
}

#[test]
fn agents_are_not_marked_faulty_when_their_failures_reach_quorum() {
    let mut two_of_five = fleet_input(|agent, _| agent < 2);
    for agent in ["d", "e"] {
        two_of_five.agents.push(trusted_agent(agent, agent));
        for target in &mut two_of_five.targets {
            target.observations.push(AgentObservation {
                agent: agent.to_owned(),
                ..target.observations[2].clone()
            });
        }
    }
    assert!(plan_trust(&two_of_five, NOW).is_empty());
    two_of_five.targets.iter_mut().for_each(|target| target.quorum = 3);
    assert_eq!(plan_trust(&two_of_five, NOW).to_distrust, ["a", "b"]);
}

#[test]
fn last_agent_to_see_regional_recovery_is_not_marked_faulty() {
    // Three targets failed for two of the three agents for a minute, and agent `b` hasn't checked
    // again yet.
    let mut recovery_input = fleet_input(|_, _| false);
    for target in &mut recovery_input.targets[..3] {
        set_healthy(&mut target.observations[0], NOW - ms(3_000), NOW - ms(3_000));
        set_failing(&mut target.observations[1], NOW - ms(60_000), NOW - ms(9_000));
        set_healthy(&mut target.observations[2], NOW - ms(90_000), NOW - ms(2_000));
    }
    assert!(plan_trust(&recovery_input, NOW).is_empty());
}

#[test]
fn one_faulty_agent_does_not_prevent_detecting_another() {
    // Agent `a` develops a fault. Agent `c` is already marked as faulty, and has long been failing
    // every check.
    let mut faulty_fleet = fleet_input(|agent, site| agent == 2 || (agent == 0 && site < 3));
    faulty_fleet.agents[2].distrusted_at = Some(NOW - ms(1_000));
    faulty_fleet.open_incidents.insert((SubjectKind::Agent, "c".to_owned()));
    for target in &mut faulty_fleet.targets {
        target.observations[2].failing_since = Some(NOW - ms(600_000));
    }

    let mut extra_targets = faulty_fleet.targets.clone();
    // Give agent `c` more targets than agent `b`.
    for (number, target) in extra_targets.iter_mut().enumerate() {
        target.host = format!("www.other-{number}.example");
        target.observations.retain(|observation| observation.agent == "c");
        target.observations[0].observed_at = NOW - ms(1_000);
    }
    faulty_fleet.targets.extend(extra_targets);
    assert_eq!(plan_trust(&faulty_fleet, NOW).to_distrust, ["a"]);
}

#[test]
fn faulty_agent_can_recover_with_few_comparable_targets() {
    let distrusted_at = NOW - MIN_DISTRUST_DURATION;
    let mark_first_agent_faulty = |mut input: TrustInput| {
        input.agents[0].distrusted_at = Some(distrusted_at);
        input.open_incidents.insert((SubjectKind::Agent, "a".to_owned()));
        input
    };

    // Only two of the agent's ten targets are checked by peers, and both are healthy again.
    let mut few_shared_targets = mark_first_agent_faulty(fleet_input(|_, _| false));
    for target in &mut few_shared_targets.targets[2..] {
        target.observations.truncate(1);
    }
    assert_eq!(plan_trust(&few_shared_targets, NOW).to_trust, ["a"]);

    // Four of the ten targets were blocking the agent long before its fault.
    let mut blocked_agent_input =
        mark_first_agent_faulty(fleet_input(|agent, site| agent == 0 && site < 4));
    for target in &mut blocked_agent_input.targets[..4] {
        target.observations[0].failing_since = Some(distrusted_at - ms(3_600_000));
    }
    assert_eq!(plan_trust(&blocked_agent_input, NOW).to_trust, ["a"]);
    let recent_failures_input =
        mark_first_agent_faulty(fleet_input(|agent, site| agent == 0 && site < 4));
    assert!(
        plan_trust(&recent_failures_input, NOW).to_trust.is_empty(),
        "these came with the fault"
    );
}

#[test]
fn failures_on_few_or_related_targets_do_not_mark_agent_faulty() {
    assert!(plan_trust(&fleet_input(|agent, site| agent == 0 && site < 2), NOW).is_empty());

    let mut same_network = fleet_input(|agent, site| agent == 0 && site < 6);
    for target in &mut same_network.targets[..6] {
        target.network = Some("192.0.2.0/24".to_owned());
    }
    assert!(plan_trust(&same_network, NOW).is_empty(), "one network");

    let mut site = fleet_input(|agent, site| agent == 0 && site < 6);
    for (index, target) in site.targets[..6].iter_mut().enumerate() {
        target.host = format!("host-{index}.shop.example");
    }
    assert!(plan_trust(&site, NOW).is_empty(), "one site");
}

#[test]
fn hosts_in_one_domain_count_as_independent_if_networks_differ() {
    let plan_single_domain = |network: fn(usize) -> Option<String>| {
        let mut input = fleet_input(|agent, _| agent == 0);
        for (index, target) in input.targets.iter_mut().enumerate() {
            target.host = format!("host-{index}.shop.co.uk");
            target.network = network(index);
        }
        plan_trust(&input, NOW)
    };
    let distinct_networks = plan_single_domain(|index| Some(format!("192.0.{index}.0/24")));
    assert_eq!(
        (&distinct_networks.to_distrust, distinct_networks.incidents_to_open[0].unrelated_count),
        (&vec!["a".to_owned()], 10)
    );
    assert!(plan_single_domain(|_| Some("192.0.2.0/24".to_owned())).is_empty(), "one network");
    assert!(plan_single_domain(|_| None).is_empty(), "nobody knows where they are");
}

#[test]
fn domains_sharing_only_public_suffix_count_as_independent_targets() {
    let mut sites = fleet_input(|agent, site| agent == 0 && site < 3);
    for (index, target) in sites.targets.iter_mut().enumerate() {
        target.host = format!("www.shop-{index}.co.uk");
    }
    assert_eq!(plan_trust(&sites, NOW).to_distrust, ["a"]);
}

#[test]
fn faulty_agent_is_trusted_again_only_after_new_healthy_results() {
    let distrusted_at = NOW - MIN_DISTRUST_DURATION;
    let mut faulty_fleet = fleet_input(|agent, _| agent == 0);
    faulty_fleet.agents[0].distrusted_at = Some(distrusted_at);
    faulty_fleet.open_incidents.insert((SubjectKind::Agent, "a".to_owned()));
    assert!(plan_trust(&faulty_fleet, NOW).is_empty());

    let mut healthy_fleet = fleet_input(|agent, site| agent == 0 && site < 2);
    healthy_fleet.agents.clone_from(&faulty_fleet.agents);
    healthy_fleet.open_incidents.clone_from(&faulty_fleet.open_incidents);
    let recovery_plan = plan_trust(&healthy_fleet, NOW);
    assert_eq!((recovery_plan.to_trust.len(), recovery_plan.incidents_to_resolve.len()), (1, 1));
    healthy_fleet.agents[0].distrusted_at = Some(distrusted_at + ms(1));
    assert!(plan_trust(&healthy_fleet, NOW).is_empty(), "not so fast");

    // Old observations, missing observations and agreement with another faulty agent are not
    // evidence of recovery.
    let mut stale_fleet = fleet_input(|agent, site| agent == 0 && site < 1);
    stale_fleet.agents.clone_from(&faulty_fleet.agents);
    stale_fleet.open_incidents.clone_from(&faulty_fleet.open_incidents);
    for target in &mut stale_fleet.targets[1..] {
        target.observations[0].observed_at = distrusted_at - ms(1);
    }
    assert!(plan_trust(&stale_fleet, NOW).is_empty());
    let fleet_without_results = TrustInput { targets: Vec::new(), ..faulty_fleet.clone() };
    assert!(plan_trust(&fleet_without_results, NOW).is_empty());

    let mut two_faulty = fleet_input(|agent, _| agent < 2);
    two_faulty.agents.clone_from(&faulty_fleet.agents);
    two_faulty.open_incidents.clone_from(&faulty_fleet.open_incidents);
    for target in &mut two_faulty.targets {
        target.observations[0].failing_since = Some(NOW - ms(600_000));
    }
    assert!(!plan_trust(&two_faulty, NOW).to_trust.contains(&"a".to_owned()));

    let mut idle_fleet = fleet_without_results;
    idle_fleet.agents[0].has_assignments = false;
    assert_eq!(plan_trust(&idle_fleet, NOW).to_trust, ["a"], "it watches nothing any more");
}

#[test]
fn agents_failing_together_open_one_region_incident() {
    let mut input = fleet_input(|agent, site| agent == 0 && site % 2 == 0);
    let mut second_agent_targets = fleet_input(|agent, _| agent == 0).targets;
    for target in &mut second_agent_targets {
        target.observations[0].agent = "a2".to_owned();
    }
    input.targets.retain(|target| target.observations[0].failing_since.is_some());
    input.targets.extend(second_agent_targets);
    input.agents.push(trusted_agent("a2", "region-a"));

    let subjects = |plan: TrustPlan| {
        plan.incidents_to_open.iter().map(|fault| fault.subject).collect::<Vec<_>>()
    };
    let simultaneous_plan = plan_trust(&input, NOW);
    assert_eq!(simultaneous_plan.to_distrust, ["a", "a2"]);
    assert_eq!(subjects(simultaneous_plan), [SubjectKind::Region]);

    input.agents[0].distrusted_at = Some(NOW - ms(5_000));
    input.open_incidents.insert((SubjectKind::Agent, "a".to_owned()));
    let staggered_plan = plan_trust(&input, NOW);
    assert!(
        staggered_plan.incidents_to_resolve.is_empty(),
        "what is told of an agent stays the agent's"
    );
    assert_eq!(subjects(staggered_plan), [SubjectKind::Agent]);
}

/// Builds an input in which only agent `a` checks the ten sites, once a minute, and all of them
/// failed their latest check with `reason`.
fn single_region_input(reason: &str) -> TrustInput {
    let mut input = fleet_input(|_, _| true);
    input.agents.truncate(1);
    for target in &mut input.targets {
        target.quorum = 1;
        target.observations.truncate(1);
        set_check(target, 60_000, Some(reason));
    }
    input
}

fn set_check(target: &mut ObservedTarget, interval_ms: i64, reason: Option<&str>) {
    let reason = reason.map(str::to_owned);
    let agent = Some("a".to_owned());
    target.single_region = Some(SingleRegionCheck { interval: ms(interval_ms), reason, agent });
}

#[test]
fn only_region_is_unreliable_once_all_targets_stop_responding() {
    let mut input = single_region_input("timeout_connect");
    // Neither an hourly monitor that hasn't run since, nor a blocked one, shows a working network.
    set_check(&mut input.targets[4], 3_600_000, None);
    set_healthy(&mut input.targets[4].observations[0], NOW - ms(900_000), NOW - ms(900_000));
    set_check(&mut input.targets[5], 60_000, Some("policy_address"));
    set_healthy(&mut input.targets[5].observations[0], NOW, NOW);

    let plan = plan_trust(&input, NOW);
    assert_eq!(plan.to_distrust, ["a"]);
    assert_eq!(plan.incidents_to_open[0].subject, SubjectKind::Region);
    assert_eq!(input.fault_start("a", std::iter::empty(), NOW), NOW - ms(36_000));
}

#[test]
fn lost_uplink_does_not_wait_for_an_offline_region() {
    let mut input = single_region_input("timeout_connect");
    let target = &mut input.targets[9];
    target.observations.clear();
    target.single_region.as_mut().unwrap().agent = Some("offline".to_owned());
    assert_eq!(plan_trust(&input, NOW).to_distrust, ["a"]);
}

#[test]
fn only_region_stays_trusted_during_real_outages() {
    let assert_trusted = |case: &str, change: &dyn Fn(usize, &mut ObservedTarget)| {
        let mut input = single_region_input("timeout_connect");
        for (site, target) in input.targets.iter_mut().enumerate() {
            change(site, target);
        }
        assert!(plan_trust(&input, NOW).is_empty(), "{case}");
    };

    for reason in ["status", "connect_refused", "dns_nxdomain", "timeout_processing"] {
        assert_trusted(reason, &|site, target| {
            if site == 9 {
                set_check(target, 60_000, Some(reason));
            }
        });
    }
    assert_trusted("one domain", &|site, target| {
        target.host = format!("site-{site}.shop.example");
        target.network = Some(format!("10.0.{site}.0/24"));
    });
    assert_trusted("one network", &|_, target| target.network = Some("10.0.0.0/24".to_owned()));
    assert_trusted("one target is due soon", &|site, target| {
        if site == 9 {
            set_check(target, 120_000, None);
            set_healthy(&mut target.observations[0], NOW - ms(100_000), NOW - ms(100_000));
        }
    });
    assert_trusted("one result hasn't arrived", &|site, target| {
        if site == 9 {
            target.observations.clear();
        }
    });
    assert_trusted("separate outages", &|site, target| {
        set_failing(&mut target.observations[0], NOW - ms(site as i64 * 70_000), NOW);
    });
}

#[test]
fn only_region_is_trusted_again_after_any_response() {
    let mut input = single_region_input("timeout_connect");
    input.agents[0].distrusted_at = Some(NOW - MIN_DISTRUST_DURATION);
    assert!(plan_trust(&input, NOW).to_trust.is_empty());
    set_check(&mut input.targets[0], 60_000, Some("status"));
    assert_eq!(plan_trust(&input, NOW).to_trust, ["a"]);
}
