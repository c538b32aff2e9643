//! Tests that the verdict history reflects the checks, regardless of when their results arrived.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::units::{ms, ts};
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::correlation::Verdict::{Degraded, Down, Unknown, Up};
use hyperverge_control_core::correlation::{CheckReport, SlotReport};
use hyperverge_control_core::history::{
    BatchWatermark, CountedSuccesses, DistrustPeriod, History, PastAssignment, ReceivedReport,
    RegionAbility, RegionHistory, Revision, Revocation,
};
use hyperverge_control_core::ids::{IncidentId, RegionId};
use hyperverge_control_core::record::{
    ExistingIncident, IncidentRepair, RecomputeCause, RecomputeRequest, VerdictHistory, Window,
    compute_history, earlier_span_repairs, end_time_repairs, plan_repairs, plan_rewrite,
    provisional_end,
};
use hyperverge_control_core::uptime::{TimeSpent, Timeline, VerdictChange};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use proptest::prelude::*;
use serde_json::{Value, json};

const SECOND: i64 = 1_000;

fn revision(number: i64, second: i64, overrides: &Value) -> Revision {
    let mut spec = json!({ "name": "shop", "target": "https://example.com/", "interval": "1s",
        "timeout": "1s", "policy": { "stale_after": "10s" } });
    spec.as_object_mut().unwrap().extend(overrides.as_object().unwrap().clone());
    let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).unwrap();
    Revision { number, check_revision: None, spec, created_at: ts(second * SECOND), deleted: false }
}

/// Builds a history from one pattern per region, and a list of `(second, changed fields)` edits.
///
/// A pattern has one character per second: `.` for a success, `x` for a failure, `t` for a timeout,
/// `n` for an unknown host name, `s` for a slow check, `p` for a check forbidden by the host and a
/// space for no check.
pub(crate) fn build_history(regions: &[&str], edits: &[(i64, Value)]) -> History {
    let mut history = History { revisions: vec![revision(1, 0, &json!({}))], ..History::default() };
    let later_revisions =
        edits.iter().zip(2..).map(|((at, overrides), number)| revision(number, *at, overrides));
    history.revisions.extend(later_revisions);

    for (pattern, index) in regions.iter().zip(0u128..) {
        let region_id = RegionId::from_u128(index);
        let name = format!("r{index}");
        let agent_id = format!("agent-{index}");
        history.regions.push(RegionHistory {
            id: region_id,
            name,
            first_agent_at: Some(ts(0)),
            retired_at: None,
            private_from: None,
            private_until: None,
        });
        history.assignments.push(PastAssignment {
            region_id,
            agent_id,
            revision: 1,
            first_slot: 0,
            slots: Slots::new(ts(0), ms(SECOND)),
            assigned_at: ts(0),
            ended_at: None,
            predecessor_through: None,
        });
        let has_refused = pattern.contains('p');
        history.abilities.push(RegionAbility {
            region_id,
            revision: 1,
            able_at: None,
            has_refused,
        });

        for (symbol, slot) in pattern.chars().zip(0..).filter(|(symbol, _)| *symbol != ' ') {
            let (outcome, reason) = match symbol {
                '.' => (Outcome::Ok, None),
                's' => (Outcome::Degraded, Some("latency".to_owned())),
                't' => (Outcome::Fail, Some("timeout_connect".to_owned())),
                'n' => (Outcome::Fail, Some("dns_nxdomain".to_owned())),
                'p' => (Outcome::Policy, Some("policy_address".to_owned())),
                _ => (Outcome::Fail, Some("status".to_owned())),
            };
            let started_at = slot * SECOND;
            let confirmation = None;
            let message = None;
            let check = CheckReport {
                slot,
                confirmation,
                started_at: ts(started_at),
                outcome,
                reason,
                message,
                failure: None,
            };
            let active_revision =
                history.revisions.iter().rfind(|revision| revision.created_at <= ts(started_at));
            history.arrivals.push(ReceivedReport {
                received_at: ts(0),
                region_id,
                revision: active_revision.unwrap().number,
                report: SlotReport::Check(check),
                watermark: BatchWatermark::Absent,
            });
        }
    }
    history
}

