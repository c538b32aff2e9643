//! Finds the monitors affected by an offline agent or region.

use crate::correlation::Verdict;
use crate::notification::NoticeAffected;
use crate::notification::limits::NOTICE_MEMBERS;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;

/// The impact of an offline region on the monitors that it checks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AffectedMonitors {
    /// Names of the first few monitors that have no data, in alphabetical order.
    pub without_data: Vec<String>,
    /// Total number of monitors that have no data.
    pub count: usize,
    /// The channels configured on the monitors that have no data.
    pub notify: BTreeSet<String>,
    /// The channels configured on any of the region's monitors.
    pub all_notify: BTreeSet<String>,
}

impl AffectedMonitors {
    /// Selects the monitors that run in `region`. `monitors` must contain all enabled monitors,
    /// sorted by name.
    pub fn of<'a>(
        region: &str,
        monitors: impl Iterator<Item = (&'a MonitorSpec, Verdict)>,
    ) -> Self {
        let mut affected = Self::default();
        let here = |name: &String| name == "*" || name == region;
        for (spec, verdict) in monitors.filter(|(spec, _)| spec.regions.iter().any(here)) {
            affected.all_notify.extend(spec.notify.iter().cloned());
            if verdict != Verdict::Unknown {
                continue;
            }
            affected.count += 1;
            affected.notify.extend(spec.notify.iter().cloned());
            if affected.without_data.len() < NOTICE_MEMBERS {
                affected.without_data.push(spec.name.clone());
            }
        }
        affected
    }
}

impl From<&AffectedMonitors> for NoticeAffected {
    fn from(affected: &AffectedMonitors) -> Self {
        Self { monitors: affected.without_data.clone(), count: affected.count }
    }
}
