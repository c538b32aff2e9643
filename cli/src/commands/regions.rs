//! The `hyperverge regions` commands.

use super::{Resource, ResourceArg, comparison, list, resolve_id, run_action};
use crate::print::{self, display_or_empty, row};
use crate::session::{Output, client, decode_and_warn, parse_argument};
use anyhow::{Context, Result};
use clap::Subcommand;
use hyperverge_api_types::{
    CreatedEnrollmentToken, EnrollmentToken, NewEnrollmentToken, Page, Region, RegionPatch,
};
use std::io::IsTerminal;

impl Resource for Region {
    type List = Page<Self>;
    const PATH: &str = "regions";
    const TYPE_NAME: &str = "region";
    const COLUMNS: &[&str] = &["NAME", "AGENTS", "FIRST AGENT", "PRIVATE"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        row![self.name, self.agents, display_or_empty(&self.first_agent_at), self.private]
    }
}

impl Resource for EnrollmentToken {
    type List = Page<Self>;
    const PATH: &str = "enrollment-tokens";
    const TYPE_NAME: &str = "enrolment token";
    const COLUMNS: &[&str] = &["ID", "REGION", "USED", "USES", "EPHEMERAL", "EXPIRES"];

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
    DeleteToken(ResourceArg),
    /// Rename a region. Monitors that refer to it are updated, and its history is preserved.
    Rename {
        #[command(flatten)]
        region: ResourceArg,
        new_name: String,
    },
    /// Restrict a region to monitors that list it explicitly.
    MakePrivate(ResourceArg),
    /// Allow a region to also run monitors that are configured for all regions.
    MakePublic(ResourceArg),
    /// Retire a region that isn't used by any agent or monitor.
    Retire(ResourceArg),
}

impl RegionsCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<Region>(output).await,
            Self::Compare(options) => comparison::run(options).await,
            Self::Enrol { region, expires_in, uses, ephemeral, private, line } => {
                let body = NewEnrollmentToken {
                    region,
                    expires_in: Some(parse_argument("expires_in", &expires_in)?),
                    uses,
                    ephemeral: ephemeral.then_some(true),
                    private: private.then_some(true),
                };
                let created_token: CreatedEnrollmentToken =
                    client()?.post("enrollment-tokens", &body).await?;
                print_token(&created_token, line)
            }
            Self::Tokens(output) => list::<EnrollmentToken>(output).await,
            Self::DeleteToken(selector) => {
                run_action::<EnrollmentToken>(&selector, None, "deleted").await
            }
            Self::Rename { region, new_name } => {
                update_region(&region, RegionPatch { name: Some(new_name), private: None }).await
            }
            Self::MakePrivate(selector) => {
                update_region(&selector, RegionPatch { name: None, private: Some(true) }).await
            }
            Self::MakePublic(selector) => {
                update_region(&selector, RegionPatch { name: None, private: Some(false) }).await
            }
            Self::Retire(selector) => run_action::<Region>(&selector, None, "retired").await,
        }
    }
}

/// Prints an enrolment token. The install command also contains the token, so it is only printed on
/// request or to a terminal, which keeps it out of script logs.
fn print_token(created_token: &CreatedEnrollmentToken, command_only: bool) -> Result<()> {
    let install_command = created_token.install_line.as_deref();
    let note = created_token.install_note.as_deref();
    let is_terminal = std::io::stdout().is_terminal();
    if command_only {
        let reason = note.unwrap_or("this control plane is too old to give a line");
        print::line(install_command.with_context(|| reason.to_owned())?);
    } else {
        print::line(&created_token.token);
        if is_terminal && let Some(install_command) = install_command {
            let instructions = "To install an agent with this token, paste this line on its host:";
            let allow_hint = "To let it check a private network, add: --allow 10.0.0.0/8";
            ["", instructions, "", install_command, "", allow_hint]
                .into_iter()
                .for_each(print::stderr_line);
        }
    }
    if (command_only || is_terminal)
        && let Some(note) = note
    {
        print::stderr_line(note);
    }
    Ok(())
}

async fn update_region(selector: &ResourceArg, patch: RegionPatch) -> Result<()> {
    let client = client()?;
    let path = format!("regions/{}", resolve_id::<Region>(&client, &selector.name_or_id).await?);
    let region: Region = decode_and_warn(&client.patch(&path, &patch).await?)?;
    print::table(Region::COLUMNS, &[region.row()]);
    Ok(())
}
