//! Tests the alerting comparison on a small number of generated faults.

use super::*;
use crate::compare::kind::Kind;

/// Number of faults in the test campaign: five of each kind.
const FAULT_COUNT: u64 = 80;

#[test]
fn generated_faults_meet_alert_accuracy_goals() {
    let comparison = run(1, FAULT_COUNT, ContenderSet::HyperVergeOnly).unwrap();
    let summary = &comparison.rule_summaries[0];
    let misses = &comparison.missed_goals;
    assert!(summary.total.alert_required > FAULT_COUNT / 4, "{} due", summary.total.alert_required);
    assert!(
        summary.total.alert_forbidden > FAULT_COUNT / 5,
        "{} not due",
        summary.total.alert_forbidden
    );

    for kind in Kind::ALL.into_iter().filter(|kind| kind.is_agent_fault()) {
        let tally = &summary.by_kind[kind.name()];
        assert_eq!(
            (tally.alert_required, tally.alert_optional),
            (0, 0),
            "an agent's fault hurts nobody"
        );
        // Allow false alerts if enough agents are faulty to look like a real outage. These alerts
        // appear in the results table but don't fail the test.
        let false_alerts =
            if kind.affects_agent_quorum() { 0 } else { tally.faults_with_false_alerts };
        assert_eq!(false_alerts, 0, "{misses:?}; `compare --show N` writes fault N's scenario");
    }

    assert_eq!(summary.control_plane_fault_alerts, 0, "{misses:?}");
    assert_eq!(summary.total.detected, summary.total.alert_required, "{misses:?}");
    // A recurring fault may alert twice before it is recognised as flapping.
    for (kind, tally) in &summary.by_kind {
        let max_alerts = if is_recurring(kind) { 2 } else { 1 };
        assert!(tally.correct_alerts <= max_alerts * tally.detected, "{kind}: {misses:?}");
    }
}

fn is_recurring(kind: &str) -> bool {
    [Kind::Flapping, Kind::PartialOutage].map(Kind::name).contains(&kind)
}

#[test]
fn case_generation_is_deterministic() {
    let text = |number| Case::generate(7, number).unwrap().scenario.to_toml();
    assert_eq!(text(3), text(3));
    assert_ne!(text(3), text(3 + Kind::ALL.len() as u64));
}

#[test]
fn case_generation_moves_to_next_seed_after_per_seed_limit() {
    let text = |seed, number| Case::generate(seed, number).unwrap().scenario.to_toml();
    assert_eq!(text(7, CAMPAIGN_SIZE + 3), text(8, 3));
    assert_ne!(text(7, CAMPAIGN_SIZE + 3), text(7, 3));
}

/// Generates a case of the given kind for each of several seeds.
fn cases(kind: Kind) -> impl Iterator<Item = Case> {
    let number = Kind::ALL.iter().position(|other| *other == kind).unwrap() as u64;
    (1..=20).map(move |seed| Case::generate(seed, number).unwrap())
}

#[test]
fn generated_multi_agent_faults_affect_quorum_of_regions() {
    let quorum_kinds = Kind::ALL.into_iter().filter(|kind| kind.affects_agent_quorum());
    let mut saw_partly_healthy_region = false;
    for case in quorum_kinds.flat_map(cases) {
        let options = crate::world::Options { seed: 1, alerting_enabled: false };
        let world = crate::world::World::new(&case.scenario, options);
        assert_eq!(label::from_world(&world).expectation, label::AlertExpectation::Forbidden);
        let faulty_agents: Vec<usize> =
            world.truth.effects.iter().flat_map(|effect| effect.agents.clone()).collect();
        let regions = crate::world::truth::agent_regions(&world.topology, &faulty_agents);
        let quorum = world.topology.monitors[0].quorum;
        assert_eq!(regions.len(), quorum, "{}", case.scenario.to_toml());
        saw_partly_healthy_region |= case.kind == Kind::SingleRegion
            && world.topology.agents.len() > 1
            && faulty_agents.len() < world.topology.agents.len();
        if case.kind == Kind::TwoAgents {
            let start_times = world.truth.effects.iter().map(|effect| effect.start_ms);
            let first_start = start_times.clone().min().unwrap();
            let last_start = start_times.max().unwrap();
            assert!(last_start - first_start <= 20_000, "not at nearly the same time");
            assert_eq!(world.topology.regions.len(), 3);
        }
    }
    assert!(saw_partly_healthy_region, "a region whose other agent is well");
}

