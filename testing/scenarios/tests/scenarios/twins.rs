//! Runs two control planes on one PostgreSQL database, each with its own agents, while many related
//! monitors fail repeatedly. Each outage must produce one incident per monitor, one group, one
//! alert and one recovery notification.
//!
//! `HYPERVERGE_TEST_RUNS` sets the number of outages. `make campaign NAME=twins` uses 200.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::Page;
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_cli::wait::{PollStatus, poll_api_until, poll_until};
use hyperverge_e2e::{Deployment, Testbed, TestbedConfig, print_line};
use serde::Deserialize;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
const MONITOR_COUNT: usize = 24;
const DEFAULT_RUNS: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(60);
const EMAIL_BURST_LIMIT: usize = 5;
/// Number of recent incidents or groups to fetch. This is more than one outage creates.
const PAGE_SIZE: usize = 100;

/// The incident fields needed to match an incident to an outage.
#[derive(Debug, Clone, Deserialize)]
struct Incident {
    id: String,
    state: String,
    verdict: String,
    subject: Subject,
    group: Option<GroupRef>,
}

#[derive(Debug, Clone, Deserialize)]
struct Subject {
    kind: String,
    id: String,
}

#[derive(Debug, Clone, Deserialize)]
struct GroupRef {
    id: String,
}

#[derive(Debug, Clone, Deserialize)]
struct Group {
    id: String,
    state: String,
    lead: String,
    paged: bool,
    member_count: usize,
}

/// The incidents, groups and notifications that existed before an outage.
#[derive(Debug, Default)]
struct Checkpoint {
    incidents: BTreeSet<String>,
    groups: BTreeSet<String>,
    webhook_count: usize,
    email_count: usize,
}

#[tokio::test(flavor = "multi_thread")]
async fn outage_seen_by_two_control_planes_notifies_once() -> Result<()> {
    let runs = match std::env::var("HYPERVERGE_TEST_RUNS") {
        Ok(text) => text.parse()?,
        Err(_) => DEFAULT_RUNS,
    };
    let setup = TestbedConfig {
        regions: REGIONS.to_vec(),
        deployment: Deployment::TwoReplicas,
        // Delay the alert until all regions have failed. Otherwise, a region that fails later would
        // be reported as the outage spreading.
        control_plane_env: vec![("HYPERVERGE_CORRELATOR__GROUP_WAIT", "4s")],
        ..TestbedConfig::default()
    };
    let testbed = Testbed::start(setup).await?;
    testbed.create_channels().await?;

    let mut monitors = Vec::new();
    for number in 0..MONITOR_COUNT {
        // Disable flap detection, which would otherwise suppress the third outage.
        let policy = json!({ "flap": { "changes": 0, "within": "30m", "settle": "10m" } });
        let overrides = json!({ "regions": REGIONS, "policy": policy });
        monitors.push(testbed.create_monitor(&format!("shop-{number:02}"), "2s", overrides).await?);
    }
    for monitor in &monitors {
        testbed.wait_until_up(monitor, REGIONS.len(), TIMEOUT).await?;
    }

    let mut checkpoint = Checkpoint::default();
    for run in 1..=runs {
        checkpoint = run_outage(&testbed, &monitors, &checkpoint)
            .await
            .with_context(|| format!("run {run}"))?;
    }
    ensure_both_replicas_ingested(&testbed).await?;
    print_line(&format!("{runs} outages of {MONITOR_COUNT} monitors: one group and one page each"));
    testbed.finish().await
}

async fn run_outage(
    testbed: &Testbed,
    monitors: &[String],
    checkpoint: &Checkpoint,
) -> Result<Checkpoint> {
    testbed.target.set_mode(TargetMode::BrokenForAll);
    wait_for_incidents(testbed, monitors, checkpoint, "down", |incident| {
        incident.verdict == "down"
    })
    .await?;
    wait_for_notifications(testbed, checkpoint, &["opened"]).await?;

    testbed.target.set_mode(TargetMode::Healthy);
    let incidents = wait_for_incidents(testbed, monitors, checkpoint, "over", |incident| {
        incident.state == "resolved"
    })
    .await?;
    let notified_incident_id =
        wait_for_notifications(testbed, checkpoint, &["opened", "resolved"]).await?;

    let group = wait_for_resolved_group(testbed, checkpoint).await?;
    ensure!(
        group.lead == notified_incident_id && group.paged,
        "told about {notified_incident_id}, of {group:?}"
    );
    for incident in &incidents {
        let group_id = incident.group.as_ref().map(|group| group.id.as_str());
        ensure!(group_id == Some(group.id.as_str()), "{incident:?} is not of {group:?}");
    }

    let mut next_checkpoint = Checkpoint {
        incidents: incidents.into_iter().map(|incident| incident.id).collect(),
        groups: BTreeSet::from([group.id]),
        webhook_count: testbed.receiver()?.webhooks()?.len(),
        email_count: testbed.receiver()?.emails()?.len(),
    };
    next_checkpoint.incidents.extend(checkpoint.incidents.iter().cloned());
    next_checkpoint.groups.extend(checkpoint.groups.iter().cloned());
    Ok(next_checkpoint)
}

