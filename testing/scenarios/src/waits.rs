//! Helpers that wait for monitors, incidents and notifications to reach an expected state.

use crate::bed::{Bed, RECIPIENT, WEBHOOK_CHANNEL};
use anyhow::{Result, ensure};
use hyperverge_cli::client::{Incident, MonitorRegions};
use hyperverge_cli::wait::{PollStatus, poll_until, poll_api_until};
use jiff::Timestamp;
use std::collections::BTreeMap;
use std::time::Duration;

impl Bed {
    /// Waits until the monitor's region states satisfy `predicate`.
    pub async fn until_regions(
        &self,
        monitor: &str,
        what: &str,
        within: Duration,
        wanted: impl Fn(&MonitorRegions) -> bool,
    ) -> Result<MonitorRegions> {
        let ask = async || self.client.monitor_regions(monitor).await;
        poll_api_until(what, within, ask, |regions| {
            let seen = format!("{regions:?}");
            Ok(if wanted(&regions) { PollStatus::Ready(regions) } else { PollStatus::Pending(seen) })
        })
        .await
    }

    /// Waits until the monitor's verdict is up, and it is up in all `region_count` regions.
    pub async fn until_up(&self, monitor: &str, regions: usize, within: Duration) -> Result<()> {
        self.until_regions(monitor, "every region is up", within, |seen| {
            let up = |item: &hyperverge_cli::client::RegionState| {
                item.state == "up" && item.last_result_at.is_some()
            };
            seen.verdict == "up" && seen.items.len() == regions && seen.items.iter().all(up)
        })
        .await
        .map(drop)
    }

    /// Waits until each of `regions` has reported for a further `duration`, measured by the start
    /// time of its latest result.
    pub async fn until_reported_for(
        &self,
        monitor: &str,
        regions: &[&str],
        span: Duration,
        within: Duration,
    ) -> Result<()> {
        let mut first: BTreeMap<String, Timestamp> = BTreeMap::new();
        let what = format!("{regions:?} have gone on reporting for {} s", span.as_secs());
        let ask = async || self.client.monitor_regions(monitor).await;
        poll_api_until(&what, within, ask, |seen| {
            let mut reported = BTreeMap::new();
            for item in seen.items {
                let Some(newest) = item.last_result_at else { continue };
                let newest: Timestamp = newest.to_string().parse()?;
                let first = *first.entry(item.region.clone()).or_insert(newest);
                let so_far = Duration::try_from(newest.duration_since(first)).unwrap_or_default();
                reported.insert(item.region, so_far);
            }
            let enough =
                |region: &&str| reported.get(*region).is_some_and(|so_far| *so_far >= span);
            Ok(if regions.iter().all(enough) {
                PollStatus::Ready(())
            } else {
                PollStatus::Pending(format!("{reported:?}"))
            })
        })
        .await
    }

    /// Returns all incidents for `monitor`, latest first.
    pub async fn incidents_of(&self, monitor: &str) -> Result<Vec<Incident>> {
        let incidents = self.client.incidents().await?;
        Ok(incidents.into_iter().filter(|incident| incident.subject.id == monitor).collect())
    }

    /// Waits until the monitor's latest incident satisfies `predicate`.
    pub async fn until_incident(
        &self,
        monitor: &str,
        what: &str,
        within: Duration,
        wanted: impl Fn(&Incident) -> bool,
    ) -> Result<Incident> {
        let ask = async || self.client.incidents().await;
        poll_api_until(what, within, ask, |incidents| {
            let newest = incidents.into_iter().find(|incident| incident.subject.id == monitor);
            Ok(match newest {
                Some(incident) if wanted(&incident) => PollStatus::Ready(incident),
                other => PollStatus::Pending(format!("{other:?}")),
            })
        })
        .await
    }

    /// Waits until the webhook and email channels have each received exactly `kinds` for
    /// `incident`, in order. Fails immediately on any other notification.
    pub async fn until_told(&self, incident: &str, kinds: &[&str], within: Duration) -> Result<()> {
        let what = format!("webhook and mail have told {kinds:?}");
        poll_until(&what, within, async || {
            let told = self.told(incident)?;
            for channel in &told {
                let so_far = channel.iter().zip(kinds).all(|(told, kind)| told == kind);
                ensure!(
                    so_far && channel.len() <= kinds.len(),
                    "expected {kinds:?} on each channel, but was told {told:?}"
                );
            }
            let all = told.iter().all(|channel| channel.len() == kinds.len());
            Ok(if all { PollStatus::Ready(()) } else { PollStatus::Pending(format!("{told:?}")) })
        })
        .await
    }

    /// Returns the kinds of notification received for `incident`: first by webhook, and then by
    /// email to [`RECIPIENT`].
    pub fn told(&self, incident: &str) -> Result<[Vec<String>; 2]> {
        let webhooks = self.receiver()?.webhooks()?;
        let webhooks = webhooks
            .iter()
            .filter(|webhook| webhook.channel == WEBHOOK_CHANNEL && webhook.incident() == incident);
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
