//! The `hyperverge-agent` binary.
//!
//! Parses the command line, sets up the runtime and dispatches to the library crate. Start at
//! `execute`, or at `app::run` for the agent itself.

use anyhow::Context;
use clap::error::{ContextKind, ContextValue};
use clap::{CommandFactory, Parser, Subcommand};
use hyperverge_agent::config::{Config, DEFAULT_FILE};
use hyperverge_agent::installation::Installation;
use hyperverge_agent::prober::RealProber;
use hyperverge_agent::status::StatusReport;
use hyperverge_agent::{allow, app, doctor, enroll, identity, limits, rotate_key, server};
use hyperverge_protocol::identity::fingerprint;
use hyperverge_protocol::token::PREFIX as TOKEN_PREFIX;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

const EXAMPLES: &str = "\
Examples:
  hyperverge-agent enroll TOKEN       # Connect this host to a control plane
  hyperverge-agent run                # Run checks in the foreground
  hyperverge-agent allow 10.0.0.0/8   # Allow checks on a private network
  hyperverge-agent status --json      # Show the running agent's status
  hyperverge-agent doctor             # Troubleshoot connection problems";

const ENROLL_EXAMPLES: &str = "\
Examples:
  hyperverge-agent enroll TOKEN
  hyperverge-agent enroll --once -    # Read the token from standard input";

const ALLOW_EXAMPLES: &str = "\
Examples:
  hyperverge-agent allow 192.168.1.20
  hyperverge-agent allow 10.0.0.0/8 fd00::/8";

/// Run HyperVerge checks from this host and send the results to the control plane.
#[derive(Debug, Parser)]
#[command(name = "hyperverge-agent", version, after_help = EXAMPLES)]
struct Arguments {
    /// Path to the configuration file. Defaults to /etc/hyperverge/agent.toml.
    #[arg(long, global = true, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run checks and report results until stopped. A new host first enrols with the token in
    /// HYPERVERGE_ENROLLMENT__TOKEN or HYPERVERGE_ENROLLMENT__TOKEN_FILE.
    Run,
    /// Enrol this host with a control plane.
    #[command(visible_alias = "enrol", after_help = ENROLL_EXAMPLES)]
    Enroll {
        /// The enrolment token, or `-` to read it from standard input.
        token: String,
        /// Do nothing if this host is already enrolled.
        #[arg(long)]
        once: bool,
    },
    /// Allow checks to reach private addresses. Run as root, because this edits the configuration
    /// file.
    #[command(after_help = ALLOW_EXAMPLES)]
    Allow {
        /// An IP address or CIDR range, such as 10.0.0.0/8.
        #[arg(required = true, value_name = "NETWORK")]
        networks: Vec<String>,
    },
    /// Replace this agent's key without changing its ID. Works whether or not the agent is running.
    RotateKey,
    /// Diagnose problems, testing each step from the configuration to the control plane connection.
    Doctor,
    /// Show the running agent's connection, monitors and unsent results. Exits with code 1 if there
    /// is a problem.
    Status {
        /// Print the status as JSON.
        #[arg(long)]
        json: bool,
    },
    /// Validate the configuration without starting the agent.
    CheckConfig,
    /// Exit with code 0 if the agent on this host is alive.
    Healthcheck,
    /// Write the man pages to a directory.
    #[command(hide = true)]
    Man { folder: PathBuf },
}

fn main() -> ExitCode {
    let arguments = Arguments::try_parse().unwrap_or_else(|error| hide_token(error).exit());
    // Fails only if a provider is already installed, which is harmless.
    let _installed = hyperverge_trust::crypto_provider().install_default();
    let result = execute(arguments);
    hyperverge_platform::ownership::hand_back();
    match result {
        Ok(code) => code,
        Err(error) => {
            hyperverge_logging::print_exit_message(std::io::stdout(), &format!("error: {error:#}"));
            ExitCode::FAILURE
        }
    }
}

/// Removes a misplaced enrolment token from a usage error, which often ends up in a container's log.
fn hide_token(mut error: clap::Error) -> clap::Error {
    for kind in [ContextKind::InvalidArg, ContextKind::InvalidSubcommand, ContextKind::InvalidValue]
    {
        if error.get(kind).is_some_and(|value| value.to_string().contains(TOKEN_PREFIX)) {
            let tip = "run `hyperverge-agent enroll TOKEN`, or set HYPERVERGE_ENROLLMENT__TOKEN";
            error.insert(kind, ContextValue::String("<TOKEN>".to_owned()));
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
        }
    }
    error
}