pub(crate) fn full_window(seconds: usize) -> Window {
    let end = seconds as i64 * SECOND;
    Window { range: ts(0)..ts(end), read_range: ts(0)..ts(end), complete_through: ts(end) }
}

pub(crate) fn compute_full_history(history: History, seconds: usize) -> VerdictHistory {
    compute_history(history, &[], &full_window(seconds))
}

/// Formats the verdict for each second with the same symbols as the check patterns, using `?` for
/// unknown.
fn format_verdicts(changes: &[VerdictChange], seconds: usize) -> String {
    let symbol_at = |second: usize| match hyperverge_control_core::record::verdict_at(
        changes,
        ts(second as i64 * SECOND),
    ) {
        Some(Up) => '.',
        Some(Degraded) => 's',
        Some(Down) => 'x',
        Some(Unknown) => '?',
        None => ' ',
    };
    (0..seconds).map(symbol_at).collect()
}

fn verdict_pattern(regions: &[&str], edits: &[(i64, Value)]) -> String {
    let seconds = regions[0].len();
    format_verdicts(&compute_full_history(build_history(regions, edits), seconds).changes, seconds)
}

#[test]
fn outage_starts_at_first_check_where_enough_regions_fail() {
    for (regions, expected) in [
        (&["..x..xxxx.x..."][..], ".....xxxxxx..."),
        (&["..xxxx....", "...xxxx...", "....xxxx.."], "...xxxx..."),
        (&["..ssss....", "...ssss...", ".........."], "...sss...."),
        (
            &["....xxxxxxxxxxxx....", "....xxxxxxxxxxxxxx..", "..                  "],
            "....xxxxxxxxxxxx??..",
        ),
        (&["...            ..."], "...????????????..."),
        (&["...        ..."], ".............."),
        (&["..xxxx..", "pppppppp"], "..xxxx.."),
        (&["..xxxx..", "..pppppp"], "..????.."),
    ] {
        assert_eq!(verdict_pattern(regions, &[]), expected, "{regions:?}");
    }
}

#[test]
fn edits_preserve_ongoing_outage_and_earlier_history() {
    let edit = |overrides| [(5, overrides)];
    assert_eq!(
        verdict_pattern(&["..xxx  xxx.."], &edit(json!({ "name": "store" }))),
        "..xxxxxxxx.."
    );
    let regions = ["..xxxxxxxx..", "..xxxxxxxx..", "..xxx       "];
    assert_eq!(
        verdict_pattern(&regions, &edit(json!({ "regions": ["r0", "r1"] }))),
        "..xxxxxxxx.."
    );
    let quorum_any = json!({ "policy": { "quorum": "any", "stale_after": "10s" } });
    assert_eq!(verdict_pattern(&["..xxxxxx..", ".........."], &edit(quorum_any)), ".....xxx..");
    let unreachable_quorum = json!({ "policy": { "quorum": 3, "stale_after": "10s" } });
    assert_eq!(
        verdict_pattern(&["..xxxxxx..", "..xxxxxx.."], &edit(unreachable_quorum)),
        "..xxx?????"
    );
}

#[test]
fn pausing_monitor_ends_outage_and_leaves_gap_in_history() {
    let edits = [(4, json!({ "enabled": false })), (7, json!({}))];
    let verdict_history = compute_full_history(build_history(&["..xxx   .."], &edits), 10);
    assert_eq!(format_verdicts(&verdict_history.changes, 10), "..xx    ..");
    assert_eq!(verdict_history.outages[0].ended_at, Some(ts(4 * SECOND)));
}

#[test]
fn outage_continues_through_missing_data() {
    let verdict_history = compute_full_history(build_history(&["..xxx            xx..."], &[]), 22);
    let spans: Vec<_> =
        verdict_history.outages.iter().map(|outage| (outage.started_at, outage.ended_at)).collect();
    assert_eq!(spans, [(ts(2 * SECOND), Some(ts(19 * SECOND)))]);
}

