//! Derives the ground truth for a scripted fault: which monitors it breaks, when, and whether an
//! alert is required. The label is independent of every alerting rule.
//!
//! | Fault | Alert |
//! |---|---|
//! | Breaks no target in a quorum of regions, or only degrades it | Forbidden |
//! | Reaches the quorum for at most [`MAX_BLIP_MS`], or fails at most [`MAX_BACKGROUND_FAILURE_RATE`] of requests | Forbidden |
//! | Reaches the quorum for longer than the interval plus the required consecutive checks | Required |
//! | Anything in between | Optional |

use crate::scenario::{Component, FaultKind, to_millis};
use crate::world::World;
use crate::world::topology::{MonitorConfig, MonitorIndex};
use crate::world::truth::{FailureLevel, FaultEffect};

/// Longest outage that a user would mistake for packet loss.
const MAX_BLIP_MS: i64 = 3_000;
/// Highest failure rate that counts as normal background noise.
const MAX_BACKGROUND_FAILURE_RATE: f64 = 0.05;
/// Failure rate at which nearly every user is affected.
const SEVERE_FAILURE_RATE: f64 = 0.75;
/// Number of intervals that a partial outage must exceed before an alert is required.
const MIN_PARTIAL_OUTAGE_INTERVALS: i64 = 5;
/// Gap between consecutive checks when a failure is confirmed immediately.
const CONFIRMATION_GAP_MS: i64 = 1_000;
/// Time allowed for an alert on top of the interval and the checks themselves.
const ALERT_OVERHEAD_MS: i64 = 2_000;

/// Whether a fault should cause an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AlertExpectation {
    Required,
    Forbidden,
    Optional,
}

/// The ground truth for a case, against which alerts are scored.
#[derive(Debug, Clone)]
pub struct Label {
    pub expectation: AlertExpectation,
    /// Monitors whose targets really fail in enough regions to count as down.
    pub failing_monitors: Vec<MonitorIndex>,
    /// When the fault starts, in milliseconds since the start of the run.
    pub start_ms: i64,
    /// When the fault ends, in milliseconds since the start of the run.
    pub end_ms: i64,
    /// How soon the alert should arrive. Only set if the scenario has a single fault, with a
    /// failure rate of 100%.
    pub target_delay: Option<TargetDelay>,
    /// Whether checks fail immediately, rather than after a timeout or a slow response.
    pub fails_immediately: bool,
}

/// How soon an alert should arrive, in milliseconds:
/// `check interval / regions + 2 seconds + time for the checks to fail`.
///
/// Regions take turns to check, but only failing regions can detect the fault. If three of five
/// regions fail, the interval is therefore divided by three. Dividing by five would give a deadline
/// that usually passes before any check has failed.
///
/// The formula assumes that the failing regions' checks are evenly spaced. In practice, the healthy
/// regions' turns leave gaps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TargetDelay {
    /// The target when the interval is divided among the failing regions.
    pub failing_regions_ms: i64,
    /// The target when the interval is divided among all of the monitor's regions, as if each could
    /// see the fault.
    pub all_regions_ms: i64,
}

