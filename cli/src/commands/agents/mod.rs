//! The `hyperverge agents` commands.

mod drain;
mod list;
mod versions;

use crate::print::{display_or_empty, row};
use crate::resource::{Definition, Resource, ResourceArg, StandardVerbs, Verb, run_action};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{Agent, AgentState};
use hyperverge_control_core::fleet::AgentStatus;
use std::io::IsTerminal;
use std::process::ExitCode;

impl Resource for Agent {
    const PATH: &str = "agents";
    const TYPE_NAME: &str = "agent";
    const LIST_COMMAND: &str = "agents list";
    const COLUMNS: &[&str] = &[
        "HOST",
        "REGION",
        "STATE",
        "VERSION",
        "LAST HEARTBEAT",
        "OFFLINE SINCE",
        "MONITORS",
        "CONNECTS FROM",
    ];
    const DEFINITION: Definition =
        Definition { verbs: &[(Verb::Show, "Show an agent")], ..Definition::DEFAULT };
    crate::resource::identified_by!(id, host_name);

    fn row(&self) -> Vec<String> {
        row![
            self.host_name,
            self.region,
            format_status(self, std::io::stdout().is_terminal()),
            self.version,
            display_or_empty(&self.last_heartbeat_at),
            display_or_empty(&self.lost_at),
            self.monitors,
            display_or_empty(&self.address)
        ]
    }

    fn has_ended(&self) -> bool {
        self.state.is(AgentState::Revoked)
    }
}

/// Formats the `STATE` column. Piped output calls an online agent `enrolled`, as scripts expect.
fn format_status(agent: &Agent, is_terminal: bool) -> String {
    if !agent.state.is(AgentState::Enrolled) {
        return agent.state.to_string();
    }

    let Ok(status) = agent.status.parse::<AgentStatus>() else { return agent.status.clone() };
    let name = if status == AgentStatus::Online && crate::table::keeps_released_words(is_terminal) {
        "enrolled"
    } else {
        status.as_str()
    };
    match status {
        AgentStatus::Offline if agent.state_reason.is_some() => format!("{name}, needs upgrade"),
        AgentStatus::Offline if agent.draining => format!("{name}, draining"),
        AgentStatus::Online | AgentStatus::Offline if agent.old_keys => {
            format!("{name}, with old keys")
        }
        _ => name.to_owned(),
    }
}

/// Commands for agents.
#[derive(Debug, Subcommand)]
pub(crate) enum AgentsCommand {
    /// List agents, with their statuses, versions and last heartbeats.
    List(list::Options),
    #[command(flatten)]
    Standard(StandardVerbs<Agent>),
    /// Compare agent versions, showing the monitors that each version can't run or that fail only
    /// on that version.
    Versions(versions::Options),
    /// Print the shell command that upgrades the agent on a host.
    UpgradeCommand(versions::UpgradeOptions),
    /// Move the monitors of one or more agents to the other agents in their regions.
    Drain(drain::Selection),
    /// Stop draining one or more agents.
    Resume(drain::Selection),
    /// Permanently revoke an agent's key. The other agents in its region take over its monitors.
    #[command(visible_alias = "delete")]
    Revoke(ResourceArg),
}

impl AgentsCommand {
    pub(crate) async fn run(self) -> Result<ExitCode> {
        match self {
            Self::List(options) => list::run(options).await?,
            Self::Standard(verb) => verb.run().await?,
            Self::Versions(options) => return versions::run(options).await,
            Self::UpgradeCommand(options) => versions::print_upgrade_command(options).await?,
            Self::Drain(selection) => drain::run(selection, "drain", "draining").await?,
            Self::Resume(selection) => drain::run(selection, "resume", "resumed").await?,
            Self::Revoke(selector) => {
                run_action::<Agent>(&selector, Some("revoke"), "revoked").await?;
                super::fallback::print_current_warnings().await?;
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}