#[test]
fn history_excludes_agent_only_while_revoked_or_faulty() {
    let regions = ["....xxxxxxxxxxxx....", "..                  "];
    let mut revoked_agent_history = build_history(&regions, &[]);
    let region_id = RegionId::from_u128(1);
    revoked_agent_history.revocations.push(Revocation {
        region_id,
        from: ts(8 * SECOND),
        until: None,
    });
    assert_eq!(
        format_verdicts(&compute_full_history(revoked_agent_history, 20).changes, 20),
        "....????xxxxxxxx...."
    );

    let mut faulty_agent_history = build_history(&["..xxxxxx.."], &[]);
    let agent_id = "agent-0".to_owned();
    let until = Some(9 * SECOND);
    faulty_agent_history.distrust_periods.push(DistrustPeriod {
        agent_id,
        from: ts(4 * SECOND),
        until: until.map(ts),
    });
    assert_eq!(
        format_verdicts(&compute_full_history(faulty_agent_history, 10).changes, 10),
        "..xx?????."
    );
}

#[test]
fn faulty_agent_confirms_short_outage_only_with_the_same_new_error() {
    let has_outage = |faulty: &str, trusted: &str| {
        let mut history = build_history(&[faulty, trusted], &[]);
        let agent_id = "agent-0".to_owned();
        history.distrust_periods.push(DistrustPeriod { agent_id, from: ts(0), until: None });
        let changes = compute_full_history(history, 30).changes;
        changes.iter().any(|(_, verdict)| *verdict == Some(Down))
    };
    let (status, timeouts) = ("....................xxxxx.....", "....................ttttt.....");
    assert!(has_outage(status, status));
    assert!(has_outage(timeouts, timeouts));
    assert!(has_outage("ttttttttttttttttttttxxxxx.....", status));
    assert!(!has_outage("ttttttttttttttttttttttttt.....", timeouts), "its own fault may continue");
    assert!(!has_outage(timeouts, status), "another error");
    assert!(!has_outage(status, ".....xxxxxxxxxxxxxxxxxxxx....."), "the other failure is older");
    assert!(has_outage("...................x .........", status), "its latest check failed first");
    assert!(!has_outage("...................x..........", status), "it has passed since");
}

#[test]
fn faulty_agent_confirms_no_timeout_while_another_region_is_up() {
    let has_outage = |pattern: &str| {
        let mut history = build_history(&[pattern, pattern, &".".repeat(30)], &[]);
        let agent_id = "agent-0".to_owned();
        history.distrust_periods.push(DistrustPeriod { agent_id, from: ts(0), until: None });
        let changes = compute_full_history(history, 30).changes;
        changes.iter().any(|(_, verdict)| *verdict == Some(Down))
    };
    assert!(has_outage("....................xxxxx....."));
    assert!(!has_outage("....................ttttt....."));
}

#[test]
fn faulty_agent_confirms_outage_shorter_than_the_timeout_unless_it_timed_out() {
    let has_outage = |pattern: &str| {
        let mut history = build_history(&[pattern; 2], &[]);
        let settings = json!({ "interval": "10s", "timeout": "10s", "policy": {} });
        history.revisions = vec![revision(1, 0, &settings)];
        let agent_id = "agent-0".to_owned();
        history.distrust_periods.push(DistrustPeriod { agent_id, from: ts(0), until: None });
        let changes = compute_full_history(history, 30).changes;
        changes.iter().any(|(_, verdict)| *verdict == Some(Down))
    };
    assert!(has_outage("....................nnnnn....."));
    assert!(!has_outage("....................ttttt....."), "a later check passed first");
}

#[test]
fn faulty_agent_does_not_delay_the_recovery_of_a_quorum() {
    let patterns = ["..xxxxxxxxxxxxxxxxxx", "..xxxxxxxx..........", "..xxxxxxxxxxxx......"];
    let mut history = build_history(&patterns, &[]);
    let agent_id = "agent-0".to_owned();
    history.distrust_periods.push(DistrustPeriod { agent_id, from: ts(0), until: None });
    assert_eq!(compute_full_history(history, 20).outages[0].ended_at, Some(ts(10 * SECOND)));
}

