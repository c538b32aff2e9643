//! `hyperverge-agent`: see the library for what it does.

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
    /// The configuration file. By default /etc/hyperverge/agent.toml.
    #[arg(long, global = true, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run checks and report results until stopped.
    Run,
    /// Join a control plane with a token. `-` reads the token from standard input.
    Enroll {
        token: String,
        /// Do nothing if this host is enrolled already.
        #[arg(long)]
        once: bool,
    },
    /// Let checks reach private addresses. It edits the configuration file, so run it as root.
    Allow {
        /// An address or a network, such as 10.0.0.0/8.
        #[arg(required = true, value_name = "NETWORK")]
        networks: Vec<String>,
    },
    /// Give this agent a new key, while it runs or not. It keeps its id.
    RotateKey,
    /// Check each step from the configuration to the control plane, and name the one that fails.
    Doctor,
    /// Show the link, the monitors and the waiting results of the running agent. The exit code is
    /// 1 if it has a problem.
    Status {
        /// Print JSON.
        #[arg(long)]
        json: bool,
    },
    /// Say whether the configuration is good, without starting.
    CheckConfig,
    /// Say whether the agent on this host is alive, by exit code.
    Healthcheck,
    /// Write the manual pages into a folder.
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
            hyperverge_logging::last_words(std::io::stdout(), &format!("error: {error:#}"));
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
        // With a handler, a spool that reaches the process's file size limit fails a write instead of
        // ending the process.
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

/// No more workers than CPUs this process may use: on one CPU, threads that hand
/// each other work and wake each other up cost more than the checks' own code.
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

/// Asks the agent that runs on this host.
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

/// Prints a line for people; a closed standard output is no reason to fail.
fn say(line: &str) {
    let _closed = writeln!(std::io::stdout(), "{line}");
}
