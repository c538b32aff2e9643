//! Decides which regions of a monitor count for its quorum.
//!
//! | region | vote |
//! |---|---|
//! | it has checked this target before, even if it is offline or cannot do so now | yes |
//! | it got the monitor with the first regions, and its first check is still to come | yes |
//! | it has never been able to check this target | no |
//! | all its agents are revoked | no |

use super::TOKEN_SERVER;
use super::is_inconclusive;
use crate::time::Timestamp;
use crate::words::words;
use hyperverge_protocol::outcome::Outcome;

/// Why a region has no vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoVote {
    NeverAble,
    Revoked,
}

words!(NoVote, "reason for no vote", NeverAble = "never_able", Revoked = "revoked");

impl NoVote {
    /// The reason as a sentence.
    pub fn sentence(self) -> &'static str {
        match self {
            Self::NeverAble => "It has never been able to check this target.",
            Self::Revoked => "All its agents are revoked.",
        }
    }
}

/// What is known about a region and the present target of a monitor.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Ability {
    /// When its first check of the target started that succeeded or failed.
    pub able_at: Option<Timestamp>,
    /// An agent refused the check, because its host forbids it or it cannot make it.
    pub has_refused: bool,
    /// When its present assignment began.
    pub assigned_at: Option<Timestamp>,
    pub is_revoked: bool,
}

/// For each of a monitor's regions, why it has no vote.
pub fn without_vote(regions: &[Ability]) -> Vec<Option<NoVote>> {
    let first_check = regions.iter().filter_map(|region| region.able_at).min();
    let decide = |region: &Ability| {
        let began_with_others =
            region.assigned_at.is_some_and(|at| first_check.is_none_or(|first| at <= first));
        let votes = region.able_at.is_some() || (began_with_others && !region.has_refused);
        match region.is_revoked {
            true => Some(NoVote::Revoked),
            false => (!votes).then_some(NoVote::NeverAble),
        }
    };
    regions.iter().map(decide).collect()
}

/// What a check shows about its region. `Some(true)`: it can check the target. `Some(false)`: it
/// refuses to. `None`: the agent has passing trouble.
pub fn shows_ability(outcome: Outcome, reason: Option<&str>) -> Option<bool> {
    match (outcome, reason) {
        (_, Some("agent_fault" | "policy_rate" | TOKEN_SERVER)) => None,
        (Outcome::Policy | Outcome::Unsupported, _) => Some(false),
        (_, reason) => Some(!reason.is_some_and(is_inconclusive)),
    }
}
