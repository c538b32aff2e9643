//! Generates random monitor edits, pauses and deletions.

use super::{FAULT_WINDOW_SECS, MAX_FAULT_SECS, WARM_UP_SECS, name_field};
use crate::random::Random;
use serde_json::{Value, json};

/// Generates a scenario's monitor changes, with at most one kind of change per monitor.
pub(super) fn random_changes(
    monitors: &[Value],
    regions: &[String],
    random: &mut Random,
) -> Vec<Value> {
    // Leave half of the scenarios without changes, because detection times aren't verified for
    // changed monitors.
    let probability = if random.chance(0.5) { 0.4 } else { 0.0 };
    let mut changes = Vec::new();
    for (index, monitor) in monitors.iter().enumerate() {
        let Some(name) = name_field(monitor).filter(|_| random.chance(probability)) else {
            continue;
        };
        let change = |at: i64, key: &str, value: Value| json!({ "at": format!("{at}s"), "monitors": [name], key: value });
        let at = random.between(WARM_UP_SECS, WARM_UP_SECS + FAULT_WINDOW_SECS);
        match random.between(0, 4) {
            // Never delete the first monitor, because other monitors may depend on it.
            0 if index > 0 => changes.push(change(at, "delete", json!(true))),
            0 | 1 => {
                let resume_at = at + random.between(1, MAX_FAULT_SECS);
                changes.push(change(at, "set", json!({ "enabled": false })));
                changes.push(change(resume_at, "set", json!({ "enabled": true })));
            }
            _ => changes.push(change(at, "set", random_edit(monitor, regions, random))),
        }
    }
    changes
}

/// Returns a random edit whose values differ from the monitor's current settings.
fn random_edit(monitor: &Value, regions: &[String], random: &mut Random) -> Value {
    match random.between(0, 2) {
        0 if monitor["regions"] != json!(["*"]) => json!({ "regions": ["*"] }),
        0 if regions.len() > 2 => json!({ "regions": regions[1..] }),
        1 => json!({ "interval": if monitor["interval"] == "20s" { "10s" } else { "20s" } }),
        _ => json!({ "labels": { "team": "shop" } }),
    }
}
