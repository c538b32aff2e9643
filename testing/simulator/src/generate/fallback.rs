//! Generates situations in which the first region's agent sends fallback alerts, or must not.

use super::on_call::{REGIONS, monitor, outage, random_kind};
use super::seconds;
use crate::random::Random;
use serde_json::{Value, json};

fn installation(faults: Vec<Value>, random: &mut Random) -> Value {
    let mut regions = json!(REGIONS[..random.between(1, 3).unsigned_abs() as usize]);
    regions[0] = json!({ "name": REGIONS[0], "fallback_after": "3m" });
    json!({ "regions": regions, "monitors": [monitor("checkout"), monitor("docs")], "faults": faults })
}

/// The control plane or its database is down. Either all monitors are silenced or in maintenance
/// at first, or a service fails after the first fallback alert.
pub(super) fn dead_control_plane(start: i64, random: &mut Random) -> Value {
    let kind = random.choose(&["control_crash", "database"]);
    let mut faults = vec![json!({ "kind": kind, "at": seconds(start), "for": "10m" })];
    if random.chance(0.4) {
        faults.push(outage(random_kind(random), "checkout", start + random.between(200, 260), 450));
        return installation(faults, random);
    }

    let mut file = installation(faults, random);
    let key = if random.chance(0.6) { "maintenance_windows" } else { "silences" };
    let duration = seconds(random.between(300, 700));
    file[key] =
        json!([{ "at": seconds(start - 10), "for": duration, "matchers": { "monitors": ["*"] } }]);
    file
}

/// The agent stops, sleeps or loses its own network, while the control plane keeps working.
pub(super) fn absent_agent(start: i64, random: &mut Random) -> Value {
    let choices: [&[&str]; 3] =
        [&["agent_crash"], &["agent_suspend"], &["agent_egress", "partition"]];
    let kinds = random.choose(&choices).copied().unwrap_or_default();
    let duration = seconds(random.between(200, 600));
    let faults = kinds.iter().map(|kind| {
        json!({ "kind": kind, "regions": REGIONS[..1], "at": seconds(start), "for": duration })
    });
    installation(faults.collect(), random)
}
