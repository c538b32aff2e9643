//! Evaluates which agents lose or regain trust, and stores the changes.

use super::database::{Database, Subject};
use super::incidents::{follow, platform_incidents, subject_id, subject_of};
use super::note::Note;
use super::{confirmations, evaluation};
use crate::world::cast::{AgentIndex, Cast, MonitorIndex};
use hyperverge_control_core::correlation::{DISTRUSTED, RegionAssignment};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::vantage::{
    AssignmentState, AgentTrust, FleetMonitor, FleetSnapshot, MIN_UNRELATED_TARGETS, evaluate_trust,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Returns `true` if agent trust needs to be evaluated.
pub(super) fn is_suspicious(db: &Database) -> bool {
    let mut failing: BTreeMap<AgentIndex, usize> = BTreeMap::new();
    for (place, _) in db.region_states.iter().filter(|(_, row)| row.failures > 0) {
        if let Some(current) = db.current.get(place) {
            *failing.entry(current.agent).or_default() += 1;
        }
    }
    !db.distrusted.is_empty()
        || failing.values().any(|count| *count >= MIN_UNRELATED_TARGETS)
        || platform_incidents(db).any(|(_, cause)| cause.is_some_and(|it| it == DISTRUSTED))
}

/// Compares the agents' results and stores any changes in trust.
pub(super) fn judge(db: &mut Database, cast: &Cast, notes: &mut Vec<Note>, now: Timestamp) {
    let mut fleet = fleet(db, cast);
    fleet.networks = networks(cast);
    let changes = evaluate_trust(&fleet, now);

    let index_of = |id: &String| cast.agents.iter().position(|agent| agent.name == *id);
    for agent in changes.plan.to_distrust.iter().filter_map(index_of) {
        db.distrusted.put(agent, now);
        db.distrust_periods.put((agent, now), None);
        notes.push(Note::VoteLost(agent));
    }
    for agent in changes.plan.to_trust.iter().filter_map(index_of) {
        if let Some(from) = db.distrusted.get(&agent).copied() {
            db.distrust_periods.put((agent, from), Some(now));
        }
        db.distrusted.remove(&agent);
        notes.push(Note::VoteRegained(agent));
    }

    let monitor_of = |id: &MonitorId| cast.monitor_by_id.get(id).copied();
    for monitor in changes.monitors_of_retrusted_agents().iter().filter_map(monitor_of) {
        for region in &cast.monitors[monitor].seats {
            let place = (cast.monitors[monitor].id, cast.regions[*region].id);
            let row = db.region_states.get(&(monitor, *region));
            if let Some(row) = row.and_then(|row| changes.reset_region_state(place, row)) {
                db.region_states.put((monitor, *region), row);
            }
        }
    }

    for fault in &changes.plan.incidents_to_open {
        if let Some(subject) = subject_of(cast, fault.subject, &fault.id) {
            follow(
                db,
                subject,
                |_| Some(changes.opening_condition(fault, TimeDelta::from_millis(cast.group_wait), now)),
                notes,
                now,
            );
        }
    }
    for (kind, id) in &changes.plan.incidents_to_resolve {
        let Some(subject) = subject_of(cast, *kind, id) else { continue };
        let name = crate::report::subject_name(cast, subject);
        follow(db, subject, |open| Some(changes.closing_condition((*kind, id), &name, open?, now)), notes, now);
    }

    // Re-evaluate the affected monitors, because gaining or losing a vote can change their
    // verdicts.
    let affected: BTreeSet<MonitorIndex> = changes.affected_monitors.iter().filter_map(monitor_of).collect();
    for monitor in affected {
        evaluation::evaluate(db, cast, monitor, &[], notes, now);
    }
}

/// Loads all agents and their assignments.
pub(super) fn fleet(db: &Database, cast: &Cast) -> FleetSnapshot {
    let agents = cast.agents.iter().enumerate().map(|(index, agent)| AgentTrust {
        id: agent.name.clone(),
        host_name: agent.name.clone(),
        region_id: cast.regions[agent.region].id,
        distrusted_at: db.distrusted.get(&index).copied(),
    });
    let seats = db.current.iter().map(|((monitor, region), current)| AssignmentState {
        monitor_id: cast.monitors[*monitor].id,
        region_id: cast.regions[*region].id,
        agent_id: cast.agents[current.agent].name.clone(),
        assignment: RegionAssignment {
            revision: current.revision,
            first_slot: current.first_slot,
            slots: current.slots,
            predecessor_complete_through: None,
            complete_through: db.complete.get(&current.agent).copied(),
            distrusted: db.distrusted.get(&current.agent).is_some(),
        },
        row: db.region_states.get(&(*monitor, *region)).cloned(),
        confirmed_healthy_at: confirmations::answered(db, *monitor, *region, current.agent),
    });
    let monitors = cast.monitors.iter().map(|monitor| {
        let (revision, spec) = (monitor.revision, Arc::clone(&monitor.spec));
        (monitor.id, FleetMonitor { revision, spec, host: monitor.monitor.host.to_lowercase() })
    });
    let incident = |(subject, cause): (Subject, Option<&String>)| {
        (subject.0, subject_id(cast, subject), cause.cloned())
    };

    FleetSnapshot {
        agents: agents.collect(),
        regions: cast.regions.iter().map(|region| (region.id, region.name.clone())).collect(),
        assignments: seats.collect(),
        monitors: monitors.collect(),
        networks: BTreeMap::new(),
        incidents: platform_incidents(db).map(incident).collect(),
        private_regions: Default::default(),
    }
}

fn networks(cast: &Cast) -> BTreeMap<MonitorId, String> {
    let monitors = cast.monitors.iter();
    monitors.filter_map(|monitor| Some((monitor.id, monitor.network()?))).collect()
}
