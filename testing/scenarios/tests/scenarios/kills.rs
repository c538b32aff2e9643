//! Sends 50 random `SIGKILL`s to the control plane and agents while the target fails and recovers.
//! Afterwards, every acknowledged result must be stored exactly once, and every alert must be
//! delivered.
//!
//! The seed is fixed by default. `make campaign NAME=kills` passes random seeds in
//! `HYPERVERGE_TEST_SEED`.

use anyhow::{Result, ensure};
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::database::{Database, IncidentRow};
use hyperverge_e2e::receiver::{Email, Webhook};
use hyperverge_e2e::{Bed, Setup, account, say};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;

const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
const MONITORS: [&str; 3] = ["checkout", "search", "login"];
const KILLS: u32 = 50;
/// On average, one in this many kills targets the control plane.
const CONTROL_PLANE_SHARE: u32 = 4;
/// Range of the delay between kills, in milliseconds.
const PAUSE_MS: std::ops::Range<u64> = 100..4_000;
/// Receivers respond slowly so that some kills happen after a notification arrives, but before its
/// delivery is recorded.
const SLOW_ANSWER: Duration = Duration::from_millis(700);
const WITHIN: Duration = Duration::from_secs(60);
const GO_ON: Duration = Duration::from_secs(3);
/// Time allowed for spools to drain, incidents to resolve and notifications to be delivered.
const SETTLED_WITHIN: Duration = Duration::from_secs(180);

#[tokio::test(flavor = "multi_thread")]
async fn after_fifty_kills_nothing_acknowledged_is_missing_and_every_page_is_out() -> Result<()> {
    let seed = seed()?;
    let mut rng = StdRng::seed_from_u64(seed);
    let setup = Setup {
        regions: REGIONS.to_vec(),
        control_plane_env: vec![
            ("HYPERVERGE_LIVENESS__GRACE", "5s"),
            ("HYPERVERGE_CORRELATOR__GROUP_WAIT", "1s"),
        ],
        ..Setup::default()
    };
    let mut bed = Bed::raise(setup).await?;
    bed.make_channels().await?;
    bed.receiver()?.set_delay(SLOW_ANSWER)?;

    let mut monitors = Vec::new();
    // Disable flap detection, which would merge three outages within two minutes into one incident.
    let policy = json!({ "flap": { "changes": 0 } });
    for name in MONITORS {
        let more = json!({ "regions": REGIONS, "policy": policy });
        monitors.push(bed.make_monitor(name, "1s", more).await?);
    }
    for monitor in &monitors {
        bed.until_up(monitor, REGIONS.len(), WITHIN).await?;
    }
    let database = Database::open(&bed.control_plane.database_path()).await?;

    for kill in 0..KILLS {
        throw_switch(&bed, kill);
        kill_one(&mut bed, &mut rng).await?;
        // This sleep randomises the time of the next kill, so there is no condition to wait for.
        tokio::time::sleep(Duration::from_millis(rng.random_range(PAUSE_MS))).await;
    }

    bed.target.set_mode(TargetMode::Healthy);
    for monitor in &monitors {
        bed.until_up(monitor, REGIONS.len(), SETTLED_WITHIN).await?;
    }
    until_notices_are_out(&database).await?;
    bed.until_reported_for(&monitors[0], &REGIONS, GO_ON, WITHIN).await?;
    account::until_no_gaps(&database, REGIONS.len() * MONITORS.len(), SETTLED_WITHIN).await?;
    let checked = account::every_acknowledged_result_is_stored_once(&bed, database.slots()).await?;
    account::counters_agree_with_batches(&database).await?;
    let pages = every_page_arrived(&bed, &database).await?;
    say(&format!("seed {seed}: {KILLS} kills, {checked} results acknowledged, {pages} pages"));
    drop(database);
    bed.finish().await
}

fn seed() -> Result<u64> {
    let seed = match std::env::var("HYPERVERGE_TEST_SEED") {
        Ok(text) => text.parse()?,
        Err(_) => 1,
    };
    say(&format!("seed {seed}"));
    Ok(seed)
}

/// Sets the target's state for the given kill. The run has two global outages, with a single-region
/// outage between them.
fn throw_switch(bed: &Bed, kill: u32) {
    bed.target.set_mode(match kill {
        8..16 | 34..42 => TargetMode::BrokenForAll,
        22..28 => TargetMode::BrokenFor(REGIONS[0].to_owned()),
        _ => TargetMode::Healthy,
    });
}

