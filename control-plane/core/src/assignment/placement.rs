//! Chooses which of a region's agents runs a monitor, and when to reassign the monitor.

use super::{Agent, Health, Input, Monitor, Reason};
use crate::ids::{MonitorId, RegionId};
use crate::time::TimeDelta;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// Monitors with a longer interval are not rebalanced. They cause little load, and would have a
/// long gap in their data if the new agent rejected them.
const SPREAD_INTERVAL_MS: TimeDelta = TimeDelta::from_mins(15);

/// An agent's report that it is unable or not permitted to check a monitor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    pub monitor_id: MonitorId,
    pub agent_id: String,
    /// The latest revision that the agent has rejected since it last started.
    pub current_revision: Option<i64>,
}

/// Whether an agent is expected to accept a monitor, ordered from least to most likely.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Willingness {
    Refuses,
    /// The agent rejected an older revision, or has restarted since the rejection.
    Doubtful,
    Willing,
}

/// An index of online agents and the monitors they have rejected.
pub(super) struct Placement<'a> {
    online: BTreeMap<RegionId, Vec<&'a Agent>>,
    refusals: BTreeMap<(MonitorId, &'a str), Option<i64>>,
}

impl<'a> Placement<'a> {
    pub(super) fn of(input: &'a Input) -> Self {
        let mut online: BTreeMap<RegionId, Vec<&Agent>> = BTreeMap::new();
        for agent in input.agents.iter().filter(|agent| agent.health == Health::Healthy) {
            online.entry(agent.region_id).or_default().push(agent);
        }
        let refusals = input.refusals.iter();
        let refusals = refusals.map(|it| ((it.monitor_id, &*it.agent_id), it.current_revision));
        Self { online, refusals: refusals.collect() }
    }

    /// Returns the best online agent that can run `monitor`.
    ///
    /// Ties are broken by rendezvous hashing. Each score depends only on the agent and the monitor,
    /// so adding or removing an agent only moves that agent's monitors.
    pub(super) fn pick(&self, monitor: &Monitor, region_id: RegionId) -> Option<&'a Agent> {
        let online = self.online.get(&region_id)?.iter().copied();
        let capable = online.filter(|agent| monitor.lacking(&agent.capabilities).next().is_none());
        capable.max_by_key(|agent| {
            let willingness = self.willingness(monitor, agent);
            let can = willingness != Willingness::Refuses;
            (can, !agent.is_draining, willingness, score(monitor.id, &agent.id))
        })
    }

    /// Returns the replacement for `assignee` and the reason for the move, or `None` if the monitor
    /// should stay where it is.
    pub(super) fn change(
        &self,
        monitor: &Monitor,
        region_id: RegionId,
        holder: Option<&'a Agent>,
    ) -> Option<(Option<&'a Agent>, Reason)> {
        let best = || self.pick(monitor, region_id);
        let Some(holder) = holder.filter(|agent| agent.health != Health::Barred) else {
            return Some((best(), Reason::AgentBarred));
        };

        if holder.health == Health::Healthy {
            if monitor.lacking(&holder.capabilities).next().is_some() {
                return Some((best(), Reason::AgentIncapable));
            }
            if self.online.get(&region_id).is_none_or(|online| online.len() < 2) {
                return None;
            }
        }

        // An offline agent may still be running checks, so it keeps any monitors that no other
        // agent can take over.
        let other = best().filter(|other| other.id != holder.id)?;
        let reason = match self.willingness(monitor, other) {
            Willingness::Refuses => return None,
            _ if holder.health == Health::Silent => Reason::AgentSilent,
            _ if self.willingness(monitor, holder) == Willingness::Refuses => Reason::AgentRefuses,
            _ if holder.is_draining && !other.is_draining => Reason::AgentDraining,
            Willingness::Willing if may_spread(monitor, holder, other) => Reason::Spread,
            _ => return None,
        };
        Some((Some(other), reason))
    }

    fn willingness(&self, monitor: &Monitor, agent: &Agent) -> Willingness {
        match self.refusals.get(&(monitor.id, agent.id.as_str())) {
            None => Willingness::Willing,
            Some(revision) if *revision == Some(monitor.revision) => Willingness::Refuses,
            Some(_) => Willingness::Doubtful,
        }
    }
}

/// Returns `true` if `monitor` may move to `candidate` to balance load.
///
/// A distrusted agent keeps its monitors, because it needs their results to regain trust.
fn may_spread(monitor: &Monitor, holder: &Agent, other: &Agent) -> bool {
    let is_trusted = !holder.distrusted && !other.distrusted;
    monitor.interval_ms <= SPREAD_INTERVAL_MS
        && other.is_settled
        && !other.is_draining
        && is_trusted
}

fn score(monitor_id: MonitorId, agent_id: &str) -> [u8; 32] {
    Sha256::new().chain_update(monitor_id.as_bytes()).chain_update(agent_id).finalize().into()
}
