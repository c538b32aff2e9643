//! The `hyperverge-agent` binary.
//!
//! Parses the command line, sets up the runtime and dispatches to the library crate. Start at
//! `execute`, or at `app::run` for the agent itself.

use anyhow::Context;
use clap::{CommandFactory, Parser, Subcommand};
use hyperverge_agent::config::{Config, DEFAULT_FILE};
use hyperverge_agent::prober::RealProber;
use hyperverge_agent::status::Report;
use hyperverge_agent::{allow, app, doctor, enroll, limits, logging, rotate_key, server};
use hyperverge_protocol::identity::fingerprint;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// Probes targets from one region and reports signed results.
#[derive(Debug, Parser)]
#[command(name = "hyperverge-agent", version)]
struct Arguments {
    /// Path to the configuration file. Defaults to /etc/hyperverge/agent.toml.
    #[arg(long, global = true, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run checks and report results until stopped.
    Run,
    /// Enrol with a control plane using a token. Pass `-` to read the token from standard input.
    Enroll {
        token: String,
        /// Do nothing if this host is already enrolled.
        #[arg(long)]
        once: bool,
    },
    /// Allow checks to reach private addresses. Run as root, because this edits the configuration
    /// file.
    Allow {
        /// An IP address or network, such as 10.0.0.0/8.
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
    let arguments = Arguments::parse();
    // Fails only if a provider is already installed, which is harmless.
    let _installed = rustls::crypto::ring::default_provider().install_default();
    match execute(arguments) {
        Ok(code) => code,
        Err(error) => {
            hyperverge_logging::print_exit_message(std::io::stdout(), &format!("error: {error:#}"));
            ExitCode::FAILURE
        }
    }
}

fn execute(arguments: Arguments) -> anyhow::Result<ExitCode> {
    let config = || Config::load(arguments.config.as_deref());
    match arguments.command {
        Command::Run => config().map_err(Into::into).and_then(|it| run(&it)).map_err(|error| {
            anyhow::anyhow!("{error:#}\n`hyperverge-agent doctor` checks each step of a start")
        }),
        Command::Allow { networks } => {
            allow::allow(&arguments.config.unwrap_or_else(|| DEFAULT_FILE.into()), &networks)?;
            say("allowed from the next start on: systemctl restart hyperverge-agent");
            Ok(ExitCode::SUCCESS)
        }
        Command::Enroll { token, once } => {
            let config = config()?;
            let _logging = logging::start(&config.log)?;
            if once && enroll::is_enrolled(&config)? {
                say("this host is enrolled already");
                return Ok(ExitCode::SUCCESS);
            }
            let token = if token == "-" { read_token()? } else { token };
            let outcome = runtime(&config)?.block_on(enroll::enroll(&config, &token))?;
            say(&format!("enrolled agent {} in region {}", outcome.agent_id, outcome.region));
            Ok(ExitCode::SUCCESS)
        }
        Command::RotateKey => {
            let config = config()?;
            let key = runtime(&config)?.block_on(rotate_key::rotate_key(&config))?;
            say(&format!("agent {} has the new key {}", key.agent_id, fingerprint(&key.signing)));
            Ok(ExitCode::SUCCESS)
        }
        Command::Doctor => {
            let config = config()?;
            let findings = runtime(&config)?.block_on(doctor::examine(&config));
            for finding in &findings {
                say(&format!("{:<4} {:<9} {}", finding.mark.as_str(), finding.layer, finding.says));
            }
            let all_good = findings.iter().all(|finding| finding.mark != doctor::Mark::Fail);
            Ok(if all_good { ExitCode::SUCCESS } else { ExitCode::FAILURE })
        }
        Command::CheckConfig => {
            RealProber::new(&config()?)?;
            say("the configuration is good");
            Ok(ExitCode::SUCCESS)
        }
        Command::Status { json } => status(&config()?, json),
        Command::Healthcheck => request(&config()?, "/live").map(|_| ExitCode::SUCCESS),
        Command::Man { folder } => {
            clap_mangen::generate_to(Arguments::command(), folder)?;
            Ok(ExitCode::SUCCESS)
        }
    }
}

fn run(config: &Config) -> anyhow::Result<ExitCode> {
    let _logging = logging::start(&config.log)?;
    let prober = Arc::new(RealProber::new(config)?);
    runtime(config)?.block_on(async {
        let stop = CancellationToken::new();
        // Handle SIGXFSZ, so that exceeding the file size limit fails the spool write instead of
        // killing the process.
        let _size_limit = signal(SignalKind::from_raw(libc::SIGXFSZ))?;
        let mut terminate = signal(SignalKind::terminate())?;
        let mut interrupt = signal(SignalKind::interrupt())?;
        let asked = stop.clone();
        tokio::spawn(async move {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
            asked.cancel();
        });
        app::run(config, prober, stop).await
    })?;
    Ok(ExitCode::SUCCESS)
}

/// Builds a runtime with at most one worker per available CPU. On a single CPU, handing work
/// between threads costs more than the checks themselves.
fn runtime(config: &Config) -> anyhow::Result<Runtime> {
    let cpus = std::thread::available_parallelism().map_or(1, usize::from);
    let workers = cpus.min(config.runtime.workers as usize);
    let mut builder =
        if workers == 1 { Builder::new_current_thread() } else { Builder::new_multi_thread() };
    if workers > 1 {
        builder.worker_threads(workers);
    }
    builder.enable_all().build().context("cannot start the runtime")
}

fn status(config: &Config, json: bool) -> anyhow::Result<ExitCode> {
    let answer = request(config, "/status")?;
    let report: Report = serde_json::from_str(&answer).context("the answer is no status")?;
    say(&if json { answer } else { report.to_string() });
    Ok(if report.problems.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Sends an HTTP request to the agent running on this host.
fn request(config: &Config, path: &str) -> anyhow::Result<String> {
    let address = server::address(config)?;
    let answer = runtime(config)?.block_on(async {
        tokio::time::timeout(limits::HEALTHCHECK_TIMEOUT, server::request(address, path)).await
    });
    let answer = answer.map_err(|_| anyhow::anyhow!("{address} does not answer in time"))?;
    answer.with_context(|| format!("no agent answers on {address}"))
}

fn read_token() -> anyhow::Result<String> {
    let mut token = String::new();
    std::io::stdin().read_line(&mut token).context("cannot read the token")?;
    Ok(token)
}

/// Prints a line, ignoring errors such as a closed standard output.
fn say(line: &str) {
    let _closed = writeln!(std::io::stdout(), "{line}");
}
