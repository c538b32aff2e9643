//! The scripted demo, in which the target starts healthy, fails in one region, fails in all regions
//! and then recovers. Finally, it fails together with the control plane.
//!
//! Each step describes the expected outcome, waits for it and prints the state. The demo fails if a
//! step times out.

use super::context::DemoContext;
use super::inbox::DemoChannel;
use super::screen::{print_heading, print_line};
use super::services::REGIONS;
use super::target::TargetMode;
use crate::client::{Incident, RegionState};
use crate::wait::{PollStatus, poll_api_until, poll_until};
use anyhow::{Result, ensure};
use hyperverge_control_core::correlation::{RegionState as RegionHealth, Scope, Verdict};
use hyperverge_control_core::incident::IncidentState;
use std::time::Duration;

/// Time allowed for the agents to connect, receive their assignments and report a new monitor as
/// up.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(60);
/// Time allowed for an incident to reflect a change in the target. This covers two checks at
/// 2-second intervals, with a margin for slow machines.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(30);
/// Time allowed for a notification to arrive after the target changes, including the 5-second delay
/// for grouping alerts.
const NOTIFICATION_TIMEOUT: Duration = Duration::from_secs(45);
/// Number of results per region to wait for when asserting that no notification is sent. At 2
/// seconds each, they outlast the 5-second delay for grouping alerts.
const RESULTS_WITHOUT_NOTIFICATION: usize = 5;
/// Time allowed for a fallback message, including the channel's 30-second delay.
const FALLBACK_TIMEOUT: Duration = Duration::from_secs(90);
const ON_CALL_CHANNELS: [DemoChannel; 2] = [DemoChannel::Webhook, DemoChannel::Email];

/// Runs all steps of the scripted demo.
pub(super) async fn run(demo: &DemoContext) -> Result<()> {
    wait_until_healthy(demo).await?;
    let incident = break_one_region(demo).await?;
    break_all_regions(demo, &incident).await?;
    repair_target(demo, &incident).await?;
    stop_control_plane(demo).await?;
    print_heading("All steps succeeded.");
    Ok(())
}

async fn wait_until_healthy(demo: &DemoContext) -> Result<()> {
    print_heading("1  The target is up");
    print_line("Waiting for the first results from all three regions.");

    let is_up =
        |region: &RegionState| region.state.is(RegionHealth::Up) && region.last_result_at.is_some();
    let fetch = async || demo.regions().await;
    poll_api_until("every region is up", STARTUP_TIMEOUT, fetch, |regions| {
        let all_up = regions.items.len() == REGIONS.len() && regions.items.iter().all(is_up);
        Ok(if all_up && regions.verdict.is(Verdict::Up) {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("{regions:?}"))
        })
    })
    .await?;
    Ok(demo.print_status().await?)
}

async fn break_one_region(demo: &DemoContext) -> Result<Incident> {
    let region = REGIONS[0];
    print_heading(&format!("2  The target fails in {region} only"));
    print_line("An incident opens, but no alert is sent because only 1 of 3 regions is failing.");

    demo.target.set_mode(TargetMode::BrokenFor(region.to_owned()));
    let incident = wait_for_incident(demo, "an incident is open for one region", |incident| {
        incident.state.is(IncidentState::Open) && incident.scope.is(Scope::Local)
    })
    .await?;
    demo.print_status().await?;

    print_line("Waiting for a few more checks to confirm that no alert is sent.");
    ensure_no_notifications(demo).await?;
    let regions = demo.regions().await?;
    ensure!(
        regions.verdict.is(Verdict::Up),
        "the monitor is {}, although two of three regions are up",
        regions.verdict
    );
    Ok(incident)
}

async fn break_all_regions(demo: &DemoContext, original_incident: &Incident) -> Result<()> {
    print_heading("3  The target fails in all regions");
    print_line(
        "The monitor goes down, the same incident is updated, and each channel receives one alert.",
    );

    demo.target.set_mode(TargetMode::BrokenForAll);
    let incident = wait_for_incident(demo, "the monitor is down in all regions", |incident| {
        incident.scope.is(Scope::Global) && incident.verdict.is(Verdict::Down)
    })
    .await?;
    ensure!(incident.id == original_incident.id, "a second incident was opened: {incident:?}");
    wait_for_notifications(demo, "each channel has received one alert", &["opened"]).await?;
    Ok(demo.print_status().await?)
}

