//! Tracks confirmation rounds, the orders sent to agents and their results. Mirrors
//! `control-plane/store/src/confirmations/`.

use super::database::{ConfirmationRow, Database, OrderRow};
use super::incidents::{id_of, number_of};
use super::note::{Note, StoredResult};
use crate::world::cast::{AgentIndex, Cast, MonitorIndex, RegionIndex};
use hyperverge_agent_core::schedule::ConfirmationRound;
use hyperverge_control_core::correlation::confirmation::{LastConfirmation, RECHECK_ORIGIN, RATE_LIMIT_WINDOW};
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
pub(super) fn confirm(
    db: &mut Database,
    cast: &Cast,
    evaluated: &[(MonitorWithRegions, MonitorChanges)],
    notes: &mut Vec<Note>,
    now: Timestamp,
) {
    let began = || evaluated.iter().filter(|(_, changes)| changes.may_need_confirmation());
    let monitor_of = |id: &MonitorId| cast.monitor_by_id.get(id).copied();
    let monitors: Vec<MonitorIndex> =
        began().filter_map(|(monitor, _)| monitor_of(&monitor.monitor_id)).collect();
    if monitors.is_empty() {
        return;
    }

    let budget = budget(db, cast, &monitors, now);
    let mut next = db.next_confirmation;
    let mut new_id = || {
        next += 1;
        id_of(next)
    };
    let pairs = began().map(|(monitor, changes)| (monitor, changes));
    let decided = decide(pairs, budget, &mut new_id, now);
    db.next_confirmation = next;

    let agent_of = |name: &String| cast.agents.iter().position(|agent| agent.name == *name);
    for (confirmation, regions) in decided.requested {
        let Some(monitor) = monitor_of(&confirmation.monitor_id) else { continue };
        let origin = agent_of(&confirmation.agent_id);
        end(db, monitor, now);
        let id = number_of(confirmation.id);
        let row = ConfirmationRow {
            monitor,
            revision: confirmation.revision,
            origin,
            failures: confirmation.max_failures,
            asked_at: confirmation.requested_at,
            expires_at: confirmation.expires_at,
            settled: false,
        };
        db.confirmations.put(id, row);
        if origin.is_some() {
            db.newest_confirmation.put(monitor, id);
        }

        for (region, agent) in &regions {
            let place = cast.region_by_id.get(region).copied().zip(agent_of(agent));
            let Some((region, agent)) = place else { continue };
            let (signed, answered) = (false, false);
            let order = OrderRow { agent, signed, failures: 0, successes: 0, answered };
            db.orders.put((id, region), order);
        }
        notes.push(Note::ConfirmationAsked {
            monitor,
            confirmation: id,
            origin,
            asked: regions.len(),
        });
    }

    for skipped in decided.skipped {
        let place = monitor_of(&skipped.monitor_id).zip(agent_of(&skipped.agent_id));
        let Some((monitor, agent)) = place else { continue };
        notes.push(Note::ConfirmationSkipped { monitor, agent, why: skipped.reason });
    }
}

fn budget(
    db: &Database,
    cast: &Cast,
    monitors: &[MonitorIndex],
    now: Timestamp,
) -> ConfirmationBudget {
    let recent =
        db.confirmations.iter().rev().take_while(|(_, row)| row.asked_at > now - RATE_LIMIT_WINDOW);
    let recent = recent.map(|(_, row)| {
        let host = cast.monitors[row.monitor].spec.connection_host();
        (row.origin.map_or(RECHECK_ORIGIN, |agent| &cast.agents[agent].name).to_owned(), host, 1)
    });
    let newest = monitors.iter().filter_map(|monitor| {
        let row = db.confirmations.get(db.newest_confirmation.get(monitor)?)?;
        Some((cast.monitors[*monitor].id, (row.revision, last(row, now))))
    });
    ConfirmationBudget {
        recent: recent.collect(),
        latest_by_monitor: newest.collect(),
        targets: monitors.iter().flat_map(|monitor| targets(db, cast, *monitor)).collect(),
    }
}

/// Converts a monitor's latest confirmation round to the form used by the decision logic.
pub(super) fn last(row: &ConfirmationRow, now: Timestamp) -> LastConfirmation {
    LastConfirmation { requested_at: row.asked_at, active: !row.settled && row.expires_at > now }
}

/// Returns the online agents that are currently assigned to a monitor.
fn targets(db: &Database, cast: &Cast, monitor: MonitorIndex) -> Vec<ConfirmationTarget> {
    let seats = cast.monitors[monitor].seats.iter();
    let targets = seats.filter_map(|region| {
        let current = db.current.get(&(monitor, *region))?;
        db.lost.get(&current.agent).is_none().then(|| ConfirmationTarget {
            monitor_id: cast.monitors[monitor].id,
            revision: current.revision,
            region_id: cast.regions[*region].id,
            agent_id: cast.agents[current.agent].name.clone(),
            capabilities: vec![BURST_CAPABILITY.to_owned()],
        })
    });
    targets.collect()
}

/// Closes a monitor's open confirmation round.
pub(super) fn end(db: &mut Database, monitor: MonitorIndex, now: Timestamp) {
    let mut recent =
        db.confirmations.iter().rev().take_while(|(_, it)| it.asked_at > now - OLDEST_MS);
    let newest = recent.find(|(_, row)| row.monitor == monitor).map(|(id, _)| *id);
    drop(recent);
    newest.into_iter().for_each(|id| settle(db, id));
}

