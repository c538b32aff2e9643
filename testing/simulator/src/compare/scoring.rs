//! Scores alerts against the ground truth.
//!
//! An alert is only correct while the target is failing or shortly afterwards, and a fault only
//! counts as detected if the first correct alert arrives in time. Both bounds are the same for
//! every rule. They exclude the group wait, so that no rule is penalised for how it groups alerts.
//!
//! | Alert raised after | Result |
//! |---|---|
//! | The end of the fault plus [`STALE_AFTER_MS`] | Incorrect, because nothing is failing any more |
//! | The start of the fault plus [`MAX_DETECTION_DELAY_MS`], for the first alert | Correct, but the fault counts as undetected |

use super::label::{AlertExpectation, Label};
use crate::control::note::ControlEvent;
use crate::world::World;
use crate::world::topology::MonitorIndex;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::subject::SubjectKind;

/// How long after a fault ends an alert about it is still correct. This equals the longest check
/// interval, because a region can't observe the recovery until its next check.
pub(super) const STALE_AFTER_MS: i64 = 60_000;
/// Maximum delay for a fault to count as detected.
///
/// The slowest rule needs less than this when it works as configured: three one-minute intervals
/// plus their timeouts. After a longer delay, customers would report the outage first.
pub(super) const MAX_DETECTION_DELAY_MS: i64 = 300_000;

/// A notification sent by one of the alerting systems under comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SentAlert {
    /// When the notification was sent, in milliseconds since the start of the run.
    pub(super) sent_at: i64,
    /// Whether the notification announces a new outage, rather than an escalation or a recovery.
    pub(super) opens_outage: bool,
    /// Whether the notification announces that a monitor is degraded, has no data or has an
    /// unconfirmed failure.
    pub(super) is_warning: bool,
    pub(super) monitors: Vec<MonitorIndex>,
    /// How long the notification was delayed so that related incidents could be grouped with it.
    pub(super) group_wait_ms: i64,
}

/// Returns HyperVerge's notifications about monitors.
pub(super) fn hyperverge_alerts(world: &World) -> Vec<SentAlert> {
    let incidents = &world.control.db.incidents;
    let notifications = world.event_log.iter().filter_map(|entry| match &entry.event {
        ControlEvent::Notified(sent) => Some((entry.at, sent)),
        _ => None,
    });

    let alerts = notifications.map(|(sent_at, sent)| {
        let subjects = sent.members.iter().filter_map(|id| incidents.get(id));
        let monitor_index = |(kind, index)| (kind == SubjectKind::Monitor).then_some(index);
        let is_opening = sent.kind == NoticeKind::Opened || sent.opening_included;
        SentAlert {
            sent_at,
            opens_outage: is_opening && !sent.is_low_priority,
            is_warning: is_opening && sent.is_low_priority,
            monitors: subjects.filter_map(|row| monitor_index(row.subject)).collect(),
            group_wait_ms: sent.group_wait_ms,
        }
    });
    alerts.filter(|alert| !alert.monitors.is_empty()).collect()
}

/// Returns the notifications of the alternative rule with the given index.
pub(super) fn rule_alerts(world: &World, rule: usize) -> Vec<SentAlert> {
    let entries = world.rule_log.iter().filter(|entry| entry.rule == rule);
    let to_alert = |entry: &crate::world::RuleLogEntry| SentAlert {
        sent_at: entry.at,
        opens_outage: entry.alert.kind == NoticeKind::Opened,
        is_warning: false,
        monitors: entry.alert.monitors.clone(),
        group_wait_ms: entry.alert.group_wait_ms,
    };
    entries.map(to_alert).collect()
}

/// An alerting system's score for one fault scenario.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Score {
    /// Number of outage alerts that include an affected monitor and were sent during the fault.
    pub correct_alerts: u64,
    /// Number of false outage alerts. An alert is false if any of these apply:
    ///
    /// - It includes no affected monitor.
    /// - The fault didn't warrant an alert.
    /// - It was sent long after the fault ended.
    pub false_alerts: u64,
    /// Total number of notifications of all kinds.
    pub notification_count: u64,
    /// Number of warnings sent about monitors that aren't down in enough regions to confirm an
    /// outage.
    pub warnings: u64,
    /// Time from the start of the fault to the first correct alert, in milliseconds, excluding the
    /// group wait. `None` if that alert was missing or too late.
    pub delay: Option<i64>,
    /// How long the first correct alert was delayed so that related incidents could be grouped with
    /// it.
    pub group_wait_ms: i64,
}

impl Score {
    /// Returns `true` if the fault was detected in time.
    pub fn is_detected(&self) -> bool {
        self.delay.is_some()
    }

    /// Returns `true` if there was a correct alert, but it came too late.
    pub fn is_late(&self) -> bool {
        self.correct_alerts > 0 && self.delay.is_none()
    }
}

impl SentAlert {
    /// Returns when the problem was detected, before the group wait, in milliseconds since the
    /// start of the run.
    fn detected_at(&self) -> i64 {
        self.sent_at - self.group_wait_ms
    }

