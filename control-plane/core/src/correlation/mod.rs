//! Step 5: turns single results into a verdict.
//!
//! 1. [`StreakCounter`] counts the results of one monitor in one region into a [`StateRow`]. A
//!    region that is steadily up has no row.
//! 2. [`view()`] derives the region's present state from its assignment, its agent's progress and
//!    the row. A region without data is `unknown`, never up or down.
//! 3. [`confirmation`] decides whether a first failure requests confirmation checks from every region.
//! 4. [`evaluate`] compares the failing regions with the quorum.
//!
//! The quorum counts all regions that have a vote ([`without_vote`]), also those without data.
//! Therefore a faulty agent never makes a quorum easier to reach.

mod ballot;
pub mod confirmation;
mod marks;
mod streak;
mod verdict;
mod view;

use crate::time::TimeDelta;
use crate::words::words;
use hyperverge_protocol::monitor::MonitorSpec;

pub use ballot::{Ability, NoVote, shows_ability, without_vote};
pub use marks::{ConfirmationMark, ConfirmationMarks};
pub use streak::{
    CheckReport, HISTORY_AFTER_MS, Newest, SlotReport, StateRow, StreakCounter, TOKEN_SERVER,
    Taken, is_inconclusive,
};
pub use verdict::{Evaluation, TOO_FEW_REGIONS, evaluate, evaluate_votes};
pub(crate) use view::BEHIND_MS;
pub use view::{
    DISTRUSTED, FAILURE_RATE, LastObservation, MonitorRegion, RegionAssignment, RegionRate,
    RegionView, SILENT, last_observation, view,
};

/// The state of one monitor in one region.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RegionState {
    Up,
    Degraded,
    Down,
    /// There is no data, or the results say nothing about the target.
    Unknown,
}
words!(
    /// The state of a monitor in one region.
    RegionState as RegionHealth,
    "state",
    Up = "up",
    Degraded = "degraded",
    Down = "down",
    Unknown = "unknown"
);

/// The state of one monitor over all its regions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    Up,
    Degraded,
    Down,
    /// Too few regions have data to decide. Resolves no incident, and opens one only if it lasts.
    Unknown,
}
words!(
    /// The state of a monitor over all its regions.
    Verdict,
    "verdict",
    Up = "up",
    Degraded = "degraded",
    Down = "down",
    Unknown = "unknown"
);

impl Verdict {
    /// How bad it is: 0 if nothing is known to fail.
    pub fn gravity(self) -> u8 {
        match self {
            Self::Up | Self::Unknown => 0,
            Self::Degraded => 1,
            Self::Down => 2,
        }
    }
}

/// How many regions fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum Scope {
    /// Fewer regions than a quorum.
    Local,
    /// A quorum, while at least one region is up.
    Regional,
    /// Every region that has data.
    Global,
}
words!(
    /// `local`: fewer regions fail than the quorum. `regional`: at least the quorum. `global`: every region with data.
    Scope,
    "scope",
    Local = "local",
    Regional = "regional",
    Global = "global"
);

/// A monitor's policy, as numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Thresholds {
    /// Failures in a row before a region is down; 1 or more.
    pub fail_after: u32,
    /// Successes in a row before it is up again; 1 or more.
    pub recover_after: u32,
    /// An older observation says nothing about the present state.
    pub stale_after_ms: TimeDelta,
}

impl Thresholds {
    /// The thresholds of `spec`.
    pub fn of(spec: &MonitorSpec) -> Self {
        Self {
            fail_after: spec.policy.fail_after.max(1),
            recover_after: spec.policy.recover_after.max(1),
            stale_after_ms: TimeDelta::from_std(spec.stale_after().0),
        }
    }
}
