//! Tests how a failing parent monitor suppresses the alerts of dependent monitors.

use super::*;
use hyperverge_control_core::paging::{LastOutage, ParentFacts};

#[test]
fn dependent_monitor_alerts_are_merged_into_parent_alert() {
    let parent = down_candidate(1, "gateway.example");
    let parent_down_plan =
        plan_candidates(vec![parent.clone(), child_candidate(2, 1, ParentState::Down)]);
    assert_eq!(
        (parent_down_plan.announcements.len(), parent_down_plan.announcements[0].incident_id),
        (1, id(1))
    );
    assert_eq!(
        parent_down_plan.suppressions[0].explanation.description(),
        "dependency monitor-1 is down"
    );
    assert_eq!(parent_down_plan.new_groups[0].suppressed, [id(2)]);
    assert_eq!(
        parent_down_plan.new_groups[0].summary,
        "monitor-1 is down, affecting 1 dependent monitor"
    );

    let parent_confirming_plan = plan_candidates(vec![child_candidate(
        2,
        1,
        ParentState::Confirming { until: NOW + ms(9_000) },
    )]);
    assert!(
        parent_confirming_plan.announcements.is_empty()
            && parent_confirming_plan.suppressions[0].until <= NOW + ms(1_000)
    );

    let parent_just_recovered = child_candidate(
        2,
        1,
        ParentState::Healthy { since: NOW - ms(1_000), last_healthy_at: None },
    );
    assert!(
        plan_candidates(vec![parent_just_recovered]).announcements.is_empty(),
        "it has not looked again yet"
    );
    let still_failing = child_candidate(
        2,
        1,
        ParentState::Healthy { since: NOW - ms(70_000), last_healthy_at: None },
    );
    let still_failing = Candidate { started_at: NOW - ms(100_000), group: None, ..still_failing };
    assert_eq!(plan_candidates(vec![still_failing]).announcements.len(), 1, "released");

    let parent_flapping = Candidate {
        started_at: NOW - ms(211_000),
        ..child_candidate(
            2,
            1,
            ParentState::Healthy { since: NOW - ms(1_000), last_healthy_at: None },
        )
    };
    assert_eq!(
        plan_candidates(vec![parent_flapping]).announcements.len(),
        1,
        "the parent comes and goes"
    );

    assert_eq!(
        plan_candidates(vec![child_candidate(
            2,
            1,
            ParentState::Healthy { since: ts(0), last_healthy_at: None }
        )])
        .announcements
        .len(),
        1
    );
    assert_eq!(
        plan_candidates(vec![child_candidate(2, 1, ParentState::Unknown)]).announcements.len(),
        1
    );
}

#[test]
fn dependent_monitor_alerts_if_parent_alert_is_not_delivered() {
    let is_child_notified = |parent: Candidate| {
        let announcements =
            plan_candidates(vec![parent, child_candidate(2, 1, ParentState::Down)]).announcements;
        announcements.iter().any(|announcement| announcement.incident_id == id(2))
    };

    let notified_parent =
        Candidate { paged: true, pending: Vec::new(), ..down_candidate(1, "db.example") };
    assert!(!is_child_notified(notified_parent.clone()));
    let undelivered_parent = Candidate { is_undelivered: true, ..notified_parent };
    assert!(is_child_notified(undelivered_parent.clone()));

    let kind = SuppressionKind::Silence;
    let name = String::new();
    let suppression =
        Some(ActiveSuppression { until: NOW + ms(1), kind, id: SuppressionId::from_u128(9), name });
    assert!(!is_child_notified(Candidate { suppression, ..undelivered_parent }));

    let delayed_by =
        |delay| Candidate { notify_at: Some(NOW + delay), ..down_candidate(1, "db.example") };
    assert_eq!(
        [30_000, 3_600_000].map(|ms| is_child_notified(delayed_by(TimeDelta::from_millis(ms)))),
        [false, true]
    );
}

#[test]
fn dependent_monitor_alerts_only_if_still_failing_after_parent_recovers() {
    let send_count = |quorum_failed_at| {
        let child = child_candidate(
            2,
            1,
            ParentState::Healthy { since: NOW - ms(5_000), last_healthy_at: None },
        );
        plan_candidates(vec![Candidate {
            started_at: NOW - ms(600_000),
            quorum_failed_at,
            ..child
        }])
        .announcements
        .len()
    };
    assert_eq!([Some(NOW - ms(6_000)), Some(NOW - ms(4_000))].map(send_count), [0, 1]);
}

