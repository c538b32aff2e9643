//! Detects offline agents and regions, assigns monitors and expires stale votes. Mirrors the
//! reconcilers in `control-plane/scheduler/src/liveness/` and
//! `control-plane/scheduler/src/planner/`.

use super::database::{AssignmentRow, Database};
use super::evaluation;
use super::incidents::follow;
use super::note::Note;
use crate::agent::{AgentSet, Place};
use crate::world::cast::{AgentIndex, Cast, MonitorIndex};
use hyperverge_control_core::assignment::{
    self, NewAssignment, CurrentAssignment, EndedAssignment, Health, Monitor, Plan, Region,
};
use hyperverge_control_core::correlation::{AGENT_OFFLINE, Scope};
use hyperverge_control_core::ids::{MonitorId, RegionId};
use hyperverge_control_core::incident::{OpenIncident, fleet};
use hyperverge_control_core::liveness::{self, Settings};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::FIRST_CHECK_CAPABILITY;
use hyperverge_protocol::monitor::Kind;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Reporting delay, in milliseconds, beyond which an agent is lagging. Agents seal a batch at least
/// every 10 seconds.
const LAG_MS: TimeDelta = TimeDelta::from_secs(15);
/// Maximum number of monitors evaluated per call to [`evaluate_stale_monitors`].
const PAGE: usize = 1_000;
/// Age, in milliseconds, at which an unchanged assignment set is signed again.
const RENEW_AFTER_MS: TimeDelta = TimeDelta::from_hours(1);

/// Marks agents as offline or online, and maintains one incident per offline region.
pub(super) fn liveness(
    db: &mut Database,
    cast: &Cast,
    listening_since: Timestamp,
    notes: &mut Vec<Note>,
    now: Timestamp,
) {
    let agents = (0..cast.agents.len()).map(|index| liveness::Agent {
        id: cast.agents[index].name.clone(),
        region_id: cast.regions[cast.agents[index].region].id,
        last_heartbeat_at: db.heartbeats.get(&index).map(|beat| beat.at),
        lost_at: db.lost.get(&index).copied(),
        is_quarantined: false,
        is_draining: false,
        is_ephemeral: false,
    });
    let mut input =
        liveness::Input { agents: agents.collect(), listening_since, ..Default::default() };
    for ((kind, index), id) in db.open.iter() {
        let row = db.incidents.get(id).filter(|row| row.cause.as_deref() == Some(AGENT_OFFLINE));
        match (kind, row) {
            (SubjectKind::Agent, Some(_)) => {
                _ = input.offline_agents.insert(cast.agents[*index].name.clone())
            }
            (SubjectKind::Region, Some(row)) => {
                let region = cast.regions[*index].id;
                input.offline_regions.insert(region);
                input.escalated_regions.extend((row.scope == Scope::Global).then_some(region));
            }
            _ => {}
        }
    }

    let plan = liveness::plan(&input, Settings::default(), now);
    let index_of = |id: &String| cast.agents.iter().position(|agent| agent.name == *id);
    for agent in plan.lost_agents.iter().filter_map(|(id, _)| index_of(id)) {
        db.lost.put(agent, now);
        notes.push(Note::AgentLost(agent));
    }
    for agent in plan.reconnected_agents.iter().filter_map(index_of) {
        db.lost.remove(&agent);
        notes.push(Note::AgentFound(agent));
    }

    for region in &plan.offline_regions {
        let Some(index) = cast.region_by_id.get(&region.region_id).copied() else { continue };
        let subject = (SubjectKind::Region, index);
        let offline = fleet::region_offline(
            &cast.regions[index].name,
            region,
            TimeDelta::from_millis(cast.group_wait),
            now,
        );
        // Don't replace an incident that the region already has because of faulty agents.
        follow(db, subject, |open| open.is_none().then_some(offline), notes, now);
    }
    for region in &plan.recovered_regions {
        let Some(index) = cast.region_by_id.get(region).copied() else { continue };
        let named = (*region, cast.regions[index].name.as_str());
        let back = |open: Option<&OpenIncident>| Some(fleet::resolve_offline_region(&input, named, open?, now));
        follow(db, (SubjectKind::Region, index), back, notes, now);
    }

    offline(db, cast, (&input, &plan), notes, now);
}

