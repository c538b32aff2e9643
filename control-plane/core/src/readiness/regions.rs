//! The readiness item about the regions that check each monitor.

use super::{Assessment, MAX_LISTED, format_names};
use crate::client_address::Network;
use crate::correlation::{MonitorRegion, RegionState, Thresholds, view};
use crate::time::Timestamp;
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The number of regions needed to confirm an outage while one region is offline.
const MIN_REGIONS: usize = 3;

/// Where a region's agents run. Regions at one site fail together, so they count as one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Site {
    ControlPlaneHost,
    Address(Network),
    /// Nothing shows that the region with this name shares its site.
    Separate(String),
}

/// Collects the monitors that too few regions check.
#[derive(Debug, Default)]
pub struct RegionCoverage {
    /// The regions that have an agent online, by name.
    online: BTreeMap<String, Site>,
    online_private: BTreeSet<String>,
    /// A description of each monitor that lacks regions.
    gaps: BTreeSet<String>,
}

impl RegionCoverage {
    /// Adds an online agent that connects from `address`. Add all agents before any monitor.
    pub fn add_online_agent(&mut self, region: &str, is_private: bool, address: Option<IpAddr>) {
        if is_private {
            self.online_private.insert(region.to_owned());
        }
        let separate = Site::Separate(region.to_owned());
        let site = match address.filter(|_| !is_private) {
            Some(ip) if ip.is_loopback() => Site::ControlPlaneHost,
            // A load balancer can give every agent the same private address.
            Some(ip) if EgressPolicy::default().check_address(ip).is_ok() => {
                Site::Address(ip.into())
            }
            _ => separate.clone(),
        };
        let is_only_site = self.online.get(region).is_none_or(|known| *known == site);
        self.online.insert(region.to_owned(), if is_only_site { site } else { separate });
    }

    /// Checks that enough of the monitor's regions have a current result.
    pub fn add_monitor(&mut self, spec: &MonitorSpec, regions: &[MonitorRegion], now: Timestamp) {
        if !spec.enabled || spec.kind == Kind::Heartbeat {
            return;
        }
        let stale_after = Thresholds::from_spec(spec).stale_after;
        let voters = || regions.iter().filter(|entry| entry.vote_exclusion.is_none());
        let sites: Vec<&Site> = voters()
            .filter(|entry| view(entry, stale_after, now).state != RegionState::Unknown)
            .filter_map(|entry| self.online.get(&entry.region))
            .collect();

        // An internal target may only be reachable from one site.
        let is_internal = regions.iter().all(|entry| self.online_private.contains(&entry.region));
        let minimum = if is_internal { regions.len().min(MIN_REGIONS) } else { MIN_REGIONS };
        let quorum = spec.policy.quorum.votes(u32::try_from(voters().count()).unwrap_or(u32::MAX));
        // Regions at one site still have a vote each.
        let (checking, needed) = if sites.len() < quorum as usize {
            (sites.len(), minimum.max(quorum as usize))
        } else {
            (BTreeSet::from_iter(sites).len(), minimum)
        };
        if checking < needed {
            self.gaps.insert(format!("{} (has {checking}, needs {needed})", spec.name));
        }
    }

    pub fn assess(&self) -> Assessment {
        let mut regions_by_site: BTreeMap<&Site, BTreeSet<String>> = BTreeMap::new();
        for (region, site) in &self.online {
            regions_by_site.entry(site).or_default().insert(region.clone());
        }

        let mut explanation = String::new();
        let shared = regions_by_site.iter().filter(|(_, regions)| regions.len() > 1);
        for (site, regions) in shared.take(MAX_LISTED) {
            let origin = match site {
                Site::Address(network) => network.to_string(),
                _ => "the control plane's host".to_owned(),
            };
            let names = format_names(regions);
            explanation += &format!(
                "These regions count as one, because they connect from {origin}: {names}. "
            );
        }

        let mut assessment = self.assess_sites(regions_by_site.len());
        assessment.summary.insert_str(0, &explanation);
        assessment
    }

    fn assess_sites(&self, site_count: usize) -> Assessment {
        let summary = match site_count {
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Assesses agents given as `REGION=ADDRESS`. The region `office` is private.
    fn assess(agents: &str) -> Assessment {
        let mut coverage = RegionCoverage::default();
        for (region, address) in agents.split(' ').filter_map(|agent| agent.split_once('=')) {
            coverage.add_online_agent(region, region == "office", address.parse().ok());
        }
        coverage.assess()
    }

    #[test]
    fn regions_behind_one_address_count_as_one() {
        for (agents, origin) in [
            ("eu=9.9.9.9 us=9.9.9.9 us=9.9.9.9 ap=9.9.9.8", "9.9.9.9"),
            ("eu=2a00:1::1 us=2a00:1::2 ap=2a00:1:0:1::1", "2a00:1::/64"),
            ("eu=127.0.0.2 us=::1 ap=", "the control plane's host"),
        ] {
            let Assessment { summary, fix } = assess(agents);
            let expected = format!("connect from {origin}: eu, us. Only 2 regions");
            assert!(fix.is_some() && summary.contains(&expected), "{summary}");
        }
    }

    #[test]
    fn regions_are_separate_without_evidence_of_a_shared_site() {
        for agents in [
            "eu= us= ap=",
            "eu=10.0.0.1 us=10.0.0.1 ap=10.0.0.1",
            "eu=9.9.9.9 office=9.9.9.9 ap=9.9.9.8",
            "eu=9.9.9.9 us=9.9.9.9 us=9.9.9.7 us=9.9.9.9 ap=9.9.9.8",
        ] {
            assert_eq!(
                assess(agents),
                Assessment::ready("3 regions have an agent online."),
                "{agents}"
            );
        }
    }
}
