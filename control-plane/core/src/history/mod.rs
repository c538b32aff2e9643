//! Decides again from what is stored about one monitor.
//!
//! A [`History`] has the stored data of a monitor over a time: its specifications, its assignments,
//! and which reports arrived when. A [`Replay`] goes through it moment by moment, with the same
//! [`StreakCounter`], [`view`] and [`evaluate`] as at that time. `explain` uses it to show the
//! state at a given time, and `backtest` to show what another policy would have decided.
//!
//! What was never stored cannot be replayed: whether the control plane was running, and
//! confirmations that nobody requested.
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
use serde::{Deserialize, Serialize};

pub use replay::{Replay, ReplayPolicy};
pub use votes::{PastRegion, RegionAbility, Revocation};

/// What is stored of one monitor.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// In the order of their numbers.
    pub revisions: Vec<Revision>,
    /// Every region the organisation has or had.
    pub regions: Vec<Place>,
    /// The assignments, in the order of `assigned_at`.
    pub assignments: Vec<PastAssignment>,
    /// The reports of the regions, in the order of `received_at`.
    pub arrivals: Vec<Arrival>,
    /// How far agents had reported, besides what the reports of this monitor show.
    pub marks: Vec<Mark>,
    /// When agents were distrusted.
    #[serde(rename = "discredits")]
    pub distrust_periods: Vec<DistrustPeriod>,
    #[serde(default)]
    pub abilities: Vec<RegionAbility>,
    #[serde(default)]
    pub revocations: Vec<Revocation>,
    /// Only the record needs them.
    #[serde(default)]
    pub successes: Vec<CountedSuccesses>,
}

/// Slots whose checks succeeded. The agent had no room for their results.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CountedSuccesses {
    pub region_id: RegionId,
    pub revision: i64,
    pub first_slot: i64,
    pub last_slot: i64,
}

/// A specification that the monitor had.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revision {
    pub number: i64,
    pub spec: MonitorSpec,
    /// It is valid from here until the next one.
    pub created_at: Timestamp,
    /// It deleted the monitor.
    pub deleted: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    pub id: RegionId,
    pub name: String,
    /// `["*"]` includes only regions that have this.
    pub first_agent_at: Option<Timestamp>,
    pub retired_at: Option<Timestamp>,
    /// The newest time in which it was private.
    #[serde(default)]
    pub private_from: Option<Timestamp>,
    #[serde(default)]
    pub private_until: Option<Timestamp>,
}

impl Place {
    fn is_private(&self, now: Timestamp) -> bool {
        self.private_from.is_some_and(|at| at <= now)
            && self.private_until.is_none_or(|at| at > now)
    }

    /// Whether it could have assignments at `now`.
    fn is_known(&self, now: Timestamp) -> bool {
        self.first_agent_at.is_some_and(|at| at <= now) && self.retired_at.is_none_or(|at| at > now)
    }
}

/// An assignment of the monitor to an agent of a region.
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
    fn holds(&self, now: Timestamp) -> bool {
        self.assigned_at <= now && self.ended_at.is_none_or(|at| at > now)
    }
}

/// A report of a region.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arrival {
    /// When it was stored. Reports of one transaction have the same time.
    pub received_at: Timestamp,
    pub region_id: RegionId,
    pub revision: i64,
    pub step: SlotReport,
    /// How far its agent had reported with the same batch.
    pub through: Through,
}

/// How far an agent had reported with a batch, if that is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Through {
    /// The batch said so.
    Said(Timestamp),
    /// The batch did not say.
    Unsaid,
    /// What the batch said is deleted. The agent had reported at least the batch's own slots.
    Forgotten,
}

/// An agent had reported everything up to a time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    pub agent_id: String,
    /// When it said so.
    pub received_at: Timestamp,
    pub through: Timestamp,
}

/// An agent was distrusted for a time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DistrustPeriod {
    pub agent_id: String,
    pub from: Timestamp,
    pub until: Option<Timestamp>,
}

impl DistrustPeriod {
    /// Whether it ended after `since` and by `now`.
    fn ended(&self, since: Timestamp, now: Timestamp) -> bool {
        self.until.is_some_and(|until| since < until && until <= now)
    }
}

impl History {
    /// The valid specification at `now`. `None` before the first one and after the deletion.
    pub fn in_force(&self, now: Timestamp) -> Option<&Revision> {
        let newest = self.revisions.iter().rfind(|revision| revision.created_at <= now);
        newest.filter(|revision| !revision.deleted)
    }

    /// The revision with this number.
    pub fn revision(&self, number: i64) -> Option<&Revision> {
        let place = self.revisions.binary_search_by_key(&number, |revision| revision.number);
        self.revisions.get(place.ok()?)
    }

    /// When the monitor was first paused or deleted after the revision with this number.
    pub fn paused_after(&self, number: i64) -> Option<Timestamp> {
        let later = self.revisions.partition_point(|revision| revision.number <= number);
        let mut later = self.revisions[later..].iter();
        later.find(|one| one.deleted || !one.spec.enabled).map(|one| one.created_at)
    }

    /// Whether the agent that had the monitor in this region was distrusted at `now`.
    pub fn is_region_distrusted(&self, region_id: RegionId, now: Timestamp) -> bool {
        !self.distrust_periods.is_empty()
            && self
                .assignment(region_id, now)
                .is_some_and(|it| self.is_distrusted(&it.agent_id, now))
    }

    /// The regions that `["*"]` included at `now`.
    fn known(&self, now: Timestamp) -> impl Iterator<Item = &str> {
        let known = self.regions.iter().filter(move |it| it.is_known(now) && !it.is_private(now));
        known.map(|place| place.name.as_str())
    }

    /// The assignment in `region_id` at `now`.
    fn assignment(&self, region_id: RegionId, now: Timestamp) -> Option<&PastAssignment> {
        self.assignments
            .iter()
            .rfind(|assignment| assignment.region_id == region_id && assignment.holds(now))
    }

    fn is_distrusted(&self, agent_id: &str, now: Timestamp) -> bool {
        self.distrust_periods.iter().any(|period| {
            period.agent_id == agent_id
                && period.from <= now
                && period.until.is_none_or(|until| until > now)
        })
    }

    /// Every time at which something other than a report may change the verdict, in order.
    pub fn turns(&self) -> Vec<Timestamp> {
        let mut turns: Vec<Timestamp> = self.revisions.iter().map(|r| r.created_at).collect();
        for assignment in &self.assignments {
            turns.extend([Some(assignment.assigned_at), assignment.ended_at].into_iter().flatten());
        }
        for place in &self.regions {
            turns.extend([place.first_agent_at, place.retired_at].into_iter().flatten());
            turns.extend([place.private_from, place.private_until].into_iter().flatten());
        }
        for period in &self.distrust_periods {
            turns.extend([Some(period.from), period.until].into_iter().flatten());
        }
        turns.extend(self.abilities.iter().filter_map(|ability| ability.able_at));
        for revocation in &self.revocations {
            turns.extend([Some(revocation.from), revocation.until].into_iter().flatten());
        }
        turns.sort_unstable();
        turns.dedup();
        turns
    }
}
