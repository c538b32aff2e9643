//! Collects the reports in a group of batches and evaluates the affected monitors. Mirrors
//! `control-plane/gateway/src/ingest/reports.rs`.

use super::database::Database;
use super::note::{ControlEvent, OverloadDecision};
use super::{confirmations, evaluation, overload};
use crate::world::topology::{AgentIndex, MonitorIndex, RegionIndex, Topology};
use hyperverge_control_core::correlation::{LatestCheck, SlotReport};
use hyperverge_control_core::evaluation::RegionReports;
use hyperverge_control_core::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// A region, a monitor and the first revision of the monitor's check.
type ReportKey = (RegionIndex, MonitorIndex, i64);

/// The reports received in one ingest transaction, awaiting evaluation.
#[derive(Debug, Default)]
pub struct PendingReports {
    reports: BTreeMap<ReportKey, Vec<SlotReport>>,
    /// The agent that reported something other than a routine success, keyed by region and monitor.
    non_routine_reporters: BTreeMap<(RegionIndex, MonitorIndex), AgentIndex>,
    /// The latest checks stored before this transaction. Each entry is loaded only once.
    previous_checks: BTreeMap<ReportKey, LatestCheck>,
    loaded_keys: BTreeSet<(RegionIndex, MonitorIndex)>,
}

impl PendingReports {
    /// Queues a report for evaluation. `report` is `None` if the result has no reliable timestamp.
    pub(super) fn add(
        &mut self,
        monitor: MonitorIndex,
        region: RegionIndex,
        revision: i64,
        agent: AgentIndex,
        report: Option<SlotReport>,
    ) {
        let Some(report) = report else { return };
        if !report.is_routine() {
            self.non_routine_reporters.insert((region, monitor), agent);
        }
        self.reports.entry((region, monitor, revision)).or_default().push(report);
    }

    /// Loads the latest stored check for each monitor with a non-routine report, unless already
    /// loaded.
    pub(super) fn load_previous_checks(&mut self, db: &Database, region: RegionIndex) {
        for (key, _) in self.non_routine_reporters.range((region, 0)..=(region, usize::MAX)) {
            if !self.loaded_keys.insert(*key) {
                continue;
            }
            let monitor = key.1;
            let current_revision = db
                .assignments
                .get(&(monitor, region))
                .map(|assignment| db.check_revision(monitor, assignment.revision));
            if let Some((revision, latest)) = db.latest_checks.get(&(monitor, region))
                && current_revision == Some(*revision)
            {
                self.previous_checks.insert((region, monitor, *revision), *latest);
            }
        }
    }

    /// Evaluates the monitors whose state may have changed, and requests confirmation checks for
    /// those that started failing.
    pub fn evaluate_monitors(
        mut self,
        db: &mut Database,
        topology: &Topology,
        events: &mut Vec<ControlEvent>,
        now: Timestamp,
    ) {
        let candidates: BTreeSet<MonitorIndex> = self
            .reports
            .keys()
            .filter(|(region, monitor, _)| {
                self.non_routine_reporters.contains_key(&(*region, *monitor))
                    || needs_evaluation(db, *monitor, *region)
            })
            .map(|(_, monitor, _)| *monitor)
            .collect();

        let mut reports_by_monitor = BTreeMap::new();
        for monitor in candidates {
            let reports = self.take_reports(topology, monitor);
            if overload::record_repeated_failures(db, topology, monitor, &reports, now) {
                events.push(ControlEvent::Overloaded(OverloadDecision::RepeatedFailureCounted));
            } else {
                reports_by_monitor.insert(monitor, reports);
            }
        }

        let monitors: Vec<MonitorIndex> = reports_by_monitor.keys().copied().collect();
        let mut take_reports = |monitor| reports_by_monitor.remove(&monitor).unwrap_or_default();
        let evaluations =
            evaluation::evaluate(db, topology, &monitors, &mut take_reports, events, now);
        confirmations::request_confirmations(db, topology, &evaluations, events, now);
    }

    fn take_reports(&mut self, topology: &Topology, monitor: MonitorIndex) -> Vec<RegionReports> {
        let reports = topology.monitors[monitor].regions.iter().filter_map(|region| {
            let key = (*region, monitor, topology.monitors[monitor].check_revision);
            let agent = self.non_routine_reporters.get(&(*region, monitor));
            Some(RegionReports {
                region_id: topology.regions[*region].id,
                reports: self.reports.remove(&key)?,
                previous_check: self.previous_checks.get(&key).copied(),
                failing_agent: agent.map(|agent| topology.agents[*agent].name.clone()),
            })
        });
        reports.collect()
    }
}

/// Returns `true` if even a routine success from `region` could change the monitor's state.
fn needs_evaluation(db: &Database, monitor: MonitorIndex, region: RegionIndex) -> bool {
    let state = db.monitor_states.get(&monitor);
    state.is_some_and(|state| !state.is_steady())
        || db.recent_checks.get(&monitor).is_some_and(|recent| recent.is_tracking())
        || db.region_states.get(&(monitor, region)).is_some()
}
