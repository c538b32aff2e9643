//! Computes a monitor's verdict history from stored results. Mirrors
//! `control-plane/scheduler/src/record/`, but processes the whole run at once.

use super::EPOCH_MS;
use super::database::Database;
use crate::world::topology::{MonitorIndex, Topology};
use hyperverge_control_core::history::{
    BatchWatermark, DistrustPeriod, History, PastAssignment, ReceivedReport, RegionHistory,
};
use hyperverge_control_core::record::{Window, compute_history};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::VerdictChange;

/// Returns a monitor's verdict changes from the start of the run until `now`.
pub fn compute_verdicts(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
    now: Timestamp,
) -> Vec<VerdictChange> {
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

    let history = History {
        revisions: db.monitor_revisions(monitor).cloned().collect(),
        regions: regions.collect(),
        assignments: load_assignments(db, topology, monitor),
        arrivals: load_results(db, topology, monitor, now),
        distrust_periods: distrust_periods.collect(),
        ..History::default()
    };
    let window = Window {
        range: Timestamp::from_millis(EPOCH_MS)..now,
        read_range: Timestamp::from_millis(EPOCH_MS)..now,
        complete_through: now,
    };
    compute_history(history, &[], &window).changes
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

/// Loads a monitor's results as if they all arrived at `now`, because verdict history doesn't
/// depend on arrival times.
fn load_results(
    db: &Database,
    topology: &Topology,
    monitor: MonitorIndex,
    now: Timestamp,
) -> Vec<ReceivedReport> {
    let first_key = |monitor| (monitor, 0, 0, i64::MIN, 0, 0);
    let results = db.results.range(first_key(monitor)..first_key(monitor + 1));
    let arrivals = results.filter_map(|((_, region, revision, ..), report)| {
        Some(ReceivedReport {
            received_at: now,
            region_id: topology.regions[*region].id,
            revision: *revision,
            report: report.clone()?,
            watermark: BatchWatermark::Absent,
        })
    });
    arrivals.collect()
}
