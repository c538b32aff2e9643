//! Decides which of a monitor's regions count towards its quorum.
//!
//! | Region | Votes |
//! |---|---|
//! | Has checked the target before, even if now offline or unable to | Yes |
//! | Was among the first regions assigned, and its first check is pending | Yes |
//! | Has never been able to check the target | No |
//! | Has only revoked agents | No |

use super::{is_inconclusive, is_obstacle};
use crate::time::Timestamp;
use crate::words::string_enum;
use hyperverge_protocol::outcome::Outcome;

/// The reason why a region is excluded from the quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VoteExclusion {
    NeverAble,
    Revoked,
}

string_enum!(VoteExclusion, "reason for no vote", NeverAble = "never_able", Revoked = "revoked");

impl VoteExclusion {
    /// Returns a human-readable explanation.
    pub fn description(self) -> &'static str {
        match self {
            Self::NeverAble => "The region has never been able to check this target.",
            Self::Revoked => "All agents in the region have been revoked.",
        }
    }
}

/// Evidence of whether a region is able to check a monitor's current target.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct VoteEligibility {
    /// Start time of the region's first conclusive check of the target, whether it passed or
    /// failed.
    pub able_at: Option<Timestamp>,
    /// Whether an agent rejected the check as unsupported or forbidden by its host's policy.
    pub has_refused: bool,
    /// When the region's current assignment started.
    pub assigned_at: Option<Timestamp>,
    pub is_revoked: bool,
}

/// Returns, for each region, why it is excluded from the quorum, or `None` if it is included.
pub fn vote_exclusions(regions: &[VoteEligibility]) -> Vec<Option<VoteExclusion>> {
    let first_check_at = regions.iter().filter_map(|region| region.able_at).min();
    let exclusion_for = |region: &VoteEligibility| {
        let is_initial_region =
            region.assigned_at.is_some_and(|at| first_check_at.is_none_or(|first| at <= first));
        let has_vote = region.able_at.is_some() || (is_initial_region && !region.has_refused);
        if region.is_revoked {
            Some(VoteExclusion::Revoked)
        } else {
            (!has_vote).then_some(VoteExclusion::NeverAble)
        }
    };
    regions.iter().map(exclusion_for).collect()
}

/// Infers from a result whether the region can check the target.
///
/// Returns `Some(false)` if the agent rejected the check, and `None` if the agent had a transient
/// problem.
pub fn can_check_target(outcome: Outcome, reason: Option<&str>) -> Option<bool> {
    match (outcome, reason) {
        (_, Some("agent_fault" | "policy_rate")) => None,
        (_, Some(reason)) if is_obstacle(reason) => None,
        (Outcome::Policy | Outcome::Unsupported, _) => Some(false),
        (_, reason) => Some(!reason.is_some_and(is_inconclusive)),
    }
}
