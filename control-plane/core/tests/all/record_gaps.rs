//! Tests the verdict history of failures that lack data or checks from some regions.

use crate::record::{build_history, compute_full_history, full_window};
use hyperverge_control_core::correlation::Verdict::{Down, Unknown, Up};
use hyperverge_control_core::history::History;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::record::{
    ExistingIncident, IncidentRepair, RecomputeCause, Window, compute_history,
    may_start_in_unconfirmed_failure, plan_repairs, provisional_end,
};
use hyperverge_control_core::recovery::ResolutionOutcome;
use hyperverge_control_core::time::Timestamp;
use serde_json::json;

fn at(second: i64) -> Timestamp {
    Timestamp::from_secs(second)
}

/// Builds a history in which each region is up for ten seconds, repeats its symbol for `seconds`,
/// and is then up for another ten.
fn failure(symbols: &[&str], seconds: usize) -> History {
    let up = ".".repeat(10);
    let patterns: Vec<String> =
        symbols.iter().map(|symbol| format!("{up}{}{up}", symbol.repeat(seconds))).collect();
    build_history(&Vec::from_iter(patterns.iter().map(String::as_str)), &[])
}

#[test]
fn two_minute_failure_is_an_outage_if_only_missing_data_prevents_a_quorum() {
    for symbols in [&["x", " "][..], &["x", " ", " "], &["x", " ", "."]] {
        let history = compute_full_history(failure(symbols, 120), 140);
        assert_eq!(history.changes, [(at(0), Some(Up)), (at(10), Some(Down)), (at(130), Some(Up))]);
        assert!(matches!(history.outages[0].outcome, Some(ResolutionOutcome::Recovered(_))));
        assert_eq!(
            plan_repairs(&history.outages, &[], &full_window(140), RecomputeCause::LateResults),
            [IncidentRepair::CreateMissing(&history.outages[0])]
        );
    }
}

#[test]
fn short_or_contradicted_failure_is_not_an_outage() {
    assert_eq!(compute_full_history(failure(&["x", " "], 119), 139).outages, []);
    for symbols in [&["x", "."][..], &[" ", " "], &[".", " "], &["x", " ", ".", "."]] {
        assert_eq!(compute_full_history(failure(symbols, 200), 220).outages, [], "{symbols:?}");
    }
}

#[test]
fn unconfirmed_outage_does_not_end_when_its_last_region_loses_data() {
    let history = build_history(&[&format!("..{}", "x".repeat(130)), ".."], &[]);
    let history = compute_full_history(history, 200);
    assert_eq!(history.changes.last(), Some(&(at(132), Some(Unknown))));
    assert_eq!(history.outages[0].ended_at, None);
}

#[test]
fn ongoing_unconfirmed_failure_is_recomputed() {
    let from = |seconds| compute_full_history(failure(&["x", " "], 400), seconds).unconfirmed_from;
    assert_eq!([60, 300, 420].map(from), [Some(at(10)), Some(at(300)), None]);
}

#[test]
fn ongoing_unconfirmed_failure_counts_only_after_its_live_alert() {
    let last_change =
        |seconds| compute_full_history(failure(&["x", " "], 400), seconds).changes.pop();
    assert_eq!(last_change(140), Some((at(10), Some(Unknown))));
    assert_eq!(last_change(170), Some((at(10), Some(Down))));
}

#[test]
fn window_that_starts_during_unconfirmed_failure_keeps_the_outage_or_is_widened() {
    let mut history = failure(&["x", " "], 200);
    history.arrivals.retain(|arrival| arrival.report.slot() >= 170);
    history.abilities.iter_mut().for_each(|ability| ability.able_at = Some(at(0)));
    let window =
        Window { range: at(185)..at(220), read_range: at(170)..at(220), complete_through: at(220) };
    assert!(may_start_in_unconfirmed_failure(&history, &[(at(10), Some(Unknown))], &window));

    let computed = compute_history(history, &[(at(10), Some(Down))], &window);
    assert_eq!(computed.changes, [(at(185), Some(Down)), (at(210), Some(Up))]);
    let outage = &computed.outages[0];
    assert_eq!((outage.started_at, outage.worst_evaluation.down), (at(10), 1));
    assert_eq!(outage.worst_evaluation.cause.as_deref(), Some("status"));
}

#[test]
fn outage_gets_no_late_incident_while_a_failing_region_may_continue_it() {
    // At second 6, a region that is down is removed, and another region starts to fail.
    let compute = |second_region: &str| {
        let seconds = second_region.len();
        let regions = [&"..xxxxxx"[..seconds], second_region, "..xxxx"];
        let history = build_history(&regions, &[(6, json!({ "regions": ["r0", "r1"] }))]);
        let revision = history.revisions[0].clone();
        let outages = compute_full_history(history, seconds).outages;
        let window = full_window(seconds);
        let repairs = plan_repairs(&outages, &[], &window, RecomputeCause::StateChange);
        (repairs.len(), provisional_end(&outages, &revision, &window))
    };
    assert_eq!(compute("......x"), (0, Some(at(6))), "the next check decides");
    assert_eq!(compute("......xx"), (0, None), "the outage continues");
    assert_eq!(compute("......x."), (1, None), "the outage ended with the edit");
}

#[test]
fn incident_is_split_at_a_recovery_that_precedes_an_outage_of_another_incident() {
    // Raising the quorum at second 12 ends the second outage. The third begins without a recovery.
    let early_region = "..xxxx....xxxxxxxx....";
    let regions = [early_region, early_region, "..xxxx........xxxx...."];
    let policy = json!({ "policy": { "quorum": "all" } });
    let outages = compute_full_history(build_history(&regions, &[(12, policy)]), 22).outages;
    let recoveries = Vec::from_iter(outages.iter().map(|outage| outage.follows_recovery));
    assert_eq!(recoveries[1..], [true, false]);

    let incident = |id, start, end, last_down| ExistingIncident {
        id: IncidentId::from_uuid(uuid::Uuid::from_u128(id)),
        started_at: at(start),
        ended_at: Some(at(end)),
        last_down_at: Some(at(last_down)),
        notified_at: Some(at(start + 1)),
        flaps: false,
        is_rate: false,
        is_local: false,
    };
    let incidents = [incident(1, 2, 18, 15), incident(2, 10, 12, 11)];
    let repairs = plan_repairs(&outages, &incidents, &full_window(22), RecomputeCause::StateChange);
    let shortened = IncidentRepair::UpdateSpan {
        incident_id: incidents[0].id,
        started_at: Some(at(2)),
        recovered_at: Some(at(6)),
    };
    assert_eq!(repairs[..2], [shortened, IncidentRepair::CreateMissing(&outages[2])]);
}
