//! Finds the monitors affected by an offline agent or region.

use crate::correlation::Verdict;
use crate::notification::NoticeAffectedMonitors;
use crate::notification::limits::MAX_NOTICE_MEMBERS;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;

/// The impact of an offline region on the monitors that it checks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AffectedMonitors {
    /// Names of the first few monitors that have no data, in alphabetical order.
    pub monitor_names: Vec<String>,
    /// Total number of monitors that have no data.
    pub count: usize,
    /// The channels configured on the monitors that have no data.
    pub channels: BTreeSet<String>,
    /// The channels configured on any of the region's monitors.
    pub all_channels: BTreeSet<String>,
}

impl AffectedMonitors {
    /// Selects the monitors that run in `region`. `monitors` must contain all enabled monitors,
    /// sorted by name.
    pub fn for_region<'a>(
        region: &str,
        monitors: impl Iterator<Item = (&'a MonitorSpec, Verdict)>,
    ) -> Self {
        let mut affected = Self::default();
        let matches_region = |name: &String| name == "*" || name == region;
        for (spec, verdict) in monitors.filter(|(spec, _)| spec.regions.iter().any(matches_region))
        {
            affected.all_channels.extend(spec.notify.iter().cloned());
            if verdict != Verdict::Unknown {
                continue;
            }
            affected.count += 1;
            affected.channels.extend(spec.notify.iter().cloned());
            if affected.monitor_names.len() < MAX_NOTICE_MEMBERS {
                affected.monitor_names.push(spec.name.clone());
            }
        }
        affected
    }
}

impl From<&AffectedMonitors> for NoticeAffectedMonitors {
    fn from(affected: &AffectedMonitors) -> Self {
        Self { monitors: affected.monitor_names.clone(), count: affected.count }
    }
}