#[test]
fn outage_that_faulty_agent_confirms_needs_an_alert_even_within_one_interval() {
    let mut history = build_history(&["....................xxxx......"; 2], &[]);
    history.revisions = vec![revision(1, 0, &json!({ "interval": "5s" }))];
    let agent_id = "agent-0".to_owned();
    history.distrust_periods.push(DistrustPeriod { agent_id, from: ts(0), until: None });

    let outages = compute_full_history(history, 30).outages;
    assert_eq!(outages[0].ended_at, Some(outages[0].started_at + ms(4 * SECOND)));
    assert!(outages[0].is_notifiable());
}

#[test]
fn revoking_agent_with_unsent_results_leaves_no_gap_in_history() {
    let mut history = build_history(&["..xxxxxxxxxxxxxx....", "..xxx               "], &[]);
    let region_id = RegionId::from_u128(1);
    history.revocations.push(Revocation { region_id, from: ts(7 * SECOND), until: None });
    assert_eq!(
        format_verdicts(&compute_full_history(history, 20).changes, 20),
        "..xxxxxxxxxxxxxx...."
    );
}

#[test]
fn successful_checks_stored_only_as_counts_end_outage() {
    let mut history = build_history(&["..xxx               "], &[]);
    let region_id = RegionId::from_u128(0);
    history.successes.push(CountedSuccesses {
        region_id,
        revision: 1,
        first_slot: 5,
        last_slot: 19,
    });
    assert_eq!(
        format_verdicts(&compute_full_history(history, 20).changes, 20),
        "..xxx..............."
    );
}

#[test]
fn second_outage_in_late_results_gets_separate_incident() {
    let verdict_history = compute_full_history(build_history(&["..xxxx....xxx......."], &[]), 20);
    let id = IncidentId::from_u128(7);
    let ended_at = Some(18 * SECOND);
    let last_down_at = Some(3 * SECOND);
    let incidents = [ExistingIncident {
        id,
        started_at: ts(2 * SECOND),
        ended_at: ended_at.map(ts),
        last_down_at: last_down_at.map(ts),
        notified_at: None,
        flaps: false,
        is_rate: false,
        is_local: false,
    }];
    let span_repair = |end: i64| IncidentRepair::UpdateSpan {
        incident_id: id,
        started_at: Some(ts(2 * SECOND)),
        recovered_at: Some(ts(end * SECOND)),
    };

    let late_repairs = plan_repairs(
        &verdict_history.outages,
        &incidents,
        &full_window(20),
        RecomputeCause::LateResults,
    );
    assert_eq!(
        late_repairs,
        [span_repair(6), IncidentRepair::CreateMissing(&verdict_history.outages[1])]
    );
    assert_eq!(
        plan_repairs(
            &verdict_history.outages,
            &incidents,
            &full_window(20),
            RecomputeCause::StateChange
        ),
        late_repairs
    );
    assert_eq!(
        plan_repairs(&verdict_history.outages, &[], &full_window(20), RecomputeCause::Upgrade),
        []
    );

    let partial_outages = compute_full_history(build_history(&["..xxxx....xx"], &[]), 12).outages;
    assert_eq!(
        plan_repairs(&partial_outages, &incidents, &full_window(12), RecomputeCause::LateResults),
        [span_repair(6)]
    );
}

