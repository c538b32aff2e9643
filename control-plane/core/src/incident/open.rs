//! The planner's view of an open incident.

use super::{Change, Details, OutagePhase};
use crate::correlation::{RegionView, Scope, Verdict};
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// The state of an open incident that is needed to plan changes to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Open {
    pub verdict: Verdict,
    pub scope: Scope,
    pub cause: Option<String>,
    pub regions: Vec<RegionView>,
    pub started_at: Timestamp,
    /// Time of the incident's first event.
    #[serde(default)]
    pub opened_at: Timestamp,
    /// Time of the incident's latest event.
    pub changed_at: Timestamp,
    #[serde(flatten)]
    pub phase: OutagePhase,
    /// Whether the incident's resolution has previously been delayed because of flapping.
    #[serde(default)]
    pub flaps: bool,
    /// The widest scope reached while the verdict was down, if it ever was.
    pub widest_down: Option<Scope>,
    /// Whether this incident must remain a warning, so that an outage opens a separate incident
    /// (see `outage.rs`).
    #[serde(default, rename = "is_noticed", skip_serializing_if = "std::ops::Not::not")]
    pub stays_warning: bool,
    /// Whether the monitor also has an earlier warning incident that is still open.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_above_warning: bool,
    #[serde(default, skip_serializing_if = "Details::is_empty")]
    pub details: Details,
}

impl Open {
    /// Creates a newly opened incident.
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

    /// Returns the incident as it will be stored once `change` has opened or updated it at `now`.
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

    /// Returns the verdict and scope to display once the incident is resolved.
    pub(super) fn worst(&self) -> (Verdict, Scope) {
        let widest_down = self.widest_down.filter(|_| self.is_outage());
        widest_down.map_or((self.verdict, self.scope), |scope| (Verdict::Down, scope))
    }

    /// Returns `true` if the incident has been announced as an outage.
    pub fn is_announced(&self) -> bool {
        self.phase == OutagePhase::Announced
    }

    /// Returns `true` if the incident has been, or is about to be, announced as an outage.
    pub(super) fn is_alerting(&self) -> bool {
        self.phase >= OutagePhase::Due
    }
}
