//! Detects offline agents and regions, assigns monitors, and re-evaluates monitors with stale
//! results. Mirrors the reconcilers in `control-plane/scheduler/src/liveness/` and
//! `control-plane/scheduler/src/planner/`.

use super::database::{AssignmentRow, Database};
use super::incidents::apply_condition;
use super::note::ControlEvent;
use super::{evaluation, overload};
use crate::agent::{AgentAssignments, AssignmentEntry};
use crate::world::topology::{AgentIndex, MonitorIndex, Topology};
use hyperverge_control_core::assignment::{
    self, CurrentAssignment, EndedAssignment, Health, Monitor, NewAssignment, Plan, Region,
};
use hyperverge_control_core::correlation::{AGENT_OFFLINE, Scope, StateRow};
use hyperverge_control_core::ids::{MonitorId, RegionId};
use hyperverge_control_core::incident::{OpenIncident, fleet};
use hyperverge_control_core::liveness::{self, Settings};
use hyperverge_control_core::overload::DELAYED_RESULT_THRESHOLD;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Kind;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum number of monitors evaluated per call to [`evaluate_stale_monitors`].
const PAGE_SIZE: usize = 1_000;
/// Age at which an agent's assignments are signed again, even if they haven't changed.
const RENEW_AFTER: TimeDelta = TimeDelta::from_hours(1);
const FIRST_CHECKS_PACER: &str = "first_checks";

/// Marks agents as offline or online, and maintains one incident per offline region.
pub(super) fn update_liveness(
    db: &mut Database,
    topology: &Topology,
    listening_since: Timestamp,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    let agents = (0..topology.agents.len()).map(|index| liveness::Agent {
        id: topology.agents[index].name.clone(),
        region_id: topology.regions[topology.agents[index].region].id,
        last_heartbeat_at: db.heartbeats.get(&index).map(|heartbeat| heartbeat.received_at),
        lost_at: db.offline_since.get(&index).copied(),
        is_quarantined: false,
        unsupported_version: None,
        is_draining: false,
        is_ephemeral: false,
    });
    let mut input =
        liveness::Input { agents: agents.collect(), listening_since, ..Default::default() };
    for ((kind, index), id) in db.open_incidents.iter() {
        let row = db.incidents.get(id).filter(|row| row.cause.as_deref() == Some(AGENT_OFFLINE));
        match (kind, row) {
            (SubjectKind::Agent, Some(_)) => {
                _ = input.offline_agents.insert(topology.agents[*index].name.clone())
            }
            (SubjectKind::Region, Some(row)) => {
                let region = topology.regions[*index].id;
                input.offline_regions.insert(region);
                input.escalated_regions.extend((row.scope == Scope::Global).then_some(region));
            }
            _ => {}
        }
    }

    let plan = liveness::plan(&input, Settings::default(), now);
    let agent_index = |id: &String| topology.agents.iter().position(|agent| agent.name == *id);
    for agent in plan.lost_agents.iter().filter_map(|(id, _)| agent_index(id)) {
        db.offline_since.put(agent, now);
        events.push(ControlEvent::AgentOffline(agent));
    }
    for agent in plan.reconnected_agents.iter().filter_map(agent_index) {
        db.offline_since.remove(&agent);
        events.push(ControlEvent::AgentOnline(agent));
    }

    for region in &plan.offline_regions {
        let Some(index) = topology.region_by_id.get(&region.region_id).copied() else { continue };
        let subject = (SubjectKind::Region, index);
        let offline_condition = fleet::region_offline(
            &topology.regions[index].name,
            region,
            TimeDelta::from_millis(topology.group_wait_ms),
            now,
        );
        // Don't replace an incident that the region already has because of faulty agents.
        apply_condition(
            db,
            subject,
            |open_incident| open_incident.is_none().then_some(offline_condition),
            events,
            now,
        );
    }
    for region in &plan.recovered_regions {
        let Some(index) = topology.region_by_id.get(region).copied() else { continue };
        let id_and_name = (*region, topology.regions[index].name.as_str());
        let recovery = |open_incident: Option<&OpenIncident>| {
            Some(fleet::resolve_offline_region(&input, id_and_name, open_incident?, now))
        };
        apply_condition(db, (SubjectKind::Region, index), recovery, events, now);
    }

    update_long_offline_incidents(db, topology, &input, &plan, events, now);
}