#[test]
fn open_incident_is_split_when_late_results_show_recovery() {
    let id = IncidentId::from_u128(7);
    let started_at = 2 * SECOND;
    let last_down_at = Some(17 * SECOND);
    let open_incident = ExistingIncident {
        id,
        started_at: ts(started_at),
        ended_at: None,
        last_down_at: last_down_at.map(ts),
        notified_at: None,
        flaps: false,
        is_rate: false,
        is_local: false,
    };
    let span_repair = IncidentRepair::UpdateSpan {
        incident_id: id,
        started_at: Some(ts(started_at)),
        recovered_at: None,
    };
    let outages = compute_full_history(build_history(&["..xxx....xxx....xxxx"], &[]), 20).outages;
    let split = IncidentRepair::Split {
        recovered_at: ts(5 * SECOND),
        end: outages[0].outcome.unwrap(),
        next: &outages[2],
    };
    let repairs = plan_repairs(
        &outages,
        std::slice::from_ref(&open_incident),
        &full_window(20),
        RecomputeCause::LateResults,
    );
    assert_eq!(repairs, [span_repair.clone(), split, IncidentRepair::CreateMissing(&outages[1])]);

    let repairs_without_split = [span_repair];
    let flapping_incident = ExistingIncident { flaps: true, ..open_incident };
    assert_eq!(
        plan_repairs(&outages, &[flapping_incident], &full_window(20), RecomputeCause::LateResults),
        repairs_without_split
    );

    // The incident isn't split if the recovery is too short or one region keeps failing.
    let fails_twice = "..xxx......xxxxxxxxx";
    let keeps_failing = "..xxxxxxxxxxxxxxxxxx";
    for regions in [&["..xxx..xxxxxxxxxxxxx"][..], &[fails_twice, fails_twice, keeps_failing]] {
        let outages = compute_full_history(build_history(regions, &[]), 20).outages;
        assert_eq!(outages.len(), 2);
        let repairs = plan_repairs(
            &outages,
            std::slice::from_ref(&open_incident),
            &full_window(20),
            RecomputeCause::LateResults,
        );
        assert_eq!(repairs, repairs_without_split, "{regions:?}");
    }
}

#[test]
fn incident_spanning_two_outages_is_trimmed_to_outage_that_alerted() {
    let id = IncidentId::from_u128(7);
    let delayed_incident = ExistingIncident {
        id,
        started_at: ts(2 * SECOND),
        ended_at: Some(ts(18 * SECOND)),
        last_down_at: Some(ts(3 * SECOND)),
        notified_at: Some(ts(12 * SECOND)),
        flaps: false,
        is_rate: false,
        is_local: false,
    };
    let outages = compute_full_history(build_history(&["..xxxx....xxx......."], &[]), 20).outages;
    let started_at = Some(10 * SECOND);
    let recovered_at = Some(13 * SECOND);
    assert_eq!(
        plan_repairs(&outages, &[delayed_incident], &full_window(20), RecomputeCause::LateResults),
        [
            IncidentRepair::UpdateSpan {
                incident_id: id,
                started_at: started_at.map(ts),
                recovered_at: recovered_at.map(ts)
            },
            IncidentRepair::CreateMissing(&outages[0])
        ]
    );
}

#[test]
fn very_short_outage_does_not_warrant_notification() {
    let outages = compute_full_history(build_history(&["..xx......xxx......."], &[]), 20).outages;
    assert_eq!(
        outages.iter().map(|outage| outage.is_notifiable()).collect::<Vec<_>>(),
        [false, true]
    );
}

#[test]
fn missed_outage_gets_incident_unless_brief() {
    let id = IncidentId::from_u128(7);
    let started_at = 2 * SECOND;
    let ended_at = Some(8 * SECOND);
    let local_incidents = [ExistingIncident {
        id,
        started_at: ts(started_at),
        ended_at: ended_at.map(ts),
        last_down_at: None,
        notified_at: None,
        flaps: false,
        is_rate: false,
        is_local: false,
    }];
    let mut history = build_history(&["..xxxxx...", "....xxxx..", ".........."], &[]);
    let outages = compute_full_history(history.clone(), 10).outages;
    let repairs =
        plan_repairs(&outages, &local_incidents, &full_window(10), RecomputeCause::StateChange);
    assert_eq!(repairs, [IncidentRepair::CreateMissing(&outages[0])]);

    let resolved_late =
        [ExistingIncident { ended_at: Some(ts(60 * SECOND)), ..local_incidents[0].clone() }];
    let shortening_repair = IncidentRepair::UpdateSpan {
        incident_id: id,
        started_at: None,
        recovered_at: Some(ts(8 * SECOND)),
    };
    let failures = compute_full_history(history.clone(), 10).failures;
    let end_repairs = end_time_repairs(
        &failures,
        &outages,
        &resolved_late,
        &full_window(10),
        RecomputeCause::LateResults,
    );
    assert_eq!(end_repairs, [shortening_repair]);

    for arrival in
        history.arrivals.iter_mut().filter(|arrival| arrival.region_id == RegionId::from_u128(1))
    {
        let SlotReport::Check(check) = &mut arrival.report else { panic!("a check") };
        check.started_at += ms(1_500);
    }
    let outages = compute_full_history(history, 10).outages;
    assert_eq!((outages[0].started_at, outages[0].ended_at), (ts(5_500), Some(ts(7_000))));
    assert_eq!(
        plan_repairs(&outages, &local_incidents, &full_window(10), RecomputeCause::StateChange),
        []
    );
}

