//! Checks that an agent reporting false failures is promptly marked as faulty, and that no healthy
//! agent is.

use super::CheckContext;
use super::observed::{Observations, is_distrusted};
use super::related::{MIN_UNRELATED_TARGETS, count_unrelated};
use crate::control::database::{IncidentRow, Subject};
use crate::scenario::{FaultKind, Scenario};
use crate::world::topology::{AgentIndex, RegionIndex, Topology};
use crate::world::truth::FaultEffect;
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::subject::SubjectKind;

/// Maximum time to flag an agent as faulty once the evidence exists, in milliseconds.
///
/// This allows for two delays. Other agents take up to 10 seconds to report their progress. Also,
/// if a target really was failing, the agents only disagree after it has been checked again.
const DISTRUST_DEADLINE_MS: i64 = 30_000;
/// Maximum time between the end of an agent's fault and its detection, in milliseconds.
const LOOKBACK_MS: i64 = 180_000;
/// How long the order of results is unreliable after a control plane clock step, in milliseconds.
const CLOCK_STEP_GRACE_MS: i64 = 300_000;
/// Interval at which the ground truth is sampled within the lookback window, in milliseconds.
const SAMPLE_INTERVAL_MS: usize = 1_000;

/// Checks the control plane's decisions about which agents are faulty.
#[derive(Debug)]
pub(super) struct TrustChecker {
    /// For each agent, the time at which its fault became detectable.
    detectable_since: Vec<Option<i64>>,
    /// Whether any fault in the scenario makes agents report false failures.
    has_false_failures: bool,
    /// Number of faulty agents that were detected in time.
    pub(super) detected_count: u64,
}

impl TrustChecker {
    pub(super) fn new(scenario: &Scenario, topology: &Topology) -> Self {
        let mut faults = scenario.faults.iter();
        Self {
            detectable_since: vec![None; topology.agents.len()],
            has_false_failures: faults.any(|fault| causes_false_failures(fault.kind)),
            detected_count: 0,
        }
    }

    /// Returns `true` if the agent's fault has been detectable for so long that its results must
    /// have been excluded by now.
    pub(super) fn should_be_distrusted(&self, ctx: &CheckContext<'_>, agent: AgentIndex) -> bool {
        self.detectable_since[agent].is_some_and(|since| ctx.now - since > DISTRUST_DEADLINE_MS)
    }

    /// Checks that the control plane starts ignoring a faulty agent's results in time. The deadline
    /// is reset while the control plane is unavailable.
    pub(super) fn tick(
        &mut self,
        ctx: &CheckContext<'_>,
        observations: &Observations,
        control_plane_down: bool,
    ) -> Vec<String> {
        let mut violations = Vec::new();
        if !self.has_false_failures {
            return violations;
        }

        for agent in 0..self.detectable_since.len() {
            let distrusted = ctx.control.db.distrusted.get(&agent).is_some();
            let isolated_failures = observations.count_isolated_failures(ctx, agent);
            // An unreachable agent delivers no results that could expose its fault.
            let is_unreachable = ctx
                .truth
                .active_agent_faults(agent, ctx.now)
                .any(|effect| disrupts_reporting(effect.kind));
            if control_plane_down
                || is_unreachable
                || isolated_failures < MIN_UNRELATED_TARGETS
                || distrusted
            {
                self.detected_count +=
                    u64::from(distrusted && self.detectable_since[agent].is_some());
                self.detectable_since[agent] = None;
                continue;
            }

            let since = *self.detectable_since[agent].get_or_insert(ctx.now);
            // This runs once per second, so a one-second window reports each violation exactly
            // once.
            if (DISTRUST_DEADLINE_MS..DISTRUST_DEADLINE_MS + 1_000).contains(&(ctx.now - since)) {
                let name = &ctx.topology.agents[agent].name;
                violations.push(format!(
                    "{name} fails {isolated_failures} unrelated targets that others see well, and votes"
                ));
            }
        }
        violations
    }

