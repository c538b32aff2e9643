//! Detects that a region has lost its uplink, when no other region checks its targets.
//!
//! Nothing can contradict such a region, so the evidence must be stronger than for other faults:
//! *every* target has stopped responding, and several unrelated ones stopped together. A single
//! response, even an error, proves that the network works.

use super::compare::{DistinctBy, count_unrelated};
use super::{MAX_SUDDEN_FAILURE_AGE, MIN_UNRELATED_TARGETS, ObservedTarget, TrustInput};
use crate::correlation::is_inconclusive;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The failures of an agent without a network. A local DNS resolver then returns SERVFAIL.
pub(crate) const REASONS_WITHOUT_RESPONSE: [&str; 8] = [
    "dns_error",
    "dns_servfail",
    "dns_timeout",
    "timeout_resolve",
    "connect_unreachable",
    "timeout_connect",
    "icmp_no_reply",
    "icmp_unreachable",
];

/// Details of a target that only one region checks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SingleRegionCheck {
    pub interval: TimeDelta,
    /// The reason code of the latest check, if it has one.
    pub reason: Option<String>,
    /// The assigned agent, which identifies the region even if it has no recent check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agent: Option<String>,
}

/// What a region's latest checks show about its network.
#[derive(Debug)]
pub(super) struct Uplink {
    /// When a target last responded.
    pub(super) responded_at: Timestamp,
    /// The first check without a response, if the uplink is lost.
    pub(super) lost_at: Option<Timestamp>,
}

impl TrustInput {
    /// Returns `None` if the region shares a target with another region, which is better evidence.
    pub(super) fn uplink(&self, region_id: &str) -> Option<Uplink> {
        let agents = self.agents.iter().filter(|agent| agent.region_id == region_id);
        let agents: BTreeSet<&String> = agents.map(|agent| &agent.id).collect();

        let mut responded_at = Timestamp::MIN;
        // The latest check that preceded a silent target's first failure.
        let mut passed_at = Timestamp::MIN;
        // The shortest interval of the targets that may still be responding.
        let mut responding_interval = TimeDelta::MAX;
        let mut silent_targets: Vec<(&ObservedTarget, TimeDelta, Timestamp)> = Vec::new();
        for target in &self.targets {
            let latest = target.observations.iter().max_by_key(|latest| latest.observed_at);
            let mut observers = target.observations.iter();
            let is_local = observers.any(|observation| agents.contains(&observation.agent));
            let Some(SingleRegionCheck { interval, reason, agent }) = &target.single_region else {
                if is_local {
                    return None;
                }
                continue;
            };
            let reason = reason.as_deref().unwrap_or_default();
            let is_elsewhere = match latest {
                Some(_) => !is_local,
                None => agent.as_ref().is_some_and(|agent| !agents.contains(agent)),
            };
            if is_elsewhere || is_inconclusive(reason) {
                continue;
            }

            match latest.and_then(|latest| latest.failing_since) {
                Some(since) if REASONS_WITHOUT_RESPONSE.contains(&reason) => {
                    passed_at = passed_at.max(since - *interval);
                    silent_targets.push((target, *interval, since));
                }
                _ => {
                    responded_at =
                        latest.map_or(responded_at, |latest| responded_at.max(latest.observed_at));
                    responding_interval = responding_interval.min(*interval);
                }
            }
        }

        // Count the targets that stopped after the last response. The others must be checked first,
        // unless their intervals are too long to wait for.
        silent_targets.retain(|(_, interval, since)| {
            *since >= responded_at.max(passed_at)
                && MAX_SUDDEN_FAILURE_AGE.max(*interval) < responding_interval
        });
        let targets = silent_targets.iter().map(|(target, ..)| *target);
        let is_lost =
            count_unrelated(targets, DistinctBy::RegisteredDomain) >= MIN_UNRELATED_TARGETS;
        let first_failure = silent_targets.iter().map(|(.., since)| *since).min();
        Some(Uplink { responded_at, lost_at: first_failure.filter(|_| is_lost) })
    }
}
