//! Tests for replaying stored results under the current policy or a proposed policy.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::units::{ms, ts};
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::backtest::{
    BacktestParams, Difference, InputStats, Outage, OutageComparison, build_report, compare,
    count_differences, run,
};
use hyperverge_control_core::correlation::{CheckReport, Scope, SlotReport, Verdict};
use hyperverge_control_core::history::{
    AgentWatermark, BatchWatermark, History, PastAssignment, ReceivedReport, RegionHistory, Replay,
    ReplayPolicy, Revision,
};
use hyperverge_control_core::ids::RegionId;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use proptest::prelude::*;
use serde_json::json;

const INTERVAL_MS: i64 = 10_000;
const START: i64 = 1_769_860_800_000;
const FIRST_SLOT: i64 = START / INTERVAL_MS;
const GROUP_WAIT_MS: i64 = 5_000;
const REGIONS: [&str; 3] = ["ap", "eu", "us"];

fn region_id(index: usize) -> RegionId {
    RegionId::from_u128(index as u128 + 1)
}

fn spec_with_policy(policy: serde_json::Value) -> MonitorSpec {
    let json = json!({
        "name": "shop", "target": "https://shop.example/", "interval": "10s",
        "regions": REGIONS, "policy": policy,
    });
    MonitorSpec::from_json(json.to_string().as_bytes()).unwrap()
}

/// Builds a history with three regions, each of which has had an agent from the start.
fn history(arrivals: Vec<ReceivedReport>) -> History {
    let to_region = |(index, name): (usize, &&str)| RegionHistory {
        id: region_id(index),
        name: (*name).to_owned(),
        first_agent_at: Some(ts(0)),
        retired_at: None,
        private_from: None,
        private_until: None,
    };
    let assignment = |index| PastAssignment {
        region_id: region_id(index),
        agent_id: format!("agent-{index}"),
        revision: 1,
        first_slot: FIRST_SLOT,
        slots: Slots { anchor_ms: ts(0), interval_ms: ms(INTERVAL_MS), first_due_ms: None },
        assigned_at: ts(START - 1),
        ended_at: None,
        predecessor_through: None,
    };

    History {
        revisions: vec![Revision {
            check_revision: None,
            number: 1,
            spec: spec_with_policy(json!({})),
            created_at: ts(START - 2),
            deleted: false,
        }],
        regions: REGIONS.iter().enumerate().map(to_region).collect(),
        assignments: (0..REGIONS.len()).map(assignment).collect(),
        arrivals,
        ..History::default()
    }
}

/// Builds a region's result for scheduled check number `slot`, counting from zero. The result
/// arrives 100 ms after the check was due.
fn result_arrival(region_index: usize, slot: i64, outcome: Outcome) -> ReceivedReport {
    let due_at_ms = (FIRST_SLOT + slot) * INTERVAL_MS;
    let reason = match outcome {
        Outcome::Ok => None,
        Outcome::Degraded => Some("latency"),
        Outcome::Policy => Some("policy_address"),
        Outcome::Fail | Outcome::Unsupported => Some("connect_refused"),
    };
    ReceivedReport {
        received_at: ts(due_at_ms + 100 + region_index as i64),
        region_id: region_id(region_index),
        revision: 1,
        report: SlotReport::Check(CheckReport {
            slot: FIRST_SLOT + slot,
            confirmation: None,
            started_at: ts(due_at_ms + 10),
            outcome,
            reason: reason.map(str::to_owned),
            message: None,
            failure: None,
        }),
        watermark: BatchWatermark::Reported(ts(due_at_ms)),
    }
}

/// Parses one pattern per region, where `.` is a success, `x` a failure, `p` a policy violation and
/// a space is a missing result.
fn parse_arrivals(patterns: [&str; 3]) -> Vec<ReceivedReport> {
    let mut arrivals = Vec::new();
    for (index, pattern) in patterns.iter().enumerate() {
        for (slot, symbol) in (0..).zip(pattern.chars()) {
            let outcome = match symbol {
                '.' => Outcome::Ok,
                'x' => Outcome::Fail,
                'p' => Outcome::Policy,
                _ => continue,
            };
            arrivals.push(result_arrival(index, slot, outcome));
        }
    }
    arrivals.sort_by_key(|arrival| arrival.received_at);
    arrivals
}

