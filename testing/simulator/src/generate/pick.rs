//! Generates the regions and monitors of a random scenario.

use crate::random::Random;
use serde_json::{Value, json};

/// Generates the region with the given index.
pub(super) fn random_region(index: i64, random: &mut Random) -> Value {
    json!({
        "name": format!("region-{}", index + 1),
        "agents": random.between(1, 2),
        "provider": format!("provider-{}", random.between(1, 2)),
        "delay": format!("{}ms", random.between(5, 150)),
        "loss": if random.chance(0.3) { 0.02 } else { 0.0 },
    })
}

/// Generates the monitor with the given index. If `allow_quorum_of_one` is set, a single failing
/// region may be enough to mark it down.
pub(super) fn random_monitor(
    index: i64,
    region_count: usize,
    allow_quorum_of_one: bool,
    random: &mut Random,
) -> Value {
    let interval = random.choose(&[10, 15, 20, 30, 60]).copied().unwrap_or(30);
    let timeout = random.choose(&[1, 3, 5, 10]).copied().unwrap_or(5).min(interval);
    let scheme = if random.chance(0.7) { "https" } else { "http" };
    let all_regions = random.chance(0.7) || region_count < 3;
    let (host, address) = random_target(index, random);
    let region_names: Vec<String> =
        (1..region_count).map(|region| format!("region-{region}")).collect();
    let voter_count = if all_regions { region_count } else { region_names.len() };

    let mut monitor = json!({
        "name": format!("monitor-{}", index + 1),
        "target": format!("{scheme}://{host}/{index}"),
        "interval": format!("{interval}s"),
        "timeout": format!("{timeout}s"),
        "regions": if all_regions { vec!["*".to_owned()] } else { region_names },
        "depends_on": if index > 0 && random.chance(0.15) { vec!["monitor-1"] } else { Vec::new() },
        "notify": if random.chance(0.3) { vec!["second"] } else { Vec::new() },
        "policy": {
            "quorum": random_quorum(voter_count, allow_quorum_of_one, random),
            "fail_after": random.between(1, 3),
            "recover_after": random.between(1, 3),
            "confirm": random.chance(0.8),
            "flap": { "changes": 4, "within": "10m", "settle": "2m" },
        },
    });
    if let Some(address) = address {
        monitor["address"] = address.into();
    }
    monitor
}

/// Generates a host name and an optional IP address.
///
/// Most targets get their own site and network, because a faulty agent can only be identified from
/// failures of unrelated targets.
fn random_target(index: i64, random: &mut Random) -> (String, Option<String>) {
    match random.between(0, 9) {
        0 => (format!("host-{}.shared.example", random.between(1, 3)), None),
        1 => (format!("www.own-{index}.example"), Some(format!("203.0.113.{}", index + 1))),
        _ => (format!("www.own-{index}.example"), None),
    }
}

fn random_quorum(voter_count: usize, allow_quorum_of_one: bool, random: &mut Random) -> Value {
    match random.between(0, 3) {
        _ if allow_quorum_of_one && random.chance(0.5) => json!("any"),
        0 => json!("all"),
        1 if voter_count >= 2 => json!({ "count": 2 }),
        _ => json!("majority"),
    }
}
