//! Tests that an alert needs a new failed check once its suppression ends.

use super::{NOW, child_candidate, down_candidate, pending_intent, plan_candidates};
use crate::fixtures::open_outage;
use crate::units::ms;
use hyperverge_control_core::correlation::{LatestResults, Verdict};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::notification::NoticeKind::Opened;
use hyperverge_control_core::paging::{
    AlertDecision, Candidate, MonitorFacts, PagingSnapshot, ParentState, QueuedNotification,
    StoredReason, SuppressionHistory, SuppressionPhase,
};
use hyperverge_protocol::monitor::MonitorSpec;

/// Returns an outage whose suppression ended `ended_ms` ago. The results are given by their age.
fn released(number: u128, ended_ms: i64, failed_ms: i64, passed_ms: Option<i64>) -> Candidate {
    Candidate {
        started_at: NOW - ms(600_000),
        suppression_phase: SuppressionPhase::Ended(NOW - ms(ended_ms)),
        latest_results: Some(LatestResults {
            fresh_check_at: None,
            failed_at: Some(NOW - ms(failed_ms)),
            passed_at: passed_ms.map(|age| NOW - ms(age)),
        }),
        ..down_candidate(number, "shop.example")
    }
}

fn is_announced(candidate: Candidate) -> bool {
    !plan_candidates(vec![candidate]).announcements.is_empty()
}

#[test]
fn end_of_suppression_is_recorded_even_before_the_notification_is_due() {
    let plan = plan_candidates(vec![Candidate {
        suppression_phase: SuppressionPhase::Active,
        pending: vec![pending_intent(1, Opened, NOW + ms(4_000))],
        ..released(1, 0, 20_000, None)
    }]);

    assert_eq!(plan.announcements, []);
    let [suppression] = &plan.suppressions[..] else { panic!("{plan:?}") };
    assert_eq!(suppression.phase, SuppressionPhase::Ended(NOW));
    assert_eq!(suppression.events, [1]);
}

#[test]
fn alert_waits_for_a_failure_after_the_suppression() {
    assert!(!is_announced(released(1, 2_000, 2_001, None)));
    assert!(is_announced(released(1, 2_000, 2_000, None)));
}

#[test]
fn stored_verdict_is_used_only_if_no_result_arrives() {
    assert!(!is_announced(released(1, 89_000, 100_000, None)));
    assert!(is_announced(released(1, 90_000, 100_000, None)));
    assert!(!is_announced(released(1, 90_000, 100_000, Some(80_000))));
    assert!(is_announced(released(1, 90_000, 10_000, Some(80_000))), "it failed again");
}

#[test]
fn timeout_counts_from_paced_start_of_check() {
    let announced = [89_000, 90_000].map(|started_ms| {
        let mut candidate = released(1, 120_000, 130_000, None);
        candidate.latest_results.as_mut().expect("results").fresh_check_at =
            Some(NOW - ms(started_ms));
        is_announced(candidate)
    });
    assert_eq!(announced, [false, true]);
}

#[test]
fn recovery_found_by_the_new_check_sends_nothing() {
    let plan = plan_candidates(vec![Candidate {
        verdict: Verdict::Up,
        ..released(1, 9_000, 20_000, None)
    }]);
    let [dismissal] = &plan.dismissals[..] else { panic!("{plan:?}") };
    assert_eq!(dismissal.explanation, StoredReason::EndedWhileSuppressed);
}

#[test]
fn related_monitors_share_one_notification() {
    let plan_after = |ended_ms, other_failed_ms| {
        plan_candidates(vec![
            released(1, ended_ms, 500, None),
            released(2, ended_ms, other_failed_ms, None),
        ])
    };
    assert_eq!(plan_after(1_000, 30_000).announcements, []);
    assert_eq!(plan_after(2_000, 500).new_groups.len(), 1);
    assert_eq!(plan_after(13_000, 30_000).announcements.len(), 1, "the wait is limited");
}

