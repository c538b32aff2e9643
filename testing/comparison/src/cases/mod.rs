//! Runs the selected benchmark cases and collects their result tables.

mod accuracy;
mod fleet;
mod hung;
mod icmp;
mod overload;
mod phase_timings;
mod requests;

use crate::agent::Agent;
use crate::nginx::Nginx;
use crate::print_line;
use crate::table::{self, Table};
use anyhow::Context;
use std::path::PathBuf;

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Path to the agent binary to measure.
    #[arg(long)]
    agent: PathBuf,
    /// File to write the result tables to.
    #[arg(long)]
    out: PathBuf,
    /// Comma-separated names of the cases to run.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "http,https,https-by-name,https-p384,tcp,icmp,truth,times,overload,hung,fleet"
    )]
    cases: Vec<String>,
    /// Number of times to measure each prober.
    #[arg(long, default_value_t = 3)]
    rounds: u32,
    /// Length of each measurement window, in seconds.
    #[arg(long, default_value_t = 5)]
    seconds: u64,
}

/// The processes and settings shared by all cases.
#[derive(Debug)]
struct Fixture {
    agent: Agent,
    nginx: Nginx,
    dir: PathBuf,
    round_count: u32,
    window_secs: u64,
}

pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let dir = crate::exe_dir()?.join("peers");
        std::fs::create_dir_all(&dir)?;
        let binary = arguments.agent.canonicalize()?;
        let fixture = Fixture {
            agent: Agent { binary, dir: dir.clone() },
            nginx: Nginx::start(&dir.join("nginx")).await?,
            round_count: arguments.rounds,
            window_secs: arguments.seconds,
            dir,
        };

        // Handle Ctrl-C so that changes to the host are undone on interruption.
        let result = tokio::select! {
            result = fixture.run_cases(arguments) => result,
            _ = tokio::signal::ctrl_c() => Err(anyhow::anyhow!("interrupted")),
        };
        fixture.nginx.stop().await?;
        result
    })
}

impl Fixture {
    /// Runs all selected cases, and then returns an error if any goal was missed.
    async fn run_cases(&self, arguments: &Arguments) -> anyhow::Result<()> {
        let mut text = String::new();
        let mut goals = Vec::new();
        for name in &arguments.cases {
            print_line(&format!("==> {name}"));
            let mut table = self.run_case(name).await.with_context(|| format!("case {name}"))?;
            goals.append(&mut table.goals);
            print_line(&table.to_markdown());
            text.push_str(&table.to_markdown());
            text.push('\n');
            std::fs::write(&arguments.out, &text)?;
        }

        let table = table::render_goals(&goals);
        print_line(&table);
        text.push_str(&table);
        std::fs::write(&arguments.out, &text)?;

        let missed_goals = goals.iter().filter(|goal| !goal.met).count();
        anyhow::ensure!(missed_goals == 0, "{missed_goals} of {} goals are not met", goals.len());
        Ok(())
    }

    async fn run_case(&self, name: &str) -> anyhow::Result<Table> {
        match name {
            "http" => requests::http(self).await,
            "https" => requests::https(self).await,
            "https-by-name" => requests::https_by_name(self).await,
            "https-p384" => requests::https_p384(self).await,
            "tcp" => requests::tcp(self).await,
            "icmp" => icmp::run(self).await,
            "times" => phase_timings::run(self).await,
            "truth" => accuracy::run(self).await,
            "overload" => overload::run(self).await,
            "hung" => hung::run(self).await,
            "fleet" => fleet::run(self).await,
            _ => anyhow::bail!("no case is called {name:?}"),
        }
    }
}
