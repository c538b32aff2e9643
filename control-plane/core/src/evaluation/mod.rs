//! Evaluates one monitor, turning its regions' reports into a verdict and an incident (steps 5 and
//! 6).
//!
//! 1. [`count_reports`] updates a region's state from its reports.
//! 2. [`evaluate()`] does so for every region, computes the verdict and runs the incident planner.
//! 3. [`confirm()`] requests confirmation checks in all regions when a region starts failing, or
//!    when [`plan_recheck`] finds that a recheck is due.
//! 4. [`early_checks`] selects a host's other monitors once two of them fail.
//!
//! The control plane and the simulator load a [`MonitorSnapshot`], call these functions and store
//! the [`MonitorChanges`], all in one transaction that holds the monitor's lock.

mod backlog;
mod budget;
mod confirm;
mod count;
mod evaluate;
mod extra_checks;
mod missing_data;
mod ongoing;
mod outage_size;
mod recheck;
mod resolve_flapping;
mod restart;
mod spread;
mod state;
mod unchanged;
mod vote;

use crate::correlation::{LatestCheck, MonitorRegion, Scope, SlotReport, StateRow, Verdict};
use crate::failure_rate::RecentChecks;
use crate::ids::{MonitorId, RegionId};
use crate::incident::flap::Transition;
use crate::incident::{Change, Input, OpenIncident};
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use std::sync::Arc;

pub use budget::{
    ConfirmationBudget, ConfirmationTarget, NewConfirmation, PlannedRound, max_checks,
};
pub use confirm::{Confirmations, SkippedConfirmation, confirm};
pub use count::{RegionUpdate, count_reports, update_failure_rate};
pub use evaluate::evaluate;
pub use extra_checks::{HOST_OUTAGE_WINDOW, HostMonitor, MAX_HOST_MONITORS, early_checks};
pub use ongoing::OngoingOutage;
pub use outage_size::{Deferrals, OutageSize};
pub use recheck::{Recheck, RecheckAvailability, plan_recheck};
pub use resolve_flapping::{ResolveFlappingError, resolve_flapping};
pub use restart::is_same_check;
pub use unchanged::{MAX_EVALUATION_INTERVAL, unchanged_until};
pub use vote::compute_verdict;

/// A monitor with the regions that check it.
#[derive(Debug, Clone)]
pub struct MonitorWithRegions {
    pub monitor_id: MonitorId,
    pub revision: i64,
    /// When the monitor was last edited, if ever.
    pub revised_at: Option<Timestamp>,
    /// The first of the consecutive revisions that run the current check (see [`is_same_check`]).
    pub check_revision: i64,
    pub spec: Arc<MonitorSpec>,
    /// The monitor's regions, sorted by name, with the failure rates from `recent_checks` applied.
    pub regions: Vec<MonitorRegion>,
    pub recent_checks: RecentChecks,
}

/// A monitor's stored verdict and related state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MonitorState {
    pub monitor_id: MonitorId,
    /// Incremented on every change.
    pub generation: i64,
    pub verdict: Verdict,
    /// How widespread the failure is, or `None` if no region is failing. While this is set, the
    /// monitor is re-evaluated periodically.
    pub scope: Option<Scope>,
    pub since: Timestamp,
    /// Recent times at which the monitor's incidents opened or resolved, oldest first.
    pub turns: Vec<Transition>,
    /// The earliest time at which the incident may resolve, if the monitor is flapping.
    pub settle_until: Option<Timestamp>,
    /// When the outage ended, if its incident is still open.
    pub recovered_at: Option<Timestamp>,
    pub recheck: Option<Recheck>,
}

impl MonitorState {
    /// Returns a time since which the monitor has had no outage, if one is known.
    pub fn outage_free_since(&self) -> Option<Timestamp> {
        self.recovered_at.or((self.verdict == Verdict::Up).then_some(self.since))
    }

    /// Returns `true` if the monitor is up, and neither a successful check nor the passage of time
    /// can change its state.
    pub fn is_steady(&self) -> bool {
        self.verdict == Verdict::Up && self.scope.is_none() && self.settle_until.is_none()
    }
}

/// All the state needed to evaluate one monitor.
#[derive(Debug, Clone)]
pub struct MonitorSnapshot {
    pub monitor: MonitorWithRegions,
    pub state: MonitorState,
    /// The open incident that tracks the monitor's verdict, if any.
    pub incident: Option<OpenIncident>,
    /// The timeout for missing data doesn't start before this time, because results were delayed
    /// until then. It is either when control plane downtime ended, or when the latest batch of old
    /// results arrived.
    pub results_delayed_until: Option<Timestamp>,
}

/// The reports of one region about a monitor's current check.
#[derive(Debug, Clone, Default)]
pub struct RegionReports {
    pub region_id: RegionId,
    pub reports: Vec<SlotReport>,
    /// The latest check that was stored before these reports arrived.
    pub previous_check: Option<LatestCheck>,
    /// The agent that reported anything other than a successful scheduled check, if any.
    pub failing_agent: Option<String>,
}

/// The changes to store after evaluating a monitor.
#[derive(Debug, Clone, Default)]
pub struct MonitorChanges {
    /// Updated state rows by region ID. `None` deletes the row, because the region is steadily up.
    pub rows: Vec<(RegionId, Option<StateRow>)>,
    pub failure_streaks: Vec<FailureStreak>,
    pub state: Option<MonitorState>,
    /// The incident planner's input, stored as evidence for `change`. This is `None` for a disabled
    /// monitor, which keeps its region states but gets no verdict.
    pub input: Option<Input>,
    pub change: Option<Change>,
    /// When the failure ended, if `change` resolves the incident.
    pub recovered_at: Option<Timestamp>,
    /// Whether the recovery time may be wrong because of a monitor edit or delayed results. If so,
    /// the recovery notification waits until the monitor's history has been recalculated.
    pub is_recovery_uncertain: bool,
    /// Whether the monitor must be evaluated again, because its outage has ended but a warning is
    /// still open or due.
    pub has_remaining_warning: bool,
    pub outdated_history: Option<OutdatedHistory>,
    pub recent_checks: Option<RecentChecks>,
    /// Whether the monitor's regions should run a recheck now.
    pub is_recheck_due: bool,
}

impl MonitorChanges {
    /// Returns `true` if these changes could cause [`confirm()`] to request checks.
    pub fn may_need_confirmation(&self) -> bool {
        self.is_recheck_due || !self.failure_streaks.is_empty()
    }
}

/// Marks a monitor's verdict history for recalculation, starting at `from`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutdatedHistory {
    pub from: Timestamp,
    /// Whether results arrived late or out of order, so that the live verdict may have missed an
    /// outage.
    pub is_late: bool,
}

impl OutdatedHistory {
    /// Combines two outdated ranges into one that covers both.
    pub fn merge(self, other: Option<Self>) -> Option<Self> {
        let other = other.unwrap_or(self);
        Some(Self { from: self.from.min(other.from), is_late: self.is_late || other.is_late })
    }
}

/// Consecutive failures of scheduled checks that started recently in one region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailureStreak {
    pub region_id: RegionId,
    /// When the first failure started.
    pub started_at: Timestamp,
    pub agent_id: String,
}