#[test]
fn probing_from_one_region_lowers_quorum_to_one() {
    let mut two_vote_cases = 0;
    for case in cases(Kind::SmallQuorum) {
        let first_region = case.scenario.regions[0].name.clone();
        let probe_config = |_: &_| case::ProbeConfig {
            interval_ms: 10_000,
            single_region: Some(first_region.clone()),
        };
        let single_region = case.with_intervals(probe_config).unwrap();
        assert_eq!(single_region.monitors[0].spec.policy.quorum.votes(1), 1);
        two_vote_cases += u32::from(case.scenario.monitors[0].spec.policy.quorum.votes(3) == 2);
    }
    assert!(two_vote_cases > 0, "no policy of two votes among them");
}

#[test]
fn competing_alert_rules_count_only_check_results_they_evaluate() {
    let number = 0;
    let case = Case::generate(1, number).unwrap();
    let (world, baseline, competitor_runs) = run_hyperverge(&case);
    let results_used =
        |name: &str| competitor_runs.iter().find(|rule| rule.name == name).unwrap().probes;
    let regions = world.topology.regions.len() as u64;

    assert_eq!(results_used("Uptime Kuma"), results_used("Gatus"));
    let estimated_total = results_used("Uptime Kuma") * regions;
    assert!(estimated_total > baseline.probes * 8 / 10, "{estimated_total} of {}", baseline.probes);
    assert!(
        estimated_total < baseline.probes * 12 / 10,
        "{estimated_total} of {}",
        baseline.probes
    );
    assert!(results_used("openstatus") > baseline.probes * 9 / 10);
    assert!(results_used("openstatus") <= baseline.probes);
    assert!(competitor_runs.iter().all(|rule| rule.observation_source.is_some()));
    assert_eq!(baseline.observation_source, None);
}

fn scored_case(number: u64, score: scoring::Score) -> ScoredCase {
    let label = Label {
        expectation: label::AlertExpectation::Required,
        failing_monitors: vec![0],
        start_ms: 0,
        end_ms: 60_000,
        target_delay: Some(label::TargetDelay {
            failing_regions_ms: 10_000,
            all_regions_ms: 8_000,
        }),
        fails_immediately: number.is_multiple_of(2),
    };
    let rule_score = |name: &str, input_description| RuleScore {
        name: name.to_owned(),
        input_description,
        score,
        probes: 1,
    };
    ScoredCase {
        case: Case { number, ..Case::generate(1, number % Kind::ALL.len() as u64).unwrap() },
        label,
        confirmation_probes: 0,
        scores: vec![rule_score("ours", None), rule_score("theirs", None)],
        shared_probe_scores: vec![rule_score("theirs", Some("everything"))],
    }
}

#[test]
fn table_shows_range_across_seeds() {
    let detected_after = |delay| scoring::Score {
        correct_alerts: 1,
        notification_count: 1,
        delay: Some(delay),
        ..Default::default()
    };
    let case = |number| match number {
        ..CAMPAIGN_SIZE => scored_case(number, detected_after(4_000)),
        CAMPAIGN_SIZE => {
            scored_case(number, scoring::Score { correct_alerts: 1, ..Default::default() })
        }
        _ => scored_case(number, detected_after(9_000)),
    };
    let cases: Vec<ScoredCase> = (0..2 * CAMPAIGN_SIZE + 1).map(case).collect();

    let text = render_tables(&summarise(1, &cases[..1_280]));
    assert!(text.contains("Seeds 1 to 2, 640 faults each, 1280 in all"), "{text}");
    let row = "| ours | 1.00 | 100.0 % (100.0 to 100.0) | 99.9 % (99.8 to 100.0) | 4.0 s (4.0 to 9.0) | \
               9.0 s (4.0 to 9.0) | 0.0 s | 1.00 (1.00 to 1.00) | 1039 | 0 | 1 |";
    assert!(text.contains(row), "{text}");
    assert!(text.contains("| theirs | everything | 1.00 |"), "{text}");

    let with_partial_campaign = summarise(1, &cases);
    assert_eq!(
        with_partial_campaign.rule_summaries[0].campaigns.len(),
        2,
        "one fault of the third shows no chance"
    );

    let single_seed = render_tables(&summarise(1, &cases[..640]));
    assert!(
        single_seed.contains("| ours | 1.00 | 100.0 % | 100.0 % | 4.0 s | 4.0 s |"),
        "{single_seed}"
    );
}

