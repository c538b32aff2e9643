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
//! | 8 | A target is not up (`check`, `monitors check`, `test`), a receiver rejected the message (`channels test`, `smtp test`, `failed-notifications resend`, `report-schedules send`), or `readiness` found a problem |

use crate::client::ClientError;
use crate::commands::{
    AgentsCommand, AuditLogCommand, ChannelsCommand, DeadLettersCommand, DeliveriesCommand,
    MaintenanceCommand, OrganisationCommand, PeopleCommand, RegionsCommand, RoutesCommand,
    SecretsCommand, StatusPagesCommand, TokensCommand,
};
use crate::resource::StandardVerbs;
use crate::session::Output;
use crate::syntax::{self, UsageError, examples::Examples};
use crate::{
    backtest, check, client, code, commands, contexts, discover, gate, import, incidents, login,
    monitors, print, status, watch,
};
use anyhow::Context as _;
use clap::{ArgMatches, CommandFactory, FromArgMatches, Parser, Subcommand};
use futures_util::future::LocalBoxFuture;
use hyperverge_api_types::{Objective, Silence, StatusPost};
use std::path::PathBuf;
use std::process::ExitCode;

pub(crate) const CONTEXT_VARIABLE: &str = "HYPERVERGE_CONTEXT";

const EXAMPLES: &str = "\
Examples:
  hyperverge login https://hyperverge.example.com
  hyperverge status
  hyperverge monitors list
  hyperverge monitors create shop https://shop.example.com --interval 30s
  hyperverge monitors delete shop
  hyperverge incidents ack shop
  hyperverge channels create team --type email --to ops@example.com";

const FINGERPRINT_VARIABLE: &str = "HYPERVERGE_FINGERPRINT";

