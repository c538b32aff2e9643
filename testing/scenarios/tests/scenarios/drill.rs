//! Tests that no results are lost during a control plane outage, because agents keep checking and
//! deliver their backlog afterwards.

use anyhow::{Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::database::Database;
use hyperverge_e2e::{Bed, Setup, account};
use serde_json::json;
use std::time::Duration;

const REGIONS: [&str; 2] = ["eu-west", "us-east"];
const WITHIN: Duration = Duration::from_secs(60);
const AWAY: Duration = Duration::from_secs(15);
const GO_ON: Duration = Duration::from_secs(5);
/// Shorter than the 30 seconds that three missed heartbeats take, because the restarted control
/// plane tells agents that their connection is gone.
const BACK_WITHIN: Duration = Duration::from_secs(20);

#[tokio::test(flavor = "multi_thread")]
async fn what_was_probed_while_the_control_plane_was_away_arrives_afterwards() -> Result<()> {
    let mut bed = Bed::raise(Setup { regions: REGIONS.to_vec(), ..Setup::default() }).await?;
    bed.make_channels().await?;
    let monitor = bed.make_monitor("checkout", "1s", json!({ "regions": REGIONS })).await?;
    bed.until_up(&monitor, REGIONS.len(), WITHIN).await?;

    bed.control_plane.kill().await?;
    // This sleep is the outage itself, so there is no condition to wait for.
    tokio::time::sleep(AWAY).await;
    bed.control_plane.start().await?;
    bed.until_reported_for(&monitor, &REGIONS, GO_ON, BACK_WITHIN).await?;

    // Count the stored slots. The first results after reconnecting are old, so a reporting region
    // may not have caught up yet.
    let database = Database::open(&bed.control_plane.database_path()).await?;
    let least = usize::try_from(AWAY.as_secs())?;
    poll_until("more slots are stored than the absence had", WITHIN, async || {
        let slots = database.slots().await?;
        let full = slots.values().filter(|slots| slots.len() > least).count();
        Ok(match full == REGIONS.len() {
            true => PollStatus::Ready(()),
            false => PollStatus::Pending(format!("{slots:?}")),
        })
    })
    .await?;

    account::until_no_gaps(&database, REGIONS.len(), WITHIN).await?;
    let missed = database.missed().await?;
    ensure!(missed.is_empty(), "the agents ran all the time, yet slots were missed: {missed:?}");
    account::every_acknowledged_result_is_stored_once(&bed, database.slots()).await?;
    account::counters_agree_with_batches(&database).await?;
    drop(database);
    bed.finish().await
}