#[test]
fn results_table_shows_alert_delay_per_fault_kind() {
    let score =
        |delay| scoring::Score { correct_alerts: 1, delay: Some(delay), ..Default::default() };
    let cases: Vec<ScoredCase> = [(0, 9_000), (1, 8_000), (17, 13_000)]
        .map(|(number, delay)| scored_case(number, score(delay)))
        .into();
    let text = render_tables(&summarise(1, &cases));
    assert!(
        text.contains("| at once | global, fails at once | 1 | -1.0 s | -1.0 s | 1 | 0 |"),
        "{text}"
    );
    let expected_row = "| slowly | global, hangs | 2 | -2.0 s | 3.0 s | 1 | 1 |";
    assert!(text.contains(expected_row), "{text}");
    assert!(
        text.contains("| within the delay goal, if checks fail slowly | 1 of 2 (50.0 %) |"),
        "{text}"
    );
}

#[test]
fn target_alert_delay_depends_on_failing_region_count() {
    let script = |extra: &str| format!("kind = \"refuse\"\nmonitors = [\"shop\"]\n{extra}");
    let delay_goal = |faults: &str| {
        label_for_faults(&format!("[[faults]]\nat = \"60s\"\nfor = \"5m\"\n{faults}")).target_delay
    };
    let expected = |goal, strict_goal| {
        Some(label::TargetDelay { failing_regions_ms: goal, all_regions_ms: strict_goal })
    };
    assert_eq!(delay_goal(&script("")), expected(12_000, 12_000));
    assert_eq!(delay_goal(&script("regions = [\"a\", \"b\"]")), expected(17_000, 12_000));
    assert_eq!(delay_goal("kind = \"hang\"\nmonitors = [\"*\"]"), expected(32_000, 32_000));
    assert_eq!(delay_goal(&script("share = 0.8")), None);
}

fn label_for_faults(faults: &str) -> Label {
    let text = format!(
        r#"
        regions = ["a", "b", "c"]
        {faults}
        [[monitors]]
        name = "shop"
        target = "https://shop.example/"
        interval = "30s"
        timeout = "10s"
        warn.latency = "1s"
        "#
    );
    let scenario = crate::scenario::read(&text, "label").unwrap();
    let options = crate::world::Options { seed: 1, alerting_enabled: false };
    label::from_world(&crate::world::World::new(&scenario, options))
}

#[test]
fn expected_alert_depends_on_fault_duration_and_scope() {
    use label::AlertExpectation::{Forbidden, Optional, Required};
    let label_for_refused_connections = |extra: &str| {
        label_for_faults(&format!(
            "[[faults]]\nkind = \"refuse\"\nat = \"60s\"\nmonitors = [\"shop\"]\n{extra}"
        ))
    };
    assert_eq!(label_for_refused_connections("for = \"33s\"").expectation, Required);
    assert_eq!(
        label_for_refused_connections("for = \"32s\"").expectation,
        Optional,
        "as long as the interval and two checks"
    );
    assert_eq!(label_for_refused_connections("for = \"3s\"").expectation, Forbidden);
    assert_eq!(
        label_for_refused_connections("for = \"5m\"\nregions = [\"a\"]").expectation,
        Forbidden
    );
    assert_eq!(
        label_for_refused_connections("for = \"5m\"\nregions = [\"a\", \"b\"]").expectation,
        Required
    );
    assert_eq!(label_for_refused_connections("for = \"5m\"\nshare = 0.05").expectation, Forbidden);
    assert_eq!(label_for_refused_connections("for = \"5m\"\nshare = 0.5").expectation, Optional);
    assert_eq!(label_for_refused_connections("for = \"5m\"\nshare = 0.8").expectation, Required);

    let label_for = |kind: &str, extra: &str| {
        label_for_faults(&format!(
            "[[faults]]\nkind = \"{kind}\"\nat = \"60s\"\nfor = \"5m\"\n{extra}"
        ))
    };
    assert_eq!(label_for("slow", "monitors = [\"*\"]\nlatency = \"2s\"").expectation, Forbidden);
    assert_eq!(label_for("slow", "monitors = [\"*\"]\nlatency = \"12s\"").expectation, Required);
    assert_eq!(label_for("agent_egress", "regions = [\"a\"]").expectation, Forbidden);
    assert_eq!(label_for("control_crash", "").expectation, Forbidden);
}