/// Updates the global incidents for regions and agents that have been offline for several minutes.
fn update_long_offline_incidents(
    db: &mut Database,
    topology: &Topology,
    input: &liveness::Input,
    plan: &liveness::Plan,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    for region in
        plan.escalated_regions.iter().filter_map(|id| topology.region_by_id.get(id).copied())
    {
        let name = &topology.regions[region].name;
        let offline_condition = |open_incident: Option<&OpenIncident>| {
            Some(fleet::region_still_offline(name, open_incident?, now))
        };
        apply_condition(db, (SubjectKind::Region, region), offline_condition, events, now);
    }

    let agent_index = |id: &String| topology.agents.iter().position(|agent| agent.name == *id);
    for (name, last_seen_at) in &plan.offline_agents {
        let Some(agent) = agent_index(name) else { continue };
        let offline_condition = fleet::agent_offline(
            name,
            &topology.regions[topology.agents[agent].region].name,
            *last_seen_at,
            now,
        );
        apply_condition(
            db,
            (SubjectKind::Agent, agent),
            |open_incident| open_incident.is_none().then_some(offline_condition),
            events,
            now,
        );
    }
    for name in &plan.recovered_agents {
        let Some(agent) = agent_index(name) else { continue };
        let recovery = |open_incident: Option<&OpenIncident>| {
            Some(fleet::resolve_offline_agent(input, name, name, open_incident?, now))
        };
        apply_condition(db, (SubjectKind::Agent, agent), recovery, events, now);
    }
}

/// Evaluates the next page of monitors whose verdict can change without new results, starting after
/// `cursor`.
pub(super) fn evaluate_stale_monitors(
    db: &mut Database,
    topology: &Topology,
    cursor: Option<MonitorIndex>,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) -> Option<MonitorIndex> {
    let mut candidates: BTreeSet<MonitorIndex> =
        db.region_states.iter().map(|((monitor, _), _)| *monitor).collect();
    candidates.extend(topology.jobs());
    let states = db.monitor_states.iter();
    candidates.extend(states.filter(|(_, state)| !state.is_steady()).map(|(id, _)| *id));
    candidates.extend(
        db.recent_checks.iter().filter(|(_, checks)| checks.is_tracking()).map(|(id, _)| *id),
    );

    let fresh_range = now - DELAYED_RESULT_THRESHOLD..=now + DELAYED_RESULT_THRESHOLD;
    let is_lagging = |agent: &AgentIndex| {
        db.complete_through.get(agent).is_none_or(|watermark| !fresh_range.contains(watermark))
    };
    if (0..topology.agents.len()).any(|agent| is_lagging(&agent)) {
        let lagging_assignments = db.assignments.iter().filter(|(_, row)| is_lagging(&row.agent));
        candidates.extend(lagging_assignments.map(|((monitor, _), _)| *monitor));
    }
    candidates.retain(|monitor| !overload::is_evaluation_postponed(db, *monitor, now));

    let start = cursor.map_or(0, |monitor| monitor + 1);
    let page: Vec<MonitorIndex> = candidates.range(start..).take(PAGE_SIZE).copied().collect();
    let evaluations = evaluation::evaluate_and_recheck(db, topology, &page, events, now);
    super::confirmations::request_confirmations(db, topology, &evaluations, events, now);
    if page.len() == PAGE_SIZE { page.last().copied() } else { None }
}

/// Plans assignments and reissues the assignment sets that have changed.
pub(super) fn plan_assignments(
    db: &mut Database,
    topology: &Topology,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    let plan = assignment::plan(&load_planner_input(db, topology), now);
    apply_plan(db, topology, &plan, now);
    if let Some(pacer) = &plan.pacer {
        db.pacers.put(FIRST_CHECKS_PACER, pacer.clone());
    }
    let changed_agents = plan.affected_agents();
    for (agent, details) in topology.agents.iter().enumerate() {
        let needs_renewal = db
            .assignment_sets
            .get(&agent)
            .is_some_and(|set| now - Timestamp::from_millis(set.issued_at) >= RENEW_AFTER);
        if needs_renewal || changed_agents.contains(details.name.as_str()) {
            issue_assignment_set(db, agent, now);
            events.push(ControlEvent::AssignmentsChanged(agent));
        }
    }
}

fn load_planner_input(db: &Database, topology: &Topology) -> assignment::PlannerInput {
    let capabilities = Kind::ALL.iter().map(|kind| kind.capability());
    let agents = (0..topology.agents.len()).map(|index| assignment::Agent {
        id: topology.agents[index].name.clone(),
        region_id: topology.regions[topology.agents[index].region].id,
        health: match (db.heartbeats.get(&index), db.offline_since.get(&index)) {
            (Some(_), None) => Health::Healthy,
            _ => Health::Offline,
        },
        capabilities: capabilities.clone().map(str::to_owned).collect(),
        complete_through: db.complete_through.get(&index).copied(),
        distrusted: db.distrusted.get(&index).is_some(),
        is_draining: false,
        is_stable: false,
    });

    let monitors = topology.monitors.iter().filter(|entry| !entry.is_job()).map(|entry| Monitor {
        check_revision: entry.check_revision,
        ..Monitor::from_spec(entry.id, entry.revision, &entry.monitor.spec)
    });
    let regions = topology.regions.iter();
    assignment::PlannerInput {
        monitors: monitors.collect(),
        regions: regions
            .map(|region| Region { id: region.id, name: region.name.clone(), is_private: false })
            .collect(),
        rejections: Vec::new(),
        agents: agents.collect(),
        current: db
            .assignments
            .iter()
            .map(|((monitor, region), row)| CurrentAssignment {
                monitor_id: topology.monitors[*monitor].id,
                region_id: topology.regions[*region].id,
                agent_id: topology.agents[row.agent].name.clone(),
                revision: row.revision,
                first_slot: row.first_slot,
                slots: row.slots,
                is_spread: row.is_spread,
                takeover_slot: row.takeover_slot,
                assigned_at: row.assigned_at,
                predecessor_complete_through: row.previous_agent_watermark,
            })
            .collect(),
        ended: db
            .ended_assignments
            .iter()
            .filter(|(key, _)| db.assignments.get(key).is_none())
            .map(|((monitor, region), row)| EndedAssignment {
                monitor_id: topology.monitors[*monitor].id,
                region_id: topology.regions[*region].id,
                revision: row.revision,
                last_slot: row.last_slot.unwrap_or(row.first_slot - 1),
                slots: row.slots,
                is_spread: row.is_spread,
            })
            .collect(),
        pacer: db.pacers.get(&FIRST_CHECKS_PACER).cloned().unwrap_or_default(),
        monitor_count: topology.monitors.len(),
    }
}