/// Computes the ground truth for the faults in `world`.
pub(super) fn from_world(world: &World) -> Label {
    let effects = &world.truth.effects;
    let start_ms = effects.iter().map(|effect| effect.start_ms).min().unwrap_or(0);
    let end_ms = effects.iter().map(|effect| effect.end_ms).max().unwrap_or(0);
    let no_alert = Label {
        expectation: AlertExpectation::Forbidden,
        failing_monitors: Vec::new(),
        start_ms,
        end_ms,
        target_delay: None,
        fails_immediately: true,
    };
    let Some(effect) = effects.iter().find(|effect| effect.kind.component() == Component::Target)
    else {
        return no_alert;
    };

    let reaches_quorum = |monitor: &MonitorIndex| {
        let config = &world.topology.monitors[*monitor];
        effect.failure == FailureLevel::Down
            && count_failing_regions(effect, config) >= config.quorum
    };
    let failing_monitors: Vec<MonitorIndex> =
        effect.monitors.iter().copied().filter(reaches_quorum).collect();
    let expectations = failing_monitors
        .iter()
        .map(|monitor| alert_expectation(world, effect, &world.topology.monitors[*monitor]));
    let Some(expectation) = expectations.min() else {
        return Label { start_ms: effect.start_ms, ..no_alert };
    };

    let is_single_full_outage = effects.len() == 1 && effect.failure_rate >= 1.0;
    let targets = failing_monitors
        .iter()
        .map(|monitor| target_delay(world, effect, &world.topology.monitors[*monitor]));
    // An alert for any affected monitor covers them all, so use the shortest target delay.
    let shortest_delay = targets.reduce(|a, b| TargetDelay {
        failing_regions_ms: a.failing_regions_ms.min(b.failing_regions_ms),
        all_regions_ms: a.all_regions_ms.min(b.all_regions_ms),
    });

    Label {
        expectation,
        target_delay: if is_single_full_outage { shortest_delay } else { None },
        fails_immediately: failing_monitors
            .iter()
            .all(|monitor| time_to_fail_ms(world, effect, &world.topology.monitors[*monitor]) == 0),
        failing_monitors,
        start_ms: effect.start_ms,
        end_ms: effect.end_ms,
    }
}

/// Returns the number of the monitor's regions that the fault affects.
fn count_failing_regions(effect: &FaultEffect, monitor: &MonitorConfig) -> usize {
    monitor.regions.iter().filter(|region| effect.regions.contains(region)).count()
}

fn target_delay(world: &World, effect: &FaultEffect, monitor: &MonitorConfig) -> TargetDelay {
    let fixed_delay =
        ALERT_OVERHEAD_MS + required_failures(monitor) * time_to_fail_ms(world, effect, monitor);
    let stagger = |regions: usize| monitor.interval / i64::try_from(regions).unwrap_or(1).max(1);
    TargetDelay {
        failing_regions_ms: stagger(count_failing_regions(effect, monitor)) + fixed_delay,
        all_regions_ms: stagger(monitor.regions.len()) + fixed_delay,
    }
}

fn required_failures(monitor: &MonitorConfig) -> i64 {
    i64::from(monitor.thresholds.fail_after)
}

/// Returns how long a check takes to fail during the fault.
fn time_to_fail_ms(world: &World, effect: &FaultEffect, monitor: &MonitorConfig) -> i64 {
    let latency = world.scenario.faults[effect.fault_index].latency.map_or(0, to_millis);
    match effect.kind {
        FaultKind::Hang => monitor.timeout,
        FaultKind::Slow => latency.min(monitor.timeout),
        _ => 0,
    }
}

fn alert_expectation(
    world: &World,
    effect: &FaultEffect,
    monitor: &MonitorConfig,
) -> AlertExpectation {
    let fault = &world.scenario.faults[effect.fault_index];
    let total_ms = effect.end_ms - effect.start_ms;
    let outage_ms = fault.down.map_or(total_ms, |down| to_millis(down).min(total_ms));
    let confirmation_ms = required_failures(monitor)
        * (time_to_fail_ms(world, effect, monitor) + CONFIRMATION_GAP_MS);

    if outage_ms <= MAX_BLIP_MS || effect.failure_rate <= MAX_BACKGROUND_FAILURE_RATE {
        AlertExpectation::Forbidden
    } else if effect.failure_rate < 1.0 {
        let is_long = outage_ms > MIN_PARTIAL_OUTAGE_INTERVALS * monitor.interval;
        if effect.failure_rate >= SEVERE_FAILURE_RATE && is_long {
            AlertExpectation::Required
        } else {
            AlertExpectation::Optional
        }
    } else if outage_ms > monitor.interval + confirmation_ms {
        AlertExpectation::Required
    } else {
        AlertExpectation::Optional
    }
}
