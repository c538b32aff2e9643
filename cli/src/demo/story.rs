//! The scripted demo, in which the target starts healthy, fails in one region, fails in all regions
//! and then recovers.
//!
//! Each step describes the expected outcome, waits for it and prints the state. The demo fails if a
//! step times out.

use super::inbox::Via;
use super::scene::Scene;
use super::screen::{heading, say};
use super::services::REGIONS;
use super::target::Switch;
use crate::client::{Incident, RegionState};
use crate::wait::{Seen, until, until_answer};
use anyhow::{Result, ensure};
use hyperverge_control_core::correlation::{RegionState as RegionHealth, Scope, Verdict};
use hyperverge_control_core::incident::IncidentState;
use std::time::Duration;

/// Time allowed for the agents to connect, receive their assignments and report a new monitor as
/// up.
const HEALTHY_WITHIN: Duration = Duration::from_secs(60);
/// Time allowed for an incident to reflect a change in the target. This covers two checks at
/// 2-second intervals, with a margin for slow machines.
const SEEN_WITHIN: Duration = Duration::from_secs(30);
/// Time allowed for a notification to arrive after the target changes, including the 5-second group
/// wait.
const TOLD_WITHIN: Duration = Duration::from_secs(45);
/// Number of results per region to wait for when asserting that no notification is sent. At 2
/// seconds each, they outlast the 5-second group wait.
const QUIET_RESULTS: usize = 5;
const CHANNELS: [Via; 2] = [Via::Webhook, Via::Email];

/// Runs all steps of the scripted demo.
pub(super) async fn play(scene: &Scene) -> Result<()> {
    healthy(scene).await?;
    let incident = broken_for_one(scene).await?;
    broken_for_all(scene, &incident).await?;
    repaired(scene, &incident).await?;
    heading("All steps succeeded: one incident, one notification of the outage, one of its end.");
    Ok(())
}

async fn healthy(scene: &Scene) -> Result<()> {
    heading("1  The target is up");
    say("Three regions check the target. The demo waits until each one has reported.");

    let up =
        |region: &RegionState| region.state.is(RegionHealth::Up) && region.last_result_at.is_some();
    let ask = async || scene.regions().await;
    until_answer("every region is up", HEALTHY_WITHIN, ask, |regions| {
        let all = regions.items.len() == REGIONS.len() && regions.items.iter().all(up);
        Ok(if all && regions.verdict.is(Verdict::Up) {
            Seen::Yes(())
        } else {
            Seen::NotYet(format!("{regions:?}"))
        })
    })
    .await?;
    Ok(scene.show().await?)
}

async fn broken_for_one(scene: &Scene) -> Result<Incident> {
    let region = REGIONS[0];
    heading(&format!("2  The target fails for {region} only"));
    say("One of three regions is no majority. A `local` incident opens, and nobody is notified.");

    scene.target.set(Switch::BrokenFor(region.to_owned()));
    let incident = incident(scene, "a local incident is open", |incident| {
        incident.state.is(IncidentState::Open) && incident.scope.is(Scope::Local)
    })
    .await?;
    scene.show().await?;

    say("The regions check for longer than a notification would take. Nobody is notified.");
    quiet_while_probing(scene).await?;
    let regions = scene.regions().await?;
    ensure!(
        regions.verdict.is(Verdict::Up),
        "the verdict is {}, although two of three regions are up",
        regions.verdict
    );
    Ok(incident)
}

async fn broken_for_all(scene: &Scene, first: &Incident) -> Result<()> {
    heading("3  The target fails for all regions");
    say("The same incident becomes `global` and `down`, and each channel gets one notification.");

    scene.target.set(Switch::BrokenForAll);
    let incident = incident(scene, "the incident is global and down", |incident| {
        incident.scope.is(Scope::Global) && incident.verdict.is(Verdict::Down)
    })
    .await?;
    ensure!(incident.id == first.id, "a second incident was opened: {incident:?}");
    told(scene, "each channel was notified once", &["opened"]).await?;
    Ok(scene.show().await?)
}

async fn repaired(scene: &Scene, first: &Incident) -> Result<()> {
    heading("4  The target is repaired");
    say("The incident resolves, and each channel gets one notification of the end.");

    scene.target.set(Switch::Good);
    let incident = incident(scene, "the incident is resolved", |incident| {
        incident.state.is(IncidentState::Resolved)
    })
    .await?;
    ensure!(incident.id == first.id, "another incident was resolved: {incident:?}");
    told(scene, "each channel was notified once of the end", &["opened", "resolved"]).await?;
    ensure!(scene.incidents().await?.len() == 1, "there is more than one incident");
    Ok(scene.show().await?)
}

/// Waits until the monitor's latest incident satisfies `predicate`, and returns the incident.
async fn incident(
    scene: &Scene,
    what: &str,
    wanted: impl Fn(&Incident) -> bool,
) -> Result<Incident> {
    let ask = async || scene.incidents().await;
    until_answer(what, SEEN_WITHIN, ask, |incidents| {
        Ok(match incidents.first() {
            Some(incident) if wanted(incident) => Seen::Yes(incident.clone()),
            Some(incident) => Seen::NotYet(format!("{incident:?}")),
            None => Seen::NotYet("no incident".to_owned()),
        })
    })
    .await
}

/// Waits for several more results from every region, and fails if a notification arrives meanwhile.
async fn quiet_while_probing(scene: &Scene) -> Result<()> {
    let mut newest = vec![None; REGIONS.len()];
    let mut results = vec![0; REGIONS.len()];
    let ask = async || scene.regions().await;
    until_answer("every region reports more results", SEEN_WITHIN, ask, |regions| {
        for via in CHANNELS {
            let kinds = scene.inbox.kinds(via);
            ensure!(kinds.is_empty(), "a channel was notified of one region alone: {kinds:?}");
        }
        for (index, region) in regions.items.into_iter().take(REGIONS.len()).enumerate() {
            if region.last_result_at != newest[index] {
                newest[index] = region.last_result_at;
                results[index] += 1;
            }
        }
        let enough = results.iter().all(|count| *count > QUIET_RESULTS);
        Ok(if enough { Seen::Yes(()) } else { Seen::NotYet(format!("results: {results:?}")) })
    })
    .await
}

/// Waits until each channel has received exactly the given `kinds` of notification, in order.
async fn told(scene: &Scene, what: &str, kinds: &[&str]) -> Result<()> {
    until(what, TOLD_WITHIN, async || {
        let told: Vec<_> = CHANNELS.iter().map(|via| scene.inbox.kinds(*via)).collect();
        let so_far = |channel: &Vec<String>| {
            channel.len() <= kinds.len()
                && channel.iter().zip(kinds).all(|(told, kind)| told == kind)
        };
        ensure!(told.iter().all(so_far), "expected {kinds:?} on each channel, but got {told:?}");
        let all = told.iter().all(|channel| channel.len() == kinds.len());
        Ok(if all { Seen::Yes(()) } else { Seen::NotYet(format!("so far: {told:?}")) })
    })
    .await
}
