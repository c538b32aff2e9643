//! openstatus's rule: a monitor adopts a status once at least half of its regions report it.
//!
//! Based on `apps/workflows/src/checker/index.ts` at 22df52e. Each check replaces its region's
//! status, which never expires. An incident opens when the monitor's status becomes `error`, and
//! resolves when it becomes `active`. A check is attempted up to four times before it counts as
//! failed (`apps/checker/handlers/checker.go`), which [`crate::world::RetryPolicy`] simulates.

use super::{counts_as_failure, immediate_alert};
use crate::control::note::StoredResult;
use crate::rule::{Fleet, Rule, RuleAlert};
use crate::world::topology::{MonitorIndex, RegionIndex};
use hyperverge_control_core::notification::NoticeKind;
use std::collections::{BTreeMap, BTreeSet};

/// Alerts when at least half of a monitor's regions fail.
#[derive(Debug, Default)]
pub struct HalfOfRegions {
    /// Whether each region's latest check failed.
    last_check_failed: BTreeMap<(MonitorIndex, RegionIndex), bool>,
    down_monitors: BTreeSet<MonitorIndex>,
}

impl Rule for HalfOfRegions {
    fn name(&self) -> &'static str {
        "openstatus"
    }

    fn observe(
        &mut self,
        result: &StoredResult,
        fleet: &Fleet<'_>,
        now: i64,
        alerts: &mut Vec<RuleAlert>,
    ) {
        let Some(is_failure) = counts_as_failure(result, now) else { return };
        let monitor = result.monitor;
        self.last_check_failed.insert((monitor, result.region), is_failure);

        let regions = &fleet.topology.monitors[monitor].regions;
        let agrees = |region: &&RegionIndex| {
            self.last_check_failed.get(&(monitor, **region)) == Some(&is_failure)
        };
        let agreeing_regions = regions.iter().filter(agrees).count();
        if agreeing_regions * 2 < regions.len() {
            return;
        }

        if is_failure && self.down_monitors.insert(monitor) {
            alerts.push(immediate_alert(NoticeKind::Opened, monitor));
        } else if !is_failure && self.down_monitors.remove(&monitor) {
            alerts.push(immediate_alert(NoticeKind::Resolved, monitor));
        }
    }

    fn tick(&mut self, _: &Fleet<'_>, _: i64, _: &mut Vec<RuleAlert>) {}
}
