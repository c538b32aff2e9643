//! `hyperverge agents` and `hyperverge regions`.

use super::{Named, Resource, act, list};
use crate::print::{self, optional, row};
use crate::session::{Output, argument, client};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{
    Agent, AgentState, CreatedEnrollmentToken, NewEnrollmentToken, Page, Region,
};

impl Resource for Agent {
    type List = Page<Self>;
    const PATH: &str = "agents";
    const NOUN: &str = "agent";
    const HEAD: &[&str] =
        &["HOST", "REGION", "STATE", "VERSION", "LAST HEARTBEAT", "OFFLINE SINCE"];

    fn id(&self) -> String {
        self.id.clone()
    }

    fn name(&self) -> String {
        self.host_name.clone()
    }

    fn row(&self) -> Vec<String> {
        row![
            self.host_name,
            self.region,
            self.state,
            self.version,
            optional(&self.last_heartbeat_at),
            optional(&self.lost_at)
        ]
    }

    fn is_revoked(&self) -> bool {
        self.state.is(AgentState::Revoked)
    }
}

impl Resource for Region {
    type List = Page<Self>;
    const PATH: &str = "regions";
    const NOUN: &str = "region";
    const HEAD: &[&str] = &["NAME", "AGENTS", "FIRST AGENT"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        row![self.name, self.agents, optional(&self.first_agent_at)]
    }
}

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
            Self::List(output) => list::<Agent>(output).await,
            Self::Revoke(named) => act::<Agent>(&named, Some("revoke"), "revoked").await,
        }
    }
}

impl RegionsCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<Region>(output).await,
            Self::Enrol { region, expires_in } => {
                let body = NewEnrollmentToken {
                    region,
                    expires_in: Some(argument("expires_in", &expires_in)?),
                };
                let made: CreatedEnrollmentToken =
                    client()?.post("enrollment-tokens", &body).await?;
                print::line(&made.token);
                Ok(())
            }
            Self::Retire(named) => act::<Region>(&named, None, "retired").await,
        }
    }
}
