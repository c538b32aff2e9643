//! uptimepage's rule: more than half of the reporting regions must fail twice in a row.
//!
//! Based on `docs/multi-region.md`, `docs/incidents.md` and the pure function `decide_multi`, as of
//! November 2026. A region fails after `alert_confirmations` consecutive failures (2 by default).
//! An incident opens once more than half of the regions that reported within the evaluation window
//! are failing. A region that stops reporting is excluded, and the threshold is recalculated.
//!
//! The incident closes when fewer regions fail and one of its regions has had the same number of
//! consecutive successes. If none of its regions are reporting, all remaining regions must succeed
//! instead.
//!
//! The length of the window is undocumented, so this model uses five minutes or three intervals,
//! whichever is longer. Results count as soon as they arrive.

use super::{counts_as_failure, immediate_alert};
use crate::control::note::StoredResult;
use crate::rule::{Fleet, Rule, RuleAlert};
use crate::world::topology::{MonitorIndex, RegionIndex, Topology};
use hyperverge_control_core::notification::NoticeKind;
use std::collections::{BTreeMap, BTreeSet};

const REQUIRED_CONFIRMATIONS: u32 = 2;
const WINDOW_MS: i64 = 300_000;

/// Alerts when a majority of the reporting regions fail.
#[derive(Debug, Default)]
pub struct ReportingMajority {
    regions: BTreeMap<(MonitorIndex, RegionIndex), RegionState>,
    /// The regions that contributed to each monitor's open incident.
    open_incidents: BTreeMap<MonitorIndex, BTreeSet<RegionIndex>>,
}

#[derive(Debug, Clone, Copy, Default)]
struct RegionState {
    last_check_at: i64,
    failures: u32,
    successes: u32,
    /// Whether the region is confirmed down or up, or `None` if neither is confirmed yet.
    is_down: Option<bool>,
}

impl RegionState {
    fn record(&mut self, is_failure: bool, at: i64) {
        self.last_check_at = at;
        let streak = if is_failure { &mut self.failures } else { &mut self.successes };
        *streak += 1;
        if *streak >= REQUIRED_CONFIRMATIONS {
            self.is_down = Some(is_failure);
        }
        *(if is_failure { &mut self.successes } else { &mut self.failures }) = 0;
    }
}

impl ReportingMajority {
    fn evaluate(
        &mut self,
        topology: &Topology,
        monitor: MonitorIndex,
        now: i64,
        alerts: &mut Vec<RuleAlert>,
    ) {
        let window = WINDOW_MS.max(3 * topology.monitors[monitor].interval);
        let reports: Vec<(RegionIndex, RegionState)> = self
            .regions
            .range((monitor, 0)..=(monitor, usize::MAX))
            .filter(|(_, region)| now - region.last_check_at <= window)
            .map(|((_, index), region)| (*index, *region))
            .collect();
        let quorum = (reports.len() / 2 + 1).min(reports.len()).max(1);
        let is_failing =
            |(_, region): &&(RegionIndex, RegionState)| region.failures >= REQUIRED_CONFIRMATIONS;
        let failing_regions: BTreeSet<RegionIndex> =
            reports.iter().filter(is_failing).map(|(index, _)| *index).collect();

        let Some(incident_regions) = self.open_incidents.get_mut(&monitor) else {
            if failing_regions.len() >= quorum {
                self.open_incidents.insert(monitor, failing_regions);
                alerts.push(immediate_alert(NoticeKind::Opened, monitor));
            }
            return;
        };
        if failing_regions.len() >= quorum {
            incident_regions.extend(failing_regions);
        }

        let down_count = reports.iter().filter(|(_, region)| region.is_down == Some(true)).count();
        let is_up = |region: &RegionState| region.is_down == Some(false);
        let mut outage_reports =
            reports.iter().filter(|(index, _)| incident_regions.contains(index)).peekable();
        let has_recovered = match outage_reports.peek() {
            Some(_) => outage_reports.any(|(_, region)| is_up(region)),
            None => !reports.is_empty() && reports.iter().all(|(_, region)| is_up(region)),
        };
        if down_count < quorum && has_recovered {
            self.open_incidents.remove(&monitor);
            alerts.push(immediate_alert(NoticeKind::Resolved, monitor));
        }
    }
}

impl Rule for ReportingMajority {
    fn name(&self) -> &'static str {
        "uptimepage"
    }

    fn observe(
        &mut self,
        result: &StoredResult,
        fleet: &Fleet<'_>,
        now: i64,
        alerts: &mut Vec<RuleAlert>,
    ) {
        let Some(is_failure) = counts_as_failure(result, now) else { return };
        let region = self.regions.entry((result.monitor, result.region)).or_default();
        region.record(is_failure, result.started_at);
        self.evaluate(fleet.topology, result.monitor, now, alerts);
    }

    /// Re-evaluates all monitors, because a region that stops reporting can change the threshold.
    fn tick(&mut self, fleet: &Fleet<'_>, now: i64, alerts: &mut Vec<RuleAlert>) {
        for monitor in 0..fleet.topology.monitors.len() {
            self.evaluate(fleet.topology, monitor, now, alerts);
        }
    }
}
