//! Replays paging decisions recorded by the simulator. Each line of a recording is a JSON object
//! with the time, the planner's input and the resulting plan.
//!
//! The recordings come from `testing/simulator/scenarios/parent.toml`, using four seeds in which a
//! gateway's dependants were seen failing before the gateway itself. Only the gateway must be
//! announced. If you change a rule so that different plans are correct, update the recordings.

use crate::units::ts;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::{Input, Plan, PlannedAnnouncement, plan};
use serde::Deserialize;

#[derive(Deserialize)]
struct RecordedDecision {
    now: i64,
    input: Input,
    plan: Plan,
}

fn without_wording(mut plan: Plan) -> Plan {
    plan.new_groups.iter_mut().for_each(|group| group.summary.clear());
    plan.dismissals.iter_mut().for_each(|dismissal| dismissal.explanation = "".into());
    plan.suppressions.iter_mut().for_each(|suppression| suppression.explanation = "".into());
    plan
}

#[test]
fn notification_planner_reproduces_recorded_decisions() {
    let mut mismatches = Vec::new();
    for (seed, lines) in [
        (1019, include_str!("recorded/parent-1019.jsonl")),
        (1033, include_str!("recorded/parent-1033.jsonl")),
        (1036, include_str!("recorded/parent-1036.jsonl")),
        (1077, include_str!("recorded/parent-1077.jsonl")),
    ] {
        let mut notifications = 0;
        for (index, line) in lines.lines().enumerate() {
            let recorded: RecordedDecision = serde_json::from_str(line).expect("a decision");
            let actual = plan(&recorded.input, ts(recorded.now));
            let is_outage_announcement = |announcement: &&PlannedAnnouncement| {
                !announcement.is_low_priority && announcement.kind == NoticeKind::Opened
            };
            notifications += actual.announcements.iter().filter(is_outage_announcement).count();
            // The recordings keep their original wording, as evidence in a database does.
            assert!(actual.includes(&recorded.plan, false), "seed {seed}, decision {index}");
            if without_wording(actual.clone()) != without_wording(recorded.plan) {
                let actual_json = serde_json::to_string(&actual).unwrap();
                mismatches.push(format!("seed {seed}, decision {index}: {actual_json}"));
            }
        }
        assert_eq!(notifications, 1, "seed {seed}: the gateway");
    }
    assert!(mismatches.is_empty(), "other plans:\n{}", mismatches.join("\n"));
}