fn apply_plan(db: &mut Database, topology: &Topology, plan: &Plan, now: Timestamp) {
    for end in &plan.to_end {
        let Some(key) = assignment_key(topology, end.monitor_id, end.region_id) else { continue };
        let Some(row) = db.assignments.lock(&key).cloned() else { continue };
        let ended_assignment =
            AssignmentRow { last_slot: Some(end.last_slot), ended_at: Some(now), ..row };
        let mut history = db
            .assignment_history
            .get(&(ended_assignment.agent, key.0))
            .cloned()
            .unwrap_or_default();
        if let Some(span) = history.iter_mut().find(|span| span.last_slot.is_none()) {
            span.clone_from(&ended_assignment);
        }
        db.assignment_history.put((ended_assignment.agent, key.0), history);
        db.ended_assignments.put(key, ended_assignment);
        db.assignments.remove(&key);
        overload::request_evaluation(db, key.0);
    }

    for new_assignment in &plan.to_start {
        let Some(key) =
            assignment_key(topology, new_assignment.monitor_id, new_assignment.region_id)
        else {
            continue;
        };
        db.assignments.lock(&key);
        let Some(row) = assignment_row(topology, new_assignment, now) else { continue };
        let mut history =
            db.assignment_history.get(&(row.agent, key.0)).cloned().unwrap_or_default();
        history.push(row.clone());
        db.assignment_history.put((row.agent, key.0), history);
        db.assignments.put(key, row);
        let NewAssignment { check_revision, revision, .. } = *new_assignment;
        if db
            .region_states
            .get(&key)
            .is_some_and(|state| (check_revision..revision).contains(&state.revision))
            && let Some(state) = db.region_states.lock(&key).cloned()
        {
            db.region_states.put(key, StateRow { revision, ..state });
        }
        overload::request_evaluation(db, key.0);
    }
}

fn assignment_key(
    topology: &Topology,
    monitor: MonitorId,
    region: RegionId,
) -> Option<(usize, usize)> {
    Some((*topology.monitor_by_id.get(&monitor)?, *topology.region_by_id.get(&region)?))
}

fn assignment_row(
    topology: &Topology,
    new_assignment: &NewAssignment,
    now: Timestamp,
) -> Option<AssignmentRow> {
    Some(AssignmentRow {
        agent: topology.agents.iter().position(|agent| agent.name == new_assignment.agent_id)?,
        revision: new_assignment.revision,
        first_slot: new_assignment.first_slot,
        slots: new_assignment.slots,
        is_spread: new_assignment.is_spread,
        takeover_slot: new_assignment.takeover_slot,
        last_slot: None,
        assigned_at: now,
        ended_at: None,
        previous_agent_watermark: new_assignment.predecessor_complete_through,
    })
}

fn issue_assignment_set(db: &mut Database, agent: AgentIndex, now: Timestamp) {
    let agent_assignments = db.assignments.iter().filter(|(_, row)| row.agent == agent);
    let assignments: Vec<AssignmentEntry> = agent_assignments
        .map(|((monitor, _), row)| AssignmentEntry {
            monitor: *monitor,
            revision: row.revision,
            anchor_ms: row.slots.anchor_ms.as_millis(),
            interval_ms: row.slots.interval_ms.as_millis(),
            first_slot: row.takeover_slot.unwrap_or(row.first_slot),
            first_due_ms: row.slots.first_due_ms.map(Timestamp::as_millis),
        })
        .collect();

    let previous_set = db.assignment_sets.get(&agent);
    let version = previous_set.map_or(0, |last| last.version + 1).max(now.as_millis());
    let unchanged_set = previous_set.filter(|last| last.assignments == assignments);
    let content_version = unchanged_set.map_or(version, |last| last.content_version);
    db.assignment_sets.put(
        agent,
        Arc::new(AgentAssignments {
            version,
            content_version,
            issued_at: now.as_millis(),
            assignments,
        }),
    );
}