fn replay_outages(patterns: [&str; 3], policy: serde_json::Value) -> Vec<Outage> {
    let proposed_spec = spec_with_policy(policy);
    run(
        &history(parse_arrivals(patterns)),
        ReplayPolicy::Override(&proposed_spec),
        ms(GROUP_WAIT_MS),
        Timestamp::MAX,
    )
}

fn slot_due_at(slot: i64) -> i64 {
    (FIRST_SLOT + slot) * INTERVAL_MS
}

#[test]
fn outage_notifies_after_group_wait_and_on_recovery() {
    let outages = replay_outages(["..xxxx...", "..xxxx...", "..xxxx..."], json!({}));
    let [outage] = outages.as_slice() else { panic!("{outages:?}") };
    assert_eq!((outage.verdict, outage.scope), (Verdict::Down, Scope::Global));
    assert_eq!(outage.first_failed_at, ts(slot_due_at(2) + 10));
    assert_eq!(outage.opened_at, ts(slot_due_at(3) + 100), "quietly, with the first region");
    assert_eq!(
        outage.first_notified_at(),
        Some(ts(slot_due_at(3) + 101 + GROUP_WAIT_MS)),
        "the second region"
    );
    assert_eq!(outage.notifications.len(), 2);
    assert_eq!(
        outage.notifications[1].at,
        ts(slot_due_at(7) + 102),
        "two successes of every region"
    );
    assert_eq!(outage.resolved_at, Some(ts(slot_due_at(7) + 102)));
    assert_eq!(outage.regions, REGIONS);
}

#[test]
fn policy_determines_whether_outage_notifies() {
    let brief_outage = ["..xx.....", "..xx.....", "........."];
    let notified_outages = |policy| -> Vec<bool> {
        replay_outages(brief_outage, policy)
            .iter()
            .map(|outage| outage.first_notified_at().is_some())
            .collect()
    };
    assert_eq!(notified_outages(json!({})), [true]);
    assert_eq!(notified_outages(json!({ "quorum": "all" })), [false]);
    assert_eq!(notified_outages(json!({ "fail_after": 3 })), [] as [bool; 0]);
    let fail_fast = replay_outages(brief_outage, json!({ "fail_after": 1 }));
    assert_eq!(fail_fast[0].first_notified_at(), Some(ts(slot_due_at(2) + 101 + GROUP_WAIT_MS)));
}

#[test]
fn regions_without_results_do_not_lower_quorum() {
    let outages = replay_outages(["..xxxxxxxxxx", "..          ", "..          "], json!({}));
    assert_eq!(outages.len(), 1);
    assert_eq!((outages[0].verdict, outages[0].first_notified_at()), (Verdict::Up, None));
    let outages = replay_outages(["..xxxx", "..xxxx", "      "], json!({ "quorum": "all" }));
    assert!(outages.iter().all(|outage| outage.first_notified_at().is_none()), "{outages:?}");
}

#[test]
fn late_failures_do_not_open_outages() {
    let mut arrivals = parse_arrivals(["............", "............", "............"]);
    for slot in 4..8 {
        for index in 0..3 {
            let mut late_result = result_arrival(index, slot, Outcome::Fail);
            late_result.received_at = ts(slot_due_at(11) + 5_000);
            arrivals.push(late_result);
        }
    }
    arrivals.sort_by_key(|arrival| arrival.received_at);
    let proposed_spec = spec_with_policy(json!({ "fail_after": 1 }));
    assert!(
        run(&history(arrivals), ReplayPolicy::Override(&proposed_spec), ms(0), Timestamp::MAX)
            .is_empty()
    );
}

#[test]
fn disabling_monitor_resolves_incident() {
    let mut stored_history = history(parse_arrivals(["..xxxx", "..xxxx", "..xxxx"]));
    let mut disabled_spec = spec_with_policy(json!({}));
    disabled_spec.enabled = false;
    let created_at = slot_due_at(5) + 5_000;
    stored_history.revisions.push(Revision {
        check_revision: None,
        number: 2,
        spec: disabled_spec,
        created_at: ts(created_at),
        deleted: false,
    });
    let current_spec = spec_with_policy(json!({}));
    let outages =
        run(&stored_history, ReplayPolicy::Override(&current_spec), ms(0), Timestamp::MAX);
    assert_eq!(outages[0].resolved_at, Some(ts(created_at)));
    assert!(outages[0].summary.contains("paused"), "{}", outages[0].summary);
}

