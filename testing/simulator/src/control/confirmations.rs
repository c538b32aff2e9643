//! Tracks confirmation checks, which are extra checks requested from agents to verify a failure.
//! Mirrors `control-plane/store/src/confirmations/`.

use super::database::{ConfirmationRow, Database, OrderRow};
use super::incidents::{number_to_uuid, uuid_to_number};
use super::note::{ControlEvent, StoredResult};
use crate::world::topology::{AgentIndex, MonitorIndex, RegionIndex, Topology};
use hyperverge_agent_core::schedule::ConfirmationRound;
use hyperverge_control_core::correlation::confirmation::{
    LastConfirmation, RATE_LIMIT_WINDOW, RECHECK_ORIGIN,
};
use hyperverge_control_core::evaluation::{
    ConfirmationBudget, ConfirmationTarget, MonitorChanges, MonitorWithRegions, confirm as decide,
};
use hyperverge_control_core::ids::{ConfirmationId, MonitorId};
use hyperverge_control_core::results::ConfirmationOrder;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::BURST_CAPABILITY;
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::wire::ResultBatch;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Requests confirmation checks from all regions of newly failing monitors. Mirrors
/// `control-plane/services/src/evaluation/confirm.rs`.
pub(super) fn request_confirmations(
    db: &mut Database,
    topology: &Topology,
    evaluations: &[(MonitorWithRegions, MonitorChanges)],
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    let candidates = || evaluations.iter().filter(|(_, changes)| changes.may_need_confirmation());
    let monitor_index = |id: &MonitorId| topology.monitor_by_id.get(id).copied();
    let monitors: Vec<MonitorIndex> =
        candidates().filter_map(|(monitor, _)| monitor_index(&monitor.monitor_id)).collect();
    if monitors.is_empty() {
        return;
    }

    let budget = load_budget(db, topology, &monitors, now);
    let mut last_id = db.next_confirmation;
    let mut new_id = || {
        last_id += 1;
        number_to_uuid(last_id)
    };
    let pairs = candidates().map(|(monitor, changes)| (monitor, changes));
    let decision = decide(pairs, budget, &mut new_id, now);
    db.next_confirmation = last_id;

    let agent_index = |name: &String| topology.agents.iter().position(|agent| agent.name == *name);
    for (confirmation, regions) in decision.requested {
        let Some(monitor) = monitor_index(&confirmation.monitor_id) else { continue };
        let origin_agent = agent_index(&confirmation.agent_id);
        finish_latest_confirmation(db, monitor, now);
        let id = uuid_to_number(confirmation.id);
        let row = ConfirmationRow {
            monitor,
            revision: confirmation.revision,
            origin_agent,
            max_failures: confirmation.max_failures,
            requested_at: confirmation.requested_at,
            expires_at: confirmation.expires_at,
            is_finished: false,
        };
        db.confirmations.put(id, row);
        if origin_agent.is_some() {
            db.latest_confirmation.put(monitor, id);
        }

        for (region, agent) in &regions {
            let indices = topology.region_by_id.get(region).copied().zip(agent_index(agent));
            let Some((region, agent)) = indices else { continue };
            let signed = false;
            let completed = false;
            let order = OrderRow { agent, signed, failures: 0, successes: 0, completed };
            db.orders.put((id, region), order);
        }
        events.push(ControlEvent::ConfirmationRequested {
            monitor,
            confirmation: id,
            origin: origin_agent,
            region_count: regions.len(),
        });
    }

    for skipped in decision.skipped {
        let indices = monitor_index(&skipped.monitor_id).zip(agent_index(&skipped.agent_id));
        let Some((monitor, agent)) = indices else { continue };
        events.push(ControlEvent::ConfirmationSkipped { monitor, agent, reason: skipped.reason });
    }
}