/// Waits until each monitor has a new incident that satisfies `predicate`. Fails immediately if a
/// monitor has two.
async fn wait_for_incidents(
    testbed: &Testbed,
    monitors: &[String],
    checkpoint: &Checkpoint,
    description: &str,
    predicate: impl Fn(&Incident) -> bool,
) -> Result<Vec<Incident>> {
    let path = format!("incidents?limit={PAGE_SIZE}");
    let fetch = async || testbed.client.get::<Page<Incident>>(&path).await;
    poll_api_until(&format!("every monitor's incident is {description}"), TIMEOUT, fetch, |page| {
        let mut by_monitor: BTreeMap<String, Incident> = BTreeMap::new();
        for incident in page.items {
            if incident.subject.kind != "monitor" || checkpoint.incidents.contains(&incident.id) {
                continue;
            }
            if let Some(other) = by_monitor.insert(incident.subject.id.clone(), incident.clone()) {
                anyhow::bail!("one outage, two incidents: {other:?}, {incident:?}");
            }
        }

        let matching_count = by_monitor.values().filter(|incident| predicate(incident)).count();
        let is_complete = matching_count == monitors.len()
            && monitors.iter().all(|id| by_monitor.contains_key(id));
        Ok(if is_complete {
            PollStatus::Ready(by_monitor.into_values().collect())
        } else {
            PollStatus::Pending(format!("{matching_count} of {}", by_monitor.len()))
        })
    })
    .await
}

/// Waits until each channel has received notifications of the given `kinds` since `checkpoint`, all
/// for the same incident. Returns that incident's ID.
async fn wait_for_notifications(
    testbed: &Testbed,
    checkpoint: &Checkpoint,
    kinds: &[&str],
) -> Result<String> {
    poll_until(&format!("each channel was told {kinds:?}"), TIMEOUT, async || {
        let webhooks = testbed.receiver()?.webhooks()?.split_off(checkpoint.webhook_count);
        let emails = testbed.receiver()?.emails()?.split_off(checkpoint.email_count);
        let webhook_kinds: Vec<&str> = webhooks.iter().map(|webhook| webhook.kind()).collect();
        let mut email_kinds: Vec<&str> = emails.iter().map(|email| email.kind()).collect();
        // After five emails in five minutes, users get summaries instead, so only check the
        // webhooks.
        if checkpoint.email_count + kinds.len() > EMAIL_BURST_LIMIT {
            email_kinds.clone_from(&webhook_kinds);
        }
        for received in [&webhook_kinds, &email_kinds] {
            let is_prefix = received.iter().zip(kinds).all(|(actual, kind)| actual == kind);
            ensure!(
                is_prefix && received.len() <= kinds.len(),
                "wanted {kinds:?}, but was told {received:?}"
            );
        }

        let incident_ids: BTreeSet<&str> =
            webhooks.iter().map(|webhook| webhook.incident_id()).collect();
        ensure!(incident_ids.len() <= 1, "one outage was told through {incident_ids:?}");
        let is_complete = webhook_kinds.len() == kinds.len() && email_kinds.len() == kinds.len();
        Ok(match incident_ids.first() {
            Some(incident_id) if is_complete => PollStatus::Ready((*incident_id).to_owned()),
            _ => PollStatus::Pending(format!("{webhook_kinds:?}, {email_kinds:?}")),
        })
    })
    .await
}

/// Waits until the outage's only group is resolved and contains every monitor.
async fn wait_for_resolved_group(testbed: &Testbed, checkpoint: &Checkpoint) -> Result<Group> {
    let path = format!("groups?limit={PAGE_SIZE}");
    let fetch = async || testbed.client.get::<Page<Group>>(&path).await;
    poll_api_until("one group is over", TIMEOUT, fetch, |page| {
        let mut new_groups: Vec<Group> =
            page.items.into_iter().filter(|group| !checkpoint.groups.contains(&group.id)).collect();
        ensure!(new_groups.len() <= 1, "one outage, {} groups: {new_groups:?}", new_groups.len());
        let is_complete =
            |group: &Group| group.state == "resolved" && group.member_count == MONITOR_COUNT;
        Ok(match new_groups.pop() {
            Some(group) if is_complete(&group) => PollStatus::Ready(group),
            other => PollStatus::Pending(format!("{other:?}")),
        })
    })
    .await
}

/// Checks that both control planes ingested results, since the test would otherwise exercise no
/// races.
async fn ensure_both_replicas_ingested(testbed: &Testbed) -> Result<()> {
    for replica in testbed.gateways.iter().chain([&testbed.control_plane]) {
        let text = reqwest::get(format!("{}/metrics", replica.url())).await?.text().await?;
        let results = text.lines().filter(|line| line.starts_with("monitor_checks_executed_total"));
        let count: f64 =
            results.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum();
        ensure!(count > 0.0, "{} took no results", replica.url());
    }
    Ok(())
}
