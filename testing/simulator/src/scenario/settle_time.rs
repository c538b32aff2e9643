//! Calculates how long the system needs to recover after the last fault.
//!
//! This depends on the monitors' policies:
//!
//! - `recover_after` is the number of checks that a region needs to recover.
//! - `flap.settle` is how long a flapping monitor must be healthy before its incident resolves.
//! - `stale_after` only determines which infrastructure faults can change an incident's state. It
//!   adds no time itself, because an agent that was offline reports again at its next check.

use super::faults::MAX_CLOCK_STEP_MS;
use super::{Component, Fault, FaultKind, Scenario, to_millis};
use crate::world::topology::{MonitorConfig, MonitorIndex, Topology};
use crate::world::truth::{FaultEffect, GroundTruth, agent_regions};
use hyperverge_control_core::vantage::MIN_DISTRUST_DURATION;
use hyperverge_protocol::monitor::Flap;

/// Default time allowed for the system to recover after the last fault, in milliseconds.
const DEFAULT_SETTLE_MS: i64 = 900_000;
/// Allowance for message delivery, backoff and task intervals, in milliseconds.
const SLACK_MS: i64 = 60_000;

/// The minimum time that a scenario needs to recover after its last fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct MinSettleTime {
    pub(super) duration_ms: i64,
    /// Explains which monitor or fault requires this duration.
    pub(super) reason: String,
}

/// Returns the recovery time to allow after the last fault, in milliseconds, for a scenario that
/// doesn't specify `settle`.
pub(super) fn default_settle_ms(scenario: &Scenario) -> i64 {
    min_settle_time(scenario).duration_ms.saturating_add(SLACK_MS).max(DEFAULT_SETTLE_MS)
}

/// Returns the minimum time needed to recover after the last fault, considering both the initial
/// and final configuration of each monitor.
pub(super) fn min_settle_time(scenario: &Scenario) -> MinSettleTime {
    if scenario.changes.is_empty() {
        return min_for_config(scenario);
    }
    let initial_minimum = min_for_config(scenario);
    let final_minimum = min_for_config(&scenario.with_changes_applied());
    if final_minimum.duration_ms > initial_minimum.duration_ms {
        final_minimum
    } else {
        initial_minimum
    }
}

fn min_for_config(scenario: &Scenario) -> MinSettleTime {
    let topology = Topology::new(scenario, scenario.seed);
    let truth = GroundTruth::new(scenario, &topology);
    let has_infrastructure_fault = truth.effects.iter().any(disrupts_infrastructure);
    let mut minimum = match (has_infrastructure_fault, scenario.changes.is_empty()) {
        (true, _) => MinSettleTime {
            duration_ms: MIN_DISTRUST_DURATION.as_millis(),
            reason: format!("an agent stays distrusted for {MIN_DISTRUST_DURATION} ms"),
        },
        (false, false) => MinSettleTime {
            duration_ms: SLACK_MS,
            reason: "agents must get the monitors that changed".to_owned(),
        },
        (false, true) => MinSettleTime { duration_ms: 0, reason: String::new() },
    };

    for monitor in 0..topology.monitors.len() {
        let (duration_ms, reason) =
            monitor_settle_time(&topology, &truth, monitor, minimum.duration_ms > 0);
        if duration_ms > minimum.duration_ms {
            let name = topology.monitors[monitor].name();
            minimum =
                MinSettleTime { duration_ms, reason: format!("{reason} of `{name}` take so long") };
        }
    }

    let rewind_ms = max_clock_rewind_ms(scenario);
    if rewind_ms > 0 {
        minimum.duration_ms = minimum.duration_ms.saturating_add(rewind_ms);
        minimum.reason.push_str(", and a clock was set back");
    }
    minimum
}

/// Returns `true` for agent, link and control plane faults that can have an observable effect.
fn disrupts_infrastructure(effect: &FaultEffect) -> bool {
    effect.kind.component() != Component::Target && effect.kind != FaultKind::AgentClock
}

