//! Injects disk, database and control plane faults under load. After each fault, results must
//! resume within 30 seconds without a restart, and no acknowledged result may be lost.
//!
//! `make campaign NAME=faults` uses more monitors and adds the faults that require root.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::RegionState;
use hyperverge_e2e::clock::wall;
use hyperverge_e2e::database::Database;
use hyperverge_e2e::failover::PostgresPair;
use hyperverge_e2e::{Bed, Setup, account, say};
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use serde_json::json;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

const REGIONS: [&str; 2] = ["eu-west", "us-east"];
const WITHIN: Duration = Duration::from_secs(60);
/// The recovery time that is guaranteed to operators.
const FLOWS_AGAIN_WITHIN: Duration = Duration::from_secs(30);
const FAULT: Duration = Duration::from_secs(6);

#[tokio::test(flavor = "multi_thread")]
async fn results_flow_again_after_faults_of_the_disk() -> Result<()> {
    let faults = std::env::var("HYPERVERGE_TEST_FAULTS").unwrap_or_else(|_| "kill,limit".into());
    let disk = std::env::var_os("HYPERVERGE_TEST_DISK").map(Into::into);
    let setup = Setup { regions: REGIONS.to_vec(), disk, ..Setup::default() };
    let mut bed = Bed::raise(setup).await?;
    let monitors = load(&bed).await?;

    for fault in faults.split(',') {
        let file = bed.control_plane.database_path();
        let folder = file.parent().context("a folder")?;
        match fault {
            "kill" => {
                bed.control_plane.kill().await?;
                tokio::time::sleep(FAULT).await;
                bed.control_plane.start().await?;
            }
            "limit" => {
                limit_files(&mut bed, Some(1))?;
                tokio::time::sleep(FAULT).await;
                limit_files(&mut bed, None)?;
            }
            "full" => {
                let rest = folder.join("rest");
                fill(&rest)?;
                tokio::time::sleep(FAULT).await;
                std::fs::remove_file(rest)?;
            }
            "read-only" => {
                make_immutable(folder, "+i")?;
                tokio::time::sleep(FAULT).await;
                make_immutable(folder, "-i")?;
            }
            other => anyhow::bail!("there is no fault called {other}"),
        }
        flows_again(&bed, &monitors[0], fault).await?;
    }

    let database = Database::open(&bed.control_plane.database_path()).await?;
    account::until_no_gaps(&database, REGIONS.len() * monitors.len(), WITHIN).await?;
    let stored = database.slots();
    let checked = account::every_acknowledged_result_is_stored_once(&bed, stored).await?;
    account::counters_agree_with_batches(&database).await?;
    say(&format!("{checked} acknowledged results are stored once"));
    drop(database);
    bed.finish_after_faults().await
}

#[tokio::test(flavor = "multi_thread")]
async fn results_flow_again_after_a_failover_of_postgresql() -> Result<()> {
    let mut servers = PostgresPair::start().await?;
    let database = Some(servers.urls());
    let setup = Setup { regions: REGIONS.to_vec(), database, ..Setup::default() };
    let bed = Bed::raise(setup).await?;
    let monitors = load(&bed).await?;

    servers.crash_primary().await?;
    tokio::time::sleep(FAULT).await;
    servers.restart_primary().await?;
    flows_again(&bed, &monitors[0], "lost PostgreSQL").await?;

    servers.fail_over().await?;
    flows_again(&bed, &monitors[0], "switched PostgreSQL").await?;

    let stored = servers.slots();
    let checked = account::every_acknowledged_result_is_stored_once(&bed, stored).await?;
    say(&format!("{checked} acknowledged results are stored once"));
    bed.finish_after_faults().await
}

/// Creates monitors with a one-second interval and waits until they are all up.
async fn load(bed: &Bed) -> Result<Vec<String>> {
    let count = std::env::var("HYPERVERGE_TEST_MONITORS").map_or(Ok(5), |text| text.parse())?;
    let mut monitors = Vec::new();
    for number in 0..count {
        let name = format!("load-{number}");
        monitors.push(
            bed.make_monitor(&name, "1s", json!({ "regions": REGIONS, "notify": [] })).await?,
        );
    }
    for monitor in &monitors {
        bed.until_up(monitor, REGIONS.len(), WITHIN).await?;
    }
    Ok(monitors)
}

/// Waits until every region reports a check that started after this call, and prints the elapsed
/// time.
async fn flows_again(bed: &Bed, monitor: &str, fault: &str) -> Result<()> {
    let mended = wall();
    let what = format!("results flow again after the fault `{fault}`");
    let since = mended.as_millisecond();
    bed.until_regions(monitor, &what, FLOWS_AGAIN_WITHIN, |seen| {
        let fresh = |region: &&RegionState| region.last_result_at.is_some_and(|at| at.0 > since);
        seen.items.iter().filter(fresh).count() == REGIONS.len()
    })
    .await?;
    let took = wall().duration_since(mended).as_millis();
    say(&format!("{fault}: results flow again after {took} ms"));
    Ok(())
}

/// Sets the control plane's file size limit. A very low limit makes every write fail.
fn limit_files(bed: &mut Bed, bytes: Option<u64>) -> Result<()> {
    let process = bed.control_plane.process().context("not started")?;
    let id = process.id().and_then(|id| Pid::from_raw(id.cast_signed())).context("it has ended")?;
    prlimit(Some(id), Resource::Fsize, Rlimit { current: bytes, maximum: None })?;
    Ok(())
}

/// Writes to `file` until the disk is full.
fn fill(file: &Path) -> Result<()> {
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
fn make_immutable(folder: &Path, flag: &str) -> Result<()> {
    let status = Command::new("chattr").args(["-R", flag]).arg(folder).status()?;
    ensure!(status.success(), "chattr {flag} failed; it needs root");
    Ok(())
}
