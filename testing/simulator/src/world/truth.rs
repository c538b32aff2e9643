//! The ground truth: how targets really behave, and the result of checking them.
//!
//! This module is independent of HyperVerge's alerting logic. A target fails if its response
//! doesn't meet the monitor's expectations.

use super::cast::{AgentIndex, Cast, CastMonitor, MonitorIndex, RegionIndex};
use crate::random::Random;
use crate::scenario::{Fault, FaultKind, Scenario, Side, ms};
use hyperverge_protocol::monitor::Kind;
use hyperverge_protocol::outcome::Outcome;
use std::collections::BTreeSet;

/// The HTTP status that a target returns during a `status` fault.
const ERROR: u16 = 500;

/// How badly a target fails, in increasing order of severity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Failure {
    Degraded,
    Down,
}

impl Failure {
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
pub struct Extent {
    /// Index of the fault in the scenario.
    pub fault: usize,
    pub kind: FaultKind,
    /// Start time, in milliseconds since the start of the run.
    pub from: i64,
    pub until: i64,
    /// Fraction of requests affected.
    pub share: f64,
    /// The affected monitors, sorted by index. Empty except for target faults.
    pub monitors: Vec<MonitorIndex>,
    pub regions: Vec<RegionIndex>,
    /// The affected agents. Empty except for agent and link faults.
    pub agents: Vec<AgentIndex>,
    pub failure: Failure,
    fault_data: Fault,
}

/// The effects of a scenario's faults, indexed by monitor and by agent.
#[derive(Debug)]
pub struct Truth {
    pub extents: Vec<Extent>,
    /// Indices of the effects that apply to each monitor.
    by_monitor: Vec<Vec<usize>>,
    /// Indices of the effects that apply to each agent.
    by_agent: Vec<Vec<usize>>,
}

/// The result of a simulated check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    pub outcome: Outcome,
    /// The string form of a `protocol::outcome::Reason`, or empty on success.
    pub reason: &'static str,
    pub took: i64,
    pub status: u32,
    /// Whether the check reached the target.
    pub reached: bool,
}

impl Truth {
    /// Resolves the scenario's faults to the monitors, regions and agents that they affect.
    pub fn of(scenario: &Scenario, cast: &Cast) -> Self {
        let faults = (0..).zip(&scenario.faults);
        let extents: Vec<Extent> =
            faults.flat_map(|(index, fault)| extents(cast, index, fault)).collect();
        let mut by_monitor = vec![Vec::new(); cast.monitors.len()];
        let mut by_agent = vec![Vec::new(); cast.agents.len()];
        for (index, extent) in extents.iter().enumerate() {
            extent.monitors.iter().for_each(|monitor| by_monitor[*monitor].push(index));
            extent.agents.iter().for_each(|agent| by_agent[*agent].push(index));
        }
        Self { extents, by_monitor, by_agent }
    }

    /// Returns the worst failure of `monitor` in `region` at time `at`.
    pub fn failure_at(
        &self,
        monitor: MonitorIndex,
        region: RegionIndex,
        at: i64,
    ) -> Option<Failure> {
        self.hitting(monitor, region).filter(|extent| extent.is_on(at)).map(|it| it.failure).max()
    }

    /// Returns `true` if `monitor` fails in `region` at any time between `from` and `until`.
    pub fn fails_within(
        &self,
        monitor: MonitorIndex,
        region: RegionIndex,
        from: i64,
        until: i64,
    ) -> bool {
        self.hitting(monitor, region).any(|extent| extent.from < until && extent.until > from)
    }

    /// Returns `true` if `monitor` fails intermittently in `region` at any time between `from` and
    /// `until`.
    pub fn fails_in_part(
        &self,
        monitor: MonitorIndex,
        region: RegionIndex,
        from: i64,
        until: i64,
    ) -> bool {
        let mut all = self.hitting(monitor, region);
        all.any(|it| it.comes_and_goes() && it.from < until && it.until > from)
    }

    /// Returns the faults that affect `monitor` in any region at time `at`.
    pub fn hitting_at(&self, monitor: MonitorIndex, at: i64) -> impl Iterator<Item = &Extent> {
        let all = self.by_monitor[monitor].iter().map(|index| &self.extents[*index]);
        all.filter(move |extent| extent.is_on(at))
    }

    fn hitting(&self, monitor: MonitorIndex, region: RegionIndex) -> impl Iterator<Item = &Extent> {
        self.by_monitor[monitor]
            .iter()
            .map(|index| &self.extents[*index])
            .filter(move |extent| extent.regions.contains(&region))
    }

