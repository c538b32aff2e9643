//! The monitors that an offline agent or region should check.

use crate::correlation::Verdict;
use crate::notification::NoticeAffected;
use crate::notification::limits::NOTICE_MEMBERS;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;

/// The monitors that are checked from a region.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AffectedMonitors {
    /// Those without data, the first few by name.
    pub without_data: Vec<String>,
    /// How many monitors have no data.
    pub count: usize,
    /// Channels of the monitors without data.
    pub notify: BTreeSet<String>,
    /// Channels of all monitors of the region.
    pub all_notify: BTreeSet<String>,
}

impl AffectedMonitors {
    /// Selects the monitors that are checked from `region`. `monitors` are all enabled ones, sorted
    /// by name.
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
