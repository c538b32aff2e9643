//! Checks that an agent that fails healthy targets is distrusted promptly, and that no healthy
//! agent is blamed.

use super::At;
use super::observed::{Observed, is_distrusted};
use super::related::{ENOUGH, unrelated};
use crate::control::database::{IncidentRow, Subject};
use crate::scenario::{FaultKind, Scenario};
use crate::world::cast::{AgentIndex, Cast, RegionIndex};
use crate::world::truth::Extent;
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::subject::SubjectKind;

/// Maximum time to distrust a faulty agent once the evidence exists, in milliseconds.
///
/// Other agents report their watermarks at least every 10 seconds, and a target that really was
/// failing needs another check before the results diverge.
const PATIENCE_MS: i64 = 30_000;
/// Maximum time between the end of an agent's fault and its detection, in milliseconds.
const LOOKBACK_MS: i64 = 180_000;
/// How long the order of results is unreliable after a control plane clock step, in milliseconds.
const STEP_MS: i64 = 300_000;
/// Interval at which the ground truth is sampled within the lookback window, in milliseconds.
const SAMPLE_MS: usize = 1_000;

/// Checks the control plane's decisions about agent trust.
#[derive(Debug)]
pub(super) struct Believed {
    /// For each agent, the time at which its fault became detectable.
    since: Vec<Option<i64>>,
    /// Whether any fault in the scenario makes agents report false failures.
    may_err: bool,
    /// Number of faulty agents that were detected in time.
    pub(super) known: u64,
}

impl Believed {
    pub(super) fn new(scenario: &Scenario, cast: &Cast) -> Self {
        let mut faults = scenario.faults.iter();
        Self {
            since: vec![None; cast.agents.len()],
            may_err: faults.any(|fault| is_of_sight(fault.kind)),
            known: 0,
        }
    }

    /// Returns `true` if the agent's fault has been detectable for long enough that it must have
    /// lost its vote.
    pub(super) fn is_known(&self, at: &At<'_>, agent: AgentIndex) -> bool {
        self.since[agent].is_some_and(|since| at.now - since > PATIENCE_MS)
    }

    /// Checks that faulty agents are distrusted in time. The deadline is reset while the control
    /// plane is unavailable.
    pub(super) fn tick(&mut self, at: &At<'_>, observed: &Observed, ours: bool) -> Vec<String> {
        let mut broken = Vec::new();
        if !self.may_err {
            return broken;
        }

        for agent in 0..self.since.len() {
            let distrusted = at.control.db.distrusted.get(&agent).is_some();
            let alone = observed.fails_alone(at, agent);
            // An unreachable agent delivers no results that could expose its fault.
            let mute = at.truth.of_agent(agent, at.now).any(|extent| is_mute(extent.kind));
            if ours || mute || alone < ENOUGH || distrusted {
                self.known += u64::from(distrusted && self.since[agent].is_some());
                self.since[agent] = None;
                continue;
            }

            let since = *self.since[agent].get_or_insert(at.now);
            // This runs once per second, so a one-second window reports each violation exactly
            // once.
            if (PATIENCE_MS..PATIENCE_MS + 1_000).contains(&(at.now - since)) {
                let name = &at.cast.agents[agent].name;
                broken.push(format!(
                    "{name} fails {alone} unrelated targets that others see well, and votes"
                ));
            }
        }
        broken
    }

    /// Returns a violation if an agent or region incident opens without a matching fault.
    pub(super) fn incident(
        at: &At<'_>,
        subject: Subject,
        kind: EventKind,
        row: &IncidentRow,
    ) -> Option<String> {
        // Skip the check after a recent clock step, because the order of events is unreliable.
        let stepped = |extent: &Extent| {
            extent.kind == FaultKind::ControlClock
                && (0..=STEP_MS).contains(&(at.now - extent.from))
        };
        if kind != EventKind::Opened || at.truth.extents.iter().any(stepped) {
            return None;
        }

        let (agents, name): (Vec<AgentIndex>, &str) = match subject {
            (
                SubjectKind::Monitor
                | SubjectKind::Database
                | SubjectKind::Channel
                | SubjectKind::Secret
                | SubjectKind::Objective
                | SubjectKind::Latency,
                _,
            ) => {
                return None;
            }
            (SubjectKind::Agent, agent) => (vec![agent], &at.cast.agents[agent].name),
            (SubjectKind::Region, region) => {
                (at.cast.agents_of(region).collect(), &at.cast.regions[region].name)
            }
        };

        let from = at.now - LOOKBACK_MS;
        let cause = row.cause.as_deref().unwrap_or_default();
        let justifies = |kind| match cause {
            "discredited" => is_of_sight(kind),
            _ => is_mute(kind),
        };
        let had = |agent: &AgentIndex| {
            at.truth.agent_had(*agent, from, at.now, justifies)
                || (cause == "discredited" && looks_like_it(at, at.cast.agents[*agent].region))
        };
        let blamed = agents.iter().any(|agent| !had(agent));
        blamed.then(|| format!("{name} has an incident ({cause}), and had no such trouble"))
    }
}

/// Returns `true` if the fault makes an agent report failures for healthy targets.
pub(super) fn is_of_sight(kind: FaultKind) -> bool {
    matches!(kind, FaultKind::AgentDns | FaultKind::AgentEgress)
}

/// Returns `true` if the fault can prevent an agent's messages from reaching the control plane.
pub(super) fn is_mute(kind: FaultKind) -> bool {
    matches!(
        kind,
        FaultKind::AgentCrash
            | FaultKind::AgentSuspend
            | FaultKind::Partition
            | FaultKind::LinkDelay
            | FaultKind::LinkLoss
    )
}

/// Returns `true` if recent target failures are indistinguishable from a fault in the region's
/// agents.
///
/// This happens when enough unrelated targets really fail in this region, and they either fail in
/// few other regions or fail only intermittently.
fn looks_like_it(at: &At<'_>, region: RegionIndex) -> bool {
    let from = at.now - LOOKBACK_MS;
    let in_part = |monitor: &usize| at.truth.fails_in_part(*monitor, region, from, at.now);
    let all = 0..at.cast.monitors.len();
    (from..=at.now).step_by(SAMPLE_MS).any(|then| {
        let here = all.clone().filter(|monitor| {
            let fails = |region: usize| at.truth.fails_within(*monitor, region, then, then + 1);
            let watched = &at.cast.monitors[*monitor];
            // Distrusted agents don't count as witnesses.
            let heard = |other: &usize| *other != region && !is_distrusted(at, *monitor, *other);
            let others = watched.seats.iter().copied().filter(heard);
            let in_part_there = |other| at.truth.fails_in_part(*monitor, other, from, at.now);
            let failing = others.clone().filter(|other| fails(*other) && !in_part_there(*other));
            let failing = failing.count();
            fails(region) && (others.count() > 2 * failing || in_part(monitor))
        });
        unrelated(at.cast, &here.collect::<Vec<_>>()) >= ENOUGH
    })
}
