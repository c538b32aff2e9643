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
use hyperverge_e2e::{Testbed, TestbedConfig, consistency, print_line};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;

const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
const MONITORS: [&str; 3] = ["checkout", "search", "login"];
const KILL_COUNT: u32 = 50;
/// On average, one in this many kills targets the control plane.
const CONTROL_PLANE_KILL_ODDS: u32 = 4;
/// Range of the delay between kills, in milliseconds.
const KILL_INTERVAL_MS: std::ops::Range<u64> = 100..4_000;
/// Receivers respond slowly so that some kills happen after a notification arrives, but before its
/// delivery is recorded.
const RECEIVER_DELAY: Duration = Duration::from_millis(700);
const TIMEOUT: Duration = Duration::from_secs(60);
const REPORTING_PERIOD: Duration = Duration::from_secs(3);
/// Time allowed for spools to drain, incidents to resolve and notifications to be delivered.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(180);

#[tokio::test(flavor = "multi_thread")]
async fn random_kills_lose_no_results_or_alerts() -> Result<()> {
    let seed = seed_from_env()?;
    let mut rng = StdRng::seed_from_u64(seed);
    let setup = TestbedConfig {
        regions: REGIONS.to_vec(),
        control_plane_env: vec![
            ("HYPERVERGE_LIVENESS__GRACE", "5s"),
            ("HYPERVERGE_CORRELATOR__GROUP_WAIT", "1s"),
        ],
        ..TestbedConfig::default()
    };
    let mut testbed = Testbed::start(setup).await?;
    testbed.create_channels().await?;
    testbed.receiver()?.set_delay(RECEIVER_DELAY)?;

    let mut monitors = Vec::new();
    // Disable flap detection, which would merge three outages within two minutes into one incident.
    let policy = json!({ "flap": { "changes": 0 } });
    for name in MONITORS {
        let overrides = json!({ "regions": REGIONS, "policy": policy });
        monitors.push(testbed.create_monitor(name, "1s", overrides).await?);
    }
    for monitor in &monitors {
        testbed.wait_until_up(monitor, REGIONS.len(), TIMEOUT).await?;
    }
    let database = Database::open(&testbed.control_plane.database_path()).await?;

    for kill in 0..KILL_COUNT {
        update_target_state(&testbed, kill);
        kill_random_process(&mut testbed, &mut rng).await?;
        // Sleep for a random time, so that kills happen at unpredictable points.
        tokio::time::sleep(Duration::from_millis(rng.random_range(KILL_INTERVAL_MS))).await;
    }

    testbed.target.set_mode(TargetMode::Healthy);
    for monitor in &monitors {
        testbed.wait_until_up(monitor, REGIONS.len(), SETTLE_TIMEOUT).await?;
    }
    wait_until_resolved_and_notified(&database).await?;
    testbed.wait_for_results(&monitors[0], &REGIONS, REPORTING_PERIOD, TIMEOUT).await?;
    consistency::wait_for_no_gaps(&database, REGIONS.len() * MONITORS.len(), SETTLE_TIMEOUT)
        .await?;
    let verified_count =
        consistency::verify_acknowledged_results(&testbed, database.slot_counts()).await?;
    consistency::verify_batch_numbers(&database).await?;
    let alert_count = verify_alerts_delivered(&testbed, &database).await?;
    print_line(&format!(
        "seed {seed}: {KILL_COUNT} kills, {verified_count} results acknowledged, {alert_count} pages"
    ));
    drop(database);
    testbed.finish().await
}

fn seed_from_env() -> Result<u64> {
    let seed = match std::env::var("HYPERVERGE_TEST_SEED") {
        Ok(text) => text.parse()?,
        Err(_) => 1,
    };
    print_line(&format!("seed {seed}"));
    Ok(seed)
}

/// Sets the target's state for the given kill. The run has two global outages, with a single-region
/// outage between them.
fn update_target_state(testbed: &Testbed, kill_index: u32) {
    testbed.target.set_mode(match kill_index {
        8..16 | 34..42 => TargetMode::BrokenForAll,
        22..28 => TargetMode::BrokenFor(REGIONS[0].to_owned()),
        _ => TargetMode::Healthy,
    });
}

/// Kills a random process and restarts it, as a service manager would.
async fn kill_random_process(testbed: &mut Testbed, rng: &mut StdRng) -> Result<()> {
    if rng.random_ratio(1, CONTROL_PLANE_KILL_ODDS) {
        testbed.control_plane.kill().await?;
        return testbed.control_plane.start().await;
    }
    let agent = rng.random_range(0..testbed.agents.len());
    testbed.agents[agent].kill().await?;
    testbed.agents[agent].start()
}