#[test]
fn backtest_classifies_how_proposed_policy_changes_each_alert() {
    let differences = |patterns, policy| -> Vec<(Difference, String)> {
        let baseline = replay_outages(patterns, json!({}));
        let comparisons = compare(&replay_outages(patterns, policy), &baseline);
        comparisons
            .into_iter()
            .map(|comparison| (comparison.difference, comparison.reason))
            .collect()
    };

    let all_regions = ["..xx.....", "..xx.....", "..xx....."];
    let two_regions = ["..xx.....", "..xx.....", "........."];
    assert_eq!(differences(all_regions, json!({}))[0].0, Difference::Same);
    let missed_alerts = differences(all_regions, json!({ "fail_after": 3 }));
    assert_eq!(missed_alerts[0].0, Difference::Missed, "{missed_alerts:?}");
    let avoided_alerts = differences(two_regions, json!({ "fail_after": 3 }));
    assert_eq!(avoided_alerts[0].0, Difference::Saved, "{avoided_alerts:?}");
    let one_region = ["..xx.....", ".........", "........."];
    let new_alerts = differences(one_region, json!({ "quorum": "any" }));
    assert_eq!(new_alerts[0].0, Difference::New, "{new_alerts:?}");
}

#[test]
fn backtest_measures_alert_delay_from_first_of_merged_outages() {
    let flapping = ["..xx..xx....", "..xx..xx....", "..xx..xx...."];
    let baseline = replay_outages(flapping, json!({}));
    assert_eq!(baseline.len(), 2);
    let proposed_outages = replay_outages(flapping, json!({ "recover_after": 3 }));
    assert_eq!(proposed_outages.len(), 1);
    let comparisons: Vec<OutageComparison> = compare(&proposed_outages, &baseline);
    assert_eq!(count_differences(&comparisons, Difference::Same), 1);
    assert_eq!(count_differences(&comparisons, Difference::Saved), 1, "{comparisons:?}");
    assert_eq!(comparisons[0].baseline_delay, Some(ms(INTERVAL_MS + 91 + GROUP_WAIT_MS)));
    assert_eq!(comparisons[0].proposed_delay, comparisons[0].baseline_delay);
}

#[test]
fn backtest_report_lists_its_limitations() {
    let stored_history = history(parse_arrivals(["....", "....", "    "]));
    let current_spec = spec_with_policy(json!({}));
    let request = BacktestParams {
        proposed: current_spec.clone(),
        current: current_spec,
        from: ts(START),
        until: ts(slot_due_at(10)),
        group_wait: ms(GROUP_WAIT_MS),
    };
    let read_stats = InputStats {
        results: 8,
        undated: 2,
        first_result_at: Some(ts(START)),
        ..InputStats::default()
    };

    let result = build_report(&request, &stored_history, Vec::new(), read_stats);
    let caveats = result.caveats.join("\n");
    for expected in
        ["from us.", "confirmation", "Silences", "2 results without a reliable timestamp"]
    {
        assert!(caveats.contains(expected), "{expected}: {caveats}");
    }
    assert!(result.summary.contains("0 outages"), "{}", result.summary);
}

#[test]
fn agent_progress_reports_prevent_regions_from_going_stale() {
    let mut stored_history = history(parse_arrivals(["..", "..", ".."]));
    let much_later = slot_due_at(60);
    let watermarks = (0..3).map(|index| AgentWatermark {
        agent_id: format!("agent-{index}"),
        received_at: ts(much_later),
        complete_through: ts(much_later),
    });

    let mut replay = Replay::new(&stored_history, ReplayPolicy::Historical);
    replay.run_until(ts(much_later));
    assert_eq!(replay.evaluation().unwrap().no_data, 3);

    stored_history.watermarks = watermarks.collect();
    let mut replay = Replay::new(&stored_history, ReplayPolicy::Historical);
    replay.run_until(ts(much_later));
    assert_eq!(replay.evaluation().unwrap().up, 3);
}

