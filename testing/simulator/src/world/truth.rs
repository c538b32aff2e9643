//! The ground truth: how targets really behave, and the result of checking them.
//!
//! This module is independent of HyperVerge's alerting logic. A target fails if its response
//! doesn't meet the monitor's expectations.

use super::topology::{AgentIndex, MonitorConfig, MonitorIndex, RegionIndex, Topology};
use crate::random::Random;
use crate::scenario::{Component, Fault, FaultKind, Scenario, to_millis};
use hyperverge_protocol::monitor::Kind;
use hyperverge_protocol::outcome::Outcome;
use std::collections::BTreeSet;
use std::ops::Range;

/// The HTTP status that a target returns during a `status` fault.
const ERROR_STATUS: u16 = 500;

/// Maximum number of a flapping fault's phases that are listed individually.
const MAX_PHASES: usize = 10_000;

/// How badly a target fails, in increasing order of severity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailureLevel {
    Degraded,
    Down,
}

impl FailureLevel {
    /// Returns the name used in reports.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Degraded => "degraded",
            Self::Down => "down",
        }
    }
}

/// The monitors, regions and agents that a fault really affects. A fault that takes some monitors
/// down and degrades others has one effect for each level.
#[derive(Debug, Clone)]
pub struct FaultEffect {
    /// Index of the fault in the scenario.
    pub fault_index: usize,
    pub kind: FaultKind,
    /// Start time, in milliseconds since the start of the run.
    pub start_ms: i64,
    pub end_ms: i64,
    /// Fraction of requests affected.
    pub failure_rate: f64,
    /// The affected monitors, sorted by index. Empty except for target faults.
    pub monitors: Vec<MonitorIndex>,
    pub regions: Vec<RegionIndex>,
    /// The affected agents. Empty except for agent and link faults.
    pub agents: Vec<AgentIndex>,
    pub failure: FailureLevel,
    definition: Fault,
}

/// The effects of a scenario's faults, indexed by monitor and by agent.
#[derive(Debug)]
pub struct GroundTruth {
    pub effects: Vec<FaultEffect>,
    /// Indices of the effects that apply to each monitor.
    by_monitor: Vec<Vec<usize>>,
    /// Indices of the effects that apply to each agent.
    by_agent: Vec<Vec<usize>>,
}

/// The result of a simulated check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckResponse {
    pub outcome: Outcome,
    /// The string form of a `protocol::outcome::Reason`, or empty on success.
    pub reason: &'static str,
    pub duration_ms: i64,
    pub status: u32,
    /// Whether the check reached the target.
    pub reached_target: bool,
}

impl GroundTruth {
    /// Resolves the scenario's faults to the monitors, regions and agents that they affect.
    pub fn new(scenario: &Scenario, topology: &Topology) -> Self {
        let faults = (0..).zip(&scenario.faults);
        let effects: Vec<FaultEffect> =
            faults.flat_map(|(index, fault)| resolve_fault(topology, index, fault)).collect();
        let mut by_monitor = vec![Vec::new(); topology.monitors.len()];
        let mut by_agent = vec![Vec::new(); topology.agents.len()];
        for (index, effect) in effects.iter().enumerate() {
            effect.monitors.iter().for_each(|monitor| by_monitor[*monitor].push(index));
            effect.agents.iter().for_each(|agent| by_agent[*agent].push(index));
        }
        Self { effects, by_monitor, by_agent }
    }

    /// Returns the worst failure of `monitor` in `region` at time `at`.
    pub fn failure_at(
        &self,
        monitor: MonitorIndex,
        region: RegionIndex,
        at: i64,
    ) -> Option<FailureLevel> {
        self.faults_in_region(monitor, region)
            .filter(|effect| effect.is_active(at))
            .map(|effect| effect.failure)
            .max()
    }

    /// Returns `true` if `monitor` fails in `region` at any time between `from` and `until`.
    pub fn fails_within(
        &self,
        monitor: MonitorIndex,
        region: RegionIndex,
        from: i64,
        until: i64,
    ) -> bool {
        self.faults_in_region(monitor, region)
            .any(|effect| effect.start_ms < until && effect.end_ms > from)
    }

    /// Returns `true` if `monitor` fails intermittently in `region` at any time between `from` and
    /// `until`.
    pub fn fails_intermittently(
        &self,
        monitor: MonitorIndex,
        region: RegionIndex,
        from: i64,
        until: i64,
    ) -> bool {
        let mut effects = self.faults_in_region(monitor, region);
        effects.any(|effect| {
            effect.is_intermittent() && effect.start_ms < until && effect.end_ms > from
        })
    }