/// Waits until no incident is open and no notification is pending.
async fn wait_until_resolved_and_notified(database: &Database) -> Result<()> {
    poll_until("every notice is out", SETTLE_TIMEOUT, async || {
        let open_incidents: Vec<_> =
            database.incidents().await?.into_iter().filter(|incident| !incident.resolved).collect();
        let pending_notifications = database.count_pending_notifications().await?;
        let deliveries = database.deliveries().await?;
        let pending_deliveries: Vec<_> =
            deliveries.into_iter().filter(|delivery| delivery.state == "pending").collect();
        Ok(if open_incidents.is_empty() && pending_notifications == 0 && pending_deliveries.is_empty() {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("open {open_incidents:?}, {pending_notifications} intents, pending {pending_deliveries:?}"))
        })
    })
    .await
}

/// Checks that both channels received an alert and a recovery notification for every alerted
/// incident, and returns the number of incidents. The two may be combined into one message.
async fn verify_alerts_delivered(testbed: &Testbed, database: &Database) -> Result<usize> {
    let deliveries = database.deliveries().await?;
    let dead_letters: Vec<_> =
        deliveries.iter().filter(|delivery| delivery.state == "dead").collect();
    ensure!(dead_letters.is_empty(), "dead letters: {dead_letters:?}");

    let incidents = database.incidents().await?;
    let is_alerted_monitor =
        |incident: &&IncidentRow| incident.subject_kind == "monitor" && incident.paged;
    let alerted_incidents: Vec<_> = incidents.iter().filter(is_alerted_monitor).collect();
    // Each monitor had two outages, each spanning eight process kills. The outages form one or two
    // incidents, depending on which processes were killed in between.
    ensure!(alerted_incidents.len() >= MONITORS.len(), "the outages paged nobody: {incidents:?}");

    let webhooks = testbed.receiver()?.webhooks()?;
    let emails = testbed.receiver()?.emails()?;
    verify_stable_message_ids(&webhooks, &emails)?;
    for incident in &alerted_incidents {
        verify_notified(testbed, incident, &webhooks)?;
    }
    let duplicate_count = webhooks.len() + emails.len() - deliveries.len();
    print_line(&format!(
        "{} notices, {duplicate_count} of them sent again after a kill",
        deliveries.len()
    ));
    Ok(alerted_incidents.len())
}

/// Checks that both channels received an alert and a recovery notification for `incident`, either
/// directly or as part of its incident group.
fn verify_notified(testbed: &Testbed, incident: &IncidentRow, webhooks: &[Webhook]) -> Result<()> {
    let notified_directly =
        testbed.notification_kinds(&incident.id.to_string())?.iter().any(|kinds| !kinds.is_empty());
    let notified_id = if notified_directly {
        incident.id
    } else {
        incident.lead_incident_id.unwrap_or(incident.id)
    }
    .to_string();
    let opening_included = webhooks.iter().any(|webhook| {
        webhook.incident_id() == notified_id && webhook.body["data"]["opening_included"] == true
    });
    for kinds in testbed.notification_kinds(&notified_id)? {
        let id = incident.id;
        let first_kind = kinds.first().map(String::as_str);
        ensure!(
            opening_included || first_kind == Some("opened"),
            "{id} was never told, or late: {kinds:?}"
        );
        let last_kind = kinds.last().map(String::as_str);
        ensure!(last_kind == Some("resolved"), "{id} was never told to be over: {kinds:?}");
    }
    Ok(())
}

/// Checks that a notification resent after a crash keeps its ID, so that receivers can deduplicate
/// it.
fn verify_stable_message_ids(webhooks: &[Webhook], emails: &[Email]) -> Result<()> {
    let mut ids = BTreeMap::new();
    for webhook in webhooks {
        let event = (webhook.incident_id(), webhook.body["data"]["event_number"].as_i64());
        let id = &webhook.headers["webhook-id"];
        let first_id = *ids.entry(event).or_insert(id);
        ensure!(first_id == id, "{event:?} was told as {first_id} and as {id}");
    }

    let mut ids = BTreeMap::new();
    for email in emails {
        let id = &email.headers["message-id"];
        let first_id = *ids.entry(&email.text).or_insert(id);
        ensure!(first_id == id, "{} was told as {first_id} and as {id}", email.subject());
    }
    Ok(())
}
