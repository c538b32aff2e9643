//! Assigns each monitor to one agent per region, starting from a given slot (step 2).
//!
//! A monitor moves to another agent in the region if its agent is offline, barred (revoked or
//! quarantined), draining or unable to run the check. Monitors are also rebalanced when an agent
//! joins. See `placement.rs` for how agents are chosen.
//!
//! A handover happens at a single slot: the old assignment ends just before that slot and the new
//! assignment starts with it. An edit creates a new revision, which continues the schedule unless the
//! check has changed. See `timing.rs` for each case, and `first_check.rs` for how first checks are
//! paced.

mod canary;
mod first_check;
mod monitors_without_votes;
pub mod parts;
mod phases;
mod placement;
mod plan;
mod regions;
mod slots;
mod ticks;
mod timing;
mod versions;

use crate::ids::{MonitorId, RegionId};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::{Kind, MonitorSpec, Quorum};
use hyperverge_protocol::pacing::{Pacer, check_cost};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

pub use canary::{CanaryProblem, find_canary_problems};
pub use monitors_without_votes::{monitors_without_agents, monitors_without_votes};
pub use placement::AssignmentRejection;
pub use plan::plan;
pub use regions::voting_region_names;
pub use slots::Slots;
pub use versions::{
    AgentResult, UpgradeState, VersionGroup, VersionInput, VersionedAgent, compare_versions,
};

/// The state needed to plan an organisation's assignments.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannerInput {
    pub monitors: Vec<Monitor>,
    /// Regions that have had an agent and were not retired.
    pub regions: Vec<Region>,
    pub agents: Vec<Agent>,
    /// Current assignments, at most one for each (monitor, region).
    pub current: Vec<CurrentAssignment>,
    /// The most recently ended assignment for each (monitor, region) that is currently unassigned.
    pub ended: Vec<EndedAssignment>,
    #[serde(default)]
    #[serde(rename = "refusals")]
    pub rejections: Vec<AssignmentRejection>,
    /// The turns that earlier plans reserved for first checks.
    #[serde(default)]
    pub pacer: Pacer,
    /// Total number of monitors in the organisation. [`Slots::align_to_tick`] uses it to decide how
    /// many checks start together.
    #[serde(default)]
    pub monitor_count: usize,
}

/// The monitor properties that affect assignment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Monitor {
    pub id: MonitorId,
    pub revision: i64,
    /// The first of the consecutive revisions that run the current check.
    pub check_revision: i64,
    pub enabled: bool,
    #[serde(rename = "interval_ms")]
    pub interval: TimeDelta,
    /// Region names, or `*` for all public regions.
    pub regions: BTreeSet<String>,
    /// The capability that an agent needs for this kind of check.
    pub capability: String,
    /// Additional capabilities required by newer features in the spec (see `MonitorSpec::required_capabilities`).
    #[serde(default)]
    #[serde(rename = "needs")]
    pub required_features: BTreeSet<String>,
    /// The host on which first checks are paced (`MonitorSpec::target_host`).
    pub host: String,
    /// The number of tokens that a check takes (`pacing::check_cost`).
    pub cost: i64,
    #[serde(default)]
    pub quorum: Quorum,
}

impl Monitor {
    /// Extracts the properties that affect assignment from `spec`.
    pub fn from_spec(id: MonitorId, revision: i64, spec: &MonitorSpec) -> Self {
        Self {
            id,
            revision,
            check_revision: revision,
            enabled: spec.enabled,
            interval: TimeDelta::from_std(spec.interval.0).max(TimeDelta::MILLISECOND),
            // Heartbeat monitors are pinged by their jobs, so they need no agent.
            regions: match spec.kind {
                Kind::Heartbeat => BTreeSet::new(),
                _ => spec.regions.iter().cloned().collect(),
            },
            capability: spec.kind.capability().to_owned(),
            required_features: spec
                .required_capabilities()
                .into_iter()
                .map(ToOwned::to_owned)
                .collect(),
            host: spec.target_host(),
            cost: check_cost(spec),
            quorum: spec.policy.quorum,
        }
    }

    /// Returns `true` if `revision` ran the same check as the current revision.
    fn continues(&self, revision: i64) -> bool {
        (self.check_revision..=self.revision).contains(&revision)
    }

    /// Returns the capabilities that this monitor requires but that are missing from
    /// `capabilities`.
    pub fn missing_capabilities(
        &self,
        capabilities: &BTreeSet<String>,
    ) -> impl Iterator<Item = &str> {
        let required = std::iter::once(&self.capability).chain(&self.required_features);
        required.filter(|capability| !capabilities.contains(*capability)).map(String::as_str)
    }

