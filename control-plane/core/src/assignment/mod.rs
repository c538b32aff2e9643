//! Step 2: which agent checks which monitor in which region, and from which slot.
//!
//! A monitor moves to another agent of its region if its own is offline, barred (revoked or
//! quarantined), draining, or cannot make the check. An agent that joins gets its share.
//! `placement.rs` chooses.
//!
//! A hand-over names one slot: the old assignment ends before it, and the new one begins with it.
//! Within a revision the anchor never moves, so a slot number always means the same moment. A
//! changed specification is a new revision, and begins at once.

mod monitors_without_votes;
pub mod parts;
mod placement;
mod plan;
mod regions;
mod slots;
mod ticks;
mod versions;

use crate::ids::{MonitorId, RegionId};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::{Kind, MonitorSpec, Quorum};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

pub use monitors_without_votes::monitors_without_votes;
pub use placement::Refusal;
pub use plan::plan;
pub use regions::seat_names;
pub use slots::Slots;
pub use versions::{VersionGroup, VersionInput, compare_versions};

/// Everything an organisation's assignments depend on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    pub monitors: Vec<Monitor>,
    /// Regions that have had an agent and were not retired.
    pub regions: Vec<Region>,
    pub agents: Vec<Agent>,
    /// Current assignments, at most one for each (monitor, region).
    pub current: Vec<Current>,
    /// For a (monitor, region) without a current assignment, the newest ended one.
    pub ended: Vec<Ended>,
    #[serde(default)]
    pub refusals: Vec<Refusal>,
    /// How many monitors get new assignments at about this time, if that is more than these.
    #[serde(default)]
    pub together: usize,
    /// How many monitors the organisation has, for [`Slots::on_tick`].
    #[serde(default)]
    pub monitor_count: usize,
}

/// A monitor, as the planner needs it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Monitor {
    pub id: MonitorId,
    pub revision: i64,
    pub enabled: bool,
    pub interval_ms: TimeDelta,
    /// Names, or `*` for all.
    pub regions: BTreeSet<String>,
    /// The capability that an agent needs for this kind of check.
    pub capability: String,
    /// Capabilities for newer features that the specification uses (`MonitorSpec::needs`).
    #[serde(default)]
    pub needs: BTreeSet<String>,
    /// Whether the first check of a revision follows at once.
    #[serde(default)]
    pub at_once: bool,
    #[serde(default)]
    pub quorum: Quorum,
}

impl Monitor {
    /// Takes from a specification what the planner needs.
    pub fn of(id: MonitorId, revision: i64, spec: &MonitorSpec) -> Self {
        Self {
            id,
            revision,
            enabled: spec.enabled,
            interval_ms: TimeDelta::from_std(spec.interval.0).max(TimeDelta::MILLISECOND),
            // A job reports by itself, so no agent checks it.
            regions: match spec.kind {
                Kind::Heartbeat => BTreeSet::new(),
                _ => spec.regions.iter().cloned().collect(),
            },
            capability: spec.kind.capability().to_owned(),
            needs: spec.needs().into_iter().map(ToOwned::to_owned).collect(),
            at_once: false,
            quorum: spec.policy.quorum,
        }
    }

    /// The capabilities that an agent lacks for this monitor. Empty if it can run it.
    pub fn lacking(&self, capabilities: &BTreeSet<String>) -> impl Iterator<Item = &str> {
        let wanted = std::iter::once(&self.capability).chain(&self.needs);
        wanted.filter(|word| !capabilities.contains(*word)).map(String::as_str)
    }

    /// Whether the monitor runs in this region.
    pub fn runs_in(&self, region: &Region) -> bool {
        self.regions.contains(&region.name) || (self.regions.contains("*") && !region.is_private)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Region {
    pub id: RegionId,
    pub name: String,
    /// `*` leaves it out.
    #[serde(default)]
    pub is_private: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    pub id: String,
    pub region_id: RegionId,
    pub health: Health,
    pub capabilities: BTreeSet<String>,
    /// The results of all its slots up to this time have arrived.
    pub complete_through: Option<Timestamp>,
    /// The agent fails targets that others see healthy (`vantage`), so its results do not count.
    #[serde(default)]
    #[serde(rename = "discredited")]
    pub distrusted: bool,
    /// It gets only monitors that no other agent can check.
    #[serde(default)]
    pub is_draining: bool,
    /// It has been online for long enough to get monitors of other agents.
    #[serde(default)]
    pub is_settled: bool,
}

/// Whether an agent can have monitors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Health {
    /// Enrolled and online.
    Healthy,
    /// Enrolled, but offline, stopping or never connected.
    Silent,
    /// Revoked or quarantined. It must not have any monitors.
    Barred,
}

/// A current assignment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Current {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub revision: i64,
    pub first_slot: i64,
    pub slots: Slots,
    pub predecessor_through: Option<Timestamp>,
}

/// The newest assignment of a (monitor, region) that has none now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ended {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub revision: i64,
    pub last_slot: i64,
    pub slots: Slots,
}

/// What to write, in order: all ends before all assigns.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    pub ends: Vec<End>,
    pub assigns: Vec<Assign>,
}

impl Plan {
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty() && self.assigns.is_empty()
    }

    /// The agents whose sets change.
    pub fn agents(&self) -> BTreeSet<&str> {
        let ended = self.ends.iter().map(|end| end.agent_id.as_str());
        ended.chain(self.assigns.iter().map(|assign| assign.agent_id.as_str())).collect()
    }
}

/// The end of a current assignment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct End {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    /// The last slot that it owns. Below its first slot if it never owned one.
    pub last_slot: i64,
    /// Its agent is distrusted, so the monitor counts as never checked in this region.
    #[serde(default)]
    pub doubted: bool,
    pub reason: Reason,
}

/// The beginning of an assignment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assign {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub revision: i64,
    pub first_slot: i64,
    pub slots: Slots,
    /// How far the previous agent had reported, if it had the same revision.
    pub predecessor_through: Option<Timestamp>,
    pub reason: Reason,
}

/// Why an assignment begins or ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// No agent had the monitor.
    New,
    /// The specification changed.
    Revised,
    /// The monitor was deleted or disabled, or it does not run in the region any more.
    OutOfScope,
    /// Its agent is offline.
    AgentSilent,
    /// Its agent was revoked or quarantined.
    AgentBarred,
    /// Its agent cannot make this kind of check.
    AgentIncapable,
    /// Its agent has refused the check, and another one may make it.
    AgentRefuses,
    /// Its agent is draining.
    AgentDraining,
    /// Another agent gets its share of the region's monitors.
    Spread,
    /// It begins too far in the future, because the clock was set back.
    ClockSetBack,
}
