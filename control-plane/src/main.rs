//! `hyperverge-control-plane`: the command line.

mod people_command;

use anyhow::Context;
use clap::{CommandFactory, Parser, Subcommand};
use hyperverge_control_api as api;
use hyperverge_control_base::roles::{Role, Roles};
use hyperverge_control_base::settings::{Settings, SettingsArgs};
use hyperverge_control_base::{clock, telemetry};
use hyperverge_control_plane::backup::{self, commands};
use hyperverge_control_plane::{app, generation, limits, rotation, server, startup, tenants};
use hyperverge_control_services::secrets::load_settings;
use hyperverge_control_store::Store;
use hyperverge_logging::{info, warn};
use rand::RngExt;
use std::io::{BufRead, IsTerminal, Read, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// With the allocator of glibc, a quarter of the time in a large outage goes to allocations.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The exit code after a second signal, as shells count a death by SIGINT.
const KILLED: i32 = 130;

/// The control plane of HyperVerge.
#[derive(Debug, Parser)]
#[command(version, about)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run until stopped. A first signal stops cleanly, a second one at once.
    Serve {
        #[command(flatten)]
        source: SettingsArgs,
        /// The roles of this process. By default all of them.
        #[arg(long, value_delimiter = ',', value_name = "ROLE")]
        roles: Vec<Role>,
    },
    /// Say whether the configuration is good, without starting.
    CheckConfig {
        #[command(flatten)]
        source: SettingsArgs,
        /// The roles that `serve` will have. By default all of them.
        #[arg(long, value_delimiter = ',', value_name = "ROLE")]
        roles: Vec<Role>,
    },
    /// Print the OpenAPI document of the API.
    Openapi,
    /// Print all metrics as a table.
    Metrics,
    /// Write the manual pages into a folder.
    #[command(hide = true)]
    Man { folder: PathBuf },
    /// Convert one upload for a control plane that runs.
    #[command(hide = true)]
    ConvertUpload,
    /// Give the monitors of a new installation a made-up past, for the demo and for benchmarks.
    #[command(hide = true)]
    GeneratePast {
        #[command(flatten)]
        source: SettingsArgs,
        /// A JSON file that describes the past.
        plan: PathBuf,
        /// Also write each check with its exact duration into this new CSV file.
        #[arg(long, value_name = "FILE")]
        checks: Option<PathBuf>,
    },
    /// Back up the database and the keys, while the control plane runs.
    Backup(commands::BackupArgs),
    /// Restore a backup. Stop the control plane first.
    Restore(commands::RestoreArgs),
    /// Copy the whole installation from SQLite into PostgreSQL. Stop the control plane first.
    MigrateTo(backup::MigrateArgs),
    /// Encrypt all stored credentials with a new key. Stop every control plane first: the
    /// command refuses while one runs.
    RotateWrappingKey {
        #[command(flatten)]
        source: SettingsArgs,
    },
    /// Show, rotate and retire the keys of this installation, or replace lost ones.
    Keys {
        #[command(subcommand)]
        command: rotation::KeysCommand,
    },
    /// Manage the organisations of this installation.
    Organisation {
        #[command(subcommand)]
        command: OrganisationCommand,
    },
    /// Recover an account, or link it to the sign-in provider, when no admin can.
    People {
        #[command(subcommand)]
        command: people_command::PeopleCommand,
    },
    /// Say whether the control plane on this host is ready, by exit code.
    Healthcheck {
        #[command(flatten)]
        source: SettingsArgs,
    },
}

#[derive(Debug, Subcommand)]
enum OrganisationCommand {
    /// Create an organisation and its owner. Reads the password from standard input. At a terminal,
    /// creates one and prints it once.
    Create {
        #[command(flatten)]
        source: SettingsArgs,
        #[arg(long)]
        name: String,
        #[arg(long)]
        owner_email: String,
    },
}

fn main() -> ExitCode {
    let done = match Cli::parse().command {
        // The stacks of a runtime's threads would count for its limit of memory.
        Command::ConvertUpload => api::convert_upload().map_err(anyhow::Error::from),
        command => run(command),
    };
    done.map_or_else(|error| complain(&error), |()| ExitCode::SUCCESS)
}

fn complain(error: &anyhow::Error) -> ExitCode {
    let text = format!("hyperverge-control-plane: {}", telemetry::chain(error.as_ref()));
    hyperverge_logging::last_words(std::io::stderr(), &text);
    ExitCode::FAILURE
}

/// Unlike `print!`, it does not panic when standard output is closed or full.
fn print(text: &str) -> anyhow::Result<()> {
    let mut out = std::io::stdout();
    out.write_all(text.as_bytes()).and_then(|()| out.flush()).context("standard output")
}

