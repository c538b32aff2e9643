//! Rules that alert after consecutive failures from a single location, which is the monitor's first
//! region.
//!
//! In Uptime Kuma 2.5 (`server/model/monitor.js` and `src/pages/EditMonitor.vue` at 6398a95),
//! `maxretries` defaults to 0. The first failure marks the monitor `DOWN` and notifies, and the
//! first success marks it `UP`.
//!
//! In Gatus (`alerting/alert/alert.go` and `watchdog/alerting.go` at 08c4635), `failure-threshold`
//! is 3 and `success-threshold` is 2.

use super::{CheckReport, page};
use crate::control::note::StoredResult;
use crate::rule::{Fleet, Rule, RulePage};
use crate::world::cast::MonitorIndex;
use hyperverge_control_core::notification::NoticeKind;
use std::collections::BTreeMap;

/// Alerts after a number of consecutive failures in one region.
#[derive(Debug)]
pub struct InARow {
    name: &'static str,
    failures: u32,
    successes: u32,
    streaks: BTreeMap<MonitorIndex, Streak>,
}

#[derive(Debug, Default)]
struct Streak {
    failures: u32,
    successes: u32,
    down: bool,
}

impl InARow {
    /// Creates the rule with Uptime Kuma's default thresholds.
    pub fn uptime_kuma() -> Self {
        Self::new("Uptime Kuma", 1, 1)
    }

    /// Creates the rule with Gatus's default thresholds.
    pub fn gatus() -> Self {
        Self::new("Gatus", 3, 2)
    }

    fn new(name: &'static str, failures: u32, successes: u32) -> Self {
        Self { name, failures, successes, streaks: BTreeMap::new() }
    }
}

impl Rule for InARow {
    fn name(&self) -> &str {
        self.name
    }

    fn observe(
        &mut self,
        seen: &StoredResult,
        fleet: &Fleet<'_>,
        now: i64,
        pages: &mut Vec<RulePage>,
    ) {
        let Some(fails) = CheckReport::OnePlace.failed(seen, fleet, now) else { return };
        let streak = self.streaks.entry(seen.monitor).or_default();
        if fails {
            (streak.failures, streak.successes) = (streak.failures + 1, 0);
        } else {
            (streak.failures, streak.successes) = (0, streak.successes + 1);
        }

        if !streak.down && streak.failures >= self.failures {
            streak.down = true;
            pages.push(page(NoticeKind::Opened, seen.monitor));
        } else if streak.down && streak.successes >= self.successes {
            streak.down = false;
            pages.push(page(NoticeKind::Resolved, seen.monitor));
        }
    }

    fn tick(&mut self, _: &Fleet<'_>, _: i64, _: &mut Vec<RulePage>) {}
}
