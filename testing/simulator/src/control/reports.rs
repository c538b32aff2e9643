//! What a group of batches reports, for the monitors that it may change, as
//! `control-plane/gateway/src/ingest/reports.rs`.

use super::database::Database;
use super::note::Note;
use super::{confirmations, evaluation};
use crate::world::cast::{AgentIndex, Cast, MonitorIndex, RegionIndex};
use hyperverge_control_core::correlation::{Newest, SlotReport};
use hyperverge_control_core::evaluation::RegionReports;
use hyperverge_control_core::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// A monitor at a revision, in a region.
type Question = (RegionIndex, MonitorIndex, i64);

/// What the batches of a group report.
#[derive(Debug, Default)]
pub struct GroupReports {
    by_question: BTreeMap<Question, Vec<SlotReport>>,
    /// Where something else than plain success was reported, with the agent that did.
    eventful: BTreeMap<(RegionIndex, MonitorIndex), AgentIndex>,
    /// The newest checks before the group; read once.
    newest: BTreeMap<Question, Newest>,
    asked: BTreeSet<(RegionIndex, MonitorIndex)>,
}

impl GroupReports {
    /// Adds the report of one row, if it can be dated.
    pub(super) fn add(
        &mut self,
        (monitor, region, revision): (MonitorIndex, RegionIndex, i64),
        agent: AgentIndex,
        report: Option<SlotReport>,
    ) {
        let Some(report) = report else { return };
        if !report.is_plain() {
            self.eventful.insert((region, monitor), agent);
        }
        self.by_question.entry((region, monitor, revision)).or_default().push(report);
    }

    /// Reads the newest checks of eventful monitors that were not read yet.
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

    /// Evaluates the monitors that the reports may have changed, and asks all regions of those
    /// that began to fail.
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
                newest_before: self.newest.get(&question).copied(),
                failing_agent: agent.map(|agent| cast.agents[*agent].name.clone()),
            })
        });
        reports.collect()
    }
}

/// Whether steady success of `region` may still change this monitor.
fn is_unsteady(db: &Database, monitor: MonitorIndex, region: RegionIndex) -> bool {
    let state = db.monitor_states.get(&monitor);
    state.is_some_and(|state| !state.is_steady())
        || db.recent.get(&monitor).is_some_and(|recent| recent.is_watched())
        || db.region_states.get(&(monitor, region)).is_some()
}
