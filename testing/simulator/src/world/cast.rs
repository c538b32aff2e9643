//! The regions, agents and monitors in a simulation, with their IDs. Only monitors change during a
//! run.

use crate::control::EPOCH_MS;
use crate::random::{Random, Stream};
use crate::scenario::{Monitor, Scenario, SuppressionEntry, ms};
use hyperverge_control_core::assignment::voting_region_names;
use hyperverge_control_core::correlation::Thresholds;
use hyperverge_control_core::ids::{MonitorId, RegionId, SuppressionId};
use hyperverge_control_core::notification::route::Route;
use hyperverge_control_core::notification::suppression::{Suppression, SuppressionKind};
use hyperverge_control_core::paging::network_prefix;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeMap;
use std::sync::Arc;

/// An index into [`Topology::monitors`].
pub type MonitorIndex = usize;
/// An index into [`Topology::regions`].
pub type RegionIndex = usize;
/// An index into [`Topology::agents`].
pub type AgentIndex = usize;

/// The regions, agents, monitors and notification settings of a simulation.
#[derive(Debug)]
pub struct Cast {
    pub seed: u64,
    pub regions: Vec<CastRegion>,
    pub agents: Vec<CastAgent>,
    pub monitors: Vec<CastMonitor>,
    pub monitor_by_id: BTreeMap<MonitorId, MonitorIndex>,
    pub region_by_id: BTreeMap<RegionId, RegionIndex>,
    pub channels: Vec<String>,
    pub routes: Vec<Route>,
    pub suppressions: Vec<Suppression>,
    pub replicas: usize,
    /// How long an opening notification waits for related incidents.
    pub group_wait: i64,
    /// Maximum duration of a database transaction.
    pub transaction: i64,
}

/// A simulated region.
#[derive(Debug)]
pub struct CastRegion {
    pub id: RegionId,
    pub name: String,
    pub provider: Option<String>,
    /// One-way latency to the control plane, in milliseconds.
    pub delay: i64,
    pub loss: f64,
}

/// The name and region of a simulated agent.
#[derive(Debug)]
pub struct CastAgent {
    pub name: String,
    pub region: RegionIndex,
}

/// A monitor's current configuration and the values derived from it.
#[derive(Debug)]
pub struct CastMonitor {
    pub id: MonitorId,
    pub monitor: Monitor,
    /// A shared copy of `monitor.spec`.
    pub spec: Arc<MonitorSpec>,
    /// Revision number, starting at 1 and incremented on each change.
    pub revision: i64,
    /// Time of the last change, in milliseconds since the start of the run.
    pub changed_at: Option<i64>,
    pub thresholds: Thresholds,
    /// The regions that check and vote on this monitor, sorted by name.
    pub seats: Vec<RegionIndex>,
    /// Number of failing regions needed to mark the monitor as down.
    pub needed: usize,
    /// Check interval, in milliseconds.
    pub interval: i64,
    /// Check timeout, in milliseconds.
    pub timeout: i64,
    /// Maximum response time of the healthy target, in milliseconds.
    pub slowest_answer: i64,
}

impl CastMonitor {
    /// Returns the network that contains the target's IP address.
    pub fn network(&self) -> Option<String> {
        network_prefix(&self.monitor.address)
    }

    /// Returns the monitor's name.
    pub fn name(&self) -> &str {
        &self.monitor.spec.name
    }
}

