//! Helpers that wait for monitors, incidents and notifications to reach an expected state.

use crate::testbed::{RECIPIENT, Testbed, WEBHOOK_CHANNEL};
use anyhow::{Result, ensure};
use hyperverge_cli::client::{Incident, MonitorRegions};
use hyperverge_cli::wait::{PollStatus, poll_api_until, poll_until};
use jiff::Timestamp;
use std::collections::BTreeMap;
use std::time::Duration;

impl Testbed {
    /// Waits until the monitor's region states satisfy `predicate`.
    pub async fn wait_for_regions(
        &self,
        monitor: &str,
        description: &str,
        timeout: Duration,
        predicate: impl Fn(&MonitorRegions) -> bool,
    ) -> Result<MonitorRegions> {
        let fetch = async || self.client.monitor_regions(monitor).await;
        poll_api_until(description, timeout, fetch, |regions| {
            let snapshot = format!("{regions:?}");
            Ok(if predicate(&regions) {
                PollStatus::Ready(regions)
            } else {
                PollStatus::Pending(snapshot)
            })
        })
        .await
    }

    /// Waits until the monitor is up, both overall and in all `region_count` regions.
    pub async fn wait_until_up(
        &self,
        monitor: &str,
        region_count: usize,
        timeout: Duration,
    ) -> Result<()> {
        self.wait_for_regions(monitor, "every region is up", timeout, |state| {
            let is_up = |item: &hyperverge_cli::client::RegionState| {
                item.state == "up" && item.last_result_at.is_some()
            };
            state.verdict == "up"
                && state.items.len() == region_count
                && state.items.iter().all(is_up)
        })
        .await
        .map(drop)
    }

    /// Waits until each of `regions` has reported for a further `duration`, measured by the start
    /// time of its latest result.
    pub async fn wait_for_results(
        &self,
        monitor: &str,
        regions: &[&str],
        duration: Duration,
        timeout: Duration,
    ) -> Result<()> {
        let mut initial_result_times: BTreeMap<String, Timestamp> = BTreeMap::new();
        let description =
            format!("{regions:?} have gone on reporting for {} s", duration.as_secs());
        let fetch = async || self.client.monitor_regions(monitor).await;
        poll_api_until(&description, timeout, fetch, |state| {
            let mut elapsed_by_region = BTreeMap::new();
            for item in state.items {
                let Some(latest) = item.last_result_at else { continue };
                let latest: Timestamp = latest.to_string().parse()?;
                let start = *initial_result_times.entry(item.region.clone()).or_insert(latest);
                let elapsed = Duration::try_from(latest.duration_since(start)).unwrap_or_default();
                elapsed_by_region.insert(item.region, elapsed);
            }
            let is_done = |region: &&str| {
                elapsed_by_region.get(*region).is_some_and(|elapsed| *elapsed >= duration)
            };
            Ok(if regions.iter().all(is_done) {
                PollStatus::Ready(())
            } else {
                PollStatus::Pending(format!("{elapsed_by_region:?}"))
            })
        })
        .await
    }

    /// Returns all incidents for `monitor`, latest first.
    pub async fn monitor_incidents(&self, monitor: &str) -> Result<Vec<Incident>> {
        let incidents = self.client.incidents().await?;
        Ok(incidents.into_iter().filter(|incident| incident.subject.id == monitor).collect())
    }

    /// Waits until the monitor's latest incident satisfies `predicate`.
    pub async fn wait_for_incident(
        &self,
        monitor: &str,
        description: &str,
        timeout: Duration,
        predicate: impl Fn(&Incident) -> bool,
    ) -> Result<Incident> {
        let fetch = async || self.client.incidents().await;
        poll_api_until(description, timeout, fetch, |incidents| {
            let latest_incident =
                incidents.into_iter().find(|incident| incident.subject.id == monitor);
            Ok(match latest_incident {
                Some(incident) if predicate(&incident) => PollStatus::Ready(incident),
                other => PollStatus::Pending(format!("{other:?}")),
            })
        })
        .await
    }

    /// Waits until the webhook and email channels have each received exactly `kinds` for
    /// `incident`, in order. Fails immediately on any other notification.
    pub async fn wait_for_notifications(
        &self,
        incident: &str,
        kinds: &[&str],
        timeout: Duration,
    ) -> Result<()> {
        let description = format!("webhook and mail have told {kinds:?}");
        poll_until(&description, timeout, async || {
            let received_kinds = self.notification_kinds(incident)?;
            for channel in &received_kinds {
                let is_prefix = channel.iter().zip(kinds).all(|(actual, kind)| actual == kind);
                ensure!(
                    is_prefix && channel.len() <= kinds.len(),
                    "expected {kinds:?} on each channel, but was told {received_kinds:?}"
                );
            }
            let is_complete = received_kinds.iter().all(|channel| channel.len() == kinds.len());
            Ok(if is_complete {
                PollStatus::Ready(())
            } else {
                PollStatus::Pending(format!("{received_kinds:?}"))
            })
        })
        .await
    }

    /// Returns the kinds of notification received for `incident`: first by webhook, and then by
    /// email to [`RECIPIENT`].
    pub fn notification_kinds(&self, incident: &str) -> Result<[Vec<String>; 2]> {
        let webhooks = self.receiver()?.webhooks()?;
        let webhooks = webhooks.iter().filter(|webhook| {
            webhook.channel == WEBHOOK_CHANNEL && webhook.incident_id() == incident
        });
        let emails = self.receiver()?.emails()?;
        let emails = emails.iter().filter(|email| {
            email.text.contains(incident) && email.envelope_to.iter().any(|to| to == RECIPIENT)
        });
        Ok([
            webhooks.map(|webhook| webhook.kind().to_owned()).collect(),
            emails.map(|email| email.kind().to_owned()).collect(),
        ])
    }
}
