//! Tests that [`Criteria`] hashes never change.
//!
//! Open incidents store these hashes. If an upgrade changed one, the monitor would look edited, and
//! its recovery would be reported as `superseded`. The hashes cover the serialised monitor, so keep
//! the order of existing fields, and don't serialise a new field while it has its default value.
//!
//! Each line of `criteria.jsonl` contains a monitor and its stored criteria, starting with those of
//! version 0.5.0. Add lines for new kinds and fields, but never edit an existing line. The monitors
//! aren't validated, so that `all-fields` can also fix the order of fields that exclude each other.

use hyperverge_control_core::incident::Criteria;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use serde::Deserialize;
use serde_json::json;

#[derive(Deserialize)]
struct Case {
    criteria: Criteria,
    monitor: MonitorSpec,
}

fn cases() -> impl Iterator<Item = Case> {
    include_str!("criteria.jsonl").lines().map(|line| serde_json::from_str(line).expect(line))
}

#[test]
fn stored_hashes_do_not_change() {
    let mut changes = Vec::new();
    for Case { criteria: stored, monitor } in cases() {
        let current = Criteria::from_spec(&monitor);
        if current != stored {
            changes.push(format!("{}: was {}, is {}", monitor.name, json!(stored), json!(current)));
        }
    }
    assert!(changes.is_empty(), "open incidents rely on these hashes:\n{}", changes.join("\n"));
}

#[test]
fn every_kind_has_a_stored_hash() {
    for kind in Kind::ALL {
        assert!(cases().any(|case| case.monitor.kind == kind), "add {kind:?} to criteria.jsonl");
    }
}
