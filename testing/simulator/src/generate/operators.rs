//! Adds what operators do to a generated scenario, and lowers its overload limits.

use super::{FAULT_WINDOW_SECS, MAX_FAULT_SECS, WARM_UP_SECS, name_field, seconds};
use crate::random::Random;
use serde_json::{Value, json};

/// Adds acknowledgements and occasionally a silence, at random times while faults are likely.
pub(super) fn add_actions(file: &mut Value, random: &mut Random) {
    let random_time = |random: &mut Random| {
        seconds(random.between(WARM_UP_SECS, WARM_UP_SECS + FAULT_WINDOW_SECS))
    };
    let acknowledgements = (0..random.between(0, 3)).map(|_| {
        json!({
            "at": random_time(random),
            "channel": if random.chance(0.7) { "default" } else { "second" },
            "whole_group": random.chance(0.3),
        })
    });
    file["acknowledgements"] = acknowledgements.collect();

    let monitors = file["monitors"].as_array().map(Vec::as_slice).unwrap_or_default();
    let silenced_name = random.choose(monitors).and_then(name_field);
    if let Some(name) = silenced_name.filter(|_| random.chance(0.15)) {
        file["silences"] = json!([{
            "at": random_time(random),
            "for": seconds(random.between(10, MAX_FAULT_SECS)),
            "matchers": { "monitors": [name] },
        }]);
    }
}

/// Lowers the overload limits of every other scenario, because generated fleets are too small to
/// reach the production limits.
pub(super) fn lower_overload_limits(file: &mut Value, random: &mut Random) {
    if random.chance(0.5) {
        let control = &mut file["control"];
        control["large_outage_monitors"] = random.between(1, 4).into();
        control["incidents_per_batch"] = random.between(1, 3).into();
        if random.chance(0.3) {
            control["huge_outage_pairs"] = random.between(4, 20).into();
        }
    }
}
