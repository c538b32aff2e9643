//! Calculates how long the system needs to settle after the last fault.
//!
//! This depends on the monitors' policies: a region recovers after `recover_after` checks, and a
//! flapping incident resolves only after being healthy for `flap.settle`. An offline agent reports
//! again at its next check, so `stale_after` only determines which infrastructure faults can change
//! an incident's state.

use super::faults::STEP_MS;
use super::{Fault, FaultKind, Scenario, Side, ms};
use crate::world::cast::{Cast, CastMonitor, MonitorIndex};
use crate::world::truth::{Extent, Truth, regions_of};
use hyperverge_control_core::vantage::MIN_DISTRUST;
use hyperverge_protocol::monitor::Flap;

/// Default settle time, in milliseconds.
const USUAL_MS: i64 = 900_000;
/// Allowance for message delivery, backoff and task intervals, in milliseconds.
const SLACK_MS: i64 = 60_000;

/// The minimum settle time for a scenario.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Least {
    pub(super) time: i64,
    /// Explains which monitor or fault requires this duration.
    pub(super) why: String,
}

/// Returns the settle time in milliseconds for a scenario that doesn't specify one.
pub(super) fn usual(scenario: &Scenario) -> i64 {
    least(scenario).time.saturating_add(SLACK_MS).max(USUAL_MS)
}

/// Returns the minimum settle time, considering both the initial and final configuration of each
/// monitor.
pub(super) fn least(scenario: &Scenario) -> Least {
    if scenario.changes.is_empty() {
        return least_of(scenario);
    }
    let (before, after) = (least_of(scenario), least_of(&scenario.changed()));
    if after.time > before.time { after } else { before }
}

fn least_of(scenario: &Scenario) -> Least {
    let cast = Cast::of(scenario, scenario.seed);
    let truth = Truth::of(scenario, &cast);
    let ours = truth.extents.iter().any(is_felt);
    let mut least = match (ours, scenario.changes.is_empty()) {
        (true, _) => Least {
            time: MIN_DISTRUST.as_millis(),
            why: format!("an agent stays distrusted for {MIN_DISTRUST} ms"),
        },
        (false, false) => {
            Least { time: SLACK_MS, why: "agents must get the monitors that changed".to_owned() }
        }
        (false, true) => Least { time: 0, why: String::new() },
    };

    for monitor in 0..cast.monitors.len() {
        let (time, why) = of_monitor(&cast, &truth, monitor, least.time > 0);
        if time > least.time {
            let name = cast.monitors[monitor].name();
            least = Least { time, why: format!("{why} of `{name}` take so long") };
        }
    }

    let back = set_back(scenario);
    if back > 0 {
        least.time = least.time.saturating_add(back);
        least.why.push_str(", and a clock was set back");
    }
    least
}

/// Returns `true` for agent, link and control plane faults that can have an observable effect.
fn is_felt(extent: &Extent) -> bool {
    extent.kind.side() != Side::Target && extent.kind != FaultKind::AgentClock
}

/// Returns the largest backward step of the database clock, in milliseconds. No result counts as
/// new until the clock has caught up.
fn set_back(scenario: &Scenario) -> i64 {
    let steps = scenario.faults.iter().filter(|fault| fault.kind == FaultKind::ControlClock);
    let back = steps.filter_map(Fault::step).filter(|step| (-STEP_MS..0).contains(step));
    -back.min().unwrap_or(0)
}

fn of_monitor(
    cast: &Cast,
    truth: &Truth,
    monitor: MonitorIndex,
    ours: bool,
) -> (i64, &'static str) {
    let watched = &cast.monitors[monitor];
    let fails = |it: &&Extent| it.breaks(monitor) || is_seen_wrong(cast, it, watched);
    let failing: Vec<&Extent> = truth.extents.iter().filter(fails).collect();
    if failing.is_empty() && !ours {
        return (0, "");
    }

    let policy = &watched.monitor.spec.policy;
    let recovered = i64::from(watched.thresholds.recover_after) * watched.interval;
    if may_flap(truth, &failing, &policy.flap, watched.thresholds.stale_after.as_millis()) {
        (
            recovered.saturating_add(ms(policy.flap.settle)),
            "`recover_after` checks and `flap.settle`",
        )
    } else {
        (recovered, "`recover_after` checks")
    }
}

/// Returns `true` if the fault makes the monitor's agents report false failures. These open a
/// below-quorum incident, which also counts towards flapping.
fn is_seen_wrong(cast: &Cast, own: &Extent, watched: &CastMonitor) -> bool {
    matches!(own.kind, FaultKind::AgentDns | FaultKind::AgentEgress)
        && regions_of(cast, &own.agents).iter().any(|region| watched.seats.contains(region))
}

/// Returns `true` if the faults in `failing` could change a monitor's state often enough to count
/// as flapping.
fn may_flap(truth: &Truth, failing: &[&Extent], flap: &Flap, stale_after: i64) -> bool {
    if flap.changes == 0 || failing.is_empty() {
        return false;
    }
    if failing.iter().any(|extent| extent.comes_and_goes()) {
        return true;
    }

    let mut turns = turns_of(failing);
    // An infrastructure fault can break the quorum during an outage, and regaining the quorum
    // counts as a transition.
    let ends = truth.extents.iter().filter(|own| may_end_a_quorum(own, stale_after));
    for own in ends {
        if failing.iter().any(|extent| extent.from < own.until && own.from < extent.until) {
            turns.push(own.until);
        }
    }

    turns.sort_unstable();
    let within = ms(flap.within);
    turns.windows(flap.changes as usize).any(|some| {
        some.first().zip(some.last()).is_some_and(|(first, last)| last - first <= within)
    })
}

/// Returns `true` if the fault can cost agents their votes, through false failures or by keeping
/// them offline until their results are stale.
fn may_end_a_quorum(own: &Extent, stale_after: i64) -> bool {
    let sight =
        matches!(own.kind, FaultKind::AgentDns | FaultKind::AgentEgress | FaultKind::AgentResolver);
    let clock = own.kind == FaultKind::ControlClock;
    is_felt(own) && (sight || clock || own.until - own.from >= stale_after)
}

/// Returns the times at which a target starts and stops failing, merging overlapping and adjacent
/// faults.
fn turns_of(failing: &[&Extent]) -> Vec<i64> {
    let mut spans: Vec<(i64, i64)> = failing.iter().map(|it| (it.from, it.until)).collect();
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