fn arb_symbol() -> impl Strategy<Value = char> {
    prop_oneof![6 => Just('.'), 5 => Just('x'), 1 => Just('p'), 1 => Just(' ')]
}

fn arb_pattern() -> impl Strategy<Value = String> {
    proptest::collection::vec(arb_symbol(), 1..40).prop_map(|symbols| symbols.into_iter().collect())
}

proptest! {
    /// Skipping unchanged evaluations must give the same results as evaluating at every step.
    #[test]
    fn incremental_replay_matches_full_evaluation(
        ap in arb_pattern(), eu in arb_pattern(), us in arb_pattern(), fail_after in 1u32..4, recover_after in 1u32..4,
    ) {
        let policy = json!({ "fail_after": fail_after, "recover_after": recover_after });
        let spec = spec_with_policy(policy);
        let stored_history = history(parse_arrivals([&ap, &eu, &us]));
        let mut incremental = Replay::new(&stored_history, ReplayPolicy::Override(&spec));
        let mut full = Replay::new(&stored_history, ReplayPolicy::Override(&spec));
        let mut last_evaluation = None;
        while let Some(now) = incremental.next_event_at() {
            incremental.advance_to(now);
            if let Some(evaluation) = incremental.evaluate_if_changed() {
                last_evaluation = Some((evaluation.verdict, evaluation.scope, evaluation.down));
            }
            full.run_until(now);
            let expected = full.evaluation();
            prop_assert_eq!(last_evaluation, expected.map(|e| (e.verdict, e.scope, e.down)));
        }
    }

    /// Comparing a policy with itself shows no differences. Notifications are only sent when enough
    /// regions fail.
    #[test]
    fn identical_policies_have_no_differences(ap in arb_pattern(), eu in arb_pattern(), us in arb_pattern()) {
        let outages = replay_outages([&ap, &eu, &us], json!({}));
        let comparisons = compare(&outages, &outages);
        prop_assert!(comparisons.iter().all(|line| line.difference == Difference::Same));
        for outage in &outages {
            prop_assert!(outage.first_failed_at <= outage.opened_at);
            let is_failure_rate_incident = outage.cause.as_deref() == Some("failure_rate");
            prop_assert!(outage.first_notified_at().is_none() || outage.verdict == Verdict::Down || is_failure_rate_incident);
            prop_assert!(outage.resolved_at.is_none_or(|at| at >= outage.opened_at));
        }
        for pair in outages.windows(2) {
            // Incidents may only overlap when an outage starts during a warning that users were
            // already notified of.
            let is_warning = pair[0].verdict == Verdict::Degraded && pair[0].first_notified_at().is_some();
            let is_allowed_overlap = is_warning && pair[1].verdict == Verdict::Down;
            let is_after = pair[0].resolved_at.is_some_and(|at| at <= pair[1].opened_at);
            prop_assert!(is_after || is_allowed_overlap, "{pair:?}");
        }
    }
}

#[test]
fn flapping_target_stays_one_outage_until_stable() {
    let pattern = "..xx..xx..xx..xx..xx..".to_owned() + &".".repeat(80);
    let flap_policy = json!({ "flap": { "changes": 4, "within": "30m", "settle": "5m" } });
    let outages = replay_outages([&pattern, &pattern, &pattern], flap_policy);
    assert_eq!(outages.len(), 2, "the fourth turn is held: {outages:?}");
    let resolved_at = outages[1].resolved_at.unwrap();
    assert_eq!(
        resolved_at,
        ts(slot_due_at(21) + 102 + 300_000),
        "well for five minutes without a break"
    );

    let without_flap_detection =
        replay_outages([&pattern, &pattern, &pattern], json!({ "flap": { "changes": 0 } }));
    assert_eq!(without_flap_detection.len(), 5);
}

#[test]
fn flapping_outage_resolves_on_time_after_results_stop() {
    let pattern = "..xx..xx..".to_owned();
    let flap_policy = json!({ "flap": { "changes": 2, "within": "30m", "settle": "1m" } });
    let outages = replay_outages([&pattern, &pattern, &pattern], flap_policy);
    assert_eq!(outages.len(), 1);
    assert!(
        outages[0].resolved_at.is_some_and(|at| at <= ts(slot_due_at(9) + 102 + 60_000)),
        "{outages:?}"
    );
}