    /// Returns `true` if the monitor is configured to run in `region`.
    pub fn runs_in(&self, region: &Region) -> bool {
        self.regions.contains(&region.name) || (self.regions.contains("*") && !region.is_private)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Region {
    pub id: RegionId,
    pub name: String,
    /// Private regions are not matched by the `*` wildcard.
    #[serde(default)]
    pub is_private: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    pub id: String,
    pub region_id: RegionId,
    pub health: Health,
    pub capabilities: BTreeSet<String>,
    /// The time up to which all of the agent's results have been received.
    pub complete_through: Option<Timestamp>,
    /// Whether the agent's results are ignored because it reports failures for targets that other
    /// agents find healthy (see `vantage`).
    #[serde(default)]
    #[serde(rename = "discredited")]
    pub distrusted: bool,
    /// A draining agent is only assigned monitors that no other agent can check.
    #[serde(default)]
    pub is_draining: bool,
    /// Whether the agent has been online long enough for monitors to be rebalanced onto it.
    #[serde(default)]
    #[serde(rename = "is_settled")]
    pub is_stable: bool,
}

/// An agent's availability for assignments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Health {
    /// Enrolled and online.
    Healthy,
    /// Enrolled, but offline, stopping or never connected.
    #[serde(rename = "silent")]
    Offline,
    /// Revoked or quarantined, and must not be assigned any monitors.
    Barred,
}

/// An assignment that is currently in effect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CurrentAssignment {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub revision: i64,
    pub first_slot: i64,
    pub slots: Slots,
    /// Whether the anchor is derived from the monitor ID (see `phases.rs`).
    pub is_spread: bool,
    /// See [`NewAssignment::takeover_slot`].
    pub takeover_slot: Option<i64>,
    pub assigned_at: Timestamp,
    #[serde(rename = "predecessor_through")]
    pub predecessor_complete_through: Option<Timestamp>,
}

/// The last assignment of a (monitor, region) that is currently unassigned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedAssignment {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub revision: i64,
    pub last_slot: i64,
    pub slots: Slots,
    pub is_spread: bool,
}

/// The assignment changes to store. Apply all of `to_end` before `to_start`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    #[serde(rename = "ends")]
    pub to_end: Vec<AssignmentEnd>,
    #[serde(rename = "assigns")]
    pub to_start: Vec<NewAssignment>,
    /// The pacer to store, if the plan reserves any turns.
    #[serde(default)]
    pub pacer: Option<Pacer>,
}

impl Plan {
    pub fn is_empty(&self) -> bool {
        self.to_end.is_empty() && self.to_start.is_empty()
    }

    /// Returns the IDs of the agents whose assignment sets change.
    pub fn affected_agents(&self) -> BTreeSet<&str> {
        let outgoing_agents = self.to_end.iter().map(|end| end.agent_id.as_str());
        outgoing_agents
            .chain(self.to_start.iter().map(|assignment| assignment.agent_id.as_str()))
            .collect()
    }
}

/// A planned change that ends a current assignment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssignmentEnd {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    /// The number of the last scheduled check in this assignment. If the assignment never took
    /// effect, this is lower than the number of its first check.
    pub last_slot: i64,
    /// Whether the agent is distrusted, in which case the monitor is treated as never having been
    /// checked in this region.
    #[serde(default)]
    #[serde(rename = "doubted")]
    pub agent_distrusted: bool,
    pub reason: Reason,
}

/// A planned change that starts an assignment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewAssignment {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub revision: i64,
    pub check_revision: i64,
    pub first_slot: i64,
    pub slots: Slots,
    pub is_spread: bool,
    /// The first slot that runs under this revision, if the agent runs the slots from `first_slot`
    /// until then under a previous revision.
    pub takeover_slot: Option<i64>,
    /// The time up to which the previous agent had reported results, if it ran the same check.
    #[serde(rename = "predecessor_through")]
    pub predecessor_complete_through: Option<Timestamp>,
    pub reason: Reason,
}

/// The reason for starting or ending an assignment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// The monitor was previously unassigned.
    New,
    /// The specification changed.
    Revised,
    /// The monitor was deleted or disabled, or it does not run in the region any more.
    OutOfScope,
    /// The assigned agent is offline.
    AgentSilent,
    /// The assigned agent was revoked or quarantined.
    AgentBarred,
    /// The assigned agent doesn't support this kind of check.
    AgentIncapable,
    /// The assigned agent rejected the check, and another agent may be able to run it.
    AgentRefuses,
    /// The assigned agent is draining.
    AgentDraining,
    /// The monitor is moving to balance load across the region's agents.
    Spread,
    /// The assignment starts too far in the future because the clock moved backwards.
    ClockSetBack,
    /// The schedule moves to the phase that the monitor ID determines.
    Rephased,
}
