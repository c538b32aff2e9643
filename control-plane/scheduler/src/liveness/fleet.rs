//! Marks agents as offline or online, and maintains one incident per offline region.

use super::begin_with_lease;
use crate::limits::MAX_EVIDENCE_AGENTS;
use hyperverge_control_core::correlation::Scope;
use hyperverge_control_core::ids::{OrganisationId, RegionId};
use hyperverge_control_core::incident::fleet::{self, is_offline_cause};
use hyperverge_control_core::incident::{Condition, OpenIncident};
use hyperverge_control_core::liveness::{Agent, Input, OfflineRegion, Plan, Settings, plan};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::agents::{self, AgentState};
use hyperverge_control_store::assignments::{self, Fleet};
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::leases::Lease;
use hyperverge_control_store::{StoreError, Tx};
use hyperverge_protocol::version::is_unsupported;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tracing::{info, warn};

/// Updates the liveness of an organisation's agents and regions.
pub(super) async fn run_once(
    shared: &Shared,
    lease: &Lease,
    organisation_id: OrganisationId,
    settings: Settings,
    listening_since: Timestamp,
) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let state = FleetState::load(&mut tx, organisation_id, listening_since).await?;
    let now = tx.now().await?;
    drop(tx);
    if state.plan(settings, now).is_empty() {
        return Ok(());
    }

    // Changes are needed, so plan again inside a write transaction.
    let Some(mut tx) = begin_with_lease(shared, lease).await? else { return Ok(()) };
    let state = FleetState::load(&mut tx, organisation_id, listening_since).await?;
    let fleet = assignments::load_fleet(&mut tx, organisation_id).await?;
    let now = tx.now().await?;
    let plan = state.plan(settings, now);
    let group_wait = shared.settings().correlator.group_wait();
    let input = state.input;
    let context = PlanContext { organisation_id, input, settings, fleet, now };
    let newly_offline_regions = apply_plan(&mut tx, &context, &plan, group_wait).await?;
    tx.commit().await?;

    for region in newly_offline_regions {
        let name = context.region_subject(region.region_id).name;
        warn!(region = name, agents = region.agent_count, "a region is offline");
        EvaluationSummary { opened_scopes: vec![Scope::Regional], ..EvaluationSummary::default() }
            .record_metrics(&shared.metrics);
    }
    for (agent, _) in &plan.lost_agents {
        info!(agent, "an agent is offline");
    }
    for agent in &plan.reconnected_agents {
        info!(agent, "an agent is online again");
    }
    if !plan.lost_agents.is_empty() || !plan.reconnected_agents.is_empty() {
        shared.wake_signals.planner.notify_one();
    }
    Ok(())
}

/// The stored liveness state of an organisation's agents and regions.
struct FleetState {
    input: Input,
    /// IDs of agents and regions that already have an open incident with a different cause. Each
    /// can have only one open incident at a time.
    ids_with_other_incident: BTreeSet<String>,
}

impl FleetState {
    async fn load(
        tx: &mut Tx,
        organisation_id: OrganisationId,
        listening_since: Timestamp,
    ) -> Result<Self, StoreError> {
        let mut agents = Vec::new();
        for (state, is_quarantined) in
            [(AgentState::Enrolled, false), (AgentState::Quarantined, true)]
        {
            let heartbeats = agents::list_heartbeats(tx, organisation_id, state).await?;
            agents.extend(heartbeats.into_iter().map(|agent| Agent {
                id: agent.id,
                region_id: agent.region_id,
                last_heartbeat_at: agent.last_heartbeat_at,
                lost_at: agent.lost_at,
                is_quarantined,
                is_draining: agent.is_draining,
                is_ephemeral: agent.is_ephemeral,
                unsupported_version: Some(agent.version).filter(|version| is_unsupported(version)),
            }));
        }

        let mut input = Input { agents, listening_since, ..Input::default() };
        let mut ids_with_other_incident = BTreeSet::new();
        for incident in incidents::list_open_platform_incidents(tx, organisation_id).await? {
            let id = incident.subject_id;
            let is_offline_incident = is_offline_cause(incident.cause.as_deref());
            if !is_offline_incident {
                ids_with_other_incident.insert(id);
            } else if incident.subject_kind == SubjectKind::Agent {
                input.offline_agents.insert(id);
            } else if let Ok(region) = id.parse() {
                input.offline_regions.insert(region);
                input.escalated_regions.extend((incident.scope == Scope::Global).then_some(region));
            }
        }
        Ok(Self { input, ids_with_other_incident })
    }

