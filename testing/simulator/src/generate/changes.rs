//! Edits, pauses and deletions in a scenario that is made up.

use super::{CALM, LONGEST, STORM, name_of};
use crate::random::Random;
use serde_json::{Value, json};

/// The changes of a scenario. Each monitor has at most one kind of them.
pub(super) fn changes(monitors: &[Value], regions: &[String], random: &mut Random) -> Vec<Value> {
    // Half of the scenarios have none, because changed monitors are not checked for detection times.
    let share = if random.chance(0.5) { 0.4 } else { 0.0 };
    let mut changes = Vec::new();
    for (index, monitor) in monitors.iter().enumerate() {
        let Some(name) = name_of(monitor).filter(|_| random.chance(share)) else { continue };
        let change = |at: i64, key: &str, value: Value| json!({ "at": format!("{at}s"), "monitors": [name], key: value });
        let at = random.between(CALM, CALM + STORM);
        match random.between(0, 4) {
            // Others may depend on the first monitor.
            0 if index > 0 => changes.push(change(at, "delete", json!(true))),
            0 | 1 => {
                let resumed = at + random.between(1, LONGEST);
                changes.push(change(at, "set", json!({ "enabled": false })));
                changes.push(change(resumed, "set", json!({ "enabled": true })));
            }
            _ => changes.push(change(at, "set", edit(monitor, regions, random))),
        }
    }
    changes
}

/// Fields that differ from the monitor's own.
fn edit(monitor: &Value, regions: &[String], random: &mut Random) -> Value {
    match random.between(0, 2) {
        0 if monitor["regions"] != json!(["*"]) => json!({ "regions": ["*"] }),
        0 if regions.len() > 2 => json!({ "regions": regions[1..] }),
        1 => json!({ "interval": if monitor["interval"] == "20s" { "10s" } else { "20s" } }),
        _ => json!({ "labels": { "team": "shop" } }),
    }
}
