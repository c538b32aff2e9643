//! Runs randomly generated outages and edits against real processes, including a control plane
//! outage.
//!
//! The harness in `testing/harness/` is written in Python, so that its expected results share no
//! code with HyperVerge. `make campaign NAME=timeline` runs 1,000 outages with all event types.

use anyhow::{Result, ensure};
use hyperverge_e2e::variable;
use std::process::Command;

const TESTING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
/// A seed that generates every kind of outage, including outages that start, end or lie entirely
/// within the control plane's downtime.
const SEED: &str = "86";

pub(crate) fn run_module(arguments: &[&str]) -> Result<()> {
    let mut python = Command::new(variable("HYPERVERGE_TEST_PYTHON")?);
    let status = python.current_dir(TESTING).arg("-m").args(arguments).status()?;
    ensure!(status.success(), "in testing/, `python3 -m {}` failed", arguments.join(" "));
    Ok(())
}

#[test]
fn all_places_report_what_the_targets_saw() -> Result<()> {
    let programs = variable("HYPERVERGE_TEST_BIN_DIR")?;
    let event = "--event=control-plane-stopped";
    run_module(&["harness.timeline", &programs, "--seed", SEED, "--outages=20", event])
}

#[test]
fn truth_matches_its_examples() -> Result<()> {
    run_module(&["unittest", "harness.timeline.test_truth"])
}

#[test]
fn each_team_holds_the_alerts_of_its_own_monitors() -> Result<()> {
    run_module(&["harness.features.on_call", &variable("HYPERVERGE_TEST_BIN_DIR")?, "teams"])
}

#[test]
fn escalation_survives_a_kill_and_stops_at_the_acknowledgement() -> Result<()> {
    run_module(&["harness.features.on_call", &variable("HYPERVERGE_TEST_BIN_DIR")?, "escalation"])
}

#[test]
fn failing_token_server_is_one_critical_alert() -> Result<()> {
    run_module(&["harness.features.tokens", &variable("HYPERVERGE_TEST_BIN_DIR")?])
}

#[test]
fn discovery_follows_lists_of_targets() -> Result<()> {
    run_module(&["harness.features.discovery", &variable("HYPERVERGE_TEST_BIN_DIR")?])
}

#[test]
fn quantiles_and_events_match_the_generated_checks() -> Result<()> {
    run_module(&["harness.benchmarks.regions", &variable("HYPERVERGE_TEST_BIN_DIR")?, "--small"])
}

#[test]
fn report_matches_the_generated_checks() -> Result<()> {
    run_module(&[
        "harness.benchmarks.report_speed",
        &variable("HYPERVERGE_TEST_BIN_DIR")?,
        "--small",
    ])
}

#[test]
fn installation_answers_the_same_after_its_move_to_postgresql() -> Result<()> {
    run_module(&[
        "harness.benchmarks.scale",
        "migration",
        "--monitors=2",
        "--days=2",
        "--interval=300",
    ])
}

#[test]
fn killed_replicas_and_a_failover_lose_nothing() -> Result<()> {
    run_module(&[
        "harness.benchmarks.scale",
        "failover",
        "--monitors=6",
        "--replicas=2",
        "--kills=3",
        "--failovers=1",
    ])
}
