//! The readiness item about the regions that check each monitor.

use super::{Assessment, format_names};
use crate::correlation::{MonitorRegion, RegionState, Thresholds, view};
use crate::time::Timestamp;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::collections::BTreeSet;

/// The number of regions needed to confirm an outage while one region is offline.
const MIN_REGIONS: usize = 3;

/// Collects the monitors that too few regions check.
#[derive(Debug, Default)]
pub struct RegionCoverage {
    /// The names of the regions that have an agent online.
    online: BTreeSet<String>,
    online_private: BTreeSet<String>,
    /// A description of each monitor that lacks regions.
    gaps: BTreeSet<String>,
}

impl RegionCoverage {
    /// Adds a region that has an agent online. Add all regions before any monitor.
    pub fn add_online_region(&mut self, name: String, is_private: bool) {
        if is_private {
            self.online_private.insert(name.clone());
        }
        self.online.insert(name);
    }

    /// Checks that enough of the monitor's regions have a current result.
    pub fn add_monitor(&mut self, spec: &MonitorSpec, regions: &[MonitorRegion], now: Timestamp) {
        if !spec.enabled || spec.kind == Kind::Heartbeat {
            return;
        }
        let stale_after = Thresholds::from_spec(spec).stale_after;
        let voters = || regions.iter().filter(|entry| entry.vote_exclusion.is_none());
        let checking = voters()
            .filter(|entry| self.online.contains(&entry.region))
            .filter(|entry| view(entry, stale_after, now).state != RegionState::Unknown)
            .count();

        // An internal target may only be reachable from one site.
        let is_internal = regions.iter().all(|entry| self.online_private.contains(&entry.region));
        let minimum = if is_internal { regions.len().min(MIN_REGIONS) } else { MIN_REGIONS };
        let quorum = spec.policy.quorum.votes(u32::try_from(voters().count()).unwrap_or(u32::MAX));
        let needed = minimum.max(quorum as usize);
        if checking < needed {
            self.gaps.insert(format!("{} (has {checking}, needs {needed})", spec.name));
        }
    }

    pub fn assess(&self) -> Assessment {
        let summary = match self.online.len() {
            0 => "No region has an agent online.",
            1 => "Only 1 region has an agent online, so its network problems look like outages.",
            2 => {
                "Only 2 regions have an agent online, so alerts are delayed if either goes offline."
            }
            count if self.gaps.is_empty() => {
                return Assessment::ready(format!("{count} regions have an agent online."));
            }
            _ => {
                return Assessment::not_ready(
                    format!("Too few regions report results for: {}.", format_names(&self.gaps)),
                    "Add regions to each monitor, or open it to see why a region has no data. For internal targets, make the regions private.",
                );
            }
        };
        let fix = "Run agents in at least three regions, ideally at different providers.";
        Assessment::not_ready(summary, fix)
    }
}