fn load_budget(
    db: &Database,
    topology: &Topology,
    monitors: &[MonitorIndex],
    now: Timestamp,
) -> ConfirmationBudget {
    let recent_rows = db
        .confirmations
        .iter()
        .rev()
        .take_while(|(_, row)| row.requested_at > now - RATE_LIMIT_WINDOW);
    let recent_requests = recent_rows.map(|(_, row)| {
        let host = topology.monitors[row.monitor].spec.connection_host();
        (
            row.origin_agent
                .map_or(RECHECK_ORIGIN, |agent| &topology.agents[agent].name)
                .to_owned(),
            host,
            1,
        )
    });
    let latest_requests = monitors.iter().filter_map(|monitor| {
        let row = db.confirmations.get(db.latest_confirmation.get(monitor)?)?;
        Some((topology.monitors[*monitor].id, (row.revision, summarise_confirmation(row, now))))
    });
    ConfirmationBudget {
        recent_requests: recent_requests.collect(),
        latest_by_monitor: latest_requests.collect(),
        targets: monitors.iter().flat_map(|monitor| load_targets(db, topology, *monitor)).collect(),
    }
}

/// Returns when the confirmation checks in `row` were requested, and whether they are still in
/// progress.
pub(super) fn summarise_confirmation(row: &ConfirmationRow, now: Timestamp) -> LastConfirmation {
    LastConfirmation {
        requested_at: row.requested_at,
        active: !row.is_finished && row.expires_at > now,
    }
}

/// Returns the online agents that are currently assigned to a monitor.
fn load_targets(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
) -> Vec<ConfirmationTarget> {
    let regions = topology.monitors[monitor].regions.iter();
    let targets = regions.filter_map(|region| {
        let assignment = db.assignments.get(&(monitor, *region))?;
        db.offline_since.get(&assignment.agent).is_none().then(|| ConfirmationTarget {
            monitor_id: topology.monitors[monitor].id,
            revision: assignment.revision,
            region_id: topology.regions[*region].id,
            agent_id: topology.agents[assignment.agent].name.clone(),
            capabilities: vec![BURST_CAPABILITY.to_owned()],
        })
    });
    targets.collect()
}

/// Marks the monitor's latest request for confirmation checks as finished.
pub(super) fn finish_latest_confirmation(db: &mut Database, monitor: MonitorIndex, now: Timestamp) {
    let mut recent_rows = db
        .confirmations
        .iter()
        .rev()
        .take_while(|(_, row)| row.requested_at > now - MAX_CONFIRMATION_AGE);
    let latest_id = recent_rows.find(|(_, row)| row.monitor == monitor).map(|(id, _)| *id);
    drop(recent_rows);
    latest_id.into_iter().for_each(|id| mark_finished(db, id));
}

fn mark_finished(db: &mut Database, confirmation: u64) {
    if let Some(row) = db.confirmations.get(&confirmation).filter(|row| !row.is_finished).cloned() {
        db.confirmations.put(confirmation, ConfirmationRow { is_finished: true, ..row });
    }
}

/// Signs all pending requests for confirmation checks, as the production scheduler does.
pub(super) fn sign_pending_requests(
    db: &mut Database,
    events: &mut Vec<ControlEvent>,
    now: Timestamp,
) {
    let unsigned_requests: Vec<((u64, RegionIndex), OrderRow)> = db
        .confirmations
        .iter()
        .rev()
        .take_while(|(_, confirmation)| confirmation.requested_at > now - MAX_CONFIRMATION_AGE)
        .filter(|(_, confirmation)| is_active(confirmation, now))
        .flat_map(|(id, _)| db.orders.range((*id, 0)..=(*id, usize::MAX)))
        .filter(|(_, order)| !order.signed)
        .map(|(key, order)| (*key, order.clone()))
        .collect();

    if !unsigned_requests.is_empty() {
        events.push(ControlEvent::ConfirmationsSigned);
    }
    for (key, order) in unsigned_requests {
        db.confirmations.lock(&key.0);
        db.orders.put(key, OrderRow { signed: true, ..order });
    }
}

