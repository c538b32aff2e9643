//! Replays paging decisions recorded by the simulator. Each line of a recording is a JSON object
//! with the time, the planner's input and the resulting plan.
//!
//! The recordings come from `testing/simulator/scenarios/parent.toml`, using four seeds in which a
//! gateway's dependants were seen failing before the gateway itself. Only the gateway must be
//! announced. If you change a rule so that different plans are correct, update the recordings.

use crate::units::ts;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::{Input, Plan, Send, plan};
use serde::Deserialize;

#[derive(Deserialize)]
struct Decision {
    now: i64,
    input: Input,
    plan: Plan,
}

#[test]
fn recorded_inputs_lead_to_the_recorded_plans() {
    let mut different = Vec::new();
    for (seed, lines) in [
        (1019, include_str!("recorded/parent-1019.jsonl")),
        (1033, include_str!("recorded/parent-1033.jsonl")),
        (1036, include_str!("recorded/parent-1036.jsonl")),
        (1077, include_str!("recorded/parent-1077.jsonl")),
    ] {
        let mut notifications = 0;
        for (index, line) in lines.lines().enumerate() {
            let recorded: Decision = serde_json::from_str(line).expect("a decision");
            let made = plan(&recorded.input, ts(recorded.now));
            let opens = |send: &&Send| !send.quiet && send.kind == NoticeKind::Opened;
            notifications += made.sends.iter().filter(opens).count();
            if made != recorded.plan {
                let made = serde_json::to_string(&made).unwrap();
                different.push(format!("seed {seed}, decision {index}: {made}"));
            }
        }
        assert_eq!(notifications, 1, "seed {seed}: the gateway");
    }
    assert!(different.is_empty(), "other plans:\n{}", different.join("\n"));
}
