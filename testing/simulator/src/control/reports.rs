//! Collects the reports in a group of batches and evaluates the affected monitors. Mirrors
//! `control-plane/gateway/src/ingest/reports.rs`.

use super::database::Database;
use super::note::Note;
use super::{confirmations, evaluation};
use crate::world::cast::{AgentIndex, Cast, MonitorIndex, RegionIndex};
use hyperverge_control_core::correlation::{LatestCheck, SlotReport};
use hyperverge_control_core::evaluation::RegionReports;
use hyperverge_control_core::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// A region, a monitor and the monitor's revision.
type Question = (RegionIndex, MonitorIndex, i64);

/// The reports received in one ingest transaction, awaiting evaluation.
#[derive(Debug, Default)]
pub struct GroupReports {
    by_question: BTreeMap<Question, Vec<SlotReport>>,
    /// Maps each region and monitor that reported anything but a routine success to the reporting
    /// agent.
    eventful: BTreeMap<(RegionIndex, MonitorIndex), AgentIndex>,
    /// The latest checks stored before this transaction. Each entry is loaded only once.
    newest: BTreeMap<Question, LatestCheck>,
    asked: BTreeSet<(RegionIndex, MonitorIndex)>,
}

impl GroupReports {
    /// Queues a report for evaluation. `report` is `None` if the result has no reliable timestamp.
    pub(super) fn add(
        &mut self,
        (monitor, region, revision): (MonitorIndex, RegionIndex, i64),
        agent: AgentIndex,
        report: Option<SlotReport>,
    ) {
        let Some(report) = report else { return };
        if !report.is_routine() {
            self.eventful.insert((region, monitor), agent);
        }
        self.by_question.entry((region, monitor, revision)).or_default().push(report);
    }

    /// Loads the latest stored check for each monitor with a non-routine report, unless already
    /// loaded.
    pub(super) fn read_newest(&mut self, db: &Database, region: RegionIndex) {
        for (place, _) in self.eventful.range((region, 0)..=(region, usize::MAX)) {
            if !self.asked.insert(*place) {
                continue;
            }
            let monitor = place.1;
            let current = db.current.get(&(monitor, region)).map(|current| current.revision);
            if let Some((revision, newest)) = db.newest.get(&(monitor, region))
                && current == Some(*revision)
            {
                self.newest.insert((region, monitor, *revision), *newest);
            }
        }
    }

    /// Evaluates the monitors whose state may have changed, and requests confirmation checks for
    /// those that started failing.
    pub fn correlate(
        mut self,
        db: &mut Database,
        cast: &Cast,
        notes: &mut Vec<Note>,
        now: Timestamp,
    ) {
        let unsteady: BTreeSet<MonitorIndex> = self
            .by_question
            .keys()
            .filter(|(region, monitor, _)| {
                self.eventful.contains_key(&(*region, *monitor))
                    || is_unsteady(db, *monitor, *region)
            })
            .map(|(_, monitor, _)| *monitor)
            .collect();

        let mut evaluated = Vec::new();
        for monitor in unsteady {
            let reports = self.take(cast, monitor);
            evaluated.extend(evaluation::evaluate(db, cast, monitor, &reports, notes, now));
        }
        confirmations::confirm(db, cast, &evaluated, notes, now);
    }

    fn take(&mut self, cast: &Cast, monitor: MonitorIndex) -> Vec<RegionReports> {
        let reports = cast.monitors[monitor].seats.iter().filter_map(|region| {
            let question = (*region, monitor, cast.monitors[monitor].revision);
            let agent = self.eventful.get(&(*region, monitor));
            Some(RegionReports {
                region_id: cast.regions[*region].id,
                reports: self.by_question.remove(&question)?,
                previous_check: self.newest.get(&question).copied(),
                failing_agent: agent.map(|agent| cast.agents[*agent].name.clone()),
            })
        });
        reports.collect()
    }
}

/// Returns `true` if even a routine success from `region` could change the monitor's state.
fn is_unsteady(db: &Database, monitor: MonitorIndex, region: RegionIndex) -> bool {
    let state = db.monitor_states.get(&monitor);
    state.is_some_and(|state| !state.is_steady())
        || db.recent.get(&monitor).is_some_and(|recent| recent.is_tracking())
        || db.region_states.get(&(monitor, region)).is_some()
}