fn execute(arguments: Arguments) -> anyhow::Result<ExitCode> {
    let config = || {
        Config::load(arguments.config.as_deref())
            .inspect(|config| hyperverge_platform::ownership::watch(&config.state_dir))
    };
    match arguments.command {
        Command::Run => {
            config().map_err(Into::into).and_then(|config| run(&config)).map_err(|error| {
                anyhow::anyhow!("{error:#}\nRun `hyperverge-agent doctor` to diagnose the problem.")
            })
        }
        Command::Allow { networks } => {
            allow::allow(&arguments.config.unwrap_or_else(|| DEFAULT_FILE.into()), &networks)?;
            let restart = Installation::detect().restart_advice();
            print_line(&format!("updated the allowlist; to apply it, {restart}"));
            Ok(ExitCode::SUCCESS)
        }
        Command::Enroll { token, once } => {
            let config = config()?;
            let _logging = hyperverge_logging::start(&config.log.level, config.log.format)?;
            if once && enroll::is_enrolled(&config)? {
                print_line("this host is already enrolled");
                return Ok(ExitCode::SUCCESS);
            }
            let token = if token == "-" { read_token()? } else { token };
            let outcome = build_runtime()?.block_on(enroll::enroll(&config, &token))?;
            print_line(&format!(
                "enrolled agent {} in region {}",
                outcome.agent_id, outcome.region
            ));
            Ok(ExitCode::SUCCESS)
        }
        Command::RotateKey => {
            let config = config()?;
            let key = build_runtime()?.block_on(rotate_key::rotate_key(&config))?;
            print_line(&format!(
                "rotated the key for agent {}; the new fingerprint is {}",
                key.agent_id,
                fingerprint(&key.signing_key)
            ));
            Ok(ExitCode::SUCCESS)
        }
        Command::Doctor => {
            let config = config()?;
            let findings = build_runtime()?.block_on(doctor::diagnose(&config));
            for finding in &findings {
                print_line(&format!(
                    "{:<4} {:<9} {}",
                    finding.status.as_str(),
                    finding.layer,
                    finding.message
                ));
            }
            let all_passed =
                findings.iter().all(|finding| finding.status != doctor::FindingStatus::Fail);
            Ok(if all_passed { ExitCode::SUCCESS } else { ExitCode::FAILURE })
        }
        Command::CheckConfig => check_config(&config()?),
        Command::Status { json } => print_status(&config()?, json),
        Command::Healthcheck => query_local_agent(&config()?, "/live").map(|_| ExitCode::SUCCESS),
        Command::Man { folder } => {
            clap_mangen::generate_to(Arguments::command(), folder)?;
            Ok(ExitCode::SUCCESS)
        }
    }
}

fn check_config(config: &Config) -> anyhow::Result<ExitCode> {
    RealProber::new(config)?;
    if matches!(identity::load(&config.state_dir), Ok(None)) {
        config.enrollment.read_token()?;
    }
    for warning in &config.warnings {
        writeln!(std::io::stderr(), "warning: {warning}")?;
    }
    print_line("the configuration is valid");
    Ok(ExitCode::SUCCESS)
}

fn run(config: &Config) -> anyhow::Result<ExitCode> {
    let _logging = hyperverge_logging::start(&config.log.level, config.log.format)?;
    for warning in &config.warnings {
        tracing::warn!("{warning}");
    }
    hyperverge_platform::open_files::raise_limit();

    let prober = Arc::new(RealProber::new(config)?);
    build_runtime()?.block_on(async {
        let stop = CancellationToken::new();
        // Handle SIGXFSZ, so that exceeding the file size limit fails the spool write instead of
        // killing the process.
        let _sigxfsz_handler = signal(SignalKind::from_raw(libc::SIGXFSZ))?;
        let mut terminate = signal(SignalKind::terminate())?;
        let mut interrupt = signal(SignalKind::interrupt())?;
        let stop_on_signal = stop.clone();
        tokio::spawn(async move {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
            stop_on_signal.cancel();
        });
        app::run(config, prober, stop).await
    })?;
    Ok(ExitCode::SUCCESS)
}

/// Builds the main thread's runtime. A busy agent runs its checks on other threads.
fn build_runtime() -> anyhow::Result<Runtime> {
    Builder::new_current_thread().enable_all().build().context("cannot start the runtime")
}

fn print_status(config: &Config, json: bool) -> anyhow::Result<ExitCode> {
    let body = query_local_agent(config, "/status")?;
    let report: StatusReport =
        serde_json::from_str(&body).context("invalid status response from the agent")?;
    print_line(&if json { body } else { report.to_string() });
    Ok(if report.problems.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Sends an HTTP request to the agent running on this host.
fn query_local_agent(config: &Config, path: &str) -> anyhow::Result<String> {
    let address = server::local_address(config)?;
    let result = build_runtime()?.block_on(async {
        tokio::time::timeout(limits::HEALTHCHECK_TIMEOUT, server::request(address, path)).await
    });
    let response =
        result.map_err(|_| anyhow::anyhow!("timed out waiting for the agent at {address}"))?;
    response.with_context(|| format!("cannot reach the agent at {address} (is it running?)"))
}

fn read_token() -> anyhow::Result<String> {
    let mut token = String::new();
    std::io::stdin().read_line(&mut token).context("cannot read the token")?;
    Ok(token)
}

/// Prints a line, ignoring errors such as a closed standard output.
fn print_line(line: &str) {
    let _result = writeln!(std::io::stdout(), "{line}");
}
