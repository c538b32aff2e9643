//! The readiness items about agent versions and enrolment tokens.

use super::{Assessment, MAX_LISTED, format_names};
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::format_utc;

const MIN_TOKEN_LIFETIME: TimeDelta = TimeDelta::from_days(30);
const MIN_REMAINING_USES_PERCENT: i64 = 10;

/// Assesses agent versions. `upgrade_command` is `None` if no agent packages are served.
pub fn assess_agent_versions(outdated_hosts: &[&str], upgrade_command: Option<&str>) -> Assessment {
    let subject = match outdated_hosts.len() {
        0 => return Assessment::ready("No agent is older than the control plane."),
        1 => "1 agent is".to_owned(),
        count => format!("{count} agents are"),
    };
    let hosts = format_names(outdated_hosts);

    let fix = match upgrade_command {
        Some(command) => {
            format!("Update each container's image, or run this on each host: `{command}`")
        }
        None => "Install the current agent package or image on each host.".to_owned(),
    };
    Assessment::not_ready(format!("{subject} older than the control plane: {hosts}."), fix)
}

/// An enrolment token that online ephemeral agents used. Their replacements will need it too.
#[derive(Debug, Clone)]
pub struct EphemeralToken {
    pub region: String,
    pub online_agents: i64,
    /// `None` if the token is deleted, expired or used up.
    pub capacity: Option<TokenCapacity>,
}

/// What is left of a usable enrolment token.
#[derive(Debug, Clone, Copy)]
pub struct TokenCapacity {
    pub expires_at: Timestamp,
    pub uses: i64,
    pub used: i64,
    pub has_old_keys: bool,
}

impl EphemeralToken {
    fn describe_problem(&self, now: Timestamp) -> Option<String> {
        let Some(TokenCapacity { expires_at, uses, used, has_old_keys }) = self.capacity else {
            return Some("is no longer valid".to_owned());
        };
        let remaining = uses - used;
        if has_old_keys {
            Some("trusts only old control plane keys".to_owned())
        } else if expires_at - now <= MIN_TOKEN_LIFETIME {
            Some(format!("expires on {}", format_utc(expires_at)))
        } else if remaining < self.online_agents
            || remaining * 100 <= uses * MIN_REMAINING_USES_PERCENT
        {
            Some(format!("has only {remaining} of {uses} uses left"))
        } else {
            None
        }
    }
}

pub fn assess_ephemeral_tokens(tokens: &[EphemeralToken], now: Timestamp) -> Assessment {
    let describe = |token: &EphemeralToken| {
        let problem = token.describe_problem(now)?;
        Some(format!("The token of ephemeral agents in {} {problem}.", token.region))
    };
    let problems: Vec<_> = tokens.iter().filter_map(describe).take(MAX_LISTED).collect();
    if problems.is_empty() {
        return Assessment::ready("Replacements for ephemeral agents can enrol.");
    }
    Assessment::not_ready(
        problems.join(" "),
        "Run `hyperverge regions enrol REGION --ephemeral --uses 10000 --expires-in 365d`, and replace the agents using the new token.",
    )
}