async fn repair_target(demo: &DemoContext, original_incident: &Incident) -> Result<()> {
    print_heading("4  The target recovers");
    print_line("The incident resolves, and each channel receives one recovery notification.");

    demo.target.set_mode(TargetMode::Healthy);
    let incident = wait_for_incident(demo, "the incident is resolved", |incident| {
        incident.state.is(IncidentState::Resolved)
    })
    .await?;
    ensure!(incident.id == original_incident.id, "another incident was resolved: {incident:?}");
    wait_for_notifications(
        demo,
        "each channel has received one recovery notification",
        &["opened", "resolved"],
    )
    .await?;
    ensure!(demo.incidents().await?.len() == 1, "there is more than one incident");
    Ok(demo.print_status().await?)
}

async fn stop_control_plane(demo: &DemoContext) -> Result<()> {
    print_heading("5  The control plane and the target fail together");
    print_line("After about 45 seconds, an agent sends a fallback alert directly to the pager.");
    demo.control_plane_switch.send_replace(false);
    demo.target.set_mode(TargetMode::BrokenForAll);
    wait_for_fallback_messages(demo, &["fallback.opened"]).await?;

    print_line("The control plane restarts, and the agent closes its alert.");
    demo.target.set_mode(TargetMode::Healthy);
    demo.control_plane_switch.send_replace(true);
    wait_for_fallback_messages(demo, &["fallback.opened", "fallback.resolved"]).await
}

async fn wait_for_fallback_messages(demo: &DemoContext, kinds: &[&str]) -> Result<()> {
    poll_until("the pager has received a fallback message", FALLBACK_TIMEOUT, async || {
        let received = demo.inbox.kinds(DemoChannel::Pager);
        Ok(if received == kinds {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("so far: {received:?}"))
        })
    })
    .await
}

/// Waits until the monitor's latest incident satisfies `predicate`, and returns the incident.
async fn wait_for_incident(
    demo: &DemoContext,
    description: &str,
    predicate: impl Fn(&Incident) -> bool,
) -> Result<Incident> {
    let fetch = async || demo.incidents().await;
    poll_api_until(description, DETECTION_TIMEOUT, fetch, |incidents| {
        Ok(match incidents.first() {
            Some(incident) if predicate(incident) => PollStatus::Ready(incident.clone()),
            Some(incident) => PollStatus::Pending(format!("{incident:?}")),
            None => PollStatus::Pending("no incident".to_owned()),
        })
    })
    .await
}

/// Waits for several more results from every region, and fails if a notification arrives meanwhile.
async fn ensure_no_notifications(demo: &DemoContext) -> Result<()> {
    let mut last_result_times = vec![None; REGIONS.len()];
    let mut result_counts = vec![0; REGIONS.len()];
    let fetch = async || demo.regions().await;
    poll_api_until("every region reports more results", DETECTION_TIMEOUT, fetch, |regions| {
        for channel in ON_CALL_CHANNELS {
            let kinds = demo.inbox.kinds(channel);
            ensure!(
                kinds.is_empty(),
                "an alert was sent although only one region is failing: {kinds:?}"
            );
        }
        for (index, region) in regions.items.into_iter().take(REGIONS.len()).enumerate() {
            if region.last_result_at != last_result_times[index] {
                last_result_times[index] = region.last_result_at;
                result_counts[index] += 1;
            }
        }
        let has_enough_results =
            result_counts.iter().all(|count| *count > RESULTS_WITHOUT_NOTIFICATION);
        Ok(if has_enough_results {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("results: {result_counts:?}"))
        })
    })
    .await
}

/// Waits until each channel has received exactly the given `kinds` of notification, in order.
async fn wait_for_notifications(
    demo: &DemoContext,
    description: &str,
    kinds: &[&str],
) -> Result<()> {
    poll_until(description, NOTIFICATION_TIMEOUT, async || {
        let received_kinds: Vec<_> =
            ON_CALL_CHANNELS.iter().map(|channel| demo.inbox.kinds(*channel)).collect();
        let is_expected_prefix = |channel: &Vec<String>| {
            channel.len() <= kinds.len()
                && channel.iter().zip(kinds).all(|(actual, kind)| actual == kind)
        };
        ensure!(
            received_kinds.iter().all(is_expected_prefix),
            "expected {kinds:?} on each channel, but got {received_kinds:?}"
        );
        let is_complete = received_kinds.iter().all(|channel| channel.len() == kinds.len());
        Ok(if is_complete {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("so far: {received_kinds:?}"))
        })
    })
    .await
}
