//! Tests backward compatibility of the API, CLI and metrics with all released versions.
//! Configuration files are covered by the agent's and control plane's own tests.

use anyhow::{Context, Result, ensure};
use hyperverge_e2e::installation::{self, Release};
use hyperverge_e2e::{answers, contract, variable};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

const DOCUMENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/openapi.json");

#[test]
fn a_client_of_the_released_api_finds_everything() -> Result<()> {
    let today = serde_json::from_slice(&std::fs::read(DOCUMENT)?)?;
    for release in Release::all()? {
        let recorded = installation::read_record(&release.folder.join("sqlite.tar.gz"))?;
        let removals = contract::removals(&recorded.answers[answers::DOCUMENT], &today);
        ensure!(removals.is_empty(), "clients rely on this:\n{}", removals.join("\n"));
    }
    Ok(())
}

#[test]
fn the_released_command_lines_still_work() -> Result<()> {
    let recorded = read_of_all("command-line.txt")?;
    let today = contract::command_lines(Path::new(&variable("HYPERVERGE_TEST_BIN_DIR")?))?;
    let gone: Vec<_> = recorded.lines().filter(|line| !today.contains(*line)).collect();
    ensure!(gone.is_empty(), "scripts rely on this:\n{}", gone.join("\n"));
    Ok(())
}

#[test]
fn released_metrics_keep_their_names_kinds_and_labels() -> Result<()> {
    let recorded = read_of_all("control-plane-metrics.md")?;
    let program = Path::new(&variable("HYPERVERGE_TEST_BIN_DIR")?).join("hyperverge-control-plane");
    let printed = Command::new(program).arg("metrics").output().context("the table of metrics")?;
    let printed = String::from_utf8(printed.stdout)?;
    let today: BTreeSet<_> = printed.lines().map(without_description).collect();
    let gone: Vec<_> =
        recorded.lines().map(without_description).filter(|row| !today.contains(row)).collect();
    ensure!(gone.is_empty(), "dashboards rely on this:\n{}", gone.join("\n"));
    Ok(())
}

/// Concatenates the file `name` from every release.
fn read_of_all(name: &str) -> Result<String> {
    let read = |release: Release| Ok(std::fs::read_to_string(release.folder.join(name))?);
    Release::all()?.into_iter().map(read).collect()
}

/// Removes the last column from a `| name | kind | labels | description |` row.
fn without_description(row: &str) -> &str {
    row.match_indices('|').nth(3).map_or(row, |(end, _)| &row[..end])
}
