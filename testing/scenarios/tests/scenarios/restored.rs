//! Restores the control plane from a backup while its agents keep running. The agents must deliver
//! all spooled results, and an alert that was pending in the backup must not be sent.

use anyhow::{Result, ensure};
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_e2e::agent_log::{Acknowledged, acknowledged};
use hyperverge_e2e::database::{Database, Series, raise_lanes};
use hyperverge_e2e::{Bed, Setup, say};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use uuid::Uuid;

const REGIONS: [&str; 2] = ["eu-west", "us-east"];
const WITHIN: Duration = Duration::from_secs(60);
/// Number of batches simulated between the backup and the restore, equivalent to about three hours.
const BATCHES: i64 = 20_000;
/// How long the agents keep reporting after the backup.
const AHEAD: Duration = Duration::from_secs(4);
/// How long to wait for unexpected alerts. This exceeds the alert delay after the restore.
const QUIET: Duration = Duration::from_secs(6);
const GROUP_WAIT: &str = "HYPERVERGE_CORRELATOR__GROUP_WAIT";
const PASSPHRASE: (&str, &str) = ("HYPERVERGE_BACKUP_PASSPHRASE", "correct horse battery");

#[tokio::test(flavor = "multi_thread")]
async fn agents_go_on_after_a_restore_and_nobody_is_alerted() -> Result<()> {
    let setup = Setup {
        regions: REGIONS.to_vec(),
        // Use a long group wait, so that the alert is still pending when the backup is taken.
        control_plane_env: vec![(GROUP_WAIT, "20s")],
        ..Setup::default()
    };
    let mut bed = Bed::raise(setup).await?;
    bed.make_channels().await?;
    let monitor = bed.make_monitor("checkout", "1s", json!({ "regions": REGIONS })).await?;
    bed.until_up(&monitor, REGIONS.len(), WITHIN).await?;

    bed.target.set_mode(TargetMode::BrokenForAll);
    let failing = |incident: &hyperverge_cli::client::Incident| incident.scope == "global";
    bed.until_incident(&monitor, "it fails everywhere", WITHIN, failing).await?;
    let file = bed.control_plane.database_path().with_file_name("backup").display().to_string();
    bed.control_plane.run_command(&["backup", &file], &[PASSPHRASE]).await?;

    bed.target.set_mode(TargetMode::Healthy);
    // Restart the control plane, because agents only learn the new batch numbers when they connect.
    ensure!(bed.control_plane.terminate().await?, "the control plane had to be killed");
    raise_lanes(&bed.control_plane.database_path(), BATCHES).await?;
    bed.control_plane.start().await?;
    bed.until_reported_for(&monitor, &REGIONS, AHEAD, WITHIN).await?;
    bed.until_up(&monitor, REGIONS.len(), WITHIN).await?;

    ensure!(bed.control_plane.terminate().await?, "the control plane had to be killed");
    let before: Vec<usize> = batches(&bed)?.iter().map(Vec::len).collect();
    let said = bed.control_plane.run_command(&["restore", "--replace", &file], &[PASSPHRASE]).await?;
    ensure!(said.contains("checkout opened: for no channel yet"), "{said}");

    // Shorten the group wait, so that any stale alert would be sent promptly.
    bed.control_plane.set_env(GROUP_WAIT, "1s");
    bed.control_plane.start().await?;
    bed.until_up(&monitor, REGIONS.len(), WITHIN).await?;
    bed.until_reported_for(&monitor, &REGIONS, QUIET, WITHIN).await?;
    let arrived = bed.receiver()?.arrivals()?;
    ensure!(arrived.is_empty(), "somebody was alerted: {arrived:?}");

    let database = Database::open(&bed.control_plane.database_path()).await?;
    let stored = database.slots().await?;
    for ((agent, batches), before) in bed.agents.iter().zip(batches(&bed)?).zip(before) {
        let (region, batches) = (agent.region(), &batches[before..]);
        ensure!(batches.iter().all(|batch| batch.number > BATCHES), "{region} was not ahead");
        let slots = delivered_all(batches, region, &stored, monitor.parse()?)?;
        say(&format!("{region}: {} batches with {slots} checks after the restore", batches.len()));
    }
    drop(database);
    bed.finish().await
}

/// Returns the acknowledgements logged by each agent.
fn batches(bed: &Bed) -> Result<Vec<Vec<Acknowledged>>> {
    bed.agents.iter().map(|agent| acknowledged(&agent.log_path())).collect()
}

/// Checks that every slot in the range covered by `batches` is stored exactly once.
fn delivered_all(
    batches: &[Acknowledged],
    region: &str,
    stored: &BTreeMap<Series, BTreeMap<i64, i64>>,
    monitor: Uuid,
) -> Result<usize> {
    let slots: BTreeSet<i64> =
        batches.iter().flat_map(|batch| &batch.slots).map(|slot| slot.slot).collect();
    let (Some(first), Some(last)) = (slots.first(), slots.last()) else {
        anyhow::bail!("{region} delivered nothing after the restore");
    };
    let series = Series { monitor, region: region.to_owned(), revision: 1 };
    let stored = stored.get(&series).cloned().unwrap_or_default();
    for slot in *first..=*last {
        ensure!(stored.get(&slot) == Some(&1), "{region} lost slot {slot} of {first}..{last}");
    }
    Ok(slots.len())
}
