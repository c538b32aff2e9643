//! Steps 5 and 6 for one monitor: from its regions' reports to its verdict and incident.
//!
//! 1. [`count_reports`] counts the reports of a region into its state.
//! 2. [`evaluate()`] does this for every region, computes the verdict, and asks the incident planner
//!    for the change.
//! 3. [`confirm()`] requests confirmation checks from all regions of a monitor when one begins to
//!    fail, and when [`plan_recheck`] says that they should check again.
//!
//! The control plane and the simulator load a [`MonitorSnapshot`], call these functions and write
//! the [`MonitorChanges`] in one transaction that holds the monitor's lock.

mod backlog;
mod confirm;
mod count;
mod end_wait;
mod evaluate;
mod lasting;
mod recheck;
mod restart;
mod spread;
mod state;
mod unchanged;
mod vote;

use crate::correlation::{MonitorRegion, Newest, Scope, SlotReport, StateRow, Verdict};
use crate::failure_rate::RecentChecks;
use crate::ids::{MonitorId, RegionId};
use crate::incident::flap::Turn;
use crate::incident::{Change, Input, Open};
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use std::sync::Arc;

pub use backlog::ARRIVING_MS;
pub use confirm::{
    ConfirmationBudget, ConfirmationTarget, Confirmations, NewConfirmation, SkippedConfirmation,
    confirm,
};
pub use count::{Counted, count_for_rate, count_reports};
pub use end_wait::{WaitRefusal, end_wait};
pub use evaluate::evaluate;
pub use lasting::LastingOutage;
pub use recheck::{Recheck, Rechecks, plan_recheck};
pub use spread::wait_for_regions;
pub use unchanged::{LONGEST_UNCHANGED_MS, unchanged_until};
pub use vote::vote;

/// A monitor with the regions that check it.
#[derive(Debug, Clone)]
pub struct WatchedMonitor {
    pub monitor_id: MonitorId,
    pub revision: i64,
    /// When the monitor was last changed. `None`: never.
    pub revised_at: Option<Timestamp>,
    pub spec: Arc<MonitorSpec>,
    /// Sorted by region name. `recent` is applied to them.
    pub seats: Vec<MonitorRegion>,
    pub recent: RecentChecks,
}

/// A monitor's verdict, as it is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MonitorState {
    pub monitor_id: MonitorId,
    /// Increases with each change.
    pub generation: i64,
    pub verdict: Verdict,
    /// `None` while nothing fails. A monitor with a scope is evaluated in every round.
    pub scope: Option<Scope>,
    pub since: Timestamp,
    /// When its incidents last opened or resolved, the oldest first.
    pub turns: Vec<Turn>,
    /// The monitor flaps, so its incident does not resolve before this time.
    pub settle_until: Option<Timestamp>,
    /// When the outage of its open incident ended.
    pub recovered_at: Option<Timestamp>,
    pub recheck: Option<Recheck>,
}

impl MonitorState {
    /// Whether the monitor is up, and nothing waits that time or a success could change.
    pub fn is_steady(&self) -> bool {
        self.verdict == Verdict::Up && self.scope.is_none() && self.settle_until.is_none()
    }
}

/// Everything that a decision about one monitor depends on.
#[derive(Debug, Clone)]
pub struct MonitorSnapshot {
    pub monitor: WatchedMonitor,
    pub state: MonitorState,
    /// The open incident that follows the verdict.
    pub incident: Option<Open>,
    /// Until when results could not arrive or were still arriving: the end of our own absence, or
    /// the newest batch of a backlog. The wait for missing data begins no earlier.
    pub delayed_until: Option<Timestamp>,
}

/// The reports of one region about a monitor's current revision.
#[derive(Debug, Clone, Default)]
pub struct RegionReports {
    pub region_id: RegionId,
    pub reports: Vec<SlotReport>,
    /// The newest check that was stored before these reports.
    pub newest_before: Option<Newest>,
    /// The agent that reported something other than a plain success.
    pub failing_agent: Option<String>,
}

/// What to write.
#[derive(Debug, Clone, Default)]
pub struct MonitorChanges {
    /// States of regions. `None`: the row is deleted, because the region is steadily up.
    pub rows: Vec<(RegionId, Option<StateRow>)>,
    pub streaks: Vec<FailureStreak>,
    pub state: Option<MonitorState>,
    /// The input of the incident planner, stored as evidence for `change`. A disabled monitor has
    /// none: it keeps its region states, but gets no verdict.
    pub input: Option<Input>,
    pub change: Option<Change>,
    /// When the failure ended, if `change` resolves the incident.
    pub recovered_at: Option<Timestamp>,
    /// An edit or a backlog may have hidden that time, so its notification waits for the record.
    pub is_recovery_uncertain: bool,
    /// An outage has ended, and a warning is open or due. Evaluate the monitor again for that.
    pub has_warning_left: bool,
    pub outdated: Option<Outdated>,
    pub recent: Option<RecentChecks>,
    /// Its regions should check again now.
    pub is_recheck_due: bool,
}

impl MonitorChanges {
    /// Whether [`confirm()`] may request checks because of them.
    pub fn may_ask(&self) -> bool {
        self.is_recheck_due || !self.streaks.is_empty()
    }
}

/// A monitor's record must be computed again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outdated {
    pub from: Timestamp,
    /// Results came late or out of order, so the live verdict may have missed an outage.
    pub is_late: bool,
}

impl Outdated {
    /// Both as one.
    pub fn and(self, other: Option<Self>) -> Option<Self> {
        let other = other.unwrap_or(self);
        Some(Self { from: self.from.min(other.from), is_late: self.is_late || other.is_late })
    }
}

/// A region that began to fail, or failed again soon after, in a scheduled check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailureStreak {
    pub region_id: RegionId,
    /// When the first failure started.
    pub began_at: Timestamp,
    pub agent_id: String,
}