#[tokio::main]
async fn run(command: Command) -> anyhow::Result<()> {
    match command {
        Command::Serve { source, roles } => serve(&source, &roles).await,
        Command::CheckConfig { source, roles } => check_config(&source, &roles).await,
        Command::Openapi => openapi(),
        Command::ConvertUpload => anyhow::bail!("a conversion needs no runtime"),
        Command::Metrics => metrics(),
        Command::Man { folder } => Ok(clap_mangen::generate_to(Cli::command(), folder)?),
        Command::GeneratePast { source, plan, checks } => {
            let store = open_existing(&load_settings(&source)?).await?;
            let count = generation::generate(&store, &plan, checks.as_deref()).await;
            store.close().await;
            print(&format!("generated {} checks\n", count?))
        }
        Command::Backup(args) if args.is_to_stdout() => {
            let text = commands::backup(args).await?;
            std::io::stderr().write_all(text.as_bytes()).context("standard error")
        }
        Command::Backup(args) => print(&commands::backup(args).await?),
        Command::Restore(args) => print(&commands::restore(args).await?),
        Command::MigrateTo(args) => print(&backup::migrate_to(args).await?),
        Command::RotateWrappingKey { source } => {
            print(&commands::rotate_wrapping_key(&source).await?)
        }
        Command::Keys { command } => print(&command.run().await?),
        Command::Organisation { command } => organisation(command).await,
        Command::People { command } => command.run().await,
        Command::Healthcheck { source } => healthcheck(&source).await,
    }
}

async fn serve(source: &SettingsArgs, roles: &[Role]) -> anyhow::Result<()> {
    // First of all, because SIGHUP ends a process that does not listen for it.
    let hangups = signal(SignalKind::hangup())?;
    let roles = Roles::new(roles);
    let configured = startup::examine(source.source()?, &roles).map_err(|error| {
        let check =
            "`hyperverge-control-plane check-config` checks the configuration without a start";
        anyhow::anyhow!("{}\n{check}", telemetry::chain(&error))
    })?;
    let _logging = telemetry::install(&configured.settings.log)?;
    if rustls::crypto::ring::default_provider().install_default().is_err() {
        anyhow::bail!("another TLS provider is installed already");
    }
    let stop = CancellationToken::new();
    let terminate = signal(SignalKind::terminate())?;
    let interrupt = signal(SignalKind::interrupt())?;
    tokio::spawn(on_signals(terminate, interrupt, stop.clone()));
    app::serve(configured, roles, hangups, stop).await
}

async fn on_signals(mut terminate: Signal, mut interrupt: Signal, stop: CancellationToken) {
    let mut next = async || {
        tokio::select! { _ = terminate.recv() => "SIGTERM", _ = interrupt.recv() => "SIGINT" }
    };
    let signal = next().await;
    info!(signal, "stopping; another signal stops at once");
    stop.cancel();
    let signal = next().await;
    warn!(signal, "stopping at once");
    hyperverge_logging::finish();
    std::process::exit(KILLED);
}

async fn check_config(source: &SettingsArgs, roles: &[Role]) -> anyhow::Result<()> {
    let roles = Roles::new(roles);
    let configured = startup::examine(source.source()?, &roles)?;
    if let Some(warning) = rotation::check(&configured.settings, roles.signs_assignments()).await? {
        writeln!(std::io::stderr(), "warning: {warning}").context("standard error")?;
    }
    let keys = configured.settings.keys_dir();
    print(&format!("configuration is good; keys are in {}\n", keys.display()))
}

async fn healthcheck(source: &SettingsArgs) -> anyhow::Result<()> {
    // An error elsewhere in the file says nothing about the process that runs.
    // A probe needs no secret, and must work while a secret manager is away.
    let server = source.source()?.read(&|_, _| Ok(String::new()))?.settings.server;
    let listen = server.listen.parse().context("server.listen")?;
    Ok(server::probe(listen, !server.tls_cert.is_empty()).await?)
}

fn openapi() -> anyhow::Result<()> {
    print(&format!("{}\n", serde_json::to_string_pretty(&api::openapi())?))
}

fn metrics() -> anyhow::Result<()> {
    print(&hyperverge_control_services::metrics::documentation())
}

async fn organisation(command: OrganisationCommand) -> anyhow::Result<()> {
    let OrganisationCommand::Create { source, name, owner_email } = command;
    let settings = load_settings(&source)?;
    let (password, made) = password()?;
    let store = Store::open(settings.database.url.expose()).await.context("database.url")?;
    let id = tenants::create(&store, &name, &owner_email, password.clone()).await?;
    store.close().await;
    print(&format!("organisation {id}\n"))?;
    if made {
        print(&format!("password of {owner_email}, shown only now: {password}\n"))?;
    }
    Ok(())
}

/// Without its configuration, a command would create an empty database at the default path.
async fn open_existing(settings: &Settings) -> anyhow::Result<Store> {
    if let Some(file) = settings.sqlite_file().filter(|file| !file.exists()) {
        anyhow::bail!(
            "database.url: {} does not exist; name the configuration with --config",
            file.display()
        );
    }
    Store::open(settings.database.url.expose()).await.context("database.url")
}

/// A password from standard input, or a new one; whether it was made here.
fn password() -> anyhow::Result<(String, bool)> {
    let input = std::io::stdin();
    if input.is_terminal() {
        return Ok((hex::encode(clock::rng().random::<[u8; 12]>()), true));
    }
    let mut line = String::new();
    input.lock().take(limits::PASSWORD_MAX_BYTES as u64 + 2).read_line(&mut line)?;
    Ok((line.trim_end_matches(['\r', '\n']).to_owned(), false))
}
