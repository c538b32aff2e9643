//! Builds the report for a finished simulation.

use super::{
    AcknowledgementRecord, ChangeRecord, EventRecord, FaultRecord, GroupRecord, IncidentRecord,
    NotificationRecord, Report, SuppressionRecord, TrustRecord, VerdictRecord, detection, expected,
};
use crate::control::EPOCH_MS;
use crate::control::database::{IncidentId, IncidentRow, Subject};
use crate::control::note::ControlEvent;
use crate::world::World;
use crate::world::topology::Topology;
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::subject::SubjectKind;
use std::collections::BTreeMap;

/// Builds a report from the simulation's event log.
pub fn build_report(world: &World) -> Report {
    let incidents = incident_records(world);
    let mut report = Report {
        scenario: world.scenario.name.clone(),
        seed: world.topology.seed,
        duration_ms: world.scenario.duration,
        ok: true,
        faults: fault_records(world),
        changes: change_records(world),
        acknowledgements: acknowledgement_records(world),
        verdicts: verdict_records(world),
        incidents,
        groups: group_records(world),
        notifications: notification_records(world),
        suppressed: suppression_records(world),
        fallback_messages: world
            .agents
            .iter()
            .flat_map(|agent| agent.fallback.sent.clone())
            .collect(),
        detections: detection::measure_all(world),
        counts: world.counts,
        confirmations_requested: count_events(world, |event| {
            matches!(event, ControlEvent::ConfirmationRequested { .. })
        }),
        confirmations_skipped: count_skipped_confirmations(world),
        trust_changes: trust_records(world),
        coverage: world.reference.coverage,
        violations: world.reference.violations.clone(),
        expectations: Vec::new(),
    };

    if let Some(expect) = &world.scenario.expect {
        report.expectations = expected::compare(expect, &report);
    }
    report.ok = report.violations.is_empty()
        && report.expectations.iter().all(|expectation| expectation.met);
    report
}

fn count_events(world: &World, predicate: impl Fn(&ControlEvent) -> bool) -> u64 {
    world.event_log.iter().filter(|entry| predicate(&entry.event)).count() as u64
}

fn count_skipped_confirmations(world: &World) -> BTreeMap<&'static str, u64> {
    let mut counts = BTreeMap::new();
    for entry in &world.event_log {
        if let ControlEvent::ConfirmationSkipped { reason, .. } = &entry.event {
            *counts.entry(reason.as_str()).or_default() += 1;
        }
    }
    counts
}

fn trust_records(world: &World) -> Vec<TrustRecord> {
    let records = world.event_log.iter().filter_map(|entry| {
        let (agent, distrusted) = match &entry.event {
            ControlEvent::AgentDistrusted(agent) => (*agent, true),
            ControlEvent::AgentTrusted(agent) => (*agent, false),
            _ => return None,
        };
        Some(TrustRecord {
            at_ms: entry.at,
            agent: world.topology.agents[agent].name.clone(),
            distrusted,
        })
    });
    records.collect()
}

/// Returns the display name of the resource that an incident is about.
pub(crate) fn subject_name(topology: &Topology, (kind, index): Subject) -> String {
    match kind {
        SubjectKind::Monitor => topology.monitors[index].name().to_owned(),
        SubjectKind::Agent => topology.agents[index].name.clone(),
        SubjectKind::Region => topology.regions[index].name.clone(),
        SubjectKind::Database
        | SubjectKind::Channel
        | SubjectKind::Secret
        | SubjectKind::Objective
        | SubjectKind::Latency => String::new(),
    }
}

fn fault_records(world: &World) -> Vec<FaultRecord> {
    let topology = &world.topology;
    let records = world.truth.effects.iter().map(|effect| FaultRecord {
        fault: effect.fault_index,
        kind: effect.kind.as_str(),
        from_ms: effect.start_ms,
        until_ms: effect.end_ms,
        failure: (!effect.monitors.is_empty()).then(|| effect.failure.as_str()),
        monitors: effect
            .monitors
            .iter()
            .map(|index| topology.monitors[*index].name().to_owned())
            .collect(),
        regions: effect.regions.iter().map(|index| topology.regions[*index].name.clone()).collect(),
        agents: effect.agents.iter().map(|index| topology.agents[*index].name.clone()).collect(),
    });
    records.collect()
}

fn change_records(world: &World) -> Vec<ChangeRecord> {
    let records = world.event_log.iter().filter_map(|entry| match &entry.event {
        ControlEvent::MonitorChanged { monitor, action } => Some(ChangeRecord {
            at_ms: entry.at,
            monitor: world.topology.monitors[*monitor].name().to_owned(),
            action: action.as_str(),
        }),
        _ => None,
    });
    records.collect()
}

fn acknowledgement_records(world: &World) -> Vec<AcknowledgementRecord> {
    let records = world.event_log.iter().filter_map(|entry| match entry.event {
        ControlEvent::Acknowledged { incident, channel, whole_group } => {
            Some(AcknowledgementRecord {
                at_ms: entry.at,
                incident,
                channel: world.topology.channels[channel].clone(),
                whole_group,
            })
        }
        _ => None,
    });
    records.collect()
}

