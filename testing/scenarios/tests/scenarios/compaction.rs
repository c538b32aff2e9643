//! Kills the control plane with `SIGKILL` while it converts legacy results, compacts checks and
//! ingests new results. Afterwards, every result must be stored exactly once.
//!
//! `HYPERVERGE_TEST_KILLS` sets the number of kills.

use anyhow::{Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::database::{Database, expire_leases, insert_old_checks};
use hyperverge_e2e::{Testbed, TestbedConfig, consistency, print_line};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use std::time::Duration;

const REGION: &str = "eu-west";
const DEFAULT_KILLS: i64 = 10;
/// Number of results generated per kill, so that compaction still has work at the last kill.
const RESULTS_PER_KILL: i64 = 3_000;
/// How long the control plane runs between kills, in milliseconds.
const UPTIME_RANGE_MS: std::ops::Range<u64> = 20..900;
/// Maximum number of extra runs, each twice as long as the previous one.
const MAX_EXTRA_RUNS: i64 = 6;
const TIMEOUT: Duration = Duration::from_secs(60);
const REPORTING_PERIOD: Duration = Duration::from_secs(3);
const COMPACTION_TIMEOUT: Duration = Duration::from_secs(600);

#[tokio::test(flavor = "multi_thread")]
async fn kills_during_compaction_do_not_lose_or_duplicate_results() -> Result<()> {
    let kills =
        std::env::var("HYPERVERGE_TEST_KILLS").map_or(Ok(DEFAULT_KILLS), |text| text.parse())?;
    // Extend retention, because with many kills the generated history is older than the default
    // allows.
    let control_plane_env = vec![("HYPERVERGE_RETENTION__RESULTS_DAYS", "400")];
    let setup =
        TestbedConfig { regions: vec![REGION], control_plane_env, ..TestbedConfig::default() };
    let mut testbed = Testbed::start(setup).await?;
    testbed.create_channels().await?;
    let monitor = testbed.create_monitor("checkout", "1s", json!({ "regions": [REGION] })).await?;
    testbed.wait_until_up(&monitor, 1, TIMEOUT).await?;

    let path = testbed.control_plane.database_path();
    testbed.control_plane.kill().await?;
    insert_old_checks(&path, kills * RESULTS_PER_KILL).await?;
    let database = Database::open(&path).await?;
    let counts_before = database.slot_counts().await?;

    let mut rng = StdRng::seed_from_u64(u64::try_from(kills)?);
    let mut completed_kills = 0;
    let mut backlog = database.compaction_backlog().await?;
    // Continue until something has been compacted, which takes longer runs on a busy machine.
    while completed_kills < kills || backlog.0 >= kills * RESULTS_PER_KILL {
        ensure!(
            completed_kills < kills + MAX_EXTRA_RUNS,
            "nothing was packed while processes were killed"
        );
        testbed.control_plane.start().await?;
        // Sleep for a random time, so that each kill interrupts compaction at a different point.
        let extra_ms = u64::try_from(completed_kills - kills).map_or(0, |extra| 1_000 << extra);
        tokio::time::sleep(Duration::from_millis(rng.random_range(UPTIME_RANGE_MS) + extra_ms))
            .await;
        testbed.control_plane.kill().await?;
        expire_leases(&path).await?;
        (completed_kills, backlog) = (completed_kills + 1, database.compaction_backlog().await?);
    }

    testbed.control_plane.start().await?;
    poll_until("all old results are packed", COMPACTION_TIMEOUT, async || {
        // The latest check of each series is never compacted.
        Ok(match database.compaction_backlog().await? {
            (0, 0..=2) => PollStatus::Ready(()),
            remaining => PollStatus::Pending(format!("{remaining:?} are left")),
        })
    })
    .await?;
    testbed.wait_for_results(&monitor, &[REGION], REPORTING_PERIOD, TIMEOUT).await?;

    let counts_after = database.slot_counts().await?;
    for (series, slots) in &counts_before {
        let lost_slot = slots
            .keys()
            .find(|slot| counts_after.get(series).and_then(|counts| counts.get(slot)) != Some(&1));
        ensure!(lost_slot.is_none(), "slot {lost_slot:?} of {series:?} is not there once");
    }
    let generated_count = counts_before.values().map(|slots| slots.len()).max().unwrap_or(0);
    let verified_count =
        consistency::verify_acknowledged_results(&testbed, database.slot_counts()).await?;
    print_line(&format!(
        "{completed_kills} kills, {backlog:?} left after them, {generated_count} made up twice, {verified_count} acknowledged"
    ));
    drop(database);
    testbed.finish_after_faults().await
}