/// Returns a resolved incident that was down from `start` to `end`, in milliseconds.
fn resolved_outage(start: i64, end: i64) -> ExistingIncident {
    ExistingIncident {
        id: IncidentId::from_u128(7),
        started_at: ts(start),
        ended_at: Some(ts(end)),
        last_down_at: Some(ts(end)),
        notified_at: None,
        flaps: false,
        is_rate: false,
        is_local: false,
    }
}

#[test]
fn outage_end_is_provisional_while_region_recovers() {
    let end_and_provisional_end = |edits: &[(i64, Value)], seconds: usize| {
        // The first region recovers first, but misses the checks that would confirm it.
        let regions = ["..xxxx.   ...", "..xxxxx......", "..xxxxx......"];
        let history = build_history(&regions.map(|pattern| &pattern[..seconds]), edits);
        let revision = history.revisions.last().unwrap().clone();
        let outages = compute_full_history(history, seconds).outages;
        (outages[0].ended_at, provisional_end(&outages, &revision, &full_window(seconds)))
    };

    let rename = [(3, json!({ "name": "store" }))];
    let end = Some(ts(7 * SECOND));
    assert_eq!(end_and_provisional_end(&rename, 9), (end, end));
    assert_eq!(end_and_provisional_end(&rename, 13), (end, None));
    assert_eq!(end_and_provisional_end(&[], 9), (end, end), "the end can still move");
}

#[test]
fn incident_follows_outage_that_is_rewritten_before_window() {
    let outages = compute_full_history(build_history(&["..xxxx.....xxx......"], &[]), 20).outages;
    let window = Window { range: ts(9 * SECOND)..ts(20 * SECOND), ..full_window(20) };
    let repairs = |end| {
        earlier_span_repairs(&outages[..1], &outages[1..], &[resolved_outage(2_000, end)], &window)
    };

    let repair = IncidentRepair::UpdateSpan {
        incident_id: IncidentId::from_u128(7),
        started_at: Some(ts(2_000)),
        recovered_at: Some(ts(6_000)),
    };
    assert_eq!(repairs(6_700), [repair]);
    assert_eq!(repairs(6_000), []);
    assert_eq!(repairs(14_000), [], "the incident also covers the later outage");
}

#[test]
fn local_incident_ends_when_failing_regions_recover() {
    let repaired_end = |regions: &[&str], is_local| {
        let VerdictHistory { failures, outages, .. } =
            compute_full_history(build_history(regions, &[]), 20);
        let incident = ExistingIncident {
            id: IncidentId::from_u128(7),
            started_at: ts(2 * SECOND),
            ended_at: Some(ts(18 * SECOND)),
            last_down_at: None,
            notified_at: None,
            flaps: false,
            is_rate: false,
            is_local,
        };
        match end_time_repairs(
            &failures,
            &outages,
            &[incident],
            &full_window(20),
            RecomputeCause::StateChange,
        )[..]
        {
            [IncidentRepair::UpdateSpan { recovered_at, .. }] => {
                recovered_at.map(|at| at.as_millis() / SECOND)
            }
            _ => None,
        }
    };

    let fails_once = "..xxxx..............";
    let healthy = "....................";
    assert_eq!(
        repaired_end(&[fails_once, "..              ...."], true),
        Some(6),
        "the other one was offline"
    );
    assert_eq!(repaired_end(&["..xxxx...xxx........", healthy], true), Some(12));
    assert_eq!(repaired_end(&["..xxxx...xxxxxxxxxxx", healthy], true), None);
    assert_eq!(
        repaired_end(&["..xxxx              ", healthy], true),
        None,
        "no data is no recovery"
    );
    assert_eq!(repaired_end(&[fails_once, healthy], false), None, "it is about something else");
}