/// Updates the global incidents for regions and agents that have been offline for several minutes.
fn offline(
    db: &mut Database,
    cast: &Cast,
    (input, plan): (&liveness::Input, &liveness::Plan),
    notes: &mut Vec<Note>,
    now: Timestamp,
) {
    for region in plan.escalated_regions.iter().filter_map(|id| cast.region_by_id.get(id).copied()) {
        let name = &cast.regions[region].name;
        let offline = |open: Option<&OpenIncident>| Some(fleet::region_still_offline(name, open?, now));
        follow(db, (SubjectKind::Region, region), offline, notes, now);
    }

    let index_of = |id: &String| cast.agents.iter().position(|agent| agent.name == *id);
    for (name, heard) in &plan.offline_agents {
        let Some(agent) = index_of(name) else { continue };
        let offline =
            fleet::agent_offline(name, &cast.regions[cast.agents[agent].region].name, *heard, now);
        follow(
            db,
            (SubjectKind::Agent, agent),
            |open| open.is_none().then_some(offline),
            notes,
            now,
        );
    }
    for name in &plan.back_online {
        let Some(agent) = index_of(name) else { continue };
        let back = |open: Option<&OpenIncident>| Some(fleet::resolve_offline_agent(input, (name, name), open?, now));
        follow(db, (SubjectKind::Agent, agent), back, notes, now);
    }
}

/// Evaluates the next page of monitors whose verdict can change without new results, starting after
/// `cursor`.
pub(super) fn stale(
    db: &mut Database,
    cast: &Cast,
    cursor: Option<MonitorIndex>,
    notes: &mut Vec<Note>,
    now: Timestamp,
) -> Option<MonitorIndex> {
    let mut turning: BTreeSet<MonitorIndex> =
        db.region_states.iter().map(|((monitor, _), _)| *monitor).collect();
    let states = db.monitor_states.iter();
    turning.extend(states.filter(|(_, it)| !it.is_steady()).map(|(id, _)| *id));
    turning.extend(db.recent.iter().filter(|(_, it)| it.is_tracking()).map(|(id, _)| *id));

    let fresh = now - LAG_MS..=now + LAG_MS;
    let lags =
        |agent: &AgentIndex| db.complete.get(agent).is_none_or(|through| !fresh.contains(through));
    if (0..cast.agents.len()).any(|agent| lags(&agent)) {
        let lagging = db.current.iter().filter(|(_, row)| lags(&row.agent));
        turning.extend(lagging.map(|((monitor, _), _)| *monitor));
    }

    let after = cursor.map_or(0, |monitor| monitor + 1);
    let page: Vec<MonitorIndex> = turning.range(after..).take(PAGE).copied().collect();
    let evaluate = |it: &MonitorIndex| evaluation::evaluate_and_recheck(db, cast, *it, notes, now);
    let evaluated: Vec<_> = page.iter().filter_map(evaluate).collect();
    super::confirmations::confirm(db, cast, &evaluated, notes, now);
    if page.len() == PAGE { page.last().copied() } else { None }
}

/// Plans assignments and reissues the assignment sets that have changed.
pub(super) fn plan(db: &mut Database, cast: &Cast, notes: &mut Vec<Note>, now: Timestamp) {
    let plan = assignment::plan(&input(db, cast), now);
    write(db, cast, &plan, now);
    let changed = plan.affected_agents();
    for agent in 0..cast.agents.len() {
        let due = db
            .sets
            .get(&agent)
            .is_some_and(|set| now - Timestamp::from_millis(set.issued_at) >= RENEW_AFTER_MS);
        if due || changed.contains(cast.agents[agent].name.as_str()) {
            renew(db, agent, now);
            notes.push(Note::SetChanged(agent));
        }
    }
}

