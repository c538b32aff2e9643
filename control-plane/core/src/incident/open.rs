//! An open incident, with what a change of it depends on.

use super::{Change, Details, OutagePhase};
use crate::correlation::{RegionView, Scope, Verdict};
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// An open incident, as far as the planner needs it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Open {
    pub verdict: Verdict,
    pub scope: Scope,
    pub cause: Option<String>,
    pub regions: Vec<RegionView>,
    pub started_at: Timestamp,
    /// The time of its first event.
    #[serde(default)]
    pub opened_at: Timestamp,
    /// The time of its newest event.
    pub changed_at: Timestamp,
    #[serde(flatten)]
    pub phase: OutagePhase,
    /// Its resolution was delayed before, because it flaps.
    #[serde(default)]
    pub flaps: bool,
    /// The widest scope it ever had while down.
    pub widest_down: Option<Scope>,
    /// An outage gets an incident of its own beside it (`outage.rs`).
    #[serde(default, rename = "is_noticed", skip_serializing_if = "std::ops::Not::not")]
    pub stays_warning: bool,
    /// An earlier warning of the monitor is open too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_above_warning: bool,
    #[serde(default, skip_serializing_if = "Details::is_empty")]
    pub details: Details,
}

impl Open {
    /// An incident that has just opened.
    pub fn new(
        verdict: Verdict,
        scope: Scope,
        started_at: Timestamp,
        opened_at: Timestamp,
    ) -> Self {
        Self {
            verdict,
            scope,
            cause: None,
            regions: Vec::new(),
            started_at,
            opened_at,
            changed_at: opened_at,
            phase: OutagePhase::None,
            flaps: false,
            widest_down: None,
            stays_warning: false,
            is_above_warning: false,
            details: Details::default(),
        }
    }

    /// The incident as it is stored after `change`, which opens or alters it at `now`.
    pub fn after(before: Option<&Self>, change: &Change, now: Timestamp) -> Self {
        let Change { verdict, scope, started_at, .. } = *change;
        let before = before.cloned().unwrap_or_else(|| Self::new(verdict, scope, started_at, now));
        let phase = if change.opens_outage() { OutagePhase::Due } else { OutagePhase::None };
        let stored = |view: &RegionView| RegionView { region_id: None, ..view.clone() };
        Self {
            verdict,
            scope,
            cause: change.cause.clone(),
            regions: change.regions.iter().map(stored).collect(),
            started_at,
            changed_at: now,
            phase: before.phase.max(phase),
            flaps: change.flaps(before.flaps),
            widest_down: before.widest_down.max((verdict == Verdict::Down).then_some(scope)),
            details: change.details().clone(),
            ..before
        }
    }

    /// The verdict and the scope that it shows when it is resolved.
    pub(super) fn worst(&self) -> (Verdict, Scope) {
        let widest_down = self.widest_down.filter(|_| self.is_outage());
        widest_down.map_or((self.verdict, self.scope), |scope| (Verdict::Down, scope))
    }

    /// Whether it was announced as an outage.
    pub fn is_announced(&self) -> bool {
        self.phase == OutagePhase::Announced
    }

    /// Whether it was announced as an outage, or is about to be.
    pub(super) fn is_alerting(&self) -> bool {
        self.phase >= OutagePhase::Due
    }
}