/// Returns the signed, active confirmation requests that `agent` has not completed yet.
pub(super) fn pending_requests(
    db: &Database,
    topology: &Topology,
    agent: AgentIndex,
    now: Timestamp,
) -> Vec<(u64, ConfirmationRound)> {
    let region = topology.agents[agent].region;
    let recent_rows = db
        .confirmations
        .iter()
        .rev()
        .take_while(|(_, row)| row.requested_at > now - MAX_CONFIRMATION_AGE);
    let requests = recent_rows.filter(|(_, confirmation)| is_active(confirmation, now)).filter_map(
        |(id, confirmation)| {
            let order = db.orders.get(&(*id, region))?;
            let is_pending = order.agent == agent && order.signed && !order.completed;
            is_pending.then(|| (*id, build_request(topology, *id, confirmation)))
        },
    );
    let mut requests: Vec<(u64, ConfirmationRound)> = requests.collect();
    requests.reverse();
    requests
}

/// Maximum lifetime of a request for confirmation checks.
const MAX_CONFIRMATION_AGE: TimeDelta = TimeDelta::from_mins(10);

fn is_active(confirmation: &ConfirmationRow, now: Timestamp) -> bool {
    !confirmation.is_finished && confirmation.expires_at > now
}

fn build_request(
    topology: &Topology,
    id: u64,
    confirmation: &ConfirmationRow,
) -> ConfirmationRound {
    ConfirmationRound {
        id: Uuid::from_u128(u128::from(id)),
        monitor: topology.monitors[confirmation.monitor].id.as_uuid(),
        revision: confirmation.revision.unsigned_abs(),
        max_failures: confirmation.max_failures,
        requested_at_ms: confirmation.requested_at.as_millis(),
        expires_ms: confirmation.expires_at.as_millis(),
    }
}

/// Returns the confirmation requests that the results in `batch` refer to, ignoring any that were
/// not sent to `agent`.
pub(super) fn requests_for_batch(
    db: &Database,
    topology: &Topology,
    agent: AgentIndex,
    batch: &ResultBatch,
) -> BTreeMap<ConfirmationId, ConfirmationOrder> {
    let region = topology.agents[agent].region;
    let confirmation_ids =
        batch.rows.iter().filter_map(|row| ConfirmationId::from_slice(&row.burst_id).ok());
    let issued_requests = confirmation_ids.filter_map(|id| {
        let number = uuid_to_number(id);
        let confirmation = db.confirmations.get(&number)?;
        let order = db.orders.get(&(number, region)).filter(|order| order.agent == agent);
        order.map(|_| {
            let revision = confirmation.revision;
            let requested_at = confirmation.requested_at;
            let monitor_id = topology.monitors[confirmation.monitor].id;
            (
                id,
                ConfirmationOrder {
                    monitor_id,
                    revision,
                    max_failures: confirmation.max_failures,
                    requested_at,
                },
            )
        })
    });
    issued_requests.collect()
}

/// Returns when the agent's latest successful confirmation check was requested.
pub(super) fn last_successful_confirmation_at(
    db: &Database,
    monitor: MonitorIndex,
    region: RegionIndex,
    agent: AgentIndex,
) -> Option<Timestamp> {
    db.successful_confirmations.get(&(monitor, region, agent)).copied()
}

/// Records the result of a confirmation check, and marks the confirmation as finished once every
/// region has responded.
pub(super) fn record_result(db: &mut Database, result: &StoredResult) {
    let Some(id) = result.confirmation.and_then(|(id, _)| u64::try_from(id).ok()) else { return };
    let Some(confirmation) = db.confirmations.lock(&id).cloned() else { return };
    let Some(mut order) = db.orders.get(&(id, result.region)).cloned() else { return };

    match result.outcome {
        Outcome::Ok | Outcome::Degraded => order.successes += 1,
        _ => order.failures += 1,
    }
    order.completed = order.successes > 0 || order.failures >= confirmation.max_failures;
    if order.successes > 0 {
        db.successful_confirmations
            .put((confirmation.monitor, result.region, order.agent), confirmation.requested_at);
    }
    db.orders.put((id, result.region), order);

    if db.orders.range((id, 0)..=(id, usize::MAX)).all(|(_, order)| order.completed) {
        mark_finished(db, id);
    }
}
