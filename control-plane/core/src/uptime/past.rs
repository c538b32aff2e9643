//! The past of a monitor: what was measured, and what people corrected.

use super::{State, Timeline};
use crate::ids::{CorrectionId, IncidentId};
use crate::time::Timestamp;
use crate::words::words;
use std::ops::Range;

/// What a correction does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CorrectionKind {
    Exclude,
    Outage,
}
words!(
    /// `exclude`: the time counts neither as up nor as down. `outage`: it counts as down.
    CorrectionKind,
    "kind of correction",
    Exclude = "exclude",
    Outage = "outage"
);

/// A change of uptime by a person. It never changes the record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ManualCorrection {
    pub id: CorrectionId,
    pub kind: CorrectionKind,
    pub time: Range<Timestamp>,
    pub reason: String,
}

/// An incident in which a monitor was down by its quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutageIncident {
    pub id: IncidentId,
    /// An open one ends at `i64::MAX`.
    pub time: Range<Timestamp>,
    pub acknowledged_at: Option<Timestamp>,
    pub cause: Option<String>,
    /// The channels in question were notified of it, or are about to be.
    pub is_notified: bool,
    /// It is down now, or its notification waits.
    pub is_open: bool,
    /// It ended without a recovery.
    pub is_unrecovered: bool,
}

/// Everything from which the uptime of a monitor is calculated.
#[derive(Debug, Clone, Default)]
pub struct MonitorPast {
    pub record: Timeline,
    pub maintenance: Vec<Range<Timestamp>>,
    /// In the order of their starts.
    pub corrections: Vec<ManualCorrection>,
}

impl MonitorPast {
    /// The record with its maintenance.
    pub fn measured(&self) -> Timeline {
        self.record.covered(&self.maintenance, State::Maintenance)
    }

    /// The same with its corrections. An added outage wins over everything else.
    pub fn corrected(&self) -> Timeline {
        let added = Timeline::during(&self.times(CorrectionKind::Outage), State::Down);
        let excluded = self.times(CorrectionKind::Exclude);
        self.measured().covered(&excluded, State::Excluded).zip(&added, Ord::max)
    }

    /// The times of the corrections of one kind.
    pub fn times(&self, kind: CorrectionKind) -> Vec<Range<Timestamp>> {
        self.corrections.iter().filter(|it| it.kind == kind).map(|it| it.time.clone()).collect()
    }
}