#[test]
fn parent_last_seen_down_briefly_suppresses_dependent_alerts() {
    let plan_recent_failure =
        |since| plan_candidates(vec![child_candidate(2, 1, ParentState::StaleWhileDown { since })]);
    // The child started failing 6 s ago.
    let suppressed_plan = plan_recent_failure(NOW - ms(5_999));
    assert_eq!(suppressed_plan.announcements.len(), 0);
    assert_eq!(
        suppressed_plan.suppressions[0].explanation.description(),
        "dependency monitor-1 was down when it was last checked"
    );
    assert!(suppressed_plan.suppressions[0].until <= NOW - ms(5_999) + ms(120_000));
    assert_eq!(
        plan_recent_failure(NOW - ms(6_000)).announcements.len(),
        1,
        "it began when nobody saw the parent any more"
    );

    let plan_old_failure = |since| {
        let child = child_candidate(2, 1, ParentState::StaleWhileDown { since });
        plan_candidates(vec![Candidate { started_at: NOW - ms(300_000), ..child }])
    };
    assert_eq!(plan_old_failure(NOW - ms(119_999)).announcements.len(), 0);
    assert_eq!(
        plan_old_failure(NOW - ms(120_000)).announcements.len(),
        1,
        "trouble of ours hides nothing for long"
    );
    assert_eq!(
        plan_old_failure(NOW + ms(3_600_000)).announcements.len(),
        1,
        "the clock was set back"
    );
}

#[test]
fn dependency_cycle_suppresses_only_later_failure() {
    let earlier_incident =
        Candidate { started_at: NOW - ms(9_000), ..child_candidate(1, 2, ParentState::Down) };
    let plan = plan_candidates(vec![earlier_incident, child_candidate(2, 1, ParentState::Down)]);
    assert_eq!((plan.announcements.len(), plan.announcements[0].incident_id), (1, id(1)));
}

#[test]
fn less_severe_parent_does_not_suppress_alert() {
    let mut child = child_candidate(1, 2, ParentState::Down);
    assert_eq!(plan_candidates(vec![child.clone()]).announcements, []);
    child.parents[0].is_less_severe = true;
    assert_eq!(plan_candidates(vec![child]).announcements.len(), 1);
}

#[test]
fn parent_whose_latest_check_failed_delays_children_for_a_minute() {
    let is_child_notified = |failed_ms, healthy_ms: Option<i64>| {
        let parent = ParentFacts {
            checkable_id: None,
            labels: Default::default(),
            verdict: Verdict::Up,
            since: ts(0),
            confirmation: None,
            last_outage: None,
            recovered_at: None,
            last_healthy_at: healthy_ms.map(|age| NOW - ms(age)),
            failing_since: Some(NOW - ms(failed_ms)),
        };
        !plan_candidates(vec![child_candidate(1, 2, parent.state())]).announcements.is_empty()
    };
    assert!(!is_child_notified(10_000, None));
    assert!(is_child_notified(60_000, None));
    assert!(is_child_notified(10_000, Some(1_000)), "another region has passed since");
}

#[test]
fn recovery_of_parent_that_never_alerted_still_suppresses_children() {
    let earlier_outage = LastOutage { is_ongoing: false, resolved_at: Some(ts(1_000)) };
    for last_outage in [None, Some(earlier_outage)] {
        let parent = ParentFacts {
            checkable_id: None,
            labels: Default::default(),
            verdict: Verdict::Up,
            since: NOW - ms(4_000),
            confirmation: None,
            last_outage,
            recovered_at: Some(NOW - ms(4_000)),
            last_healthy_at: Some(NOW),
            failing_since: None,
        };
        let failing_child =
            Candidate { started_at: NOW - ms(180_000), ..child_candidate(1, 2, parent.state()) };
        let recovered_child = Candidate {
            resolved: true,
            pending: vec![pending_intent(1, Opened, NOW), pending_intent(2, Resolved, NOW)],
            ..failing_child.clone()
        };

        assert_eq!(plan_candidates(vec![failing_child]).announcements, []);
        assert_eq!(plan_candidates(vec![recovered_child]).announcements, []);
    }
}
