//! The `hyperverge regions` commands.

use super::{Named, Resource, act, comparison, find, list};
use crate::print::{self, optional, row};
use crate::session::{Output, argument, client};
use anyhow::{Context, Result};
use clap::Subcommand;
use hyperverge_api_types::{
    CreatedEnrollmentToken, EnrollmentToken, NewEnrollmentToken, Page, Region, RegionPatch,
};
use std::io::IsTerminal;

impl Resource for Region {
    type List = Page<Self>;
    const PATH: &str = "regions";
    const NOUN: &str = "region";
    const HEAD: &[&str] = &["NAME", "AGENTS", "FIRST AGENT", "PRIVATE"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        row![self.name, self.agents, optional(&self.first_agent_at), self.private]
    }
}

impl Resource for EnrollmentToken {
    type List = Page<Self>;
    const PATH: &str = "enrollment-tokens";
    const NOUN: &str = "enrolment token";
    const HEAD: &[&str] = &["ID", "REGION", "USED", "USES", "EPHEMERAL", "EXPIRES"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.id()
    }

    fn row(&self) -> Vec<String> {
        row![self.id, self.region, self.used, self.uses, self.ephemeral, self.expires_at]
    }
}

/// Commands for regions.
#[derive(Debug, Subcommand)]
pub enum RegionsCommand {
    /// List all regions.
    List(Output),
    /// Show current differences between regions, and compare the regions over a time range.
    Compare(comparison::Options),
    /// Print a token for enrolling agents in a region, creating the region if necessary. In a
    /// terminal, also print the install command for a new host.
    Enrol {
        /// The region's name.
        region: String,
        /// How long the token is valid, such as 1h.
        #[arg(long, default_value = "1h")]
        expires_in: String,
        /// Number of agents that can enrol with the token. Defaults to 1.
        #[arg(long)]
        uses: Option<i64>,
        /// Enrol ephemeral agents for autoscaling. They can leave without an alert as long as the
        /// region has another agent.
        #[arg(long)]
        ephemeral: bool,
        /// Create a private region, which only runs monitors that list it explicitly.
        #[arg(long)]
        private: bool,
        /// Print only the command that installs and enrols an agent, instead of the token.
        #[arg(long)]
        line: bool,
    },
    /// List enrolment tokens, without their secrets.
    Tokens(Output),
    /// Delete an enrolment token. Agents that have already enrolled are unaffected.
    DeleteToken(Named),
    /// Rename a region. Monitors that refer to it are updated, and its history is preserved.
    Rename {
        #[command(flatten)]
        region: Named,
        new_name: String,
    },
    /// Restrict a region to monitors that list it explicitly.
    MakePrivate(Named),
    /// Allow a region to also run monitors that are configured for all regions.
    MakePublic(Named),
    /// Retire a region that isn't used by any agent or monitor.
    Retire(Named),
}

impl RegionsCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<Region>(output).await,
            Self::Compare(options) => comparison::run(options).await,
            Self::Enrol { region, expires_in, uses, ephemeral, private, line } => {
                let body = NewEnrollmentToken {
                    region,
                    expires_in: Some(argument("expires_in", &expires_in)?),
                    uses,
                    ephemeral: ephemeral.then_some(true),
                    private: private.then_some(true),
                };
                let made: CreatedEnrollmentToken =
                    client()?.post("enrollment-tokens", &body).await?;
                print_token(&made, line)
            }
            Self::Tokens(output) => list::<EnrollmentToken>(output).await,
            Self::DeleteToken(named) => act::<EnrollmentToken>(&named, None, "deleted").await,
            Self::Rename { region, new_name } => {
                change(&region, RegionPatch { name: Some(new_name), private: None }).await
            }
            Self::MakePrivate(named) => {
                change(&named, RegionPatch { name: None, private: Some(true) }).await
            }
            Self::MakePublic(named) => {
                change(&named, RegionPatch { name: None, private: Some(false) }).await
            }
            Self::Retire(named) => act::<Region>(&named, None, "retired").await,
        }
    }
}

/// Prints an enrolment token. The install command also contains the token, so it is only printed on
/// request or to a terminal, which keeps it out of script logs.
fn print_token(made: &CreatedEnrollmentToken, wants_line: bool) -> Result<()> {
    let (line, note) = (made.install_line.as_deref(), made.install_note.as_deref());
    let is_terminal = std::io::stdout().is_terminal();
    if wants_line {
        let why = note.unwrap_or("this control plane is too old to give a line");
        print::line(line.with_context(|| why.to_owned())?);
    } else {
        print::line(&made.token);
        if is_terminal && let Some(line) = line {
            let how = "To install an agent with this token, paste this line on its host:";
            let allow = "To let it check a private network, add: --allow 10.0.0.0/8";
            ["", how, "", line, "", allow].into_iter().for_each(print::aside);
        }
    }
    if (wants_line || is_terminal)
        && let Some(note) = note
    {
        print::aside(note);
    }
    Ok(())
}

async fn change(named: &Named, patch: RegionPatch) -> Result<()> {
    let client = client()?;
    let path = format!("regions/{}", find::<Region>(&client, &named.named).await?);
    let region: Region = client.patch(&path, &patch).await?;
    print::table(Region::HEAD, &[region.row()]);
    Ok(())
}
