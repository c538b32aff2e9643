//! Runs two control planes on one PostgreSQL database, each with its own agents, while many related
//! monitors fail repeatedly. Each outage must produce one incident per monitor, one group, one
//! alert and one recovery notification.
//!
//! `HYPERVERGE_TEST_RUNS` sets the number of outages. `make campaign NAME=twins` uses 200.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::Page;
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_cli::wait::{PollStatus, poll_until, poll_api_until};
use hyperverge_e2e::{Bed, Layout, Setup, say};
use serde::Deserialize;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
const MONITORS: usize = 24;
const RUNS: usize = 3;
const WITHIN: Duration = Duration::from_secs(60);
const MAILS_AT_ONCE: usize = 5;
/// Number of recent incidents or groups to fetch. This is more than one outage creates.
const LISTED: usize = 100;

/// The incident fields needed to match an incident to an outage.
#[derive(Debug, Clone, Deserialize)]
struct Incident {
    id: String,
    state: String,
    verdict: String,
    subject: Subject,
    group: Option<GroupOf>,
}

#[derive(Debug, Clone, Deserialize)]
struct Subject {
    kind: String,
    id: String,
}

#[derive(Debug, Clone, Deserialize)]
struct GroupOf {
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
struct Before {
    incidents: BTreeSet<String>,
    groups: BTreeSet<String>,
    webhooks: usize,
    emails: usize,
}

#[tokio::test(flavor = "multi_thread")]
async fn outage_seen_by_two_control_planes_notifies_once() -> Result<()> {
    let runs = match std::env::var("HYPERVERGE_TEST_RUNS") {
        Ok(text) => text.parse()?,
        Err(_) => RUNS,
    };
    let setup = Setup {
        regions: REGIONS.to_vec(),
        layout: Layout::Twins,
        // Wait long enough for all regions, because a late region would escalate the outage's
        // scope.
        control_plane_env: vec![("HYPERVERGE_CORRELATOR__GROUP_WAIT", "4s")],
        ..Setup::default()
    };
    let bed = Bed::raise(setup).await?;
    bed.make_channels().await?;

    let mut monitors = Vec::new();
    for number in 0..MONITORS {
        // Disable flap detection, which would otherwise suppress the third outage.
        let policy = json!({ "flap": { "changes": 0, "within": "30m", "settle": "10m" } });
        let more = json!({ "regions": REGIONS, "policy": policy });
        monitors.push(bed.make_monitor(&format!("shop-{number:02}"), "2s", more).await?);
    }
    for monitor in &monitors {
        bed.until_up(monitor, REGIONS.len(), WITHIN).await?;
    }

    let mut before = Before::default();
    for run in 1..=runs {
        before = outage(&bed, &monitors, &before).await.with_context(|| format!("run {run}"))?;
    }
    both_worked(&bed).await?;
    say(&format!("{runs} outages of {MONITORS} monitors: one group and one page each"));
    bed.finish().await
}

async fn outage(bed: &Bed, monitors: &[String], before: &Before) -> Result<Before> {
    bed.target.set_mode(TargetMode::BrokenForAll);
    until_each(bed, monitors, before, "down", |incident| incident.verdict == "down").await?;
    until_told(bed, before, &["opened"]).await?;

    bed.target.set_mode(TargetMode::Healthy);
    let found =
        until_each(bed, monitors, before, "over", |incident| incident.state == "resolved").await?;
    let lead = until_told(bed, before, &["opened", "resolved"]).await?;

    let group = the_group(bed, before).await?;
    ensure!(group.lead == lead && group.paged, "told about {lead}, of {group:?}");
    for incident in &found {
        let of = incident.group.as_ref().map(|group| group.id.as_str());
        ensure!(of == Some(group.id.as_str()), "{incident:?} is not of {group:?}");
    }

    let mut after = Before {
        incidents: found.into_iter().map(|incident| incident.id).collect(),
        groups: BTreeSet::from([group.id]),
        webhooks: bed.receiver()?.webhooks()?.len(),
        emails: bed.receiver()?.emails()?.len(),
    };
    after.incidents.extend(before.incidents.iter().cloned());
    after.groups.extend(before.groups.iter().cloned());
    Ok(after)
}

/// Waits until each monitor has a new incident that satisfies `predicate`. Fails immediately if a
/// monitor has two.
async fn until_each(
    bed: &Bed,
    monitors: &[String],
    before: &Before,
    what: &str,
    wanted: impl Fn(&Incident) -> bool,
) -> Result<Vec<Incident>> {
    let path = format!("incidents?limit={LISTED}");
    let ask = async || bed.client.get::<Page<Incident>>(&path).await;
    poll_api_until(&format!("every monitor's incident is {what}"), WITHIN, ask, |page| {
        let mut of: BTreeMap<String, Incident> = BTreeMap::new();
        for incident in page.items {
            if incident.subject.kind != "monitor" || before.incidents.contains(&incident.id) {
                continue;
            }
            if let Some(other) = of.insert(incident.subject.id.clone(), incident.clone()) {
                anyhow::bail!("one outage, two incidents: {other:?}, {incident:?}");
            }
        }

        let so_far = of.values().filter(|incident| wanted(incident)).count();
        let all = so_far == monitors.len() && monitors.iter().all(|id| of.contains_key(id));
        Ok(if all {
            PollStatus::Ready(of.into_values().collect())
        } else {
            PollStatus::Pending(format!("{so_far} of {}", of.len()))
        })
    })
    .await
}

/// Waits until each channel has received `kinds` since `before`, all for the same incident. Returns
/// that incident's ID.
async fn until_told(bed: &Bed, before: &Before, kinds: &[&str]) -> Result<String> {
    poll_until(&format!("each channel was told {kinds:?}"), WITHIN, async || {
        let webhooks = bed.receiver()?.webhooks()?.split_off(before.webhooks);
        let emails = bed.receiver()?.emails()?.split_off(before.emails);
        let hooks: Vec<&str> = webhooks.iter().map(|webhook| webhook.kind()).collect();
        let mut mails: Vec<&str> = emails.iter().map(|email| email.kind()).collect();
        // After five emails in five minutes, users get summaries instead, so only check the
        // webhooks.
        if before.emails + kinds.len() > MAILS_AT_ONCE {
            mails.clone_from(&hooks);
        }
        for told in [&hooks, &mails] {
            let fits = told.iter().zip(kinds).all(|(told, kind)| told == kind);
            ensure!(fits && told.len() <= kinds.len(), "wanted {kinds:?}, but was told {told:?}");
        }

        let leads: BTreeSet<&str> = webhooks.iter().map(|webhook| webhook.incident()).collect();
        ensure!(leads.len() <= 1, "one outage was told through {leads:?}");
        let all = hooks.len() == kinds.len() && mails.len() == kinds.len();
        Ok(match leads.first() {
            Some(lead) if all => PollStatus::Ready((*lead).to_owned()),
            _ => PollStatus::Pending(format!("{hooks:?}, {mails:?}")),
        })
    })
    .await
}

/// Waits until the outage's only group is resolved and contains every monitor.
async fn the_group(bed: &Bed, before: &Before) -> Result<Group> {
    let path = format!("groups?limit={LISTED}");
    let ask = async || bed.client.get::<Page<Group>>(&path).await;
    poll_api_until("one group is over", WITHIN, ask, |page| {
        let mut new: Vec<Group> =
            page.items.into_iter().filter(|group| !before.groups.contains(&group.id)).collect();
        ensure!(new.len() <= 1, "one outage, {} groups: {new:?}", new.len());
        let whole = |group: &Group| group.state == "resolved" && group.member_count == MONITORS;
        Ok(match new.pop() {
            Some(group) if whole(&group) => PollStatus::Ready(group),
            other => PollStatus::Pending(format!("{other:?}")),
        })
    })
    .await
}

/// Checks that both control planes ingested results, since the test would otherwise exercise no
/// races.
async fn both_worked(bed: &Bed) -> Result<()> {
    for plane in bed.gateways.iter().chain([&bed.control_plane]) {
        let text = reqwest::get(format!("{}/metrics", plane.url())).await?.text().await?;
        let results = text.lines().filter(|line| line.starts_with("monitor_checks_executed_total"));
        let count: f64 =
            results.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum();
        ensure!(count > 0.0, "{} took no results", plane.url());
    }
    Ok(())
}