    fn matches_fault(&self, label: &Label) -> bool {
        let includes_failing_monitor =
            self.monitors.iter().any(|monitor| label.failing_monitors.contains(monitor));
        includes_failing_monitor
            && self.sent_at >= label.start_ms
            && self.detected_at() <= label.end_ms + STALE_AFTER_MS
    }
}

/// Scores an alerting system's alerts against the ground truth in `label`.
pub(super) fn score(alerts: &[SentAlert], label: &Label) -> Score {
    let mut score = Score::default();
    for alert in alerts {
        score.notification_count += 1;
        score.warnings += u64::from(alert.is_warning);
        if !alert.opens_outage {
            continue;
        }
        if label.expectation == AlertExpectation::Forbidden || !alert.matches_fault(label) {
            score.false_alerts += 1;
            continue;
        }

        score.correct_alerts += 1;
        let delay = (alert.detected_at() - label.start_ms).max(0);
        if score.correct_alerts == 1 && delay <= MAX_DETECTION_DELAY_MS {
            score.delay = Some(delay);
            score.group_wait_ms = alert.group_wait_ms;
        }
    }
    score
}

#[cfg(test)]
mod tests {
    use super::*;

    fn alert(sent_at: i64, monitors: &[MonitorIndex]) -> SentAlert {
        SentAlert {
            sent_at,
            opens_outage: true,
            is_warning: false,
            monitors: monitors.to_vec(),
            group_wait_ms: 5_000,
        }
    }

    fn label(expectation: AlertExpectation) -> Label {
        let failing_monitors =
            if expectation == AlertExpectation::Forbidden { Vec::new() } else { vec![1, 2] };
        Label {
            expectation,
            failing_monitors,
            start_ms: 10_000,
            end_ms: 60_000,
            target_delay: None,
            fails_immediately: true,
        }
    }

    #[test]
    fn only_alerts_for_failing_monitors_are_correct() {
        let alerts =
            [alert(9_000, &[1]), alert(21_000, &[2, 3]), alert(22_000, &[3]), alert(30_000, &[1])];
        let score = score(&alerts, &label(AlertExpectation::Required));
        assert_eq!((score.correct_alerts, score.false_alerts, score.notification_count), (2, 2, 4));
        assert_eq!((score.delay, score.group_wait_ms), (Some(6_000), 5_000));
    }

    #[test]
    fn unexpected_outage_alert_is_scored_as_false_positive() {
        let result = score(&[alert(21_000, &[1])], &label(AlertExpectation::Forbidden));
        assert_eq!((result.correct_alerts, result.false_alerts), (0, 1));
        let mut resolved = alert(21_000, &[1]);
        resolved.opens_outage = false;
        assert_eq!(score(&[resolved], &label(AlertExpectation::Forbidden)).false_alerts, 0);
    }

    #[test]
    fn warning_is_not_scored_as_true_or_false_positive() {
        let warning = SentAlert { opens_outage: false, is_warning: true, ..alert(21_000, &[1]) };
        for expectation in [AlertExpectation::Required, AlertExpectation::Forbidden] {
            let result = score(std::slice::from_ref(&warning), &label(expectation));
            assert_eq!((result.notification_count, result.warnings), (1, 1));
            assert_eq!((result.correct_alerts, result.false_alerts, result.delay), (0, 0, None));
        }
    }

    #[test]
    fn alert_long_after_recovery_is_scored_as_false_positive() {
        let timely_alert = alert(60_000 + STALE_AFTER_MS + 5_000, &[1]);
        let mut stale_alert = timely_alert.clone();
        stale_alert.sent_at += 1;
        let score_one = |sent| score(&[sent], &label(AlertExpectation::Required));
        assert_eq!(
            (score_one(timely_alert.clone()).correct_alerts, score_one(timely_alert).false_alerts),
            (1, 0)
        );
        assert_eq!(
            (
                score_one(stale_alert.clone()).correct_alerts,
                score_one(stale_alert.clone()).false_alerts
            ),
            (0, 1)
        );
        assert!(!score_one(stale_alert).is_detected());
    }

    #[test]
    fn late_first_alert_leaves_fault_undetected() {
        let long_fault = Label { end_ms: 900_000, ..label(AlertExpectation::Required) };
        let alert_at_deadline = alert(10_000 + MAX_DETECTION_DELAY_MS + 5_000, &[1]);
        let mut late_alert = alert_at_deadline.clone();
        late_alert.sent_at += 1;
        assert_eq!(
            score(std::slice::from_ref(&alert_at_deadline), &long_fault).delay,
            Some(MAX_DETECTION_DELAY_MS)
        );
        let result = score(&[late_alert.clone(), alert(500_000, &[2])], &long_fault);
        assert_eq!((result.correct_alerts, result.false_alerts, result.delay), (2, 0, None));
        assert!(result.is_late() && !result.is_detected());
        let timely_score = score(&[alert(21_000, &[1]), late_alert], &long_fault);
        assert_eq!(
            (timely_score.correct_alerts, timely_score.delay),
            (2, Some(6_000)),
            "told again, but found"
        );
    }
}