fn settle(db: &mut Database, confirmation: u64) {
    if let Some(row) = db.confirmations.get(&confirmation).filter(|row| !row.settled).cloned() {
        db.confirmations.put(confirmation, ConfirmationRow { settled: true, ..row });
    }
}

/// Signs all pending confirmation orders, as the scheduler does.
pub(super) fn sign(db: &mut Database, notes: &mut Vec<Note>, now: Timestamp) {
    let unsigned: Vec<((u64, RegionIndex), OrderRow)> = db
        .confirmations
        .iter()
        .rev()
        .take_while(|(_, confirmation)| confirmation.asked_at > now - OLDEST_MS)
        .filter(|(_, confirmation)| holds(confirmation, now))
        .flat_map(|(id, _)| db.orders.range((*id, 0)..=(*id, usize::MAX)))
        .filter(|(_, order)| !order.signed)
        .map(|(key, order)| (*key, order.clone()))
        .collect();

    if !unsigned.is_empty() {
        notes.push(Note::OrdersSigned);
    }
    for (key, order) in unsigned {
        db.confirmations.lock(&key.0);
        db.orders.put(key, OrderRow { signed: true, ..order });
    }
}

/// Returns the signed, active orders that `agent` has not completed yet.
pub(super) fn open_orders(
    db: &Database,
    cast: &Cast,
    agent: AgentIndex,
    now: Timestamp,
) -> Vec<(u64, ConfirmationRound)> {
    let region = cast.agents[agent].region;
    let recent = db.confirmations.iter().rev().take_while(|(_, it)| it.asked_at > now - OLDEST_MS);
    let open = recent.filter(|(_, confirmation)| holds(confirmation, now)).filter_map(
        |(id, confirmation)| {
            let order = db.orders.get(&(*id, region))?;
            let waits = order.agent == agent && order.signed && !order.answered;
            waits.then(|| (*id, order_of(cast, *id, confirmation)))
        },
    );
    let mut open: Vec<(u64, ConfirmationRound)> = open.collect();
    open.reverse();
    open
}

/// Maximum lifetime of a confirmation round, in milliseconds.
const OLDEST_MS: TimeDelta = TimeDelta::from_mins(10);

fn holds(confirmation: &ConfirmationRow, now: Timestamp) -> bool {
    !confirmation.settled && confirmation.expires_at > now
}

fn order_of(cast: &Cast, id: u64, confirmation: &ConfirmationRow) -> ConfirmationRound {
    ConfirmationRound {
        id: Uuid::from_u128(u128::from(id)),
        monitor: cast.monitors[confirmation.monitor].id.as_uuid(),
        revision: confirmation.revision.unsigned_abs(),
        max_failures: confirmation.failures,
        requested_at_ms: confirmation.asked_at.as_millis(),
        expires_ms: confirmation.expires_at.as_millis(),
    }
}

/// Returns the confirmation orders that `batch` refers to, ignoring any that were not issued to
/// `agent`.
pub(super) fn orders(
    db: &Database,
    cast: &Cast,
    agent: AgentIndex,
    batch: &ResultBatch,
) -> BTreeMap<ConfirmationId, ConfirmationOrder> {
    let region = cast.agents[agent].region;
    let named = batch.rows.iter().filter_map(|row| ConfirmationId::from_slice(&row.burst_id).ok());
    let known = named.filter_map(|id| {
        let number = number_of(id);
        let confirmation = db.confirmations.get(&number)?;
        let order = db.orders.get(&(number, region)).filter(|order| order.agent == agent);
        order.map(|_| {
            let (revision, asked_at) = (confirmation.revision, confirmation.asked_at);
            let monitor_id = cast.monitors[confirmation.monitor].id;
            (
                id,
                ConfirmationOrder {
                    monitor_id,
                    revision,
                    max_failures: confirmation.failures,
                    requested_at: asked_at,
                },
            )
        })
    });
    known.collect()
}

/// Returns the request time of the latest confirmation round in which the agent's check succeeded.
pub(super) fn answered(
    db: &Database,
    monitor: MonitorIndex,
    region: RegionIndex,
    agent: AgentIndex,
) -> Option<Timestamp> {
    db.answered.get(&(monitor, region, agent)).copied()
}

/// Records the result of a confirmation check, and settles the round once every region has
/// responded.
pub(super) fn answer(db: &mut Database, seen: &StoredResult) {
    let Some(id) = seen.confirmation.and_then(|(id, _)| u64::try_from(id).ok()) else { return };
    let Some(confirmation) = db.confirmations.lock(&id).cloned() else { return };
    let Some(mut order) = db.orders.get(&(id, seen.region)).cloned() else { return };

    match seen.outcome {
        Outcome::Ok | Outcome::Degraded => order.successes += 1,
        _ => order.failures += 1,
    }
    order.answered = order.successes > 0 || order.failures >= confirmation.failures;
    if order.successes > 0 {
        db.answered.put((confirmation.monitor, seen.region, order.agent), confirmation.asked_at);
    }
    db.orders.put((id, seen.region), order);

    if db.orders.range((id, 0)..=(id, usize::MAX)).all(|(_, order)| order.answered) {
        settle(db, id);
    }
}
