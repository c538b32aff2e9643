//! Tests backward compatibility of the API, CLI and metrics with the latest release.
//! Configuration files are covered by the agent's and control plane's own tests.

use anyhow::{Context, Result, ensure};
use hyperverge_e2e::installation::{self, Release};
use hyperverge_e2e::{api_snapshot, contract, required_env};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

const OPENAPI_FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/openapi.json");
const RELEASED_CLI: &str = include_str!("../../released/names/command-line.txt");
const RELEASED_METRICS: &str = include_str!("../../released/names/control-plane-metrics.md");

#[test]
fn api_is_compatible_with_latest_release() -> Result<()> {
    let current = serde_json::from_slice(&std::fs::read(OPENAPI_FILE)?)?;
    let recording = installation::read_recording(&Release::latest()?.dir.join("sqlite.tar.gz"))?;
    let changes =
        contract::breaking_changes(&recording.responses[api_snapshot::OPENAPI_PATH], &current);
    ensure!(changes.is_empty(), "clients rely on this:\n{}", changes.join("\n"));
    Ok(())
}

#[test]
fn released_commands_and_flags_still_exist() -> Result<()> {
    let current_cli = contract::describe_cli(Path::new(&required_env("HYPERVERGE_TEST_BIN_DIR")?))?;
    let removed_entries: Vec<_> =
        RELEASED_CLI.lines().filter(|line| !current_cli.contains(*line)).collect();
    ensure!(removed_entries.is_empty(), "scripts rely on this:\n{}", removed_entries.join("\n"));
    Ok(())
}

#[test]
fn released_metrics_keep_their_names_kinds_and_labels() -> Result<()> {
    let binary =
        Path::new(&required_env("HYPERVERGE_TEST_BIN_DIR")?).join("hyperverge-control-plane");
    let output = Command::new(binary).arg("metrics").output().context("the table of metrics")?;
    let table = String::from_utf8(output.stdout)?;
    let current_metrics: BTreeSet<_> = table.lines().map(without_description).collect();
    let removed_metrics: Vec<_> = RELEASED_METRICS
        .lines()
        .map(without_description)
        .filter(|row| !current_metrics.contains(row))
        .collect();
    ensure!(removed_metrics.is_empty(), "dashboards rely on this:\n{}", removed_metrics.join("\n"));
    Ok(())
}

/// Removes the last column from a `| name | kind | labels | description |` row.
fn without_description(row: &str) -> &str {
    row.match_indices('|').nth(3).map_or(row, |(end, _)| &row[..end])
}