    /// Returns the periods in which any request to `monitor` may fail or be slow, in order.
    pub fn failure_periods(&self, monitor: MonitorIndex) -> Vec<Range<i64>> {
        let effects = self.by_monitor[monitor].iter().map(|index| &self.effects[*index]);
        merge_periods(effects.flat_map(|effect| {
            let whole_fault = effect.start_ms..effect.end_ms;
            effect.active_periods().unwrap_or_else(|| vec![whole_fault])
        }))
    }

    /// Returns the periods in which every request to `monitor` fails in all of `regions`, in order.
    pub fn outage_periods(
        &self,
        monitor: MonitorIndex,
        regions: &[RegionIndex],
    ) -> Vec<Range<i64>> {
        let effects = self.by_monitor[monitor].iter().map(|index| &self.effects[*index]);
        let outages = effects.filter(|effect| {
            effect.failure == FailureLevel::Down
                && effect.failure_rate >= 1.0
                && regions.iter().all(|region| effect.regions.contains(region))
        });
        merge_periods(outages.filter_map(FaultEffect::active_periods).flatten())
    }

    /// Returns the faults that affect `monitor` in any region at time `at`.
    pub fn active_monitor_faults(
        &self,
        monitor: MonitorIndex,
        at: i64,
    ) -> impl Iterator<Item = &FaultEffect> {
        let effects = self.by_monitor[monitor].iter().map(|index| &self.effects[*index]);
        effects.filter(move |effect| effect.is_active(at))
    }

    fn faults_in_region(
        &self,
        monitor: MonitorIndex,
        region: RegionIndex,
    ) -> impl Iterator<Item = &FaultEffect> {
        self.by_monitor[monitor]
            .iter()
            .map(|index| &self.effects[*index])
            .filter(move |effect| effect.regions.contains(&region))
    }

    /// Returns the faults that affect `agent` at time `at`.
    pub fn active_agent_faults(
        &self,
        agent: AgentIndex,
        at: i64,
    ) -> impl Iterator<Item = &FaultEffect> {
        self.by_agent[agent]
            .iter()
            .map(|index| &self.effects[*index])
            .filter(move |effect| (effect.start_ms..effect.end_ms).contains(&at))
    }

    /// Returns `true` if `agent` had a fault matching `predicate` between `from` and `until`.
    pub fn agent_had_fault(
        &self,
        agent: AgentIndex,
        from: i64,
        until: i64,
        predicate: impl Fn(FaultKind) -> bool,
    ) -> bool {
        self.by_agent[agent].iter().map(|index| &self.effects[*index]).any(|effect| {
            effect.start_ms < until && effect.end_ms >= from && predicate(effect.kind)
        })
    }

    /// Simulates a check that starts at time `at`.
    pub fn simulate_check(
        &self,
        topology: &Topology,
        monitor: MonitorIndex,
        agent: AgentIndex,
        at: i64,
        random: &mut Random,
    ) -> CheckResponse {
        let config = &topology.monitors[monitor];
        let region = topology.agents[agent].region;
        let base_latency = random.between(config.max_response_ms / 5, config.max_response_ms);
        if let Some(response) = self
            .active_agent_faults(agent, at)
            .find_map(|effect| agent_fault_response(effect.kind, config))
        {
            return response;
        }

        let mut extra_latency = 0;
        for effect in self.faults_in_region(monitor, region).filter(|effect| effect.is_active(at)) {
            if !random.chance(effect.failure_rate) {
                continue;
            }
            match target_fault_response(effect.kind, config.timeout, base_latency) {
                Some(response) => return response,
                None => extra_latency += effect.definition.latency.map_or(0, to_millis),
            }
        }
        response_with_latency(config, base_latency + extra_latency)
    }
}

impl FaultEffect {
    /// Returns `true` if the fault affects `monitor` in any region.
    pub fn affects(&self, monitor: MonitorIndex) -> bool {
        self.monitors.binary_search(&monitor).is_ok()
    }

    /// Returns `true` if the fault flaps or affects only some requests.
    pub fn is_intermittent(&self) -> bool {
        self.failure_rate < 1.0 || self.kind == FaultKind::Flap
    }