/// Kills a random process and restarts it, as a service manager would.
async fn kill_one(bed: &mut Bed, rng: &mut StdRng) -> Result<()> {
    if rng.random_ratio(1, CONTROL_PLANE_SHARE) {
        bed.control_plane.kill().await?;
        return bed.control_plane.start().await;
    }
    let agent = rng.random_range(0..bed.agents.len());
    bed.agents[agent].kill().await?;
    bed.agents[agent].start()
}

/// Waits until no incident is open and no notification is pending.
async fn until_notices_are_out(database: &Database) -> Result<()> {
    poll_until("every notice is out", SETTLED_WITHIN, async || {
        let open: Vec<_> =
            database.incidents().await?.into_iter().filter(|incident| !incident.resolved).collect();
        let intents = database.unsettled_intents().await?;
        let deliveries = database.deliveries().await?;
        let pending: Vec<_> =
            deliveries.into_iter().filter(|delivery| delivery.state == "pending").collect();
        Ok(if open.is_empty() && intents == 0 && pending.is_empty() {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("open {open:?}, {intents} intents, pending {pending:?}"))
        })
    })
    .await
}

/// Checks that both channels received the opening and resolution of every alerted incident, and
/// returns the number of incidents. The opening may be included in the resolution.
async fn every_page_arrived(bed: &Bed, database: &Database) -> Result<usize> {
    let deliveries = database.deliveries().await?;
    let dead: Vec<_> = deliveries.iter().filter(|delivery| delivery.state == "dead").collect();
    ensure!(dead.is_empty(), "dead letters: {dead:?}");

    let incidents = database.incidents().await?;
    let about_monitors =
        |incident: &&IncidentRow| incident.subject_kind == "monitor" && incident.paged;
    let paged: Vec<_> = incidents.iter().filter(about_monitors).collect();
    // Each monitor had two outages of eight kills each. They form one or two incidents, depending
    // on which processes were killed in between.
    ensure!(paged.len() >= MONITORS.len(), "the outages paged nobody: {incidents:?}");

    let (webhooks, emails) = (bed.receiver()?.webhooks()?, bed.receiver()?.emails()?);
    repeats_keep_their_id(&webhooks, &emails)?;
    for incident in &paged {
        was_told(bed, incident, &webhooks)?;
    }
    let repeated = webhooks.len() + emails.len() - deliveries.len();
    say(&format!("{} notices, {repeated} of them sent again after a kill", deliveries.len()));
    Ok(paged.len())
}

/// Checks that both channels received the opening and resolution of `incident`, either directly or
/// through its group's lead incident.
fn was_told(bed: &Bed, incident: &IncidentRow, webhooks: &[Webhook]) -> Result<()> {
    let alone = bed.told(&incident.id.to_string())?.iter().any(|told| !told.is_empty());
    let speaker =
        if alone { incident.id } else { incident.lead.unwrap_or(incident.id) }.to_string();
    let included = webhooks.iter().any(|webhook| {
        webhook.incident() == speaker && webhook.body["data"]["opening_included"] == true
    });
    for told in bed.told(&speaker)? {
        let (id, first) = (incident.id, told.first().map(String::as_str));
        ensure!(included || first == Some("opened"), "{id} was never told, or late: {told:?}");
        let last = told.last().map(String::as_str);
        ensure!(last == Some("resolved"), "{id} was never told to be over: {told:?}");
    }
    Ok(())
}

/// Checks that a notification resent after a crash keeps its ID, so that receivers can deduplicate
/// it.
fn repeats_keep_their_id(webhooks: &[Webhook], emails: &[Email]) -> Result<()> {
    let mut ids = BTreeMap::new();
    for webhook in webhooks {
        let event = (webhook.incident(), webhook.body["data"]["event_number"].as_i64());
        let id = &webhook.headers["webhook-id"];
        let first = *ids.entry(event).or_insert(id);
        ensure!(first == id, "{event:?} was told as {first} and as {id}");
    }

    let mut ids = BTreeMap::new();
    for email in emails {
        let id = &email.headers["message-id"];
        let first = *ids.entry(&email.text).or_insert(id);
        ensure!(first == id, "{} was told as {first} and as {id}", email.subject());
    }
    Ok(())
}