    /// Returns the faults that affect `agent` at time `at`.
    pub fn of_agent(&self, agent: AgentIndex, at: i64) -> impl Iterator<Item = &Extent> {
        self.by_agent[agent]
            .iter()
            .map(|index| &self.extents[*index])
            .filter(move |extent| (extent.from..extent.until).contains(&at))
    }

    /// Returns `true` if `agent` had a fault matching `predicate` between `from` and `until`.
    pub fn agent_had(
        &self,
        agent: AgentIndex,
        from: i64,
        until: i64,
        such: impl Fn(FaultKind) -> bool,
    ) -> bool {
        self.by_agent[agent]
            .iter()
            .map(|index| &self.extents[*index])
            .any(|extent| extent.from < until && extent.until >= from && such(extent.kind))
    }

    /// Simulates a check that starts at time `at`.
    pub fn answer(
        &self,
        cast: &Cast,
        monitor: MonitorIndex,
        agent: AgentIndex,
        at: i64,
        random: &mut Random,
    ) -> Answer {
        let watched = &cast.monitors[monitor];
        let region = cast.agents[agent].region;
        let well = random.between(watched.slowest_answer / 5, watched.slowest_answer);
        if let Some(answer) = self.of_agent(agent, at).find_map(|it| own_trouble(it.kind, watched))
        {
            return answer;
        }

        let mut late = 0;
        for extent in self.hitting(monitor, region).filter(|extent| extent.is_on(at)) {
            if !random.chance(extent.share) {
                continue;
            }
            match failed(extent.kind, watched.timeout, well) {
                Some(answer) => return answer,
                None => late += extent.fault_data.latency.map_or(0, ms),
            }
        }
        answered(watched, well + late)
    }
}

impl Extent {
    /// Returns `true` if the fault affects `monitor` in any region.
    pub fn breaks(&self, monitor: MonitorIndex) -> bool {
        self.monitors.binary_search(&monitor).is_ok()
    }

    /// Returns `true` if the fault flaps or affects only some requests.
    pub fn comes_and_goes(&self) -> bool {
        self.share < 1.0 || self.kind == FaultKind::Flap
    }

    /// Returns `true` if the fault is active at time `at`. A flapping fault is only active in its
    /// down phases.
    pub fn is_on(&self, at: i64) -> bool {
        if !(self.from..self.until).contains(&at) {
            return false;
        }
        let (Some(down), Some(up)) = (self.fault_data.down, self.fault_data.up) else {
            return true;
        };
        (at - self.from) % (ms(down) + ms(up)).max(1) < ms(down)
    }
}

fn extents(cast: &Cast, index: usize, fault: &Fault) -> Vec<Extent> {
    let region_named = |region: RegionIndex| {
        let cast = &cast.regions[region];
        let provider = cast.provider.as_ref().is_some_and(|it| fault.providers.contains(it));
        provider || fault.regions.contains(&cast.name)
    };
    let everywhere = fault.regions.is_empty() && fault.providers.is_empty();
    let side = fault.kind.side();
    let named_agent = |agent: &AgentIndex| {
        let cast = &cast.agents[*agent];
        let everyone = everywhere && fault.agents.is_empty();
        everyone || fault.agents.contains(&cast.name) || (!everywhere && region_named(cast.region))
    };

    let ours = matches!(side, Side::Agent | Side::Link);
    let extent = Extent {
        fault: index,
        kind: fault.kind,
        from: fault.from(),
        until: fault.until(),
        share: fault.share,
        monitors: Vec::new(),
        regions: Vec::new(),
        agents: (0..cast.agents.len()).filter(|agent| ours && named_agent(agent)).collect(),
        failure: Failure::Degraded,
        fault_data: fault.clone(),
    };
    if side != Side::Target {
        return vec![extent];
    }

    let regions: Vec<RegionIndex> =
        (0..cast.regions.len()).filter(|region| everywhere || region_named(*region)).collect();
    let extent = Extent { regions, ..extent };
    let failing = |wanted: Failure| {
        let hit = |it: &MonitorIndex| {
            let monitor = &cast.monitors[*it];
            is_named(fault, monitor) && failure_by(fault, monitor) == Some(wanted)
        };
        (0..cast.monitors.len()).filter(hit).collect::<Vec<_>>()
    };

    let ways = [Failure::Down, Failure::Degraded].map(|failure| (failure, failing(failure)));
    let some = ways.into_iter().filter(|(_, monitors)| !monitors.is_empty());
    let some = some.map(|(failure, monitors)| Extent { failure, monitors, ..extent.clone() });
    let some: Vec<Extent> = some.collect();
    if some.is_empty() { vec![extent] } else { some }
}

