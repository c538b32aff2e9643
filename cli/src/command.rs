//! Defines and dispatches the `hyperverge` subcommands.
//!
//! | Exit code | Meaning |
//! |---|---|
//! | 0 | Success |
//! | 1 | Any other error |
//! | 2 | Invalid arguments |
//! | 3 | Not signed in, or permission denied |
//! | 4 | Not found |
//! | 5 | Rejected by the control plane |
//! | 6 | The control plane is unreachable, failing or busy |
//! | 7 | There are pending changes (`diff`, `apply --dry-run`) |
//! | 8 | A target is not up (`check`, `monitors check`, `test`), or a receiver rejected the message (`channels test`) |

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

/// The HyperVerge CLI.
#[derive(Debug, Parser)]
#[command(name = "hyperverge", version, about, arg_required_else_help = true)]
pub struct Arguments {
    /// PEM file with additional CA certificates to trust. [environment: HYPERVERGE_CA_FILE]
    #[arg(long, global = true, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a demo on this machine: a control plane, three agents, and a target that you can break.
    Demo(demo::Options),
    /// Run a control plane and a local agent, as the `hyperverge` container image does.
    OneHost(one_host::Options),
    /// Sign in to a control plane, and save the session for other commands.
    Login(login::Options),
    /// Sign out.
    Logout,
    /// Show the signed-in user.
    Whoami(Output),
    /// Show how many monitors are down, and the open incidents.
    Status(status::Options),
    /// Check a target once from every region, without creating a monitor.
    Check(check::Options),
    /// Run monitors now to gate a deployment. Exits with code 8 unless all are up.
    Test(gate::Options),
    /// Show what `apply` would change. Exits with code 7 if there are changes.
    Diff(code::DiffOptions),
    /// Create and update monitors, channels and other resources from files.
    Apply(code::ApplyOptions),
    /// Export monitors, channels and other resources as files for `apply`.
    Export(code::ExportOptions),
    /// Convert an OpenAPI document, a curl command, or monitors from Uptime Kuma, Gatus,
    /// blackbox_exporter or openstatus into files for `apply`.
    #[command(subcommand)]
    Import(import::Command),
    /// Print a JSON Schema for editor completion and validation of resource files.
    Schema,
    /// Validate resource files without contacting a control plane.
    Validate(code::ValidateOptions),
    /// List and rename the sources that own applied resources.
    #[command(subcommand)]
    Sources(code::SourcesCommand),
    /// Sync monitors with Kubernetes, or with Prometheus `file_sd` or `http_sd` targets.
    #[command(subcommand)]
    Discover(discover::Command),
    /// List, acknowledge and explain incidents.
    #[command(subcommand)]
    Incidents(incidents::Command),
    /// List, create, edit and explain monitors.
    #[command(subcommand)]
    Monitors(monitors::Command),
    /// List and create SLOs, and show their error budgets.
    #[command(subcommand)]
    Objectives(commands::ObjectivesCommand),
    /// Report uptime, SLOs, response times and outages for a period, as HTML, CSV or JSON.
    Report(commands::ReportOptions),
    /// Schedule daily, weekly or monthly email reports.
    #[command(subcommand)]
    ReportSchedules(commands::ReportSchedulesCommand),
    /// Exclude a period from uptime, or record an outage that checks didn't detect.
    #[command(subcommand)]
    Corrections(commands::CorrectionsCommand),
    /// Show which notifications a different policy would have sent.
    Backtest(backtest::Options),
    /// List and revoke the agents that run checks.
    #[command(subcommand)]
    Agents(AgentsCommand),
    /// List and retire regions, and create tokens to enrol agents.
    #[command(subcommand)]
    Regions(RegionsCommand),
    /// List, create, edit and test notification channels.
    #[command(subcommand)]
    Channels(ChannelsCommand),
    /// List, create, test and delete routes, which send incidents to additional channels.
    #[command(subcommand)]
    Routes(RoutesCommand),
    /// Create and rotate named secrets, which monitors and channels share.
    #[command(subcommand)]
    Secrets(SecretsCommand),
    /// Suppress notifications for a known problem.
    #[command(subcommand)]
    Silences(SuppressionsCommand<commands::NoRepeatOptions, Output>),
    /// Suppress notifications during scheduled maintenance.
    #[command(subcommand)]
    Maintenance(SuppressionsCommand<commands::RepeatOptions, commands::ManagedListArgs>),
    /// List the notifications that were sent.
    #[command(subcommand)]
    Deliveries(DeliveriesCommand),
    /// List, resend and discard notifications that could not be delivered.
    #[command(subcommand)]
    DeadLetters(DeadLettersCommand),
    /// Post updates to status pages, and export the pages.
    #[command(subcommand)]
    StatusPages(StatusPagesCommand),
    /// Rename your organisation.
    #[command(subcommand)]
    Organisation(OrganisationCommand),
    /// Invite and remove users, and change their roles.
    #[command(subcommand)]
    People(PeopleCommand),
    /// Create and revoke API tokens for scripts and integrations.
    #[command(subcommand)]
    Tokens(TokensCommand),
    /// Show who changed what.
    #[command(subcommand)]
    AuditLog(AuditLogCommand),
    /// Generate shell completions.
    Completion { shell: clap_complete::Shell },
    /// Write the man pages to a directory.
    #[command(hide = true)]
    Man { folder: PathBuf },
}

impl Arguments {
    /// Runs the selected subcommand and returns its exit code.
    pub fn run(self) -> LocalBoxFuture<'static, anyhow::Result<ExitCode>> {
        Box::pin(async move {
            let env_ca_file =
                std::env::var_os("HYPERVERGE_CA_FILE").filter(|name| !name.is_empty());
            if let Some(file) = self.ca_file.or_else(|| env_ca_file.map(PathBuf::from)) {
                client::trust_ca_file(&file)?;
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
                Command::Silences(command) => commands::run_silences(command).await,
                Command::Maintenance(command) => commands::run_maintenance(command).await,
                Command::Deliveries(command) => command.run().await,
                Command::DeadLetters(command) => command.run().await,
                Command::StatusPages(command) => command.run().await,
                Command::Organisation(command) => command.run().await,
                Command::People(command) => command.run().await,
                Command::Tokens(command) => command.run().await,
                Command::AuditLog(command) => command.run().await,
                Command::Completion { shell } => {
                    // Generate into a buffer, because the generator panics on write errors such as
                    // a closed pipe.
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
    fn clap_definition_is_valid() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn demo_auto_flag_is_alias_for_script() {
        assert!(Arguments::try_parse_from(["hyperverge", "demo", "--auto"]).is_ok());
        assert!(Arguments::try_parse_from(["hyperverge", "demo", "--script", "--keep"]).is_ok());
        assert!(Arguments::try_parse_from(["hyperverge", "demo", "--faster"]).is_err());
    }
}
