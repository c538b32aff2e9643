//! Injects disk, database and control plane faults under load. After each fault, results must
//! resume within 30 seconds without a restart, and no acknowledged result may be lost.
//!
//! `make campaign NAME=faults` uses more monitors and adds the faults that require root.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::RegionState;
use hyperverge_e2e::clock::now;
use hyperverge_e2e::database::Database;
use hyperverge_e2e::failover::PostgresPair;
use hyperverge_e2e::{Testbed, TestbedConfig, consistency, print_line};
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use serde_json::json;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

const REGIONS: [&str; 2] = ["eu-west", "us-east"];
const TIMEOUT: Duration = Duration::from_secs(60);
/// The recovery time that is guaranteed to operators.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);
const FAULT_DURATION: Duration = Duration::from_secs(6);

#[tokio::test(flavor = "multi_thread")]
async fn results_resume_after_disk_faults() -> Result<()> {
    let faults = std::env::var("HYPERVERGE_TEST_FAULTS").unwrap_or_else(|_| "kill,limit".into());
    let data_dir = std::env::var_os("HYPERVERGE_TEST_DISK").map(Into::into);
    let setup = TestbedConfig { regions: REGIONS.to_vec(), data_dir, ..TestbedConfig::default() };
    let mut testbed = Testbed::start(setup).await?;
    let monitors = create_load_monitors(&testbed).await?;

    for fault in faults.split(',') {
        let file = testbed.control_plane.database_path();
        let dir = file.parent().context("a folder")?;
        match fault {
            "kill" => {
                testbed.control_plane.kill().await?;
                tokio::time::sleep(FAULT_DURATION).await;
                testbed.control_plane.start().await?;
            }
            "limit" => {
                set_file_size_limit(&mut testbed, Some(1))?;
                tokio::time::sleep(FAULT_DURATION).await;
                set_file_size_limit(&mut testbed, None)?;
            }
            "full" => {
                let filler = dir.join("rest");
                fill_disk(&filler)?;
                tokio::time::sleep(FAULT_DURATION).await;
                std::fs::remove_file(filler)?;
            }
            "read-only" => {
                set_immutable(dir, "+i")?;
                tokio::time::sleep(FAULT_DURATION).await;
                set_immutable(dir, "-i")?;
            }
            other => anyhow::bail!("there is no fault called {other}"),
        }
        wait_for_recovery(&testbed, &monitors[0], fault).await?;
    }

    let database = Database::open(&testbed.control_plane.database_path()).await?;
    consistency::wait_for_no_gaps(&database, REGIONS.len() * monitors.len(), TIMEOUT).await?;
    let stored_counts = database.slot_counts();
    let verified_count = consistency::verify_acknowledged_results(&testbed, stored_counts).await?;
    consistency::verify_batch_numbers(&database).await?;
    print_line(&format!("{verified_count} acknowledged results are stored once"));
    drop(database);
    testbed.finish_after_faults().await
}

#[tokio::test(flavor = "multi_thread")]
async fn results_resume_after_postgres_failover() -> Result<()> {
    let mut servers = PostgresPair::start().await?;
    let database_url = Some(servers.urls());
    let setup =
        TestbedConfig { regions: REGIONS.to_vec(), database_url, ..TestbedConfig::default() };
    let testbed = Testbed::start(setup).await?;
    let monitors = create_load_monitors(&testbed).await?;

    servers.crash_primary().await?;
    tokio::time::sleep(FAULT_DURATION).await;
    servers.restart_primary().await?;
    wait_for_recovery(&testbed, &monitors[0], "lost PostgreSQL").await?;

    servers.fail_over().await?;
    wait_for_recovery(&testbed, &monitors[0], "switched PostgreSQL").await?;

    let stored_counts = servers.slot_counts();
    let verified_count = consistency::verify_acknowledged_results(&testbed, stored_counts).await?;
    print_line(&format!("{verified_count} acknowledged results are stored once"));
    testbed.finish_after_faults().await
}

/// Creates monitors with a one-second interval and waits until they are all up.
async fn create_load_monitors(testbed: &Testbed) -> Result<Vec<String>> {
    let count = std::env::var("HYPERVERGE_TEST_MONITORS").map_or(Ok(5), |text| text.parse())?;
    let mut monitors = Vec::new();
    for number in 0..count {
        let name = format!("load-{number}");
        monitors.push(
            testbed
                .create_monitor(&name, "1s", json!({ "regions": REGIONS, "notify": [] }))
                .await?,
        );
    }
    for monitor in &monitors {
        testbed.wait_until_up(monitor, REGIONS.len(), TIMEOUT).await?;
    }
    Ok(monitors)
}

/// Waits until every region reports a check that started after this call, and prints the elapsed
/// time.
async fn wait_for_recovery(testbed: &Testbed, monitor: &str, fault: &str) -> Result<()> {
    let fault_ended_at = now();
    let description = format!("results flow again after the fault `{fault}`");
    let since = fault_ended_at.as_millisecond();
    testbed
        .wait_for_regions(monitor, &description, RECOVERY_TIMEOUT, |state| {
            let is_fresh =
                |region: &&RegionState| region.last_result_at.is_some_and(|at| at.0 > since);
            state.items.iter().filter(is_fresh).count() == REGIONS.len()
        })
        .await?;
    let elapsed_ms = now().duration_since(fault_ended_at).as_millis();
    print_line(&format!("{fault}: results flow again after {elapsed_ms} ms"));
    Ok(())
}

/// Sets the control plane's file size limit. A very low limit makes every write fail.
fn set_file_size_limit(testbed: &mut Testbed, bytes: Option<u64>) -> Result<()> {
    let process = testbed.control_plane.process().context("not started")?;
    let id = process.id().and_then(|id| Pid::from_raw(id.cast_signed())).context("it has ended")?;
    prlimit(Some(id), Resource::Fsize, Rlimit { current: bytes, maximum: None })?;
    Ok(())
}

/// Writes to `file` until the disk is full.
fn fill_disk(file: &Path) -> Result<()> {
    let mut block = vec![0; 64 * 1024];
    let mut file = std::fs::File::create(file)?;
    while !block.is_empty() {
        if std::io::Write::write_all(&mut file, &block).is_err() {
            block.truncate(block.len() / 2);
        }
    }
    Ok(())
}

/// Sets or clears the immutable attribute on everything in `dir`. This also blocks writes to files
/// that are already open.
fn set_immutable(dir: &Path, flag: &str) -> Result<()> {
    let status = Command::new("chattr").args(["-R", flag]).arg(dir).status()?;
    ensure!(status.success(), "chattr {flag} failed; it needs root");
    Ok(())
}
