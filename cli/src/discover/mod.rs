//! `hyperverge discover`: keeps monitors in step with Kubernetes, or with Prometheus' lists of targets.
//!
//! A source lists targets, the template turns them into a plan, and `sync` applies the plan.

mod download;
mod endpoint;
mod kubernetes;
mod placeholder;
mod plan;
mod prometheus;
mod report;
mod sync;
mod target;
mod template;
#[cfg(test)]
mod tests;
mod vanished;
mod watch;

use crate::session::{Output, client};
use anyhow::Result;
use hyperverge_protocol::duration::Span;
use plan::Plan;
use std::path::PathBuf;
use std::process::ExitCode;
use sync::Synchroniser;
use target::Listing;
use template::Template;

/// Where targets come from.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Monitor the Ingresses, HTTPRoutes and annotated Services of a cluster.
    Kubernetes(Arguments<kubernetes::Cluster>),
    /// Monitor the targets in files of Prometheus' `file_sd`.
    #[command(alias = "file_sd")]
    FileSd(Arguments<prometheus::Files>),
    /// Monitor the targets that a server lists for Prometheus' `http_sd`.
    #[command(alias = "http_sd")]
    HttpSd(Arguments<prometheus::Server>),
}

/// The options of one source, and those that all share.
#[derive(Debug, clap::Args)]
pub struct Arguments<S: clap::Args> {
    #[command(flatten)]
    targets: S,
    #[command(flatten)]
    options: Options,
}

#[derive(Debug, clap::Args)]
struct Options {
    /// A name that no other discovery has, such as the cluster's. The monitors get the source `discovery:NAME`.
    #[arg(long, value_name = "NAME", value_parser = source_name)]
    source: String,
    /// File with the monitors that each target gets. Without it, each gets one HTTP or TCP monitor.
    #[arg(long, value_name = "FILE")]
    template: Option<PathBuf>,
    /// Keep running, and follow changes.
    #[arg(long)]
    watch: bool,
    /// Time between two listings.
    #[arg(long, value_name = "DURATION", default_value = "10s", requires = "watch", value_parser = watch::interval)]
    interval: Span,
    /// How long a vanished target is still checked, so that it can open an incident.
    #[arg(long, value_name = "DURATION", default_value = "15m", requires = "watch")]
    grace: Span,
    /// Delete the monitors of vanished targets, instead of pausing them.
    #[arg(long)]
    prune: bool,
    /// Believe a source that lists no target, and pause or delete all its monitors.
    #[arg(long)]
    allow_empty: bool,
    /// Only show what would change. Exits with 7 if something would.
    #[arg(long, conflicts_with = "watch")]
    dry_run: bool,
    #[command(flatten)]
    output: Output,
}

/// The prefix keeps a discovery from pausing the monitors of a repository with the same name.
fn source_name(name: &str) -> Result<String, &'static str> {
    match name.trim() {
        "" => Err("must not be empty"),
        name => Ok(format!("discovery:{}", name.strip_prefix("discovery:").unwrap_or(name))),
    }
}

pub(crate) async fn run(command: Command) -> Result<ExitCode> {
    match command {
        Command::Kubernetes(Arguments { targets, options }) => {
            let api = targets.api()?;
            discover(&options, async || targets.list(&api).await).await
        }
        Command::FileSd(Arguments { targets, options }) => {
            discover(&options, async || targets.list()).await
        }
        Command::HttpSd(Arguments { targets, options }) => {
            let downloader = targets.downloader()?;
            discover(&options, async || targets.list(&downloader).await).await
        }
    }
}

async fn discover(options: &Options, list: impl AsyncFn() -> Listing) -> Result<ExitCode> {
    let template = Template::read(options.template.as_deref())?;
    let mut synchroniser = Synchroniser::new(client()?, options);
    let plan = async || Plan::new(list().await, &template);
    if options.watch {
        watch::run(options, synchroniser, plan).await?;
        return Ok(ExitCode::SUCCESS);
    }
    let report = synchroniser.run(&plan().await, std::time::Duration::ZERO).await?;
    report.print(options.output);
    Ok(ExitCode::from(report.exit_code()))
}
