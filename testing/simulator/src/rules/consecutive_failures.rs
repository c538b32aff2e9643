//! Rules that alert after consecutive failures from a single location, which is the monitor's first
//! region.
//!
//! In Uptime Kuma 2.5 (`server/model/monitor.js` and `src/pages/EditMonitor.vue` at 6398a95),
//! `maxretries` defaults to 0. The first failure marks the monitor `DOWN` and notifies, and the
//! first success marks it `UP`.
//!
//! In Gatus (`alerting/alert/alert.go` and `watchdog/alerting.go` at 08c4635), `failure-threshold`
//! is 3 and `success-threshold` is 2.

use super::{ResultFilter, immediate_alert};
use crate::control::note::StoredResult;
use crate::rule::{Fleet, Rule, RuleAlert};
use crate::world::topology::MonitorIndex;
use hyperverge_control_core::notification::NoticeKind;
use std::collections::BTreeMap;

/// Alerts after a number of consecutive failures in one region.
#[derive(Debug)]
pub struct ConsecutiveFailures {
    name: &'static str,
    failure_threshold: u32,
    success_threshold: u32,
    streaks: BTreeMap<MonitorIndex, Streak>,
}

#[derive(Debug, Default)]
struct Streak {
    failures: u32,
    successes: u32,
    is_down: bool,
}

impl ConsecutiveFailures {
    /// Creates the rule with Uptime Kuma's default thresholds.
    pub fn uptime_kuma() -> Self {
        Self::new("Uptime Kuma", 1, 1)
    }

    /// Creates the rule with Gatus's default thresholds.
    pub fn gatus() -> Self {
        Self::new("Gatus", 3, 2)
    }

    fn new(name: &'static str, failure_threshold: u32, success_threshold: u32) -> Self {
        Self { name, failure_threshold, success_threshold, streaks: BTreeMap::new() }
    }
}

impl Rule for ConsecutiveFailures {
    fn name(&self) -> &str {
        self.name
    }

    fn observe(
        &mut self,
        result: &StoredResult,
        fleet: &Fleet<'_>,
        now: i64,
        alerts: &mut Vec<RuleAlert>,
    ) {
        let Some(is_failure) = ResultFilter::FirstRegion.is_failure(result, fleet, now) else {
            return;
        };
        let streak = self.streaks.entry(result.monitor).or_default();
        if is_failure {
            (streak.failures, streak.successes) = (streak.failures + 1, 0);
        } else {
            (streak.failures, streak.successes) = (0, streak.successes + 1);
        }

        if !streak.is_down && streak.failures >= self.failure_threshold {
            streak.is_down = true;
            alerts.push(immediate_alert(NoticeKind::Opened, result.monitor));
        } else if streak.is_down && streak.successes >= self.success_threshold {
            streak.is_down = false;
            alerts.push(immediate_alert(NoticeKind::Resolved, result.monitor));
        }
    }

    fn tick(&mut self, _: &Fleet<'_>, _: i64, _: &mut Vec<RuleAlert>) {}
}
