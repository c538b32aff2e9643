//! Stores verdict history, and loads the inputs from which it is computed.

use super::EPOCH_MS;
use super::database::Database;
use crate::world::topology::{MonitorIndex, Topology};
use hyperverge_control_core::evaluation::MonitorState;
use hyperverge_control_core::history::{
    BatchWatermark, DistrustPeriod, History, PastAssignment, ReceivedReport, RegionAbility,
    RegionHistory,
};
use hyperverge_control_core::record::{Window, compute_history};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::VerdictChange;
use std::ops::Range;

/// Returns a monitor's verdict changes from the start of the run until `now`.
pub fn compute_verdicts(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
    now: Timestamp,
) -> Vec<VerdictChange> {
    let range = Timestamp::from_millis(EPOCH_MS)..now;
    let history = load(db, topology, monitor, &range);
    let window = Window { range: range.clone(), read_range: range, complete_through: now };
    compute_history(history, &[], &window).changes
}

/// Returns the history that live evaluation and the record task have stored.
pub fn stored_verdicts(db: &Database, monitor: MonitorIndex) -> Vec<VerdictChange> {
    let rows = db.verdicts.range((monitor, Timestamp::MIN)..=(monitor, Timestamp::MAX));
    rows.map(|((_, since), verdict)| (*since, *verdict)).collect()
}

/// Appends a live verdict. It replaces the latest entry if that started later.
pub(super) fn append_verdict(
    db: &mut Database,
    monitor: MonitorIndex,
    state: &MonitorState,
    now: Timestamp,
) {
    let latest = db.verdicts.range((monitor, Timestamp::MIN)..=(monitor, now)).next_back();
    let since = latest.map_or(state.since, |((_, at), _)| state.since.max(*at));
    db.verdicts.put((monitor, since), Some(state.verdict));

    // An entry from before the clock was set back would take effect when the clock catches up.
    let last = db.verdicts.range((monitor, since)..=(monitor, Timestamp::MAX)).next_back();
    if let Some(key) = last.map(|(key, _)| *key).filter(|(_, at)| *at > since) {
        db.verdicts.put(key, Some(state.verdict));
    }
}

/// Replaces the stored changes in `range`, including its end.
pub(super) fn replace_verdicts(
    db: &mut Database,
    monitor: MonitorIndex,
    range: &Range<Timestamp>,
    changes: &[VerdictChange],
) {
    let replaced = db.verdicts.range((monitor, range.start)..=(monitor, range.end));
    for key in Vec::from_iter(replaced.map(|(key, _)| *key)) {
        db.verdicts.remove(&key);
    }
    for (since, verdict) in changes {
        db.verdicts.put((monitor, *since), *verdict);
    }
}

/// Loads everything that the monitor's history depends on, with the checks that started in `range`.
pub(super) fn load(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
    range: &Range<Timestamp>,
) -> History {
    let regions = topology.regions.iter().map(|region| RegionHistory {
        id: region.id,
        name: region.name.clone(),
        first_agent_at: Some(Timestamp::from_millis(EPOCH_MS)),
        retired_at: None,
        private_from: None,
        private_until: None,
    });
    let distrust_periods =
        db.distrust_periods.iter().map(|((agent, from), until)| DistrustPeriod {
            agent_id: topology.agents[*agent].name.clone(),
            from: *from,
            until: *until,
        });

    History {
        revisions: db.monitor_revisions(monitor).cloned().collect(),
        regions: regions.collect(),
        abilities: load_abilities(db, topology, monitor),
        assignments: load_assignments(db, topology, monitor),
        arrivals: load_results(db, topology, monitor, range),
        distrust_periods: distrust_periods.collect(),
        ..History::default()
    }
}

/// Loads each region's first conclusive check, which may precede the loaded results.
fn load_abilities(db: &Database, topology: &Topology, monitor: MonitorIndex) -> Vec<RegionAbility> {
    let abilities = topology.regions.iter().enumerate().filter_map(|(index, region)| {
        let able_at = *db.first_check_at.get(&(monitor, index))?;
        let revisions = db.monitor_revisions(monitor);
        let earlier_revisions = revisions.filter(|revision| revision.created_at <= able_at);
        let revision = earlier_revisions.map(|revision| revision.number).max()?;
        Some(RegionAbility {
            region_id: region.id,
            revision,
            able_at: Some(able_at),
            has_refused: false,
        })
    });
    abilities.collect()
}

fn load_assignments(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
) -> Vec<PastAssignment> {
    let rows =
        (0..topology.agents.len()).filter_map(|agent| db.assignment_history.get(&(agent, monitor)));
    let assignments = rows.flatten().map(|row| PastAssignment {
        region_id: topology.regions[topology.agents[row.agent].region].id,
        agent_id: topology.agents[row.agent].name.clone(),
        revision: row.revision,
        first_slot: row.first_slot,
        slots: row.slots,
        assigned_at: row.assigned_at,
        ended_at: row.ended_at,
        predecessor_through: row.previous_agent_watermark,
    });
    let mut assignments: Vec<PastAssignment> = assignments.collect();
    assignments.sort_by_key(|assignment| assignment.assigned_at);
    assignments
}

/// Loads the checks that started in `range`. Verdict history doesn't depend on arrival times.
pub(super) fn load_results(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
    range: &Range<Timestamp>,
) -> Vec<ReceivedReport> {
    let first_key = |monitor| (monitor, 0, 0, i64::MIN, 0, 0);
    let results = db.results.range(first_key(monitor)..first_key(monitor + 1));
    let arrivals = results.filter_map(|((_, region, revision, ..), report)| {
        let check =
            report.as_ref()?.as_check().filter(|check| range.contains(&check.started_at))?;
        Some(ReceivedReport {
            received_at: check.started_at,
            region_id: topology.regions[*region].id,
            revision: *revision,
            report: report.clone()?,
            watermark: BatchWatermark::Absent,
        })
    });
    arrivals.collect()
}