    /// Returns `true` if the fault is active at time `at`. A flapping fault is only active in its
    /// down phases.
    pub fn is_active(&self, at: i64) -> bool {
        if !(self.start_ms..self.end_ms).contains(&at) {
            return false;
        }
        let (Some(down), Some(up)) = (self.definition.down, self.definition.up) else {
            return true;
        };
        (at - self.start_ms) % (to_millis(down) + to_millis(up)).max(1) < to_millis(down)
    }

    /// Returns the periods in which the fault is active, or `None` if it flaps too often to list
    /// them.
    fn active_periods(&self) -> Option<Vec<Range<i64>>> {
        let down = self.definition.down.map_or(self.end_ms - self.start_ms, to_millis);
        let cycle = down.saturating_add(self.definition.up.map_or(0, to_millis)).max(1);
        let starts = (self.start_ms..self.end_ms).step_by(usize::try_from(cycle).ok()?);
        let periods = starts.map(|start| start..start.saturating_add(down).min(self.end_ms));
        let periods: Vec<_> = periods.take(MAX_PHASES + 1).collect();
        (periods.len() <= MAX_PHASES).then_some(periods)
    }
}

/// Sorts periods, and joins those that overlap or touch.
fn merge_periods(periods: impl Iterator<Item = Range<i64>>) -> Vec<Range<i64>> {
    let mut periods: Vec<_> = periods.collect();
    periods.sort_by_key(|period| period.start);
    periods.dedup_by(|next, previous| {
        let overlaps = next.start <= previous.end;
        if overlaps {
            previous.end = previous.end.max(next.end);
        }
        overlaps
    });
    periods
}

fn resolve_fault(topology: &Topology, index: usize, fault: &Fault) -> Vec<FaultEffect> {
    let is_region_selected = |region: RegionIndex| {
        let config = &topology.regions[region];
        let matches_provider =
            config.provider.as_ref().is_some_and(|provider| fault.providers.contains(provider));
        matches_provider || fault.regions.contains(&config.name)
    };
    let all_regions = fault.regions.is_empty() && fault.providers.is_empty();
    let component = fault.kind.component();
    let is_agent_selected = |agent: &AgentIndex| {
        let config = &topology.agents[*agent];
        let all_agents = all_regions && fault.agents.is_empty();
        all_agents
            || fault.agents.contains(&config.name)
            || (!all_regions && is_region_selected(config.region))
    };

    let affects_agents = matches!(component, Component::Agent | Component::Link);
    let effect = FaultEffect {
        fault_index: index,
        kind: fault.kind,
        start_ms: fault.start_ms(),
        end_ms: fault.end_ms(),
        failure_rate: fault.failure_rate,
        monitors: Vec::new(),
        regions: Vec::new(),
        agents: (0..topology.agents.len())
            .filter(|agent| affects_agents && is_agent_selected(agent))
            .collect(),
        failure: FailureLevel::Degraded,
        definition: fault.clone(),
    };
    if component != Component::Target {
        return vec![effect];
    }

    let regions: Vec<RegionIndex> = (0..topology.regions.len())
        .filter(|region| all_regions || is_region_selected(*region))
        .collect();
    let effect = FaultEffect { regions, ..effect };
    let monitors_at_level = |level: FailureLevel| {
        let is_affected = |index: &MonitorIndex| {
            let monitor = &topology.monitors[*index];
            selects_monitor(fault, monitor) && failure_level(fault, monitor) == Some(level)
        };
        (0..topology.monitors.len()).filter(is_affected).collect::<Vec<_>>()
    };

    let by_level = [FailureLevel::Down, FailureLevel::Degraded]
        .map(|failure| (failure, monitors_at_level(failure)));
    let affected_levels = by_level.into_iter().filter(|(_, monitors)| !monitors.is_empty());
    let effects = affected_levels.map(|(failure, monitors)| FaultEffect {
        failure,
        monitors,
        ..effect.clone()
    });
    let effects: Vec<FaultEffect> = effects.collect();
    if effects.is_empty() { vec![effect] } else { effects }
}

/// Returns `true` if `name` matches `pattern`, which is an exact name or a prefix followed by `*`.
pub(crate) fn matches_pattern(pattern: &str, name: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(prefix) => name.starts_with(prefix),
        None => name == pattern,
    }
}

/// Returns `true` if the fault selects the monitor, regardless of whether it makes the monitor
/// fail.
pub(crate) fn selects_monitor(fault: &Fault, monitor: &MonitorConfig) -> bool {
    fault.monitors.iter().any(|pattern| matches_pattern(pattern, monitor.name()))
        || fault.hosts.contains(&monitor.monitor.host)
        || fault
            .networks
            .iter()
            .any(|network| monitor.monitor.address.starts_with(network.as_str()))
}

