//! `hyperverge agents` and `hyperverge regions`.

use super::{Named, Noun};
use crate::print;
use crate::session::{Output, client};
use anyhow::Result;
use clap::Subcommand;
use serde_json::{Value, json};

const AGENTS: Noun = Noun {
    path: "agents",
    one: "agent",
    name: "/host_name",
    columns: &[
        ("HOST", "/host_name"),
        ("REGION", "/region"),
        ("STATE", "/state"),
        ("VERSION", "/version"),
        ("LAST HEARTBEAT", "/last_heartbeat_at"),
        ("OFFLINE SINCE", "/lost_at"),
    ],
};
const REGIONS: Noun = Noun {
    path: "regions",
    one: "region",
    name: "/name",
    columns: &[("NAME", "/name"), ("AGENTS", "/agents"), ("FIRST AGENT", "/first_agent_at")],
};

/// Commands for agents.
#[derive(Debug, Subcommand)]
pub enum AgentsCommand {
    /// List all agents, with their regions and last heartbeats.
    List(Output),
    /// Block the key of an agent for ever. Other agents of its region take over.
    Revoke(Named),
}

/// Commands for regions.
#[derive(Debug, Subcommand)]
pub enum RegionsCommand {
    /// List all regions.
    List(Output),
    /// Print a token that enrols one agent in a region. If the region is new, it is created.
    Enrol {
        /// The region's name.
        region: String,
        /// How long the token is valid, such as 1h.
        #[arg(long, default_value = "1h")]
        expires_in: String,
    },
    /// Retire a region that no agent and no monitor uses.
    Retire(Named),
}

impl AgentsCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => AGENTS.list(output).await,
            Self::Revoke(named) => AGENTS.act(&named, Some("revoke"), "revoked").await,
        }
    }
}

impl RegionsCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => REGIONS.list(output).await,
            Self::Enrol { region, expires_in } => {
                let body = json!({ "region": region, "expires_in": expires_in });
                let made: Value = client()?.post("enrollment-tokens", &body).await?;
                print::line(print::at(&made, "/token"));
                Ok(())
            }
            Self::Retire(named) => REGIONS.act(&named, None, "retired").await,
        }
    }
}