/// Returns `true` if `name` matches `pattern`, which is an exact name or a prefix followed by `*`.
pub(crate) fn is_name_of(pattern: &str, name: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(beginning) => name.starts_with(beginning),
        None => name == pattern,
    }
}

/// Returns `true` if the fault selects the monitor, regardless of whether it makes the monitor
/// fail.
pub(crate) fn is_named(fault: &Fault, monitor: &CastMonitor) -> bool {
    fault.monitors.iter().any(|pattern| is_name_of(pattern, monitor.name()))
        || fault.hosts.contains(&monitor.monitor.host)
        || fault
            .networks
            .iter()
            .any(|network| monitor.monitor.address.starts_with(network.as_str()))
}

/// Returns how badly the fault affects the monitor, or `None` if its checks still succeed.
fn failure_by(fault: &Fault, monitor: &CastMonitor) -> Option<Failure> {
    let spec = &monitor.monitor.spec;
    let down = |fails: bool| fails.then_some(Failure::Down);
    match fault.kind {
        FaultKind::Certificate => down(monitor.monitor.speaks_tls()),
        FaultKind::Name => down(monitor.monitor.has_name()),
        FaultKind::Status => {
            let taken = spec.expect.status.iter().any(|range| range.contains(ERROR));
            down(spec.kind == Kind::Http && !taken)
        }
        // ICMP checks don't open a connection, so they are unaffected.
        FaultKind::Refuse | FaultKind::Reset | FaultKind::Flap => down(spec.kind != Kind::Icmp),
        FaultKind::Slow => {
            let answer = answered(
                monitor,
                (monitor.slowest_answer / 5).saturating_add(fault.latency.map_or(0, ms)),
            );
            match answer.outcome {
                Outcome::Ok => None,
                Outcome::Degraded => Some(Failure::Degraded),
                _ => Some(Failure::Down),
            }
        }
        _ => Some(Failure::Down),
    }
}

/// Returns the result of a check whose response takes `duration_ms`.
fn answered(monitor: &CastMonitor, took: i64) -> Answer {
    let spec = &monitor.monitor.spec;
    let over = |limit: Option<_>| limit.is_some_and(|limit| took > ms(limit));
    let (outcome, reason) = if took >= monitor.timeout {
        return Answer { took: monitor.timeout, ..failure("timeout_processing", 0, true) };
    } else if over(spec.expect.latency) {
        (Outcome::Fail, "latency")
    } else if over(spec.warn.latency) {
        (Outcome::Degraded, "latency")
    } else {
        (Outcome::Ok, "")
    };
    Answer { outcome, reason, took, status: 200, reached: true }
}

fn failure(reason: &'static str, took: i64, reached: bool) -> Answer {
    Answer { outcome: Outcome::Fail, reason, took, status: 0, reached }
}

/// Returns the failure caused by a target fault, or `None` if the fault only delays the response.
fn failed(kind: FaultKind, timeout: i64, well: i64) -> Option<Answer> {
    Some(match kind {
        FaultKind::Refuse | FaultKind::Flap => failure("connect_refused", well / 2, false),
        FaultKind::Hang => failure("timeout_connect", timeout, false),
        FaultKind::Reset => failure("reset_processing", well, true),
        FaultKind::Status => Answer { status: u32::from(ERROR), ..failure("status", well, true) },
        FaultKind::Certificate => failure("tls_expired", well, true),
        FaultKind::Name => failure("dns_nxdomain", well / 2, false),
        _ => return None,
    })
}

/// Returns the failure caused by an agent fault, or `None` if the check is unaffected.
fn own_trouble(kind: FaultKind, monitor: &CastMonitor) -> Option<Answer> {
    let by_name = monitor.monitor.has_name();
    match kind {
        FaultKind::AgentDns if by_name => Some(failure("dns_servfail", 40, false)),
        FaultKind::AgentResolver if by_name => Some(Answer {
            outcome: Outcome::Unsupported,
            ..failure("agent_fault", monitor.timeout.min(5_000), false)
        }),
        FaultKind::AgentEgress => Some(failure("timeout_connect", monitor.timeout, false)),
        _ => None,
    }
}

/// Returns the regions that contain at least one of `agents`.
pub fn regions_of(cast: &Cast, agents: &[AgentIndex]) -> BTreeSet<RegionIndex> {
    agents.iter().map(|agent| cast.agents[*agent].region).collect()
}