/// Returns how badly the fault affects the monitor, or `None` if its checks still succeed.
fn failure_level(fault: &Fault, monitor: &MonitorConfig) -> Option<FailureLevel> {
    let spec = &monitor.monitor.spec;
    let down_if = |fails: bool| fails.then_some(FailureLevel::Down);
    match fault.kind {
        FaultKind::ExpiredCertificate => down_if(monitor.monitor.uses_tls()),
        FaultKind::NxDomain => down_if(monitor.monitor.needs_dns_lookup()),
        FaultKind::ServerError => {
            let accepts_error = spec.expect.status.iter().any(|range| range.contains(ERROR_STATUS));
            down_if(spec.kind == Kind::Http && !accepts_error)
        }
        // ICMP checks don't open a connection, so they are unaffected.
        FaultKind::Refuse | FaultKind::Reset | FaultKind::Flap => down_if(spec.kind != Kind::Icmp),
        FaultKind::Slow => {
            let response = response_with_latency(
                monitor,
                (monitor.max_response_ms / 5).saturating_add(fault.latency.map_or(0, to_millis)),
            );
            match response.outcome {
                Outcome::Ok => None,
                Outcome::Degraded => Some(FailureLevel::Degraded),
                _ => Some(FailureLevel::Down),
            }
        }
        _ => Some(FailureLevel::Down),
    }
}

/// Returns the result of a check whose response takes `duration_ms`.
fn response_with_latency(monitor: &MonitorConfig, duration_ms: i64) -> CheckResponse {
    let spec = &monitor.monitor.spec;
    let exceeds = |limit: Option<_>| limit.is_some_and(|limit| duration_ms > to_millis(limit));
    let (outcome, reason) = if duration_ms >= monitor.timeout {
        return CheckResponse {
            duration_ms: monitor.timeout,
            ..failed_response("timeout_processing", 0, true)
        };
    } else if exceeds(spec.expect.latency) {
        (Outcome::Fail, "latency")
    } else if exceeds(spec.warn.latency) {
        (Outcome::Degraded, "latency")
    } else {
        (Outcome::Ok, "")
    };
    CheckResponse { outcome, reason, duration_ms, status: 200, reached_target: true }
}

fn failed_response(reason: &'static str, duration_ms: i64, reached_target: bool) -> CheckResponse {
    CheckResponse { outcome: Outcome::Fail, reason, duration_ms, status: 0, reached_target }
}

/// Returns the failure caused by a target fault, or `None` if the fault only delays the response.
fn target_fault_response(
    kind: FaultKind,
    timeout: i64,
    base_latency: i64,
) -> Option<CheckResponse> {
    Some(match kind {
        FaultKind::Refuse | FaultKind::Flap => {
            failed_response("connect_refused", base_latency / 2, false)
        }
        FaultKind::Hang => failed_response("timeout_connect", timeout, false),
        FaultKind::Reset => failed_response("reset_processing", base_latency, true),
        FaultKind::ServerError => CheckResponse {
            status: u32::from(ERROR_STATUS),
            ..failed_response("status", base_latency, true)
        },
        FaultKind::ExpiredCertificate => failed_response("tls_expired", base_latency, true),
        FaultKind::NxDomain => failed_response("dns_nxdomain", base_latency / 2, false),
        _ => return None,
    })
}

/// Returns the failure caused by an agent fault, or `None` if the check is unaffected.
fn agent_fault_response(kind: FaultKind, monitor: &MonitorConfig) -> Option<CheckResponse> {
    let uses_dns = monitor.monitor.needs_dns_lookup();
    match kind {
        FaultKind::AgentDns if uses_dns => Some(failed_response("dns_servfail", 40, false)),
        FaultKind::AgentResolver if uses_dns => Some(CheckResponse {
            outcome: Outcome::Unsupported,
            ..failed_response("agent_fault", monitor.timeout.min(5_000), false)
        }),
        FaultKind::AgentEgress => Some(failed_response("timeout_connect", monitor.timeout, false)),
        _ => None,
    }
}

/// Returns the regions that contain at least one of `agents`.
pub fn agent_regions(topology: &Topology, agents: &[AgentIndex]) -> BTreeSet<RegionIndex> {
    agents.iter().map(|agent| topology.agents[*agent].region).collect()
}
