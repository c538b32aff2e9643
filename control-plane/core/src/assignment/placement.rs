//! Chooses the agent of a region for a monitor, and decides whether the monitor moves to it.

use super::{Agent, Health, Input, Monitor, Reason};
use crate::ids::{MonitorId, RegionId};
use crate::time::TimeDelta;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// Monitors with a longer interval are not spread. They cause little load, and would be without
/// data for long if their new agent refused them.
const SPREAD_INTERVAL_MS: TimeDelta = TimeDelta::from_mins(15);

/// An agent has answered that it may not or cannot check a monitor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    pub monitor_id: MonitorId,
    pub agent_id: String,
    /// The newest revision that it has refused since its last start.
    pub current_revision: Option<i64>,
}

/// What an agent's answers say about a monitor. The worst comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Willingness {
    Refuses,
    /// It has refused an older revision, or has restarted since.
    Doubtful,
    Willing,
}

/// The agents and their refusals.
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

    /// The best online agent that is capable. Among equals, rendezvous hashing decides: a score
    /// depends only on agent and monitor, so a change of one agent moves only its own share.
    pub(super) fn pick(&self, monitor: &Monitor, region_id: RegionId) -> Option<&'a Agent> {
        let online = self.online.get(&region_id)?.iter().copied();
        let capable = online.filter(|agent| monitor.lacking(&agent.capabilities).next().is_none());
        capable.max_by_key(|agent| {
            let willingness = self.willingness(monitor, agent);
            let can = willingness != Willingness::Refuses;
            (can, !agent.is_draining, willingness, score(monitor.id, &agent.id))
        })
    }

    /// The agent that gets the monitor instead of `holder`, and why. `None`: the holder keeps it.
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
        // An offline agent may continue to check, so it keeps what no other can take over.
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

/// A distrusted agent keeps its monitors, because only their results can restore its trust.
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
