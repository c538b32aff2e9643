//! Determines which outages an SLO's channels are already notified of, to avoid duplicate alerts.

use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::{ChannelId, GroupId, IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::notification::route::IncidentAttributes;
use hyperverge_control_core::objective::ObjectiveSpec;
use hyperverge_control_core::paging::{AlertDeliveryStatus, RecipientResolver};
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::uptime::OutageIncident;
use hyperverge_control_store::{StoreError, Tx, alerts, groups, incidents, monitors};
use std::collections::{BTreeMap, BTreeSet};

/// A set of channels that receive an SLO's alerts.
#[derive(Debug)]
pub struct Audience<'a> {
    recipients: &'a RecipientResolver,
    channels: BTreeSet<ChannelId>,
    /// Channels that were notified of an outage that did not reach the whole audience.
    informed: BTreeSet<ChannelId>,
}

impl<'a> Audience<'a> {
    /// Collects the channels that receive the SLO's alerts at any severity.
    pub fn of(spec: &ObjectiveSpec, recipients: &'a RecipientResolver) -> Self {
        let facts = |severity| IncidentAttributes {
            subject: SubjectKind::Objective,
            name: spec.name.clone(),
            labels: spec.labels.clone(),
            severity,
            verdict: Verdict::Degraded,
            scope: Scope::Global,
        };
        let channels = [Severity::Warning, Severity::Critical]
            .map(|it| recipients.resolve(&spec.notify, &facts(it)));
        Self {
            recipients,
            channels: channels.into_iter().flatten().collect(),
            informed: BTreeSet::new(),
        }
    }

    /// Returns a single-channel audience for each channel that was notified of an outage that other
    /// channels missed.
    pub fn informed(&self) -> Vec<(ChannelId, Self)> {
        let alone = |id: &ChannelId| {
            (*id, Self { channels: [*id].into(), informed: BTreeSet::new(), ..*self })
        };
        self.informed.iter().map(alone).collect()
    }

    /// Sets [`OutageIncident::is_notified`] on each of `outages`, which is keyed by monitor ID.
    pub(super) async fn judge(
        &mut self,
        tx: &mut Tx,
        organisation: OrganisationId,
        outages: &mut BTreeMap<MonitorId, Vec<OutageIncident>>,
    ) -> Result<(), StoreError> {
        let ids: Vec<IncidentId> = outages.values().flatten().map(|it| it.id).collect();
        if ids.is_empty() {
            return Ok(());
        }

        let stored = incidents::get_many(tx, organisation, ids.clone()).await?;
        // An outage suppressed by a parent monitor is listed in the parent's alert, so look up that
        // alert too.
        let listed = stored.iter().filter(|it| !it.paged).filter_map(|it| it.group_id).collect();
        let listing =
            groups::get_many(tx, organisation, listed).await?.into_iter().filter(|it| !it.quiet);
        let leads: BTreeMap<GroupId, IncidentId> =
            listing.map(|it| (it.id, it.lead_incident_id)).collect();
        let receptions = alerts::load_delivery_statuses(
            tx,
            organisation,
            ids.into_iter().chain(leads.values().copied()).collect(),
        )
        .await?;
        let specs =
            monitors::latest_specs(tx, organisation, outages.keys().copied().collect()).await?;
        let stored: BTreeMap<IncidentId, Incident> =
            stored.into_iter().map(|it| (it.id, it)).collect();

        for (monitor, outage) in
            outages.iter_mut().flat_map(|(id, all)| all.iter_mut().map(move |it| (id, it)))
        {
            let Some(incident) = stored.get(&outage.id).filter(|it| !it.has_legacy_announcement())
            else {
                continue;
            };

            let lead = incident.group_id.and_then(|id| leads.get(&id)).unwrap_or(&incident.id);
            let mut known = receptions.get(lead).cloned().unwrap_or_default();
            if outage.is_open
                && let Some(spec) = specs.get(monitor)
            {
                for channel in self.recipients.resolve(&spec.notify, &incident.match_attributes(Some(&spec.labels)))
                {
                    known.entry(channel).or_insert(AlertDeliveryStatus::Pending);
                }
            }

            let knows = |id: &&ChannelId| known.get(id).is_some_and(|it| *it != AlertDeliveryStatus::Failed);
            let knowing: Vec<ChannelId> = self.channels.iter().filter(knows).copied().collect();
            outage.is_notified = !knowing.is_empty() && knowing.len() == self.channels.len();
            if !outage.is_notified {
                self.informed.extend(knowing);
            }
        }
        Ok(())
    }
}