impl Cast {
    /// Builds the topology for `scenario`, generating IDs from `seed`.
    pub fn of(scenario: &Scenario, seed: u64) -> Self {
        let mut random = Random::new(seed, Stream::World);
        let mut regions = Vec::new();
        let mut agents = Vec::new();
        for region in &scenario.regions {
            for number in 1..=region.agents {
                let name = format!("{}-{number}", region.name);
                agents.push(CastAgent { name, region: regions.len() });
            }
            regions.push(CastRegion {
                id: random.id(),
                name: region.name.clone(),
                provider: region.provider.clone(),
                delay: ms(region.delay),
                loss: region.loss,
            });
        }

        let monitors: Vec<CastMonitor> =
            scenario.monitors.iter().map(|it| cast(it, &regions, random.id())).collect();
        let silences = scenario.silences.iter().map(|it| (SuppressionKind::Silence, it));
        let windows =
            scenario.maintenance_windows.iter().map(|it| (SuppressionKind::Maintenance, it));

        Self {
            seed,
            monitor_by_id: (0..).zip(&monitors).map(|(index, it)| (it.id, index)).collect(),
            region_by_id: (0..).zip(&regions).map(|(index, it)| (it.id, index)).collect(),
            regions,
            agents,
            monitors,
            channels: scenario.channels.clone(),
            routes: scenario.routes.clone(),
            suppressions: silences
                .chain(windows)
                .map(|(kind, it)| suppression(kind, it, random.id()))
                .collect(),
            replicas: scenario.control.replicas as usize,
            group_wait: ms(scenario.control.group_wait),
            transaction: ms(scenario.control.transaction),
        }
    }

    /// Updates a monitor, or deletes it if `spec` is `None`. A deleted monitor is represented as
    /// paused.
    pub fn change(&mut self, monitor: MonitorIndex, spec: Option<&MonitorSpec>, now: i64) {
        let (revision, changed_at) = (self.monitors[monitor].revision + 1, Some(now));
        self.monitors[monitor] =
            CastMonitor { revision, changed_at, ..self.changed(monitor, spec) };
    }

    /// Returns a copy of the monitor with the given specification, or a paused copy if `spec` is
    /// `None`.
    pub fn changed(&self, monitor: MonitorIndex, spec: Option<&MonitorSpec>) -> CastMonitor {
        let before = &self.monitors[monitor];
        let mut after = before.monitor.clone();
        match spec {
            Some(spec) => after.spec.clone_from(spec),
            None => after.spec.enabled = false,
        }
        cast(&after, &self.regions, before.id)
    }

    /// Returns the agents in `region`.
    pub fn agents_of(&self, region: RegionIndex) -> impl Iterator<Item = AgentIndex> + '_ {
        (0..self.agents.len()).filter(move |agent| self.agents[*agent].region == region)
    }
}

/// Converts a scenario entry to a `Suppression`.
pub(crate) fn suppression(
    kind: SuppressionKind,
    entry: &SuppressionEntry,
    id: SuppressionId,
) -> Suppression {
    let starts_at = EPOCH_MS + ms(entry.at);
    let ends_at = starts_at + ms(entry.lasts);
    let (text, matchers) = (entry.name.clone(), entry.matchers.clone());
    Suppression {
        id,
        kind,
        text,
        matchers,
        incident_id: None,
        starts_at: Timestamp::from_millis(starts_at),
        ends_at: Timestamp::from_millis(ends_at),
    }
}

fn cast(monitor: &Monitor, regions: &[CastRegion], id: MonitorId) -> CastMonitor {
    let spec = &monitor.spec;
    let named = spec.regions.iter().map(String::as_str);
    let names = voting_region_names(named, regions.iter().map(|region| region.name.as_str()));
    let index = |name: &String| regions.iter().position(|region| region.name == *name);
    let seats: Vec<RegionIndex> = names.iter().filter_map(index).collect();
    let needed = spec.policy.quorum.votes(u32::try_from(seats.len()).unwrap_or(u32::MAX));
    let timeout = ms(spec.timeout());

    CastMonitor {
        id,
        thresholds: Thresholds::from_spec(spec),
        seats,
        needed: needed as usize,
        interval: ms(spec.interval),
        timeout,
        slowest_answer: (timeout / 4).min(150),
        monitor: monitor.clone(),
        spec: Arc::new(spec.clone()),
        revision: 1,
        changed_at: None,
    }
}
