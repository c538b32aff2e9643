//! openstatus's rule: a monitor adopts a status once at least half of its regions report it.
//!
//! Based on `apps/workflows/src/checker/index.ts` at 22df52e. Each check replaces its region's
//! status, which never expires. An incident opens when the monitor's status becomes `error`, and
//! resolves when it becomes `active`. A check is attempted up to four times before it counts as
//! failed (`apps/checker/handlers/checker.go`), which [`crate::world::Retries`] simulates.

use super::{failed, page};
use crate::control::note::StoredResult;
use crate::rule::{Fleet, Rule, RulePage};
use crate::world::cast::{MonitorIndex, RegionIndex};
use hyperverge_control_core::notification::NoticeKind;
use std::collections::{BTreeMap, BTreeSet};

/// Alerts when at least half of a monitor's regions fail.
#[derive(Debug, Default)]
pub struct Half {
    /// Whether each region's latest check failed.
    regions: BTreeMap<(MonitorIndex, RegionIndex), bool>,
    down: BTreeSet<MonitorIndex>,
}

impl Rule for Half {
    fn name(&self) -> &'static str {
        "openstatus"
    }

    fn observe(
        &mut self,
        seen: &StoredResult,
        fleet: &Fleet<'_>,
        now: i64,
        pages: &mut Vec<RulePage>,
    ) {
        let Some(fails) = failed(seen, now) else { return };
        let monitor = seen.monitor;
        self.regions.insert((monitor, seen.region), fails);

        let seats = &fleet.cast.monitors[monitor].seats;
        let same = |region: &&RegionIndex| self.regions.get(&(monitor, **region)) == Some(&fails);
        let affected = seats.iter().filter(same).count();
        if affected * 2 < seats.len() {
            return;
        }

        if fails && self.down.insert(monitor) {
            pages.push(page(NoticeKind::Opened, monitor));
        } else if !fails && self.down.remove(&monitor) {
            pages.push(page(NoticeKind::Resolved, monitor));
        }
    }

    fn tick(&mut self, _: &Fleet<'_>, _: i64, _: &mut Vec<RulePage>) {}
}
