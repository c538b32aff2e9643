//! Chooses which of a region's agents runs a monitor, and when to reassign the monitor.

use super::{Agent, Health, Monitor, PlannerInput, Reason};
use crate::ids::{MonitorId, RegionId};
use crate::time::TimeDelta;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// Monitors with a longer interval are not rebalanced. They cause little load, and would have a
/// long gap in their data if the new agent rejected them.
const MAX_REBALANCE_INTERVAL: TimeDelta = TimeDelta::from_mins(15);

/// An agent's report that it is unable or not permitted to check a monitor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssignmentRejection {
    pub monitor_id: MonitorId,
    pub agent_id: String,
    /// The latest revision that the agent has rejected since it last started.
    pub current_revision: Option<i64>,
}

/// Whether an agent is expected to accept a monitor, ordered from least to most likely.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Eligibility {
    Rejected,
    /// The agent rejected an older revision, or has restarted since the rejection.
    PreviouslyRejected,
    Eligible,
}

/// An index of online agents and the monitors they have rejected.
pub(super) struct Placement<'a> {
    online_by_region: BTreeMap<RegionId, Vec<&'a Agent>>,
    rejections: BTreeMap<(MonitorId, &'a str), Option<i64>>,
}

impl<'a> Placement<'a> {
    pub(super) fn new(input: &'a PlannerInput) -> Self {
        let mut online_by_region: BTreeMap<RegionId, Vec<&Agent>> = BTreeMap::new();
        for agent in input.agents.iter().filter(|agent| agent.health == Health::Healthy) {
            online_by_region.entry(agent.region_id).or_default().push(agent);
        }
        let rejections = input.rejections.iter();
        let rejections = rejections.map(|rejection| {
            ((rejection.monitor_id, &*rejection.agent_id), rejection.current_revision)
        });
        Self { online_by_region, rejections: rejections.collect() }
    }

    /// Returns the best online agent that can run `monitor`.
    ///
    /// Ties are broken by rendezvous hashing. Each score depends only on the agent and the monitor,
    /// so adding or removing an agent only moves that agent's monitors.
    pub(super) fn pick_agent(&self, monitor: &Monitor, region_id: RegionId) -> Option<&'a Agent> {
        let online_agents = self.online_by_region.get(&region_id)?.iter().copied();
        let capable_agents = online_agents
            .filter(|agent| monitor.missing_capabilities(&agent.capabilities).next().is_none());
        capable_agents.max_by_key(|agent| {
            let eligibility = self.eligibility(monitor, agent);
            let may_accept = eligibility != Eligibility::Rejected;
            (may_accept, !agent.is_draining, eligibility, rendezvous_score(monitor.id, &agent.id))
        })
    }

    /// Returns the replacement for `assignee` and the reason for the move, or `None` if the monitor
    /// should stay where it is.
    pub(super) fn find_reassignment(
        &self,
        monitor: &Monitor,
        region_id: RegionId,
        assignee: Option<&'a Agent>,
    ) -> Option<(Option<&'a Agent>, Reason)> {
        let best_agent = || self.pick_agent(monitor, region_id);
        let Some(assignee) = assignee.filter(|agent| agent.health != Health::Barred) else {
            return Some((best_agent(), Reason::AgentBarred));
        };

        if assignee.health == Health::Healthy {
            if monitor.missing_capabilities(&assignee.capabilities).next().is_some() {
                return Some((best_agent(), Reason::AgentIncapable));
            }
            if self.online_by_region.get(&region_id).is_none_or(|online| online.len() < 2) {
                return None;
            }
        }

        // An offline agent may still be running checks, so it keeps any monitors that no other
        // agent can take over.
        let candidate = best_agent().filter(|candidate| candidate.id != assignee.id)?;
        let reason = match self.eligibility(monitor, candidate) {
            Eligibility::Rejected => return None,
            _ if assignee.health == Health::Offline => Reason::AgentSilent,
            _ if self.eligibility(monitor, assignee) == Eligibility::Rejected => {
                Reason::AgentRefuses
            }
            _ if assignee.is_draining && !candidate.is_draining => Reason::AgentDraining,
            Eligibility::Eligible if can_rebalance(monitor, assignee, candidate) => Reason::Spread,
            _ => return None,
        };
        Some((Some(candidate), reason))
    }

    fn eligibility(&self, monitor: &Monitor, agent: &Agent) -> Eligibility {
        match self.rejections.get(&(monitor.id, agent.id.as_str())) {
            None => Eligibility::Eligible,
            Some(Some(revision)) if monitor.continues(*revision) => Eligibility::Rejected,
            Some(_) => Eligibility::PreviouslyRejected,
        }
    }
}

/// Returns `true` if `monitor` may move to `candidate` to balance load.
///
/// An agent that is considered unreliable keeps its monitors, because only their results can show
/// that it works again.
fn can_rebalance(monitor: &Monitor, assignee: &Agent, candidate: &Agent) -> bool {
    let is_trusted = !assignee.distrusted && !candidate.distrusted;
    monitor.interval <= MAX_REBALANCE_INTERVAL
        && candidate.is_stable
        && !candidate.is_draining
        && is_trusted
}

fn rendezvous_score(monitor_id: MonitorId, agent_id: &str) -> [u8; 32] {
    Sha256::new().chain_update(monitor_id.as_bytes()).chain_update(agent_id).finalize().into()
}
