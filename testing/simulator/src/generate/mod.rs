//! Generates random scenarios from a seed, with small fleets, unusual policies, overlapping faults
//! and monitor changes.
//!
//! Scenarios stay within the conditions that HyperVerge's guarantees assume:
//!
//! - Agent faults affect only one region, because faulty agents in enough regions look like a real
//!   outage.
//! - Most targets have their own site and network, so that a faulty agent can be identified.
//!
//! Some scenarios have enough monitors to reach the limits on confirmation checks. One seed in
//! four is instead an everyday situation at default settings (see `on_call.rs`).

mod changes;
mod fallback;
mod neighbours;
mod on_call;
mod operators;
mod pick;
mod restarts;
mod shrink;

use crate::random::{Random, Stream};
use crate::scenario::{Component, Fault, FaultKind, Scenario, ScenarioError, read};
use hyperverge_protocol::duration::Span;
use pick::{random_monitor, random_region};
use serde_json::{Value, json};

pub use neighbours::scenario_with_neighbours;
pub use restarts::interrupted_scenario;
pub use shrink::shrink;

/// Length of the initial fault-free period in which monitors are assigned, in seconds.
const WARM_UP_SECS: i64 = 180;
/// Length of the period in which faults can start, in seconds.
const FAULT_WINDOW_SECS: i64 = 360;
/// Maximum duration of a fault, in seconds.
const MAX_FAULT_SECS: i64 = 240;
const MAX_PARTIAL_FAULT_SECS: i64 = 1_500;

/// Generates the scenario for `seed`.
pub fn scenario(seed: u64) -> Result<Scenario, ScenarioError> {
    let mut random = Random::new(seed, Stream::Operations);
    let mut file = if seed.is_multiple_of(4) {
        on_call::situation(seed / 4, &mut random)
    } else {
        let mut file = random_fleet(seed);
        operators::add_actions(&mut file, &mut random);
        file
    };
    operators::lower_overload_limits(&mut file, &mut random);
    to_scenario(file, seed)
}

fn to_scenario(mut file: Value, seed: u64) -> Result<Scenario, ScenarioError> {
    file["name"] = format!("seed-{seed}").into();
    file["seed"] = seed.into();

    let text = toml::to_string(&file).map_err(|error| ScenarioError::Syntax(error.to_string()))?;
    read(&text, "generated")
}

/// Generates a scenario file with random policies, faults and monitor changes.
fn random_fleet(seed: u64) -> Value {
    let mut random = Random::new(seed, Stream::Scenarios);
    let regions: Vec<Value> =
        (0..random.between(2, 5)).map(|index| random_region(index, &mut random)).collect();
    let allow_quorum_of_one = random.chance(0.12);
    let monitor_count =
        if random.chance(0.25) { random.between(10, 20) } else { random.between(2, 9) };
    let monitors: Vec<Value> = (0..monitor_count)
        .map(|index| random_monitor(index, regions.len(), allow_quorum_of_one, &mut random))
        .collect();
    let replicas = if random.chance(0.4) { 2 } else { 1 };
    let region_names: Vec<String> = regions.iter().filter_map(name_field).collect();
    let monitor_names: Vec<String> = monitors.iter().filter_map(name_field).collect();

    let mut faults = Vec::new();
    for _ in 0..random.between(1, 5) {
        let fault = random_fault(&region_names, &monitor_names, replicas, &mut random);
        let breaks_other_region =
            |other: &Fault| causes_false_failures(other.kind) && other.regions != fault.regions;
        let conflicts = causes_false_failures(fault.kind) && faults.iter().any(breaks_other_region);
        if !conflicts {
            faults.push(fault);
        }
    }
    faults.extend(random_partial_fault(seed, &monitor_names));
    let faults: Vec<Value> =
        faults.iter().filter_map(|fault| serde_json::to_value(fault).ok()).collect();

    json!({
        "settle": "8m",
        "regions": regions,
        "monitors": monitors,
        "channels": ["default", "second"],
        "control": {
            "replicas": replicas,
            "group_wait": if random.chance(0.3) { "0s" } else { "5s" },
            "transaction": if random.chance(0.2) { "200ms" } else { "10ms" },
        },
        "routes": random_routes(&mut random),
        "maintenance_windows": random_maintenance_windows(&monitor_names, &mut random),
        "faults": faults,
        "changes": changes::random_changes(&monitors, &region_names, &mut random),
    })
}

/// Generates an intermittent fault for one seed in ten. The fault fails a fraction of a monitor's
/// requests, for long enough that the elevated failure rate is detected.
fn random_partial_fault(seed: u64, monitors: &[String]) -> Option<Fault> {
    let mut random = Random::new(!seed, Stream::Scenarios);
    let name = random.choose(monitors).filter(|_| random.chance(0.1))?.clone();
    let mut random_span = |min, max| Span::from_secs(random.between(min, max).unsigned_abs());
    let mut fault = Fault::new(
        FaultKind::ServerError,
        random_span(WARM_UP_SECS, WARM_UP_SECS + FAULT_WINDOW_SECS),
    );
    (fault.duration, fault.monitors) =
        (Some(random_span(MAX_FAULT_SECS, MAX_PARTIAL_FAULT_SECS)), vec![name]);
    fault.failure_rate = *random.choose(&[0.1, 0.2, 0.33, 0.5, 0.8])?;
    Some(fault)
}