    /// Returns a violation if an agent or region incident opens without a matching fault.
    pub(super) fn check_incident(
        ctx: &CheckContext<'_>,
        subject: Subject,
        kind: EventKind,
        row: &IncidentRow,
    ) -> Option<String> {
        // Skip the check after a recent clock step, because the order of events is unreliable.
        let is_recent_clock_step = |effect: &FaultEffect| {
            effect.kind == FaultKind::ControlClock
                && (0..=CLOCK_STEP_GRACE_MS).contains(&(ctx.now - effect.start_ms))
        };
        if kind != EventKind::Opened || ctx.truth.effects.iter().any(is_recent_clock_step) {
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
            (SubjectKind::Agent, agent) => (vec![agent], &ctx.topology.agents[agent].name),
            (SubjectKind::Region, region) => {
                (ctx.topology.agents_in(region).collect(), &ctx.topology.regions[region].name)
            }
        };

        let window_start = ctx.now - LOOKBACK_MS;
        let cause = row.cause.as_deref().unwrap_or_default();
        let matches_cause = |kind| match cause {
            "discredited" => causes_false_failures(kind),
            _ => disrupts_reporting(kind),
        };
        let had_fault = |agent: &AgentIndex| {
            ctx.truth.agent_had_fault(*agent, window_start, ctx.now, matches_cause)
                || (cause == "discredited"
                    && resembles_agent_fault(ctx, ctx.topology.agents[*agent].region))
        };
        let wrongly_blamed = agents.iter().any(|agent| !had_fault(agent));
        wrongly_blamed.then(|| format!("{name} has an incident ({cause}), and had no such trouble"))
    }
}

/// Returns `true` if the fault makes an agent report failures for healthy targets.
pub(super) fn causes_false_failures(kind: FaultKind) -> bool {
    matches!(kind, FaultKind::AgentDns | FaultKind::AgentEgress)
}

/// Returns `true` if the fault can prevent an agent's messages from reaching the control plane.
pub(super) fn disrupts_reporting(kind: FaultKind) -> bool {
    matches!(
        kind,
        FaultKind::AgentCrash
            | FaultKind::AgentSuspend
            | FaultKind::Partition
            | FaultKind::LinkDelay
            | FaultKind::LinkLoss
    )
}

/// Returns `true` if recent real failures could be mistaken for a fault in the region's agents.
///
/// Both conditions must hold:
///
/// - Enough unrelated targets fail in this region.
/// - Those targets fail in few other regions, or fail only intermittently.
fn resembles_agent_fault(ctx: &CheckContext<'_>, region: RegionIndex) -> bool {
    let window_start = ctx.now - LOOKBACK_MS;
    let is_intermittent =
        |monitor: &usize| ctx.truth.fails_intermittently(*monitor, region, window_start, ctx.now);
    let monitors = 0..ctx.topology.monitors.len();
    (window_start..=ctx.now).step_by(SAMPLE_INTERVAL_MS).any(|time| {
        let failing_locally = monitors.clone().filter(|monitor| {
            let fails = |region: usize| ctx.truth.fails_within(*monitor, region, time, time + 1);
            let config = &ctx.topology.monitors[*monitor];
            // Only compare with regions whose agent isn't marked as faulty.
            let is_trusted_peer =
                |other: &usize| *other != region && !is_distrusted(ctx, *monitor, *other);
            let peers = config.regions.iter().copied().filter(is_trusted_peer);
            let is_intermittent_in =
                |other| ctx.truth.fails_intermittently(*monitor, other, window_start, ctx.now);
            let failing_peers =
                peers.clone().filter(|other| fails(*other) && !is_intermittent_in(*other));
            let failing_count = failing_peers.count();
            fails(region) && (peers.count() > 2 * failing_count || is_intermittent(monitor))
        });
        count_unrelated(ctx.topology, &failing_locally.collect::<Vec<_>>()) >= MIN_UNRELATED_TARGETS
    })
}
