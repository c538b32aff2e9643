//! The commands of `hyperverge`.
//!
//! | exit code | means |
//! |---|---|
//! | 0 | done |
//! | 1 | another error |
//! | 2 | wrong arguments |
//! | 3 | not signed in, or not allowed |
//! | 4 | not found |
//! | 5 | refused by the control plane |
//! | 6 | the control plane cannot be reached, failed, or is busy |
//! | 7 | the files differ from what is there (`diff`, `apply --dry-run`) |
//! | 8 | a target is not up (`check`, `monitors check`, `test`), or a receiver refused (`channels test`) |

use crate::commands::{
    AgentsCommand, AuditLogCommand, ChannelsCommand, DeadLettersCommand, DeliveriesCommand,
    OrganisationCommand, PeopleCommand, RegionsCommand, RoutesCommand, SecretsCommand,
    StatusPagesCommand, SuppressionsCommand, TokensCommand,
};
use crate::session::Output;
use crate::{
    backtest, check, client, code, commands, demo, discover, gate, import, incidents, login,
    monitors, one_host, print, status,
};
use clap::{CommandFactory, Parser, Subcommand};
use futures_util::future::LocalBoxFuture;
use std::path::PathBuf;
use std::process::ExitCode;

/// HyperVerge's command line.
#[derive(Debug, Parser)]
#[command(name = "hyperverge", version, about, arg_required_else_help = true)]
pub struct Arguments {
    /// PEM file of more certificate authorities to trust. [environment: HYPERVERGE_CA_FILE]
    #[arg(long, global = true, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a demo on this machine: a control plane, three agents, and a target that you can break.
    Demo(demo::Options),
    /// Run a control plane with its own agent, as the container image `hyperverge` does.
    OneHost(one_host::Options),
    /// Sign in to a control plane, for all other commands.
    Login(login::Options),
    /// Sign out.
    Logout,
    /// Show who is signed in.
    Whoami(Output),
    /// Show how many monitors are down, and the open incidents.
    Status(status::Options),
    /// Check a target once from every region, without a monitor.
    Check(check::Options),
    /// Check monitors now, as a gate of a deployment. Exits with 8 unless all are up.
    Test(gate::Options),
    /// Show what `apply` would change. Exits with 7 if something would.
    Diff(code::DiffOptions),
    /// Create and change monitors, channels and other resources as files describe them.
    Apply(code::ApplyOptions),
    /// Write monitors, channels and other resources as files for `apply`.
    Export(code::ExportOptions),
    /// Convert an OpenAPI document, a curl command, or monitors of Uptime Kuma, Gatus,
    /// blackbox_exporter or openstatus to files for `apply`.
    #[command(subcommand)]
    Import(import::Command),
    /// Print a JSON Schema, with which editors complete and check files for `apply`.
    Schema,
    /// Check files for `apply` without a control plane.
    Validate(code::ValidateOptions),
    /// List and rename sources, which own the resources that they applied.
    #[command(subcommand)]
    Sources(code::SourcesCommand),
    /// Keep monitors in step with Kubernetes, or with Prometheus' `file_sd` or `http_sd`.
    #[command(subcommand)]
    Discover(discover::Command),
    /// List, acknowledge and explain incidents.
    #[command(subcommand)]
    Incidents(incidents::Command),
    /// List, create, change and explain monitors.
    #[command(subcommand)]
    Monitors(monitors::Command),
    /// List and create objectives, and show their error budgets.
    #[command(subcommand)]
    Objectives(commands::ObjectivesCommand),
    /// Print uptime, objectives, durations and outages of a period as HTML, CSV or JSON.
    Report(commands::ReportOptions),
    /// Mail a report after each day, week or month.
    #[command(subcommand)]
    ReportSchedules(commands::ReportSchedulesCommand),
    /// Exclude a time from uptime, or add an outage that no check saw.
    #[command(subcommand)]
    Corrections(commands::CorrectionsCommand),
    /// Show which notifications another policy would have sent.
    Backtest(backtest::Options),
    /// List and revoke agents, the programs that check targets.
    #[command(subcommand)]
    Agents(AgentsCommand),
    /// List and retire regions, and create tokens to enrol agents.
    #[command(subcommand)]
    Regions(RegionsCommand),
    /// List, create, change and test channels, which send notifications.
    #[command(subcommand)]
    Channels(ChannelsCommand),
    /// List, create, test and delete routes, which send incidents to more channels.
    #[command(subcommand)]
    Routes(RoutesCommand),
    /// Create and rotate named secrets, which monitors and channels share.
    #[command(subcommand)]
    Secrets(SecretsCommand),
    /// Suppress notifications of a known problem.
    #[command(subcommand)]
    Silences(SuppressionsCommand<commands::Once>),
    /// Suppress notifications during announced work.
    #[command(subcommand)]
    Maintenance(SuppressionsCommand<commands::RepeatOptions>),
    /// List the notifications that were sent.
    #[command(subcommand)]
    Deliveries(DeliveriesCommand),
    /// List, resend and discard notifications that could not be delivered.
    #[command(subcommand)]
    DeadLetters(DeadLettersCommand),
    /// Write on status pages for customers, and export them.
    #[command(subcommand)]
    StatusPages(StatusPagesCommand),
    /// Rename your organisation.
    #[command(subcommand)]
    Organisation(OrganisationCommand),
    /// Invite and remove people, and change their roles.
    #[command(subcommand)]
    People(PeopleCommand),
    /// Create and revoke API tokens, with which programs sign in.
    #[command(subcommand)]
    Tokens(TokensCommand),
    /// Show who changed what.
    #[command(subcommand)]
    AuditLog(AuditLogCommand),
    /// Print completions for a shell.
    Completion { shell: clap_complete::Shell },
    /// Write manual pages into a folder.
    #[command(hide = true)]
    Man { folder: PathBuf },
}

