//! The `hyperverge agents` commands.

use super::resource::list_at;
use super::{Named, Resource, act};
use crate::print::{self, optional, row};
use crate::session::{Output, client, typed, with_query};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{Agent, AgentState, AgentVersion, AgentVersions, Page, MonitorSample};
use serde_json::Value;

impl Resource for Agent {
    type List = Page<Self>;
    const PATH: &str = "agents";
    const NOUN: &str = "agent";
    const HEAD: &[&str] =
        &["HOST", "REGION", "STATE", "VERSION", "LAST HEARTBEAT", "OFFLINE SINCE", "MONITORS"];

    fn id(&self) -> String {
        self.id.clone()
    }

    fn name(&self) -> String {
        self.host_name.clone()
    }

    fn row(&self) -> Vec<String> {
        let state = match self.state.is(AgentState::Enrolled) {
            true if self.draining => "draining".to_owned(),
            true if self.old_keys => format!("{}, with old keys", self.state),
            _ => self.state.to_string(),
        };
        row![
            self.host_name,
            self.region,
            state,
            self.version,
            optional(&self.last_heartbeat_at),
            optional(&self.lost_at),
            self.monitors
        ]
    }

    fn has_ended(&self) -> bool {
        self.state.is(AgentState::Revoked)
    }
}

/// Commands for agents.
#[derive(Debug, Subcommand)]
pub enum AgentsCommand {
    /// List agents, with their regions and last heartbeats.
    List {
        /// Filter by a comma-separated list of states: enrolled, quarantined, revoked.
        #[arg(long)]
        state: Option<String>,
        /// Filter by region.
        #[arg(long)]
        region: Option<String>,
        #[command(flatten)]
        output: Output,
    },
    /// Compare agent versions, showing the monitors that each version can't run or that fail only
    /// on that version.
    Versions(Output),
    /// Move an agent's monitors to the other agents in its region.
    Drain(Named),
    /// Stop draining an agent.
    Resume(Named),
    /// Permanently revoke an agent's key. The other agents in its region take over its monitors.
    Revoke(Named),
}

impl AgentsCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List { state, region, output } => {
                let path = with_query("agents", [("state", state), ("region", region)]);
                list_at::<Agent>(&path, output).await
            }
            Self::Versions(output) => versions(output).await,
            Self::Drain(named) => act::<Agent>(&named, Some("drain"), "draining").await,
            Self::Resume(named) => act::<Agent>(&named, Some("resume"), "resumed").await,
            Self::Revoke(named) => act::<Agent>(&named, Some("revoke"), "revoked").await,
        }
    }
}

async fn versions(output: Output) -> Result<()> {
    let answer: Value = client()?.get("agents/versions").await?;
    if !output.is_table() {
        output.printed(&answer);
        return Ok(());
    }

    let AgentVersions { items, .. } = typed(&answer)?;
    let row = |it: &AgentVersion| {
        row![
            it.version,
            it.agents.len(),
            some(&it.cannot_run),
            some(&it.fails_alone),
            it.lacks.join(" ")
        ]
    };
    let rows: Vec<_> = items.iter().map(row).collect();
    print::table(&["VERSION", "AGENTS", "CANNOT RUN", "FAILS ALONE", "LACKS"], &rows);
    Ok(())
}

fn some(MonitorSample { count, monitors }: &MonitorSample) -> String {
    match count - monitors.len() {
        0 => monitors.join(", "),
        more => format!("{} and {more} more", monitors.join(", ")),
    }
}
