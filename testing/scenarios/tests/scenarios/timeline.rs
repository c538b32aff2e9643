//! Runs randomly generated outages and edits against real processes, including a control plane
//! outage.
//!
//! The harness in `testing/harness/` is written in Python, so that its expected results share no
//! code with HyperVerge. `make campaign NAME=timeline` runs 1,000 outages with all event types.

use anyhow::{Result, ensure};
use hyperverge_e2e::required_env;
use std::process::Command;

const TESTING_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
/// A seed that generates every kind of outage, including outages that start, end or lie entirely
/// within the control plane's downtime.
const SEED: &str = "86";

pub(crate) fn run_python_module(arguments: &[&str]) -> Result<()> {
    let mut python = Command::new(required_env("HYPERVERGE_TEST_PYTHON")?);
    let status = python.current_dir(TESTING_DIR).arg("-m").args(arguments).status()?;
    ensure!(status.success(), "in testing/, `python3 -m {}` failed", arguments.join(" "));
    Ok(())
}

#[test]
fn reported_outages_match_target_logs() -> Result<()> {
    let bin_dir = required_env("HYPERVERGE_TEST_BIN_DIR")?;
    let event = "--event=control-plane-stopped";
    run_python_module(&["harness.timeline", &bin_dir, "--seed", SEED, "--outages=20", event])
}

#[test]
fn ground_truth_model_passes_unit_tests() -> Result<()> {
    run_python_module(&["unittest", "harness.timeline.test_truth"])
}

#[test]
fn teams_only_receive_alerts_for_their_monitors() -> Result<()> {
    run_python_module(&[
        "harness.features.on_call",
        &required_env("HYPERVERGE_TEST_BIN_DIR")?,
        "teams",
    ])
}

#[test]
fn escalation_survives_crash_and_stops_when_acknowledged() -> Result<()> {
    run_python_module(&[
        "harness.features.on_call",
        &required_env("HYPERVERGE_TEST_BIN_DIR")?,
        "escalation",
    ])
}

#[test]
fn failing_token_server_sends_one_critical_alert() -> Result<()> {
    run_python_module(&["harness.features.tokens", &required_env("HYPERVERGE_TEST_BIN_DIR")?])
}

#[test]
fn service_discovery_follows_target_list_changes() -> Result<()> {
    run_python_module(&["harness.features.discovery", &required_env("HYPERVERGE_TEST_BIN_DIR")?])
}

#[test]
fn region_latency_quantiles_and_events_match_synthetic_data() -> Result<()> {
    run_python_module(&[
        "harness.benchmarks.regions",
        &required_env("HYPERVERGE_TEST_BIN_DIR")?,
        "--small",
    ])
}

#[test]
fn uptime_report_matches_synthetic_check_data() -> Result<()> {
    run_python_module(&[
        "harness.benchmarks.report_speed",
        &required_env("HYPERVERGE_TEST_BIN_DIR")?,
        "--small",
    ])
}

#[test]
fn migration_to_postgres_preserves_api_responses() -> Result<()> {
    run_python_module(&[
        "harness.benchmarks.scale",
        "migration",
        "--monitors=2",
        "--days=2",
        "--interval=300",
    ])
}

#[test]
fn replica_kills_and_failover_lose_no_data() -> Result<()> {
    run_python_module(&[
        "harness.benchmarks.scale",
        "failover",
        "--monitors=6",
        "--replicas=2",
        "--kills=3",
        "--failovers=1",
    ])
}