fn verdict_records(world: &World) -> Vec<VerdictRecord> {
    let records = world.event_log.iter().filter_map(|entry| match &entry.event {
        ControlEvent::VerdictChanged { monitor, from, to, scope, since, evaluation } => {
            Some(VerdictRecord {
                at_ms: entry.at,
                monitor: world.topology.monitors[*monitor].name().to_owned(),
                from: from.to_string(),
                to: to.to_string(),
                scope: scope.map(|scope| scope.to_string()),
                since_ms: since - EPOCH_MS,
                vote_summary: evaluation.describe_votes(),
            })
        }
        _ => None,
    });
    records.collect()
}

fn incident_records(world: &World) -> Vec<IncidentRecord> {
    let mut records: BTreeMap<IncidentId, IncidentRecord> = BTreeMap::new();
    for entry in &world.event_log {
        let ControlEvent::IncidentChanged { id, subject, kind, row, reasons } = &entry.event else {
            continue;
        };
        let incident = records
            .entry(*id)
            .or_insert_with(|| new_incident_record(world, *id, *subject, row, entry.at));
        update_incident_record(incident, row);
        if *kind == EventKind::Resolved {
            incident.resolved_ms = Some(entry.at);
        }
        incident.events.push(EventRecord {
            at_ms: entry.at,
            kind: kind.to_string(),
            verdict: row.verdict.to_string(),
            scope: row.scope.to_string(),
            summary: row.summary.clone(),
            reasons: reasons.clone(),
        });
    }

    for (id, incident) in &mut records {
        let row = world.control.db.incidents.get(id);
        incident.summary = row.map(|row| row.summary.clone()).unwrap_or_default();
        incident.paged = row.is_some_and(|row| row.paged);
        incident.group = row.and_then(|row| row.group);
    }
    records.into_values().collect()
}

fn new_incident_record(
    world: &World,
    id: IncidentId,
    subject: Subject,
    row: &IncidentRow,
    at: i64,
) -> IncidentRecord {
    IncidentRecord {
        id,
        subject_kind: subject.0.to_string(),
        subject: subject_name(&world.topology, subject),
        opened_ms: at,
        resolved_ms: None,
        started_ms: row.started_at.as_millis() - EPOCH_MS,
        verdict: String::new(),
        scope: String::new(),
        widest_scope: None,
        severity: String::new(),
        cause: None,
        summary: String::new(),
        group: None,
        paged: false,
        events: Vec::new(),
        regions: BTreeMap::new(),
    }
}

fn update_incident_record(incident: &mut IncidentRecord, row: &IncidentRow) {
    incident.verdict = row.verdict.to_string();
    incident.scope = row.scope.to_string();
    incident.widest_scope = row.max_outage_scope.map(|scope| scope.to_string());
    incident.severity = row.severity.to_string();
    incident.cause.clone_from(&row.cause);
    let states = row.regions.iter().map(|view| (view.region.clone(), view.state.to_string()));
    incident.regions = states.collect();
}

fn group_records(world: &World) -> Vec<GroupRecord> {
    let mut records: BTreeMap<u64, GroupRecord> = BTreeMap::new();
    for entry in &world.event_log {
        match &entry.event {
            ControlEvent::GroupFormed { id, cause, is_low_priority, .. } => {
                let record = GroupRecord {
                    id: *id,
                    cause_kind: cause.kind.to_string(),
                    cause: cause.value.clone(),
                    is_low_priority: *is_low_priority,
                    opened_ms: entry.at,
                    resolved_ms: None,
                    members: Vec::new(),
                };
                records.insert(*id, record);
            }
            ControlEvent::GroupJoined { group, incident, .. } => {
                if let Some(group) = records.get_mut(group) {
                    group.members.push(*incident);
                }
            }
            ControlEvent::GroupClosed(id) => {
                if let Some(group) = records.get_mut(id) {
                    group.resolved_ms = Some(entry.at);
                }
            }
            _ => {}
        }
    }
    records.into_values().collect()
}

fn notification_records(world: &World) -> Vec<NotificationRecord> {
    let name = |id: &IncidentId| {
        let row = world.control.db.incidents.get(id)?;
        Some(subject_name(&world.topology, row.subject))
    };
    let records = world.event_log.iter().filter_map(|entry| match &entry.event {
        ControlEvent::Notified(sent) => Some(NotificationRecord {
            at_ms: entry.at,
            kind: sent.kind.to_string(),
            incident: sent.incident,
            group: sent.group,
            subjects: sent.members.iter().filter_map(name).collect(),
            channels: sent
                .channels
                .iter()
                .map(|index| world.topology.channels[*index].clone())
                .collect(),
            summary: sent.summary.clone(),
            group_wait_ms: sent.group_wait_ms,
            opening_included: sent.opening_included,
            is_low_priority: sent.is_low_priority,
        }),
        _ => None,
    });
    records.collect()
}

fn suppression_records(world: &World) -> Vec<SuppressionRecord> {
    let records = world.event_log.iter().filter_map(|entry| match &entry.event {
        ControlEvent::Suppressed { incident, kind, reason } => Some(SuppressionRecord {
            at_ms: entry.at,
            incident: *incident,
            kind: kind.to_string(),
            reason: reason.clone(),
        }),
        _ => None,
    });
    records.collect()
}
