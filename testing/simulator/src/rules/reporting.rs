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

use super::{failed, page};
use crate::control::note::StoredResult;
use crate::rule::{Fleet, Rule, RulePage};
use crate::world::cast::{Cast, MonitorIndex, RegionIndex};
use hyperverge_control_core::notification::NoticeKind;
use std::collections::{BTreeMap, BTreeSet};

const CONFIRMATIONS: u32 = 2;
const WINDOW_MS: i64 = 300_000;

/// Alerts when a majority of the reporting regions fail.
#[derive(Debug, Default)]
pub struct Reporting {
    regions: BTreeMap<(MonitorIndex, RegionIndex), Region>,
    /// The regions that contributed to each monitor's open incident.
    open: BTreeMap<MonitorIndex, BTreeSet<RegionIndex>>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Region {
    at: i64,
    failures: u32,
    successes: u32,
    /// Whether the region is confirmed down or up, or `None` if neither is confirmed yet.
    down: Option<bool>,
}

impl Region {
    fn count(&mut self, fails: bool, at: i64) {
        self.at = at;
        let run = if fails { &mut self.failures } else { &mut self.successes };
        *run += 1;
        if *run >= CONFIRMATIONS {
            self.down = Some(fails);
        }
        *(if fails { &mut self.successes } else { &mut self.failures }) = 0;
    }
}

impl Reporting {
    fn decide(&mut self, cast: &Cast, monitor: MonitorIndex, now: i64, pages: &mut Vec<RulePage>) {
        let window = WINDOW_MS.max(3 * cast.monitors[monitor].interval);
        let reports: Vec<(RegionIndex, Region)> = self
            .regions
            .range((monitor, 0)..=(monitor, usize::MAX))
            .filter(|(_, region)| now - region.at <= window)
            .map(|((_, index), region)| (*index, *region))
            .collect();
        let quorum = (reports.len() / 2 + 1).min(reports.len()).max(1);
        let trailing = |(_, region): &&(RegionIndex, Region)| region.failures >= CONFIRMATIONS;
        let failing: BTreeSet<RegionIndex> =
            reports.iter().filter(trailing).map(|(index, _)| *index).collect();

        let Some(counted) = self.open.get_mut(&monitor) else {
            if failing.len() >= quorum {
                self.open.insert(monitor, failing);
                pages.push(page(NoticeKind::Opened, monitor));
            }
            return;
        };
        if failing.len() >= quorum {
            counted.extend(failing);
        }

        let down = reports.iter().filter(|(_, region)| region.down == Some(true)).count();
        let is_up = |region: &Region| region.down == Some(false);
        let mut of_outage = reports.iter().filter(|(index, _)| counted.contains(index)).peekable();
        let over = match of_outage.peek() {
            Some(_) => of_outage.any(|(_, region)| is_up(region)),
            None => !reports.is_empty() && reports.iter().all(|(_, region)| is_up(region)),
        };
        if down < quorum && over {
            self.open.remove(&monitor);
            pages.push(page(NoticeKind::Resolved, monitor));
        }
    }
}

impl Rule for Reporting {
    fn name(&self) -> &'static str {
        "uptimepage"
    }

    fn observe(
        &mut self,
        seen: &StoredResult,
        fleet: &Fleet<'_>,
        now: i64,
        pages: &mut Vec<RulePage>,
    ) {
        let Some(fails) = failed(seen, now) else { return };
        let region = self.regions.entry((seen.monitor, seen.region)).or_default();
        region.count(fails, seen.started_at);
        self.decide(fleet.cast, seen.monitor, now, pages);
    }

    /// Re-evaluates all monitors, because a region that stops reporting can change the threshold.
    fn tick(&mut self, fleet: &Fleet<'_>, now: i64, pages: &mut Vec<RulePage>) {
        for monitor in 0..fleet.cast.monitors.len() {
            self.decide(fleet.cast, monitor, now, pages);
        }
    }
}
