//! Decides whether an outage that has ended without an alert needs one.
//!
//! The decision depends on when checks ran, and not on when their results arrived:
//!
//! - The alert is sent if nothing suppressed it before timely results would have made it due.
//! - Otherwise, it is sent if a quorum failed checks outside every suppressed period.
//!
//! The planner decides when the incident resolves, and [`crate::record`] decides again whenever late
//! results change the outage.

use super::late::MAX_DISCOVERY_WAIT;
use super::{AlertDecision, AwaitedResults, FRESH_CHECK_TIMEOUT, StoredReason, SuppressionHistory};
use crate::correlation::FAILURE_RATE;
use crate::incident::{Incident, RecordedOutage};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::ops::Range;

/// An outage that has ended without an alert.
#[derive(Debug, Clone, Copy)]
pub struct PastOutage<'a> {
    pub incident: &'a Incident,
    pub spec: &'a MonitorSpec,
    pub ended_at: Timestamp,
    /// When the alert was requested.
    pub detected_at: Timestamp,
    pub group_wait: TimeDelta,
}

impl PastOutage<'_> {
    pub fn decide(&self, history: &SuppressionHistory, now: Timestamp) -> AlertDecision {
        let Incident { started_at, resolved_at, ref details, .. } = *self.incident;
        let current_delay = TimeDelta::from_millis(self.spec.policy.notify_after_ms());
        let (last_failed_at, notify_after) = match details.recorded {
            Some(RecordedOutage::Distrusted) => {
                return AlertDecision::Suppress(StoredReason::UnreliableAgent);
            }
            Some(RecordedOutage::Confirmed { last_failed_at, notify_after }) => {
                (last_failed_at, notify_after)
            }
            // A job is down until its next ping.
            None if self.spec.kind == Kind::Heartbeat => {
                (self.ended_at - TimeDelta::MILLISECOND, current_delay)
            }
            None => (started_at, current_delay),
        };

        let mut periods = history.periods(self.incident, self.spec);
        if notify_after.is_positive() && details.crash_loop.is_none() {
            let notify_at = started_at.saturating_add(notify_after);
            if last_failed_at < notify_at {
                return AlertDecision::Suppress(StoredReason::ShorterThanDelay);
            }
            periods.push(started_at..notify_at);
        }

        let can_wait = resolved_at.is_some_and(|at| at.abs_diff(now) < MAX_DISCOVERY_WAIT);
        if can_wait && history.has_outdated_dependency(self.spec) {
            AlertDecision::Wait(AwaitedResults::RelatedOutages)
        } else if self.is_covered(periods, last_failed_at) {
            AlertDecision::Suppress(StoredReason::EndedWhileSuppressed)
        } else {
            AlertDecision::Send
        }
    }

    fn is_covered(&self, mut periods: Vec<Range<Timestamp>>, last_failed_at: Timestamp) -> bool {
        periods.retain(|period| period.end > self.incident.started_at);
        periods.sort_by_key(|period| period.start);
        let Some(first) = periods.first().filter(|first| first.start <= self.due_at()) else {
            return false;
        };

        // A shorter gap between two periods may contain no check at all.
        let min_gap = TimeDelta::from_std(self.spec.interval.0).min(FRESH_CHECK_TIMEOUT);
        let mut covered_until = first.end;
        for period in periods.iter().take_while(|period| period.start <= last_failed_at) {
            if period.start.saturating_since(covered_until) >= min_gap {
                return false;
            }
            covered_until = covered_until.max(period.end);
        }
        last_failed_at < covered_until
    }

    /// Returns when timely results would have made the alert due.
    fn due_at(&self) -> Timestamp {
        let Incident { started_at, flaps, ref cause, .. } = *self.incident;
        // Intermittent failures start long before they can be detected.
        let detected_at = if flaps || cause.as_deref() == Some(FAILURE_RATE) {
            self.detected_at
        } else {
            self.detected_at.min(started_at.saturating_add(max_detection_time(self.spec)))
        };
        detected_at.saturating_add(self.group_wait).min(self.ended_at)
    }
}

/// Returns how long a region can take to confirm a failure if its results arrive on time.
pub(super) fn max_detection_time(spec: &MonitorSpec) -> TimeDelta {
    let timeout = TimeDelta::from_std(spec.timeout().0);
    let interval = TimeDelta::from_std(spec.interval.0);
    let time_per_check = if spec.policy.confirm { timeout } else { interval.max(timeout) };
    time_per_check.saturating_mul(i64::from(spec.policy.fail_after))
}
