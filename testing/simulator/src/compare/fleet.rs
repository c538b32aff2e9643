//! Generates fleets of regions, agents and monitors from a seed. Monitors use the default policy
//! unless the fault kind requires another.

use crate::random::Random;
use serde_json::{Value, json};

/// IP address prefix of the targets that share a hosting provider.
pub(super) const PROVIDER_NETWORK: &str = "203.0.113.";
/// Response time at which a check is degraded.
const DEGRADED_LATENCY_MS: i64 = 1_000;
/// Response time at which a check fails.
const FAILED_LATENCY_MS: i64 = 3_000;

/// The constraints that a fault kind places on its fleet.
#[derive(Debug)]
pub(super) struct FleetShape {
    /// Minimum and maximum number of regions.
    pub(super) region_range: (i64, i64),
    /// The `policy.quorum` used by every monitor.
    pub(super) quorum: Value,
    /// Number of regions whose agents are made faulty. Only used for faults that break enough
    /// agents to look like an outage, and zero otherwise.
    pub(super) faulty_regions: i64,
}

impl Default for FleetShape {
    fn default() -> Self {
        Self { region_range: (3, 7), quorum: json!("majority"), faulty_regions: 0 }
    }
}

/// A generated fleet, in the scenario file format.
#[derive(Debug)]
pub(super) struct Fleet {
    pub(super) region_names: Vec<String>,
    pub(super) monitor_names: Vec<String>,
    pub(super) region_entries: Vec<Value>,
    pub(super) monitor_entries: Vec<Value>,
    pub(super) replicas: i64,
    /// Number of regions with faulty agents, copied from [`FleetShape::faulty_regions`].
    pub(super) faulty_regions: i64,
}

impl Fleet {
    pub(super) fn region_count(&self) -> i64 {
        i64::try_from(self.region_names.len()).unwrap_or(i64::MAX)
    }

    /// Generates a fleet with the regions specified by `shape` and 6 to 12 monitors, of which 3 to
    /// 5 share a provider.
    pub(super) fn generate(shape: &FleetShape, random: &mut Random) -> Self {
        let (min_regions, max_regions) = shape.region_range;
        let region_names: Vec<String> = (1..=random.between(min_regions, max_regions))
            .map(|number| format!("region-{number}"))
            .collect();
        let region_entries = region_names.iter().map(|name| region_entry(name, random)).collect();
        let shared_provider_count = random.between(3, 5);
        let monitor_count = random.between(6, 12);
        let monitor_names: Vec<String> =
            (1..=monitor_count).map(|number| format!("monitor-{number}")).collect();
        let monitor_entries = (1..=monitor_count)
            .map(|number| monitor_entry(number, number <= shared_provider_count, shape, random))
            .collect();
        let replicas = random.between(1, 2);
        Self {
            region_names,
            monitor_names,
            region_entries,
            monitor_entries,
            replicas,
            faulty_regions: shape.faulty_regions,
        }
    }
}

fn region_entry(name: &str, random: &mut Random) -> Value {
    json!({
        "name": name,
        "agents": if random.chance(0.3) { 2 } else { 1 },
        "provider": format!("provider-{}", random.between(1, 3)),
        "delay": format!("{}ms", random.between(5, 150)),
        "loss": if random.chance(0.3) { 0.01 } else { 0.0 },
    })
}

fn monitor_entry(
    number: i64,
    shares_provider: bool,
    shape: &FleetShape,
    random: &mut Random,
) -> Value {
    let interval = random.choose(&[10, 30, 60]).copied().unwrap_or(30);
    let timeout = if interval == 10 { 5 } else { 10 };
    let mut entry = json!({
        "name": format!("monitor-{number}"),
        "target": format!("https://www.shop-{number}.example/health"),
        "interval": format!("{interval}s"),
        "timeout": format!("{timeout}s"),
        "warn": { "latency": format!("{DEGRADED_LATENCY_MS}ms") },
        "expect": { "latency": format!("{FAILED_LATENCY_MS}ms") },
        "policy": { "quorum": shape.quorum },
    });
    if shares_provider {
        entry["address"] = format!("{PROVIDER_NETWORK}{}", 10 + number).into();
    }
    entry
}