impl Arguments {
    /// Runs the command that was typed.
    pub fn run(self) -> LocalBoxFuture<'static, anyhow::Result<ExitCode>> {
        Box::pin(async move {
            let named = std::env::var_os("HYPERVERGE_CA_FILE").filter(|name| !name.is_empty());
            if let Some(file) = self.ca_file.or_else(|| named.map(PathBuf::from)) {
                client::trust(&file)?;
            }
            match self.command {
                Command::Demo(options) => demo::run(options).await,
                Command::OneHost(options) => one_host::run(options).await,
                Command::Login(options) => login::run(options).await,
                Command::Logout => login::logout().await,
                Command::Whoami(output) => login::whoami(output).await,
                Command::Status(options) => status::run(options).await,
                Command::Check(options) => return check::run(options).await,
                Command::Test(options) => return gate::run(options).await,
                Command::Diff(options) => return code::diff(options).await,
                Command::Apply(options) => return code::apply(options).await,
                Command::Export(options) => code::export(options).await,
                Command::Import(command) => import::run(command).await,
                Command::Schema => code::schema(),
                Command::Validate(options) => code::validate(&options),
                Command::Sources(command) => command.run().await,
                Command::Discover(command) => return discover::run(command).await,
                Command::Incidents(command) => incidents::run(command).await,
                Command::Monitors(command) => return monitors::run(command).await,
                Command::Objectives(command) => command.run().await,
                Command::Report(options) => options.run().await,
                Command::ReportSchedules(command) => command.run().await,
                Command::Corrections(command) => command.run().await,
                Command::Backtest(options) => backtest::run(options).await,
                Command::Agents(command) => command.run().await,
                Command::Regions(command) => command.run().await,
                Command::Channels(command) => return command.run().await,
                Command::Routes(command) => command.run().await,
                Command::Secrets(command) => command.run().await,
                Command::Silences(command) => commands::silences(command).await,
                Command::Maintenance(command) => commands::maintenance(command).await,
                Command::Deliveries(command) => command.run().await,
                Command::DeadLetters(command) => command.run().await,
                Command::StatusPages(command) => command.run().await,
                Command::Organisation(command) => command.run().await,
                Command::People(command) => command.run().await,
                Command::Tokens(command) => command.run().await,
                Command::AuditLog(command) => command.run().await,
                Command::Completion { shell } => {
                    // The generator panics if it cannot write, as into a closed pipe.
                    let mut script = Vec::new();
                    clap_complete::generate(shell, &mut Self::command(), "hyperverge", &mut script);
                    print::raw(&String::from_utf8_lossy(&script));
                    Ok(())
                }
                Command::Man { folder } => Ok(clap_mangen::generate_to(Self::command(), folder)?),
            }?;
            Ok(ExitCode::SUCCESS)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_are_consistent() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn auto_is_another_word_for_script() {
        assert!(Arguments::try_parse_from(["hyperverge", "demo", "--auto"]).is_ok());
        assert!(Arguments::try_parse_from(["hyperverge", "demo", "--script", "--keep"]).is_ok());
        assert!(Arguments::try_parse_from(["hyperverge", "demo", "--faster"]).is_err());
    }
}