/// Returns the largest backward jump of the database clock, in milliseconds. New results look
/// outdated until the clock has caught up.
fn max_clock_rewind_ms(scenario: &Scenario) -> i64 {
    let steps = scenario.faults.iter().filter(|fault| fault.kind == FaultKind::ControlClock);
    let backward_steps = steps
        .filter_map(Fault::clock_step_ms)
        .filter(|step| (-MAX_CLOCK_STEP_MS..0).contains(step));
    -backward_steps.min().unwrap_or(0)
}

fn monitor_settle_time(
    topology: &Topology,
    truth: &GroundTruth,
    monitor: MonitorIndex,
    is_disrupted: bool,
) -> (i64, &'static str) {
    let config = &topology.monitors[monitor];
    let affects_monitor = |fault: &&FaultEffect| {
        fault.affects(monitor) || causes_false_failures(topology, fault, config)
    };
    let monitor_faults: Vec<&FaultEffect> = truth.effects.iter().filter(affects_monitor).collect();
    if monitor_faults.is_empty() && !is_disrupted {
        return (0, "");
    }

    let policy = &config.monitor.spec.policy;
    let recovery_ms = i64::from(config.thresholds.recover_after) * config.interval;
    if may_flap(truth, &monitor_faults, &policy.flap, config.thresholds.stale_after.as_millis()) {
        (
            recovery_ms.saturating_add(to_millis(policy.flap.settle)),
            "`recover_after` checks and `flap.settle`",
        )
    } else {
        (recovery_ms, "`recover_after` checks")
    }
}

/// Returns `true` if the fault makes the monitor's agents report false failures. These open an
/// incident that counts towards flapping, even if too few regions fail for the monitor to be down.
fn causes_false_failures(topology: &Topology, fault: &FaultEffect, config: &MonitorConfig) -> bool {
    matches!(fault.kind, FaultKind::AgentDns | FaultKind::AgentEgress)
        && agent_regions(topology, &fault.agents)
            .iter()
            .any(|region| config.regions.contains(region))
}

/// Returns `true` if `faults` could change a monitor's state often enough to count as flapping.
fn may_flap(truth: &GroundTruth, faults: &[&FaultEffect], flap: &Flap, stale_after: i64) -> bool {
    if flap.changes == 0 || faults.is_empty() {
        return false;
    }
    if faults.iter().any(|effect| effect.is_intermittent()) {
        return true;
    }

    let mut transitions = transition_times(faults);
    // Infrastructure faults can add state changes. During an outage, they can leave too few regions
    // reporting the failure, and the monitor then goes down again when those regions return.
    let disruptions =
        truth.effects.iter().filter(|disruption| may_break_quorum(disruption, stale_after));
    for disruption in disruptions {
        if faults.iter().any(|effect| {
            effect.start_ms < disruption.end_ms && disruption.start_ms < effect.end_ms
        }) {
            transitions.push(disruption.end_ms);
        }
    }

    transitions.sort_unstable();
    let window_ms = to_millis(flap.within);
    transitions.windows(flap.changes as usize).any(|window| {
        window.first().zip(window.last()).is_some_and(|(first, last)| last - first <= window_ms)
    })
}

/// Returns `true` if the fault can cause agents' results to be ignored when deciding whether a
/// monitor is down. This happens if the agents report false failures, or stay offline until their
/// results are stale.
fn may_break_quorum(fault: &FaultEffect, stale_after: i64) -> bool {
    let breaks_checks = matches!(
        fault.kind,
        FaultKind::AgentDns | FaultKind::AgentEgress | FaultKind::AgentResolver
    );
    let steps_clock = fault.kind == FaultKind::ControlClock;
    disrupts_infrastructure(fault)
        && (breaks_checks || steps_clock || fault.end_ms - fault.start_ms >= stale_after)
}

/// Returns the times at which a target starts and stops failing, merging overlapping and adjacent
/// faults.
fn transition_times(faults: &[&FaultEffect]) -> Vec<i64> {
    let mut spans: Vec<(i64, i64)> =
        faults.iter().map(|fault| (fault.start_ms, fault.end_ms)).collect();
    spans.sort_unstable();
    let mut merged: Vec<(i64, i64)> = Vec::new();
    for (from, until) in spans {
        match merged.last_mut() {
            Some((_, end)) if from <= *end => *end = until.max(*end),
            _ => merged.push((from, until)),
        }
    }
    merged.into_iter().flat_map(|(from, until)| [from, until]).collect()
}