    fn plan(&self, settings: Settings, now: Timestamp) -> Plan {
        let mut plan = plan(&self.input, settings, now);
        plan.offline_regions
            .retain(|region| !self.ids_with_other_incident.contains(&region.region_id.to_string()));
        plan.offline_agents.retain(|(agent, _)| !self.ids_with_other_incident.contains(agent));
        plan.quarantined_agents.retain(|agent| !self.ids_with_other_incident.contains(agent));
        plan
    }
}

/// The inputs from which a liveness plan was made.
struct PlanContext {
    organisation_id: OrganisationId,
    input: Input,
    settings: Settings,
    fleet: Fleet,
    now: Timestamp,
}

/// Applies the plan and returns the regions for which an incident was opened.
async fn apply_plan<'p>(
    tx: &mut Tx,
    context: &PlanContext,
    plan: &'p Plan,
    group_wait: TimeDelta,
) -> Result<Vec<&'p OfflineRegion>, StoreError> {
    let PlanContext { organisation_id, now, .. } = *context;
    for (agent, _) in &plan.lost_agents {
        agents::mark_offline(tx, organisation_id, agent, now).await?;
    }
    for agent in &plan.reconnected_agents {
        agents::mark_online(tx, organisation_id, agent).await?;
    }

    let mut newly_offline_regions = Vec::new();
    for region in &plan.offline_regions {
        if context.open_region_incident(tx, region, group_wait).await? {
            newly_offline_regions.push(region);
        }
    }
    for region_id in &plan.recovered_regions {
        context.resolve_region_incident(tx, *region_id).await?;
    }
    for region_id in &plan.escalated_regions {
        context.escalate_region_incident(tx, *region_id).await?;
    }

    for (agent, last_heartbeat_at) in &plan.offline_agents {
        context.open_agent_incident(tx, agent, Some(*last_heartbeat_at)).await?;
    }
    for agent in &plan.quarantined_agents {
        context.open_agent_incident(tx, agent, None).await?;
    }
    for agent in &plan.recovered_agents {
        context.resolve_agent_incident(tx, agent).await?;
    }
    for agent in &plan.expired_agents {
        let reason = "ephemeral agent was offline for 24 hours";
        agents::set_state(tx, organisation_id, agent, AgentState::Revoked, reason).await?;
    }
    Ok(newly_offline_regions)
}

impl PlanContext {
    fn region_subject(&self, region_id: RegionId) -> Subject {
        let region = self.fleet.regions.iter().find(|region| region.id == region_id);
        let name = region.map_or_else(|| region_id.to_string(), |region| region.name.clone());
        Subject { kind: SubjectKind::Region, id: region_id.to_string(), name }
    }

    /// Builds an incident's evidence from the inputs relevant to the region and the resulting
    /// decision.
    fn build_evidence(&self, region_id: RegionId, decision_key: &str, decision: &Value) -> Value {
        let (input, omitted_count) = self.input.for_region(region_id, MAX_EVIDENCE_AGENTS);
        let settings = self.settings;
        json!({ "liveness": input, "settings": settings, "omitted": omitted_count, decision_key: decision })
    }

    /// Opens, updates or resolves an agent's or region's incident, as decided by the `condition`
    /// callback. Returns `true` if the incident changed.
    async fn update_incident(
        &self,
        tx: &mut Tx,
        subject: &Subject,
        condition: impl FnOnce(Option<&OpenIncident>) -> Option<Condition>,
        evidence: Value,
    ) -> Result<bool, StoreError> {
        let condition = |open_incident: Option<&OpenIncident>| {
            condition(open_incident).unwrap_or(Condition::Unchanged)
        };
        let (change, _) = incidents::apply_condition(
            tx,
            self.organisation_id,
            subject,
            condition,
            evidence,
            self.now,
        )
        .await?;
        Ok(change.is_some())
    }