#[test]
fn dependant_is_checked_soon_after_its_dependency_recovers() {
    let phase_after = |recovered_ms| {
        let parent = ParentState::Healthy { since: NOW - ms(recovered_ms), last_healthy_at: None };
        let plan = plan_candidates(vec![Candidate {
            started_at: NOW - ms(100_000),
            quorum_failed_at: Some(NOW - ms(50_000)),
            suppression_phase: SuppressionPhase::Active,
            parents: child_candidate(1, 2, parent).parents,
            ..released(1, 0, 50_000, None)
        }]);
        plan.suppressions[0].phase
    };
    assert_eq!(phase_after(29_000), SuppressionPhase::Active);
    assert_eq!(phase_after(30_000), SuppressionPhase::Ended(NOW));
}

fn recovered_monitor() -> MonitorFacts {
    let spec = br#"{ "name": "shop", "target": "https://example.com/" }"#;
    MonitorFacts {
        spec: MonitorSpec::from_json(spec).expect("a valid monitor").into(),
        verdict: Verdict::Up,
        recovered_at: Some(NOW - ms(12_000)),
        settle_until: None,
        revised_at: None,
        is_intermittent: false,
        failed_at: None,
        failing_since: None,
        latest_results: LatestResults::default(),
        addresses: Default::default(),
        certificate: None,
        latest_outcomes: Default::default(),
        output: None,
    }
}

#[test]
fn edit_after_the_recovery_causes_no_alert() {
    let decide = |edited_ms_ago| {
        let mut incident = open_outage(NOW - ms(130_000));
        (incident.recovered_at, incident.resolved_at) = (Some(NOW - ms(12_000)), Some(NOW));
        let monitor =
            MonitorFacts { revised_at: Some(NOW - ms(edited_ms_ago)), ..recovered_monitor() };
        let snapshot = PagingSnapshot {
            pending_notifications: vec![QueuedNotification {
                incident_id: incident.id,
                pending: pending_intent(1, Opened, NOW),
                created_at: NOW - ms(11_800),
                suppression_reason: None,
                suppression_phase: SuppressionPhase::None,
            }],
            incidents: [(incident.id, incident)].into(),
            monitors: [(MonitorId::nil(), monitor)].into(),
            ..PagingSnapshot::default()
        };
        snapshot.planner_input(&Default::default(), NOW).candidates.remove(0).decision
    };
    assert_eq!(decide(11_900), AlertDecision::Suppress(StoredReason::ResolvedEarly));
    assert_eq!(decide(60_000), AlertDecision::Send, "the edit came during the outage");
    assert_eq!(decide(5_000), AlertDecision::Send, "the alert was requested before the edit");
}

#[test]
fn suppressed_alert_is_dropped_once_its_incident_is_settling() {
    let is_dropped = |settle_until, suppression_phase: SuppressionPhase| {
        let incident = open_outage(NOW - ms(130_000));
        let monitor = MonitorFacts { settle_until, ..recovered_monitor() };
        let window = suppression_phase.ended_at().map(|end| incident.started_at..end);
        let snapshot = PagingSnapshot {
            suppression_history: SuppressionHistory {
                monitors: [(MonitorId::nil(), Vec::from_iter(window))].into(),
                ..SuppressionHistory::default()
            },
            pending_notifications: vec![QueuedNotification {
                incident_id: incident.id,
                pending: pending_intent(1, Opened, NOW),
                created_at: NOW,
                suppression_reason: None,
                suppression_phase,
            }],
            incidents: [(incident.id, incident)].into(),
            monitors: [(MonitorId::nil(), monitor)].into(),
            ..PagingSnapshot::default()
        };
        !plan_candidates(snapshot.planner_input(&Default::default(), NOW).candidates)
            .dismissals
            .is_empty()
    };

    let ended = SuppressionPhase::Ended(NOW - ms(6_000));
    assert!(is_dropped(Some(NOW + ms(600_000)), ended));
    assert!(!is_dropped(None, ended), "a region is still recovering");
    assert!(!is_dropped(Some(NOW + ms(600_000)), SuppressionPhase::None));
}