/// The HyperVerge CLI.
#[derive(Debug, Parser)]
#[command(name = "hyperverge", version, about, arg_required_else_help = true, after_help = EXAMPLES)]
pub struct Arguments {
    /// PEM file with additional CA certificates to trust. [environment: HYPERVERGE_CA_FILE]
    #[arg(long, global = true, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Trust the control plane's certificate if it has this SHA-256 fingerprint.
    /// [environment: HYPERVERGE_FINGERPRINT]
    #[arg(long, global = true, value_name = "SHA256")]
    fingerprint: Option<hyperverge_trust::Fingerprint>,
    /// Use this context's session instead of the current one. [environment: HYPERVERGE_CONTEXT]
    #[arg(long, global = true, value_name = "NAME")]
    context: Option<contexts::Name>,
    #[command(subcommand)]
    command: Command,
    /// The parsed command line, if `--watch` was given.
    #[arg(skip)]
    watched: Option<ArgMatches>,
    /// The selected command's examples, which are shown after an error in its arguments.
    #[arg(skip)]
    examples: String,
    #[arg(skip)]
    is_create: bool,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Sign in to a control plane, and save the session for other commands.
    Login(login::Options),
    /// Sign out.
    Logout,
    /// Switch between installations. Create a context with `login --context NAME`.
    #[command(subcommand)]
    Context(contexts::Command),
    /// Show the signed-in user.
    Whoami(Output),
    /// Show a summary of monitor statuses and open incidents.
    Status(status::Options),
    /// Manage monitors.
    #[command(subcommand, alias = "monitor")]
    Monitors(monitors::Command),
    /// View, acknowledge and silence incidents.
    #[command(subcommand, alias = "incident")]
    Incidents(incidents::Command),
    /// Manage and test notification channels.
    #[command(subcommand, alias = "channel")]
    Channels(ChannelsCommand),
    /// Manage alert routing and escalation.
    #[command(subcommand, alias = "route")]
    Routes(RoutesCommand),
    /// Temporarily mute alerts for a known problem.
    #[command(subcommand, alias = "silence")]
    Silences(StandardVerbs<Silence>),
    /// Schedule maintenance windows, which suppress alerts.
    #[command(subcommand)]
    Maintenance(MaintenanceCommand),
    /// Manage status pages and their subscribers.
    #[command(subcommand, alias = "status-page")]
    StatusPages(StatusPagesCommand),
    /// Manage incident and maintenance posts on status pages.
    #[command(subcommand, alias = "status-post")]
    StatusPosts(StandardVerbs<StatusPost>),
    /// Manage SLOs and view their error budgets.
    #[command(subcommand, visible_alias = "objectives", aliases = ["objective", "slo"])]
    Slos(StandardVerbs<Objective>),
    /// Schedule daily, weekly or monthly email reports.
    #[command(subcommand, alias = "report-schedule")]
    ReportSchedules(commands::ReportSchedulesCommand),
    /// Exclude a period from uptime, or record an outage that checks didn't detect.
    #[command(subcommand, alias = "correction")]
    Corrections(commands::CorrectionsCommand),
    /// Manage the agents that run checks.
    #[command(subcommand, alias = "agent")]
    Agents(AgentsCommand),
    /// Manage regions, and enrol agents in them.
    #[command(subcommand, alias = "region")]
    Regions(RegionsCommand),
    /// Manage the secrets that monitors and channels use.
    #[command(subcommand, alias = "secret")]
    Secrets(SecretsCommand),
    /// View the notification history.
    #[command(subcommand, alias = "delivery")]
    Deliveries(DeliveriesCommand),
    /// Resend or discard notifications that could not be delivered.
    #[command(subcommand, visible_alias = "dead-letters", aliases = ["dead-letter", "failed-notification"])]
    FailedNotifications(DeadLettersCommand),
    /// Invite and remove users, and change their roles.
    #[command(subcommand, visible_alias = "people", alias = "user")]
    Users(PeopleCommand),
    /// Manage API tokens for scripts and integrations.
    #[command(subcommand, alias = "token")]
    Tokens(TokensCommand),
    /// View or rename your organisation, or require 2FA.
    #[command(subcommand)]
    Organisation(OrganisationCommand),
    /// Set up and test the SMTP server that sends your organisation's email.
    #[command(subcommand)]
    Smtp(commands::SmtpCommand),
    /// Check that the installation is ready for production. Exits with code 8 if it needs attention.
    Readiness(Output),
    /// Show the passphrase of the daily backups. To create or restore a backup, use
    /// `hyperverge-control-plane`.
    #[command(subcommand)]
    Backups(commands::BackupsCommand),
    /// Show who changed what.
    #[command(subcommand)]
    AuditLog(AuditLogCommand),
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
    /// blackbox_exporter or openstatus into files for `apply`. `import FILE` detects the format.
    #[command(subcommand)]
    Import(import::Command),
    /// Print a JSON Schema for editor completion and validation of resource files.
    Schema,
    /// Validate resource files without contacting a control plane.
    Validate(code::ValidateOptions),
    /// List and rename the sources, such as Git repositories, that manage resources as code.
    #[command(subcommand)]
    Sources(code::SourcesCommand),
    /// Install the provider for Terraform and OpenTofu.
    #[cfg(unix)]
    #[command(subcommand)]
    Terraform(crate::terraform::Command),
    /// Sync monitors with Kubernetes, or with Prometheus `file_sd` or `http_sd` targets.
    #[command(subcommand)]
    Discover(discover::Command),
    /// Report uptime, SLOs, response times and outages for a period, as text, HTML, CSV or JSON.
    Report(commands::ReportOptions),
    /// Replay a monitor's history to see which alerts different settings would have sent.
    Backtest(backtest::Options),
    /// Run a local demo with a control plane, three agents and a sample service that you can break.
    #[cfg(unix)]
    Demo(crate::demo::Options),
    /// Run a control plane and a local agent, as the `hyperverge` container image does.
    #[cfg(unix)]
    OneHost(crate::one_host::Options),
    /// Generate shell completions.
    Completion { shell: clap_complete::Shell },
    /// Write the man pages to a directory.
    #[command(hide = true)]
    Man { folder: PathBuf },
}

/// Sets what new clients trust. The arguments default to their environment variables.
pub(crate) fn select_certificates(
    ca_file: Option<PathBuf>,
    fingerprint: Option<hyperverge_trust::Fingerprint>,
) -> anyhow::Result<()> {
    let env_ca_file = std::env::var_os("HYPERVERGE_CA_FILE").filter(|name| !name.is_empty());
    if let Some(file) = ca_file.or_else(|| env_ca_file.map(PathBuf::from)) {
        client::trust_ca_file(&file)?;
    }

    let env_fingerprint = std::env::var(FINGERPRINT_VARIABLE).ok().filter(|text| !text.is_empty());
    match (fingerprint, env_fingerprint) {
        (Some(fingerprint), _) => client::pin::select(fingerprint),
        (None, Some(text)) => client::pin::select(text.parse().context(FINGERPRINT_VARIABLE)?),
        (None, None) => {}
    }
    Ok(())
}

impl Arguments {
    /// Returns the command tree, including aliases and examples.
    pub(crate) fn definition() -> clap::Command {
        syntax::decorate(watch::add_option(Self::command()))
    }

    /// Parses the process's arguments. Prints help or a usage error, and exits, if necessary.
    pub fn from_command_line() -> Self {
        let parse = || -> Result<Self, clap::Error> {
            let arguments = syntax::arguments();
            #[cfg(unix)]
            let arguments = crate::terraform::rewrite_plugin_arguments(arguments);
            let (matches, examples) = syntax::parse(Self::definition(), arguments)?;
            let verb = matches.subcommand().and_then(|(_, noun)| noun.subcommand_name());
            crate::table::set_command(verb);
            Ok(Self {
                examples,
                watched: watch::is_requested(&matches).then(|| matches.clone()),
                is_create: verb == Some("create"),
                ..Self::from_arg_matches(&matches)?
            })
        };
        parse().unwrap_or_else(|error| error.exit())
    }