    /// Opens an incident for an offline region. Returns `false` if the region already has an open
    /// incident.
    async fn open_region_incident(
        &self,
        tx: &mut Tx,
        region: &OfflineRegion,
        group_wait: TimeDelta,
    ) -> Result<bool, StoreError> {
        let subject = self.region_subject(region.region_id);
        let offline_condition = fleet::region_offline(&subject.name, region, group_wait, self.now);
        let version = self.input.unsupported_version_in(region.region_id);
        let offline_condition = fleet::with_upgrade_advice(offline_condition, version);
        let evidence = self.build_evidence(region.region_id, "silent", &json!(region));
        self.update_incident(
            tx,
            &subject,
            |open_incident| open_incident.is_none().then_some(offline_condition),
            evidence,
        )
        .await
    }

    async fn escalate_region_incident(
        &self,
        tx: &mut Tx,
        region_id: RegionId,
    ) -> Result<bool, StoreError> {
        let subject = self.region_subject(region_id);
        let offline_condition = |open_incident: Option<&OpenIncident>| {
            let condition = fleet::region_still_offline(&subject.name, open_incident?, self.now);
            Some(fleet::with_upgrade_advice(
                condition,
                self.input.unsupported_version_in(region_id),
            ))
        };
        self.update_incident(
            tx,
            &subject,
            offline_condition,
            self.build_evidence(region_id, "long_silent", &json!(region_id)),
        )
        .await
    }

    /// Opens an incident for an offline or quarantined agent. `last_heartbeat_at` is when an
    /// offline agent was last seen, or `None` for a quarantined agent.
    async fn open_agent_incident(
        &self,
        tx: &mut Tx,
        agent: &str,
        last_heartbeat_at: Option<Timestamp>,
    ) -> Result<bool, StoreError> {
        let Some(stored_agent) = agents::find(tx, agent).await? else { return Ok(false) };
        let name = stored_agent.host_name;
        let now = self.now;
        let condition = match last_heartbeat_at {
            Some(since) => fleet::agent_offline(&name, &stored_agent.region, since, now),
            None => fleet::agent_quarantined(&name, &stored_agent.region, now),
        };
        let version = Some(stored_agent.version.as_str()).filter(|version| is_unsupported(version));
        let condition = fleet::with_upgrade_advice(condition, version);
        let subject = Subject { kind: SubjectKind::Agent, id: agent.to_owned(), name };
        let evidence = self.build_evidence(stored_agent.region_id, "offline", &json!(agent));
        self.update_incident(
            tx,
            &subject,
            |open_incident| open_incident.is_none().then_some(condition),
            evidence,
        )
        .await
    }

    async fn resolve_agent_incident(&self, tx: &mut Tx, agent: &str) -> Result<bool, StoreError> {
        let kind = SubjectKind::Agent;
        // Use the name stored in the incident, because the agent may have been deleted.
        let existing_incident = incidents::lock_open(tx, self.organisation_id, kind, agent).await?;
        let Some((incident, open_incident)) = existing_incident else { return Ok(false) };
        let subject = Subject { kind, id: agent.to_owned(), name: incident.subject_name };
        let condition = fleet::resolve_offline_agent(
            &self.input,
            agent,
            &subject.name,
            &open_incident,
            self.now,
        );
        self.update_incident(tx, &subject, |_| Some(condition), json!({ "online": agent })).await
    }

    async fn resolve_region_incident(
        &self,
        tx: &mut Tx,
        region_id: RegionId,
    ) -> Result<bool, StoreError> {
        let subject = self.region_subject(region_id);
        let region = (region_id, subject.name.as_str());
        let condition = |open_incident: Option<&OpenIncident>| {
            Some(fleet::resolve_offline_region(&self.input, region, open_incident?, self.now))
        };
        self.update_incident(
            tx,
            &subject,
            condition,
            self.build_evidence(region_id, "heard", &json!(region_id)),
        )
        .await
    }
}