#[test]
fn old_revision_checks_count_if_target_is_unchanged() {
    let with_stale_agent = |edits: &[(i64, Value)]| {
        let mut history = build_history(&["..xxx.........xxx..."], edits);
        history.arrivals.iter_mut().for_each(|arrival| arrival.revision = 1);
        format_verdicts(&compute_full_history(history, 20).changes, 20)
    };
    assert_eq!(with_stale_agent(&[(7, json!({ "name": "store" }))]), "..xxx.........xxx...");
    assert_eq!(
        with_stale_agent(&[(7, json!({ "enabled": false })), (10, json!({}))]),
        "..xxx..   ....xxx..."
    );
    assert_eq!(
        with_stale_agent(&[(7, json!({ "target": "https://example.org/" }))]),
        "..xxx..?????????????"
    );
}

#[test]
fn region_that_went_offline_while_failing_does_not_prolong_later_outage() {
    let regions = ["..xxx...........xxx...", "..xxx...........xxxx..", "..xxx                 "];
    let outages = compute_full_history(build_history(&regions, &[]), 22).outages;
    assert_eq!(outages[1].ended_at, Some(ts(19 * SECOND)));
}

#[test]
fn history_repair_ignores_incident_after_recomputed_range() {
    let outages = compute_full_history(build_history(&["..xxxx"], &[]), 6).outages;
    let id = IncidentId::from_u128(7);
    let started_at = 30 * SECOND;
    let last_down_at = Some(31 * SECOND);
    let later_incident = ExistingIncident {
        id,
        started_at: ts(started_at),
        ended_at: None,
        last_down_at: last_down_at.map(ts),
        notified_at: None,
        flaps: false,
        is_rate: false,
        is_local: false,
    };
    assert_eq!(
        plan_repairs(&outages, &[later_incident], &full_window(6), RecomputeCause::StateChange),
        []
    );
}

#[test]
fn outage_ends_when_too_few_online_regions_are_failing() {
    let regions = ["..xxxxxxxxxxxxxx....", "..xxxxxxxxxxxxxxx...", "..xx                "];
    assert_eq!(
        compute_full_history(build_history(&regions, &[]), 20).outages[0].ended_at,
        Some(ts(16 * SECOND))
    );
}

#[test]
fn edit_during_recovery_preserves_warning_end_time() {
    let policy = json!({ "policy": { "recover_after": 3, "stale_after": "10s" } });
    assert_eq!(
        verdict_pattern(&["..ssss......"], &[(1, policy.clone()), (8, policy)]),
        "..ssss......"
    );
}

#[test]
fn history_recomputation_skips_period_with_deleted_results() {
    let request = RecomputeRequest {
        cause: RecomputeCause::Upgrade,
        from: ts(0),
        until: ts(900 * SECOND),
        marked_at: ts(0),
    };
    let revisions = [revision(1, 0, &json!({}))];
    let window_start = |retained_from| {
        request
            .next_window(&revisions, ts(retained_from * SECOND), request.until, request.until)
            .map(|window| window.range.start)
    };
    assert_eq!(
        [window_start(0), window_start(100), window_start(900)],
        [Some(ts(0)), Some(ts(115 * SECOND)), None]
    );
}

#[test]
fn time_without_checks_is_recomputed_in_one_step() {
    let window =
        Window { range: ts(0)..ts(100), read_range: ts(0)..ts(110), complete_through: ts(9_000) };
    let ends = |next_check_at: Option<i64>| {
        let extended = window.extend_over_gap(next_check_at.map(ts), ts(9_005));
        (extended.range.end, extended.read_range.end)
    };
    assert_eq!(ends(Some(110)), (ts(100), ts(110)));
    assert_eq!(ends(Some(5_000)), (ts(4_990), ts(5_000)), "no further check is read");
    assert_eq!(ends(None), (ts(9_000), ts(9_006)));
}

