//! An open incident, with what a change of it depends on.

use super::Details;
use crate::correlation::{RegionView, Scope, Verdict};
use serde::{Deserialize, Serialize};

/// An open incident, as far as the planner needs it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Open {
    pub verdict: Verdict,
    pub scope: Scope,
    pub cause: Option<String>,
    pub regions: Vec<RegionView>,
    pub started_at: i64,
    /// The time of its first event.
    #[serde(default)]
    pub opened_at: i64,
    /// The time of its newest event.
    pub changed_at: i64,
    /// People were notified that its quorum was reached: the notification is in the outbox.
    pub paged: bool,
    /// Such a notification waits.
    pub opening_waits: bool,
    /// It was due, but was suppressed by a silence, a maintenance window, a parent or stale
    /// results.
    #[serde(default)]
    #[serde(rename = "opening_held")]
    pub opening_suppressed: bool,
    /// The notification of a widening waits.
    #[serde(default)]
    pub widening_waits: bool,
    /// The widest scope that people were notified of since the quorum was last reached.
    #[serde(default)]
    #[serde(rename = "told")]
    pub notified: Option<Scope>,
    /// Its resolution was delayed before, because it flaps.
    #[serde(default)]
    pub flaps: bool,
    /// A notification below the quorum was sent or waits.
    #[serde(default)]
    #[serde(rename = "told_quietly")]
    pub notified_quietly: bool,
    /// The widest scope it ever had while down.
    pub widest_down: Option<Scope>,
    /// People may know it as a warning, so it cannot become an outage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_noticed: bool,
    /// An earlier warning of the monitor is open too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_above_warning: bool,
    #[serde(default, skip_serializing_if = "Details::is_empty")]
    pub details: Details,
}

impl Open {
    /// An incident that nobody was notified of.
    pub fn new(verdict: Verdict, scope: Scope, started_at: i64, opened_at: i64) -> Self {
        Self {
            verdict,
            scope,
            cause: None,
            regions: Vec::new(),
            started_at,
            opened_at,
            changed_at: opened_at,
            paged: false,
            opening_waits: false,
            opening_suppressed: false,
            widening_waits: false,
            notified: None,
            flaps: false,
            notified_quietly: false,
            widest_down: None,
            is_noticed: false,
            is_above_warning: false,
            details: Details::default(),
        }
    }

    /// The verdict and the scope that it shows when it is resolved.
    pub(super) fn worst(&self) -> (Verdict, Scope) {
        let widest_down = self.widest_down.filter(|_| self.is_outage());
        widest_down.map_or((self.verdict, self.scope), |scope| (Verdict::Down, scope))
    }

    /// Whether people were notified that its quorum was reached, or will be.
    pub(super) fn is_notified_as_outage(&self) -> bool {
        self.paged || (self.opening_waits && !self.opening_suppressed)
    }
}
