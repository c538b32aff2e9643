//! An incident is announced when nothing delays its alert any more. That depends on no channel.

use super::Finding;
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// When an incident was last announced, and as what.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Announcement {
    pub at: Timestamp,
    pub finding: Finding,
}

impl Announcement {
    /// `present` is what the incident is about now. It is an outage unless it has low priority.
    pub fn new(is_low_priority: bool, present: Finding, at: Timestamp) -> Self {
        let finding =
            if is_low_priority { present.min(Finding::Unconfirmed) } else { Finding::Down };
        Self { at, finding }
    }
}

/// How far an incident is on its way to an announced outage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "StoredPhase", into = "StoredPhase")]
pub enum OutagePhase {
    #[default]
    None,
    /// It was due, but a silence, a maintenance window, a parent or stale results suppress it.
    Suppressed,
    /// It waits for related incidents.
    Due,
    Announced,
}

impl OutagePhase {
    /// `waiting` has a value if an announcement waits, which says whether that is suppressed.
    pub fn new(is_announced: bool, waiting: Option<bool>) -> Self {
        match (is_announced, waiting) {
            (true, _) => Self::Announced,
            (false, Some(true)) => Self::Suppressed,
            (false, Some(false)) => Self::Due,
            (false, None) => Self::None,
        }
    }
}

/// The form in the evidence of all versions.
#[derive(Serialize, Deserialize)]
struct StoredPhase {
    paged: bool,
    opening_waits: bool,
    #[serde(default)]
    opening_held: bool,
}

impl From<StoredPhase> for OutagePhase {
    fn from(stored: StoredPhase) -> Self {
        Self::new(stored.paged, stored.opening_waits.then_some(stored.opening_held))
    }
}

impl From<OutagePhase> for StoredPhase {
    fn from(phase: OutagePhase) -> Self {
        Self {
            paged: phase == OutagePhase::Announced,
            opening_waits: matches!(phase, OutagePhase::Suppressed | OutagePhase::Due),
            opening_held: phase == OutagePhase::Suppressed,
        }
    }
}