fn arb_pattern() -> impl Strategy<Value = String> {
    let run = (prop::sample::select(vec!['.', '.', 'x', 'x', 's', ' ']), 2usize..14);
    prop::collection::vec(run, 60).prop_map(|runs| {
        let symbols =
            runs.into_iter().flat_map(|(symbol, count)| std::iter::repeat_n(symbol, count));
        "..".chars().chain(symbols).take(120).collect()
    })
}

proptest! {
    /// Each batch of results causes its time range to be recomputed, so the stored history is
    /// corrected incrementally.
    #[test]
    fn verdict_history_is_independent_of_arrival_order(
        regions in prop::collection::vec(arb_pattern(), 1..4),
        order in Just((0..36).collect::<Vec<i64>>()).prop_shuffle(),
    ) {
        let complete = build_history(&regions.iter().map(String::as_str).collect::<Vec<_>>(), &[]);
        let now = 120 * SECOND;
        let mut arrived = History { arrivals: Vec::new(), ..complete.clone() };
        arrived.abilities.iter_mut().for_each(|ability| ability.able_at = Some(ts(0)));
        let mut stored: Vec<VerdictChange> = vec![(ts(0), Some(Unknown))];
        for batch in order {
            let (region_id, from) = (RegionId::from_u128(batch as u128 % 3), batch / 3 * 10);
            let is_in_batch = |arrival: &&ReceivedReport| arrival.region_id == region_id && (from..from + 10).contains(&arrival.report.slot());
            arrived.arrivals.extend(complete.arrivals.iter().filter(is_in_batch).cloned());
            let request = RecomputeRequest {
                cause: RecomputeCause::LateResults,
                from: ts(from * SECOND),
                until: ts(now),
                marked_at: ts(now),
            };
            let mut window = request.next_window(&complete.revisions, ts(0), ts(now), ts(now)).unwrap();
            let load_window = |window: &Window| {
                let mut loaded = arrived.clone();
                loaded.arrivals.retain(|arrival| window.read_range.contains(&ts(arrival.report.slot() * SECOND)));
                loaded
            };
            if hyperverge_control_core::record::may_have_failure_rate(&load_window(&window), &stored, request.cause) {
                window = window.widen(&complete.revisions, ts(0), ts(now));
            }
            let computed = compute_history(load_window(&window), &stored, &window);
            if let Some(changes) = plan_rewrite(&stored, &computed.changes, &window.range).changes {
                stored.retain(|(at, _)| *at < window.range.start);
                stored.extend(changes);
            }
        }
        let expected = compute_full_history(complete, 120).changes;
        prop_assert_eq!(format_verdicts(&stored, 120), format_verdicts(&expected, 120));
        let spent = Timeline::from_verdicts(&stored).time_spent(ts(0)..ts(now));
        let TimeSpent { up, degraded, down, unknown, .. } = spent;
        prop_assert_eq!(up + degraded + down + unknown, ms(now));
    }
}

#[test]
fn last_quorum_failure_ignores_the_region_that_fails_longest() {
    let history = build_history(&["..xxx.....", "..xxxxx...", "..xxxxxxx."], &[]);
    let outages = compute_full_history(history, 10).outages;
    assert_eq!(outages[0].last_failed_at.map(|at| at.as_secs()), Some(6));
}

#[test]
fn incident_whose_start_was_corrected_keeps_its_outage() {
    let VerdictHistory { outages, .. } =
        compute_full_history(build_history(&["......xxxx.........."], &[]), 20);
    let incident = ExistingIncident {
        id: IncidentId::from_u128(7),
        started_at: ts(6 * SECOND),
        ended_at: Some(ts(10 * SECOND)),
        last_down_at: Some(ts(3 * SECOND)),
        notified_at: Some(ts(4 * SECOND)),
        flaps: false,
        is_rate: false,
        is_local: false,
    };

    let repairs =
        plan_repairs(&outages, &[incident], &full_window(20), RecomputeCause::LateResults);
    assert!(matches!(repairs[..], [IncidentRepair::UpdateSpan { .. }]), "{repairs:?}");
}
