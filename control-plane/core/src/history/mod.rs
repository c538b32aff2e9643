//! Replays decisions from a monitor's stored data.
//!
//! A [`History`] holds the monitor's specs, assignments and reports, with their arrival times. A
//! [`Replay`] steps through it using the same [`StreakCounter`], [`view`] and [`evaluate`] as live
//! evaluation. `explain` uses this to show the state at a given time, and `backtest` to try out a
//! different policy.
//!
//! Replays can't account for anything that wasn't stored, such as control plane downtime or
//! confirmations that were never requested.
//!
//! [`StreakCounter`]: crate::correlation::StreakCounter
//! [`view`]: crate::correlation::view
//! [`evaluate`]: crate::correlation::evaluate

mod replay;
mod votes;

use crate::assignment::Slots;
use crate::correlation::SlotReport;
use crate::ids::RegionId;
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

pub use replay::{Replay, ReplayPolicy};
pub use votes::{PastRegion, RegionAbility, Revocation};

/// The stored data needed to replay one monitor.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The monitor's revisions, sorted by number.
    pub revisions: Vec<Revision>,
    /// All of the organisation's regions, including retired regions.
    pub regions: Vec<RegionHistory>,
    /// The monitor's assignments, sorted by `assigned_at`.
    pub assignments: Vec<PastAssignment>,
    /// The reports from all regions, sorted by `received_at`.
    pub arrivals: Vec<ReceivedReport>,
    /// The times up to which each agent had delivered all its results. Omits the times that this
    /// monitor's reports already contain.
    #[serde(rename = "marks")]
    pub watermarks: Vec<AgentWatermark>,
    /// The periods during which an agent's results were ignored as unreliable.
    #[serde(rename = "discredits")]
    pub distrust_periods: Vec<DistrustPeriod>,
    #[serde(default)]
    pub abilities: Vec<RegionAbility>,
    #[serde(default)]
    pub revocations: Vec<Revocation>,
    /// Successes that were only reported as counts. Only used to compute the verdict history.
    #[serde(default)]
    pub successes: Vec<CountedSuccesses>,
}

/// A range of scheduled checks that succeeded, but whose results the agent discarded to save space.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CountedSuccesses {
    pub region_id: RegionId,
    pub revision: i64,
    pub first_slot: i64,
    pub last_slot: i64,
}

/// One version of a monitor's spec.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revision {
    pub number: i64,
    /// The earlier revision whose check this revision continues, if the edit left it unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_revision: Option<i64>,
    pub spec: MonitorSpec,
    /// When the revision took effect. It applies until the next revision is created.
    pub created_at: Timestamp,
    /// Whether this revision deleted the monitor.
    pub deleted: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionHistory {
    pub id: RegionId,
    pub name: String,
    /// When the region's first agent joined. The `*` wildcard only matches regions where this is
    /// set.
    pub first_agent_at: Option<Timestamp>,
    pub retired_at: Option<Timestamp>,
    /// Start of the most recent period in which the region was private.
    #[serde(default)]
    pub private_from: Option<Timestamp>,
    #[serde(default)]
    pub private_until: Option<Timestamp>,
}

impl RegionHistory {
    fn is_private(&self, now: Timestamp) -> bool {
        self.private_from.is_some_and(|at| at <= now)
            && self.private_until.is_none_or(|at| at > now)
    }

    /// Returns `true` if the region could be assigned monitors at `now`.
    fn is_active_at(&self, now: Timestamp) -> bool {
        self.first_agent_at.is_some_and(|at| at <= now) && self.retired_at.is_none_or(|at| at > now)
    }
}

/// A current or past assignment of the monitor to an agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastAssignment {
    pub region_id: RegionId,
    pub agent_id: String,
    pub revision: i64,
    pub first_slot: i64,
    pub slots: Slots,
    pub assigned_at: Timestamp,
    pub ended_at: Option<Timestamp>,
    pub predecessor_through: Option<Timestamp>,
}

impl PastAssignment {
    fn is_active_at(&self, now: Timestamp) -> bool {
        self.assigned_at <= now && self.ended_at.is_none_or(|at| at > now)
    }
}

/// A region's report and the time at which it was received.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceivedReport {
    /// When the report was stored. Reports from the same transaction share this time.
    pub received_at: Timestamp,
    pub region_id: RegionId,
    pub revision: i64,
    #[serde(rename = "step")]
    pub report: SlotReport,
    /// The agent's reporting progress, from the batch that contained this report.
    #[serde(rename = "through")]
    pub watermark: BatchWatermark,
}

/// The time up to which a batch declared its agent's results to be complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BatchWatermark {
    /// The batch included this watermark.
    #[serde(rename = "said")]
    Reported(Timestamp),
    /// The batch didn't include a watermark.
    #[serde(rename = "unsaid")]
    Absent,
    /// The batch's watermark has been deleted, but results were complete at least up to the checks
    /// in the batch.
    #[serde(rename = "forgotten")]
    Pruned,
}

