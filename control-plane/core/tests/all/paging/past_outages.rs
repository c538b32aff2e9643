//! Tests whether an outage that ended without an alert needs one. Times are in seconds.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::fixtures::open_outage;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::incident::{QuorumFailure, RecordedOutage};
use hyperverge_control_core::paging::{
    AlertDecision, AwaitedResults, Dependency, PastOutage, StoredReason, SuppressionHistory,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::{Value, json};

const SUPPRESSED: AlertDecision = AlertDecision::Suppress(StoredReason::EndedWhileSuppressed);

fn spec(mut fields: Value) -> MonitorSpec {
    fields["target"] = "https://example.com/".into();
    MonitorSpec::from_json(fields.to_string().as_bytes()).unwrap()
}

/// Decides about an outage whose checks failed from 1,000 to 1,600, and passed at 1,660.
fn decide(history: &SuppressionHistory, notify_after: i64) -> AlertDecision {
    let now = Timestamp::from_secs(5_000);
    let mut incident = open_outage(Timestamp::from_secs(1_000));
    incident.resolved_at = Some(now);
    incident.details.recorded = Some(RecordedOutage::Confirmed {
        last_failed_at: Timestamp::from_secs(1_600),
        notify_after: TimeDelta::from_secs(notify_after),
    });
    let spec = &spec(json!({ "name": "shop", "depends_on": ["database"] }));
    let outage = PastOutage {
        incident: &incident,
        spec,
        ended_at: Timestamp::from_secs(1_660),
        detected_at: now,
        group_wait: TimeDelta::from_secs(5),
    };
    outage.decide(history, now)
}

#[test]
fn alert_needs_a_failure_outside_every_window() {
    for (windows, expected) in [
        (vec![], AlertDecision::Send),
        (vec![(900, 1_590)], AlertDecision::Send),
        (vec![(900, 1_610)], SUPPRESSED),
        (vec![(1_010, 2_000)], SUPPRESSED),
        (vec![(1_100, 2_000)], AlertDecision::Send),
        (vec![(900, 1_200), (1_201, 2_000)], SUPPRESSED),
        (vec![(900, 1_200), (1_300, 2_000)], AlertDecision::Send),
    ] {
        let periods = windows
            .iter()
            .map(|(start, end)| Timestamp::from_secs(*start)..Timestamp::from_secs(*end));
        let history = SuppressionHistory {
            monitors: [(MonitorId::nil(), periods.collect())].into(),
            ..SuppressionHistory::default()
        };
        assert_eq!(decide(&history, 0), expected, "{windows:?}");
    }
}

#[test]
fn alert_needs_a_failure_after_notify_after() {
    let history = SuppressionHistory::default();
    assert_eq!(decide(&history, 600), AlertDecision::Send);
    assert_eq!(decide(&history, 601), AlertDecision::Suppress(StoredReason::ShorterThanDelay));
}

#[test]
fn dependency_only_suppresses_the_failures_that_it_explains() {
    for (mut fields, recovered_at, is_outdated, expected) in [
        (json!({}), 1_590, false, SUPPRESSED),
        (json!({}), 1_530, false, AlertDecision::Send),
        (json!({}), 1_590, true, AlertDecision::Wait(AwaitedResults::RelatedOutages)),
        (json!({ "labels": { "severity": "warning" } }), 1_590, false, AlertDecision::Send),
        (json!({ "policy": { "notify_after": "1h" } }), 1_590, false, AlertDecision::Send),
        (json!({ "depends_on": ["shop"] }), 1_590, false, AlertDecision::Send),
    ] {
        fields["name"] = "database".into();
        let verdicts = vec![
            (Timestamp::from_secs(1_030), Some(Verdict::Down)),
            (Timestamp::from_secs(recovered_at), Some(Verdict::Up)),
        ];
        let database = Dependency {
            id: MonitorId::max(),
            spec: spec(fields.clone()).into(),
            verdicts,
            is_outdated,
        };
        let history = SuppressionHistory {
            dependencies: [("database".to_owned(), database)].into(),
            ..SuppressionHistory::default()
        };
        assert_eq!(decide(&history, 0), expected, "{fields}, {recovered_at}");
    }
}

#[test]
fn error_is_described_after_the_regions_have_recovered() {
    let mut incident = open_outage(Timestamp::from_secs(1_000));
    incident.cause = Some("status".to_owned());
    incident.regions.clear();
    let description = Some("HTTP 521".to_owned());
    incident.details.quorum_failure =
        Some(QuorumFailure { regions: Vec::new(), description, rule: None });
    assert_eq!(incident.describe_cause().as_deref(), Some("HTTP 521"));
}