/// Randomly returns either no routes or routes that match low-priority incidents.
fn random_routes(random: &mut Random) -> Value {
    if random.chance(0.6) {
        return json!([]);
    }
    json!([
        { "name": "fleet", "match": { "subject": ["agent", "region"] }, "channels": ["second"] },
        { "name": "quiet", "match": { "scope": ["local"] }, "channels": ["second"] },
    ])
}

/// Occasionally returns a maintenance window, so that some notifications are suppressed.
fn random_maintenance_windows(monitors: &[String], random: &mut Random) -> Value {
    let Some(name) = random.choose(monitors).filter(|_| random.chance(0.2)).cloned() else {
        return json!([]);
    };
    let start = random.between(WARM_UP_SECS, WARM_UP_SECS + FAULT_WINDOW_SECS);
    let duration = random.between(10, MAX_FAULT_SECS);
    json!([{
        "name": "planned",
        "at": format!("{start}s"),
        "for": format!("{duration}s"),
        "matchers": { "monitors": [name] },
    }])
}

/// Formats a number of seconds as a duration in a scenario file.
fn seconds(count: i64) -> String {
    format!("{count}s")
}

fn name_field(value: &Value) -> Option<String> {
    value.get("name")?.as_str().map(str::to_owned)
}

/// Returns `true` if the fault makes an agent report failures for healthy targets.
fn causes_false_failures(kind: FaultKind) -> bool {
    matches!(kind, FaultKind::AgentDns | FaultKind::AgentEgress)
}

const FAULT_KINDS: [FaultKind; 21] = [
    FaultKind::Refuse,
    FaultKind::Hang,
    FaultKind::Reset,
    FaultKind::ServerError,
    FaultKind::Slow,
    FaultKind::ExpiredCertificate,
    FaultKind::NxDomain,
    FaultKind::Flap,
    FaultKind::AgentDns,
    FaultKind::AgentResolver,
    FaultKind::AgentEgress,
    FaultKind::AgentCrash,
    FaultKind::AgentSuspend,
    FaultKind::AgentClock,
    FaultKind::Partition,
    FaultKind::LinkDelay,
    FaultKind::LinkLoss,
    FaultKind::ControlCrash,
    FaultKind::ControlPause,
    FaultKind::Database,
    FaultKind::ControlClock,
];

fn random_fault(
    regions: &[String],
    monitors: &[String],
    replicas: i64,
    random: &mut Random,
) -> Fault {
    // Favour target faults, because targets fail more often than HyperVerge's components.
    let is_target_fault = random.chance(0.5);
    let kinds: Vec<FaultKind> = FAULT_KINDS
        .into_iter()
        .filter(|kind| (kind.component() == Component::Target) == is_target_fault)
        .collect();
    let kind = random.choose(&kinds).copied().unwrap_or(FaultKind::Refuse);
    let span = |seconds: i64| Span::from_secs(seconds.unsigned_abs());
    let choose_one =
        |names: &[String], random: &mut Random| random.choose(names).cloned().into_iter().collect();

    let mut fault =
        Fault::new(kind, span(random.between(WARM_UP_SECS, WARM_UP_SECS + FAULT_WINDOW_SECS)));
    if !kind.is_instantaneous() {
        fault.duration = Some(span(random.between(3, MAX_FAULT_SECS)));
    }
    match kind.component() {
        Component::Target => {
            let affects_all = random.chance(0.25);
            fault.monitors =
                if affects_all { vec!["*".to_owned()] } else { choose_one(monitors, random) };
            if random.chance(0.3) {
                fault.regions = choose_one(regions, random);
            }
            if random.chance(0.15) {
                fault.failure_rate = 0.5;
            }
        }
        Component::Agent | Component::Link => fault.regions = choose_one(regions, random),
        Component::Control => {
            let replica = u32::try_from(random.between(1, replicas)).ok();
            fault.replica = replica.filter(|_| random.chance(0.5));
        }
    }
    randomise_parameters(&mut fault, random);
    fault
}

/// Sets random values for the parameters that the fault's kind requires.
fn randomise_parameters(fault: &mut Fault, random: &mut Random) {
    let mut random_span = |min, max| Span::from_millis(random.between(min, max).unsigned_abs());
    match fault.kind {
        FaultKind::Slow => fault.latency = Some(random_span(100, 12_000)),
        FaultKind::Flap => {
            (fault.down, fault.up) =
                (Some(random_span(5_000, 60_000)), Some(random_span(5_000, 60_000)));
        }
        FaultKind::LinkDelay => fault.delay = Some(random_span(100, 4_000)),
        FaultKind::LinkLoss => fault.loss = Some(0.3),
        FaultKind::AgentClock | FaultKind::ControlClock => {
            // Limit how far the clock jumps back. New results look outdated until the clock has
            // caught up, and the system must still recover before the run ends.
            let max_backward_ms =
                if fault.kind == FaultKind::AgentClock { 3_600_000 } else { 120_000 };
            let forward_step = random_span(1_000, 3_600_000);
            let backward_step = random_span(1_000, max_backward_ms);
            fault.clock_offset = Some(if random.chance(0.5) {
                forward_step.to_string()
            } else {
                format!("-{backward_step}")
            });
        }
        FaultKind::AgentCrash => fault.reboot = random.chance(0.3),
        _ => {}
    }
}