fn input(db: &Database, cast: &Cast) -> assignment::PlannerInput {
    let capabilities =
        Kind::ALL.iter().map(|kind| kind.capability()).chain([FIRST_CHECK_CAPABILITY]);
    let agents = (0..cast.agents.len()).map(|index| assignment::Agent {
        id: cast.agents[index].name.clone(),
        region_id: cast.regions[cast.agents[index].region].id,
        health: match (db.heartbeats.get(&index), db.lost.get(&index)) {
            (Some(_), None) => Health::Healthy,
            _ => Health::Offline,
        },
        capabilities: capabilities.clone().map(str::to_owned).collect(),
        complete_through: db.complete.get(&index).copied(),
        distrusted: db.distrusted.get(&index).is_some(),
        is_draining: false,
        is_stable: false,
    });

    let monitors = cast.monitors.iter();
    let regions = cast.regions.iter();
    assignment::PlannerInput {
        monitors: monitors.map(|it| Monitor::from_spec(it.id, it.revision, &it.monitor.spec)).collect(),
        regions: regions
            .map(|it| Region { id: it.id, name: it.name.clone(), is_private: false })
            .collect(),
        rejections: Vec::new(),
        agents: agents.collect(),
        current: db
            .current
            .iter()
            .map(|((monitor, region), row)| CurrentAssignment {
                monitor_id: cast.monitors[*monitor].id,
                region_id: cast.regions[*region].id,
                agent_id: cast.agents[row.agent].name.clone(),
                revision: row.revision,
                first_slot: row.first_slot,
                slots: row.slots,
                predecessor_complete_through: row.predecessor_through,
            })
            .collect(),
        ended: db
            .ended
            .iter()
            .filter(|(place, _)| db.current.get(place).is_none())
            .map(|((monitor, region), row)| EndedAssignment {
                monitor_id: cast.monitors[*monitor].id,
                region_id: cast.regions[*region].id,
                revision: row.revision,
                last_slot: row.last_slot.unwrap_or(row.first_slot - 1),
                slots: row.slots,
            })
            .collect(),
        batch_size: 0,
        monitor_count: 0,
    }
}

fn write(db: &mut Database, cast: &Cast, plan: &Plan, now: Timestamp) {
    for end in &plan.to_end {
        let Some(place) = place_of(cast, end.monitor_id, end.region_id) else { continue };
        let Some(row) = db.current.lock(&place).cloned() else { continue };
        let ended = AssignmentRow { last_slot: Some(end.last_slot), ended_at: Some(now), ..row };
        let mut asked = db.asked.get(&(ended.agent, place.0)).cloned().unwrap_or_default();
        if let Some(span) = asked.iter_mut().find(|span| span.last_slot.is_none()) {
            span.clone_from(&ended);
        }
        db.asked.put((ended.agent, place.0), asked);
        db.ended.put(place, ended);
        db.current.remove(&place);
    }

    for assign in &plan.to_start {
        let Some(place) = place_of(cast, assign.monitor_id, assign.region_id) else { continue };
        db.current.lock(&place);
        let Some(row) = row_of(cast, assign, now) else { continue };
        let mut asked = db.asked.get(&(row.agent, place.0)).cloned().unwrap_or_default();
        asked.push(row.clone());
        db.asked.put((row.agent, place.0), asked);
        db.current.put(place, row);
    }
}

fn place_of(cast: &Cast, monitor: MonitorId, region: RegionId) -> Option<(usize, usize)> {
    Some((*cast.monitor_by_id.get(&monitor)?, *cast.region_by_id.get(&region)?))
}

fn row_of(cast: &Cast, assign: &NewAssignment, now: Timestamp) -> Option<AssignmentRow> {
    Some(AssignmentRow {
        agent: cast.agents.iter().position(|agent| agent.name == assign.agent_id)?,
        revision: assign.revision,
        first_slot: assign.first_slot,
        slots: assign.slots,
        last_slot: None,
        assigned_at: now,
        ended_at: None,
        predecessor_through: assign.predecessor_complete_through,
    })
}

fn renew(db: &mut Database, agent: AgentIndex, now: Timestamp) {
    let current = db.current.iter().filter(|(_, row)| row.agent == agent);
    let places: Vec<Place> = current
        .map(|((monitor, _), row)| Place {
            monitor: *monitor,
            revision: row.revision,
            anchor_ms: row.slots.anchor_ms.as_millis(),
            interval_ms: row.slots.interval_ms.as_millis(),
            first_slot: row.first_slot,
            first_due_ms: row.slots.first_due_ms.map(Timestamp::as_millis),
        })
        .collect();

    let last = db.sets.get(&agent);
    let version = last.map_or(0, |last| last.version + 1).max(now.as_millis());
    let same = last.filter(|last| last.places == places);
    let content_version = same.map_or(version, |last| last.content_version);
    db.sets.put(
        agent,
        Arc::new(AgentSet { version, content_version, issued_at: now.as_millis(), places }),
    );
}
