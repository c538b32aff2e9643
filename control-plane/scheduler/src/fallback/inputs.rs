//! Loads everything that fallback plans depend on, and drafts an agent's plan.

use crate::task::TaskError;
use bytes::Bytes;
use hyperverge_control_core::fallback::{
    FallbackSettings, MonitorRules, SUPPRESSION_HORIZON, TestRequest, global_maintenance,
};
use hyperverge_control_core::ids::{ChannelId, MonitorId, OrganisationId};
use hyperverge_control_core::notification::route::Route;
use hyperverge_control_core::notification::suppression::Suppression;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::notify::render_fallback_receivers;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::agents::AgentState;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::fallback::plans::{
    self, PlanHolder, PlannedChannel, credentials_hash,
};
use hyperverge_control_store::{StoreError, Tx, fallback, monitors, routes, suppressions};
use hyperverge_protocol::identity::Fingerprint;
use hyperverge_protocol::wire::{FallbackMonitors, FallbackPlan};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// The period in which suppressions are listed advances in steps of this size, so that plans don't
/// change on every run.
const PERIOD_STEP: TimeDelta = TimeDelta::from_hours(1);

pub(super) struct Snapshot {
    pub(super) organisation_id: OrganisationId,
    pub(super) now: Timestamp,
    pub(super) agents: Vec<PlanHolder>,
    settings: Arc<OrganisationInputs>,
}

#[derive(PartialEq)]
struct OrganisationInputs {
    period: Range<Timestamp>,
    /// The enabled fallback channels.
    channels: Vec<Channel>,
    active_routes: Vec<Route>,
    suppressions: Vec<Suppression>,
    incident_silences: BTreeMap<MonitorId, Vec<Range<Timestamp>>>,
    tests: Vec<TestRequest>,
}

/// An agent's plan can only change if these inputs do.
#[derive(PartialEq)]
pub(super) struct AgentInputs {
    organisation: Arc<OrganisationInputs>,
    region: String,
    assignments_version: Option<i64>,
    is_primary: bool,
    agent_name: String,
}

/// A plan without a version.
pub(super) struct Draft {
    pub(super) plan: FallbackPlan,
    pub(super) channels: Vec<PlannedChannel>,
}

impl Snapshot {
    pub(super) async fn load(
        tx: &mut Tx,
        organisation_id: OrganisationId,
    ) -> Result<Self, StoreError> {
        let now = tx.now().await?;
        let start = Timestamp::UNIX_EPOCH + now.div_euclid(PERIOD_STEP) * PERIOD_STEP;
        let period = start - PERIOD_STEP..start + SUPPRESSION_HORIZON;

        let mut channels = fallback::list_channels(tx, organisation_id).await?;
        channels.retain(|channel| channel.disabled_reason.is_none());
        // Make the expiry of previous signing keys visible as a change.
        for channel in &mut channels {
            channel.signing.previous_until.take_if(|until| *until <= now);
        }
        let enabled = channels::enabled_names(tx, organisation_id).await?;
        let routes = routes::list_all(tx, organisation_id).await?;
        let resolve =
            |route: &Route| Some(route.resolve(now, |name| enabled.contains(name))?.route);
        let active_routes = routes.iter().filter_map(resolve).collect();

        let settings = OrganisationInputs {
            channels,
            active_routes,
            suppressions: suppressions::list_in_range(tx, organisation_id, &period).await?,
            incident_silences: fallback::load_incident_silences(tx, organisation_id, period.start)
                .await?,
            tests: fallback::list_tests(tx, organisation_id, now).await?,
            period,
        };
        let agents = plans::list_holders(tx, organisation_id).await?;
        Ok(Self { organisation_id, now, agents, settings: Arc::new(settings) })
    }

    /// Returns the channels whose credentials the agent may hold.
    pub(super) fn channels_for(
        &self,
        agent: &PlanHolder,
    ) -> BTreeMap<ChannelId, &FallbackSettings> {
        self.settings
            .channels
            .iter()
            .filter_map(|channel| Some((channel.id, channel.fallback.as_ref()?)))
            .filter(|(_, settings)| settings.regions.contains(&agent.region))
            .collect()
    }

    pub(super) fn inputs_for(&self, agent: &PlanHolder) -> AgentInputs {
        // Assume that the agent itself is online, as it will be when it receives the plan.
        let peers: Vec<_> = self
            .agents
            .iter()
            .filter(|peer| peer.region == agent.region && peer.id != agent.id)
            .filter(|peer| peer.state == AgentState::Enrolled && peer.is_online)
            .collect();
        AgentInputs {
            organisation: self.settings.clone(),
            region: agent.region.clone(),
            assignments_version: agent.assignments_version,
            is_primary: !peers.iter().any(|peer| peer.id < agent.id),
            agent_name: if peers.is_empty() { String::new() } else { agent.host_name.clone() },
        }
    }

    pub(super) async fn draft(
        &self,
        shared: &Shared,
        agent: &PlanHolder,
        inputs: &AgentInputs,
    ) -> Result<Draft, TaskError> {
        let agent_id: Fingerprint = agent.id.parse()?;
        let monitors = self.load_monitors(shared, agent).await?;
        let mut plan = FallbackPlan {
            agent_id: Bytes::copy_from_slice(agent_id.as_bytes()),
            region: inputs.region.clone(),
            agent_name: inputs.agent_name.clone(),
            is_primary: inputs.is_primary,
            monitors,
            maintenance: global_maintenance(&self.settings.suppressions),
            ..FallbackPlan::default()
        };

        let allowed_channels = self.channels_for(agent);
        let tests = &self.settings.tests;
        let mut channels = Vec::new();
        for channel in &self.settings.channels {
            let Some(settings) = allowed_channels.get(&channel.id) else { continue };
            let receivers =
                render_fallback_receivers(&shared.keys, channel, settings, agent, tests, self.now);
            let Some(receivers) = receivers else { continue };
            plan.receivers.extend(receivers);

            let channel_id = channel.id.to_string();
            let groups =
                plan.monitors.iter().filter(|group| group.channel_ids.contains(&channel_id));
            channels.push(PlannedChannel {
                id: channel.id,
                revision: channel.revision,
                credentials_hash: credentials_hash(channel),
                monitor_count: groups
                    .map(|group| group.monitor_ids.len() / size_of::<MonitorId>())
                    .sum(),
            });
        }
        Ok(Draft { plan, channels })
    }

    async fn load_monitors(
        &self,
        shared: &Shared,
        agent: &PlanHolder,
    ) -> Result<Vec<FallbackMonitors>, StoreError> {
        let channels = self.channels_for(agent);
        if channels.is_empty() {
            return Ok(Vec::new());
        }
        let mut tx = shared.store.read().await?;
        let ids =
            fallback::list_assigned_monitors(&mut tx, self.organisation_id, &agent.id).await?;
        let monitors = monitors::load_enabled(&mut tx, self.organisation_id, ids).await?;
        let resolver =
            channels::load_recipient_resolver(&mut tx, self.organisation_id, self.now).await?;
        drop(tx);

        let rules = MonitorRules {
            channels,
            resolver: &resolver,
            suppressions: &self.settings.suppressions,
            incident_silences: &self.settings.incident_silences,
        };
        Ok(rules.group(monitors.iter().map(|(id, monitor)| (*id, &*monitor.spec))))
    }
}