/// Records that an agent had reported all of its results up to a given time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentWatermark {
    pub agent_id: String,
    /// When the watermark was received.
    pub received_at: Timestamp,
    #[serde(rename = "through")]
    pub complete_through: Timestamp,
}

/// A period during which an agent's results were ignored as unreliable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DistrustPeriod {
    pub agent_id: String,
    pub from: Timestamp,
    pub until: Option<Timestamp>,
}

impl DistrustPeriod {
    pub(crate) fn covers(&self, agent_id: &str, at: Timestamp) -> bool {
        self.agent_id == agent_id && self.from <= at && self.until.is_none_or(|until| until > at)
    }

    /// Returns `true` if the period ended after `since` and no later than `now`.
    fn ended_between(&self, since: Timestamp, now: Timestamp) -> bool {
        self.until.is_some_and(|until| since < until && until <= now)
    }
}

impl History {
    /// Returns the revision in effect at `now`, or `None` if the monitor was deleted or didn't
    /// exist yet.
    pub fn revision_at(&self, now: Timestamp) -> Option<&Revision> {
        let latest_revision = self.revisions.iter().rfind(|revision| revision.created_at <= now);
        latest_revision.filter(|revision| !revision.deleted)
    }

    /// Returns the start times of the failed checks in all regions.
    pub fn failure_times(&self) -> BTreeSet<Timestamp> {
        let failure_times = self.arrivals.iter().filter_map(|arrival| match &arrival.report {
            SlotReport::Check(check) if check.outcome == Outcome::Fail => Some(check.started_at),
            _ => None,
        });
        failure_times.collect()
    }

    /// Looks up a revision by number.
    pub fn revision(&self, number: i64) -> Option<&Revision> {
        let index = self.revisions.binary_search_by_key(&number, |revision| revision.number);
        self.revisions.get(index.ok()?)
    }

    /// Returns the first of the consecutive revisions that run the same check as revision `number`.
    pub fn check_revision(&self, number: i64) -> i64 {
        self.revision(number).and_then(|revision| revision.check_revision).unwrap_or(number)
    }

    /// Returns when the monitor was first paused or deleted after revision `number`.
    pub fn paused_after(&self, number: i64) -> Option<Timestamp> {
        let start = self.revisions.partition_point(|revision| revision.number <= number);
        let mut later_revisions = self.revisions[start..].iter();
        later_revisions
            .find(|revision| revision.deleted || !revision.spec.enabled)
            .map(|revision| revision.created_at)
    }

    /// Returns `true` if the monitor's agent in the given region was considered unreliable at
    /// `now`.
    pub fn is_region_distrusted(&self, region_id: RegionId, now: Timestamp) -> bool {
        !self.distrust_periods.is_empty()
            && self
                .assignment_at(region_id, now)
                .is_some_and(|assignment| self.is_distrusted(&assignment.agent_id, now))
    }

    /// Returns the names of the regions that the `*` wildcard matched at `now`.
    fn public_regions_at(&self, now: Timestamp) -> impl Iterator<Item = &str> {
        let public_regions = self
            .regions
            .iter()
            .filter(move |region| region.is_active_at(now) && !region.is_private(now));
        public_regions.map(|region| region.name.as_str())
    }

    /// Returns the assignment that was active in the given region at `now`.
    pub(crate) fn assignment_at(
        &self,
        region_id: RegionId,
        now: Timestamp,
    ) -> Option<&PastAssignment> {
        self.assignments
            .iter()
            .rfind(|assignment| assignment.region_id == region_id && assignment.is_active_at(now))
    }

    pub(crate) fn is_distrusted(&self, agent_id: &str, now: Timestamp) -> bool {
        self.distrust_periods.iter().any(|period| period.covers(agent_id, now))
    }

    /// Returns the sorted times at which something other than a report could change the verdict.
    pub fn change_times(&self) -> Vec<Timestamp> {
        let mut times: Vec<Timestamp> =
            self.revisions.iter().map(|revision| revision.created_at).collect();
        for assignment in &self.assignments {
            times.extend([Some(assignment.assigned_at), assignment.ended_at].into_iter().flatten());
        }
        for region in &self.regions {
            times.extend([region.first_agent_at, region.retired_at].into_iter().flatten());
            times.extend([region.private_from, region.private_until].into_iter().flatten());
        }
        for period in &self.distrust_periods {
            times.extend([Some(period.from), period.until].into_iter().flatten());
        }
        times.extend(self.abilities.iter().filter_map(|ability| ability.able_at));
        for revocation in &self.revocations {
            times.extend([Some(revocation.from), revocation.until].into_iter().flatten());
        }

        times.sort_unstable();
        times.dedup();
        times
    }
}
