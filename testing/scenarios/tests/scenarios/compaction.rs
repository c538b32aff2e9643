//! Kills the control plane with `SIGKILL` while it converts legacy results, compacts checks and
//! ingests new results. Afterwards, every result must be stored exactly once.
//!
//! `HYPERVERGE_TEST_KILLS` sets the number of kills.

use anyhow::{Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::database::{Database, end_leases, fill_with_history};
use hyperverge_e2e::{Bed, Setup, account, say};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use std::time::Duration;

const REGION: &str = "eu-west";
const KILLS: i64 = 10;
/// Number of results generated per kill, so that compaction still has work at the last kill.
const RESULTS: i64 = 3_000;
/// How long the control plane runs between kills, in milliseconds.
const RUNS_MS: std::ops::Range<u64> = 20..900;
/// Maximum number of extra runs, each twice as long as the previous one.
const LONGER_RUNS: i64 = 6;
const WITHIN: Duration = Duration::from_secs(60);
const GO_ON: Duration = Duration::from_secs(3);
const PACKED_WITHIN: Duration = Duration::from_secs(600);

#[tokio::test(flavor = "multi_thread")]
async fn after_kills_during_compaction_every_result_is_there_once() -> Result<()> {
    let kills = std::env::var("HYPERVERGE_TEST_KILLS").map_or(Ok(KILLS), |text| text.parse())?;
    // Extend retention, because with many kills the generated history is older than the default
    // allows.
    let control_plane_env = vec![("HYPERVERGE_RETENTION__RESULTS_DAYS", "400")];
    let setup = Setup { regions: vec![REGION], control_plane_env, ..Setup::default() };
    let mut bed = Bed::raise(setup).await?;
    bed.make_channels().await?;
    let monitor = bed.make_monitor("checkout", "1s", json!({ "regions": [REGION] })).await?;
    bed.until_up(&monitor, 1, WITHIN).await?;

    let path = bed.control_plane.database_path();
    bed.control_plane.kill().await?;
    fill_with_history(&path, kills * RESULTS).await?;
    let database = Database::open(&path).await?;
    let before = database.slots().await?;

    let mut rng = StdRng::seed_from_u64(u64::try_from(kills)?);
    let (mut killed, mut left) = (0, database.to_be_packed().await?);
    // Continue until something has been compacted, which takes longer runs on a busy machine.
    while killed < kills || left.0 >= kills * RESULTS {
        ensure!(killed < kills + LONGER_RUNS, "nothing was packed while processes were killed");
        bed.control_plane.start().await?;
        // This sleep randomises the time of the kill, so there is no condition to wait for.
        let longer = u64::try_from(killed - kills).map_or(0, |extra| 1_000 << extra);
        tokio::time::sleep(Duration::from_millis(rng.random_range(RUNS_MS) + longer)).await;
        bed.control_plane.kill().await?;
        end_leases(&path).await?;
        (killed, left) = (killed + 1, database.to_be_packed().await?);
    }

    bed.control_plane.start().await?;
    poll_until("all old results are packed", PACKED_WITHIN, async || {
        // The latest check of each series is never compacted.
        Ok(match database.to_be_packed().await? {
            (0, 0..=2) => PollStatus::Ready(()),
            left => PollStatus::Pending(format!("{left:?} are left")),
        })
    })
    .await?;
    bed.until_reported_for(&monitor, &[REGION], GO_ON, WITHIN).await?;

    let after = database.slots().await?;
    for (series, slots) in &before {
        let lost =
            slots.keys().find(|slot| after.get(series).and_then(|all| all.get(slot)) != Some(&1));
        ensure!(lost.is_none(), "slot {lost:?} of {series:?} is not there once");
    }
    let made_up = before.values().map(|slots| slots.len()).max().unwrap_or(0);
    let checked = account::every_acknowledged_result_is_stored_once(&bed, database.slots()).await?;
    say(&format!(
        "{killed} kills, {left:?} left after them, {made_up} made up twice, {checked} acknowledged"
    ));
    drop(database);
    bed.finish_after_faults().await
}