    /// Runs the selected subcommand and returns its exit code.
    pub async fn run(self) -> anyhow::Result<ExitCode> {
        // Terraform hides errors before the handshake, so the provider reads its settings later.
        #[cfg(unix)]
        if let Command::Terraform(command) = self.command {
            return command.run().await.map(|()| ExitCode::SUCCESS);
        }
        select_certificates(self.ca_file, self.fingerprint)?;

        let env_context = std::env::var(CONTEXT_VARIABLE).ok().filter(|name| !name.is_empty());
        match (self.context, env_context) {
            (Some(name), _) => contexts::select(name),
            (None, Some(text)) => contexts::select(text.parse().context(CONTEXT_VARIABLE)?),
            (None, None) => {}
        }

        let result = match &self.watched {
            Some(matches) => {
                let refresh = async || Command::from_arg_matches(matches)?.run().await.map(drop);
                watch::repeat(refresh).await.map(|()| ExitCode::SUCCESS)
            }
            None => self.command.run().await,
        };
        result.map_err(|error| {
            let errors = match error.downcast_ref() {
                Some(ClientError::Problem { errors, .. }) => errors.as_slice(),
                _ => &[],
            };
            if !errors.is_empty()
                && let Some(suggestion) = syntax::suggest_for_rejection(errors)
            {
                error.context(Examples(suggestion))
            } else if error.is::<UsageError>() || (self.is_create && !errors.is_empty()) {
                error.context(Examples(self.examples))
            } else {
                error
            }
        })
    }
}

impl Command {
    fn run(self) -> LocalBoxFuture<'static, anyhow::Result<ExitCode>> {
        Box::pin(async move {
            match self {
                #[cfg(unix)]
                Self::Demo(options) => crate::demo::run(options).await,
                #[cfg(unix)]
                Self::OneHost(options) => crate::one_host::run(options).await,
                #[cfg(unix)]
                Self::Terraform(command) => command.run().await,
                Self::Login(options) => login::run(options).await,
                Self::Logout => login::logout().await,
                Self::Context(command) => contexts::run(command).await,
                Self::Whoami(output) => login::whoami(output).await,
                Self::Status(options) => status::run(options).await,
                Self::Check(options) => return check::run(options).await,
                Self::Test(options) => return gate::run(options).await,
                Self::Diff(options) => return code::diff(options).await,
                Self::Apply(options) => return code::apply(options).await,
                Self::Export(options) => code::export(options).await,
                Self::Import(command) => import::run(command).await,
                Self::Schema => code::schema(),
                Self::Validate(options) => code::validate(&options),
                Self::Sources(command) => command.run().await,
                Self::Discover(command) => return discover::run(command).await,
                Self::Incidents(command) => incidents::run(command).await,
                Self::Monitors(command) => return monitors::run(command).await,
                Self::Slos(command) => command.run().await,
                Self::Report(options) => options.run().await,
                Self::ReportSchedules(command) => return command.run().await,
                Self::Corrections(command) => command.run().await,
                Self::Backtest(options) => backtest::run(options).await,
                Self::Agents(command) => return command.run().await,
                Self::Regions(command) => command.run().await,
                Self::Channels(command) => return command.run().await,
                Self::Routes(command) => command.run().await,
                Self::Secrets(command) => command.run().await,
                Self::Silences(command) => command.run().await,
                Self::Maintenance(command) => command.run().await,
                Self::Deliveries(command) => command.run().await,
                Self::StatusPosts(command) => command.run().await,
                Self::FailedNotifications(command) => return command.run().await,
                Self::StatusPages(command) => command.run().await,
                Self::Organisation(command) => command.run().await,
                Self::Smtp(command) => return command.run().await,
                Self::Readiness(output) => return commands::readiness::run(output).await,
                Self::Backups(command) => command.run().await,
                Self::Users(command) => command.run().await,
                Self::Tokens(command) => command.run().await,
                Self::AuditLog(command) => command.run().await,
                Self::Completion { shell } => {
                    // Generate into a buffer, because the generator panics on write errors such as
                    // a closed pipe.
                    let mut script = Vec::new();
                    clap_complete::generate(
                        shell,
                        &mut Arguments::definition(),
                        "hyperverge",
                        &mut script,
                    );
                    print::raw(&String::from_utf8_lossy(&script));
                    Ok(())
                }
                Self::Man { folder } => {
                    Ok(clap_mangen::generate_to(Arguments::definition(), folder)?)
                }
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
        Arguments::definition().debug_assert();
    }
}
