//! Runs the selected benchmark cases and collects their result tables.

mod fleet;
mod hung;
mod icmp;
mod overload;
mod requests;
mod times;
mod truth;

use crate::agent::Agent;
use crate::nginx::Nginx;
use crate::say;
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
        default_value = "http,https,tcp,icmp,truth,times,overload,hung,fleet"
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
struct Bench {
    agent: Agent,
    nginx: Nginx,
    dir: PathBuf,
    rounds: u32,
    seconds: u64,
}

pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let dir = crate::beside()?.join("peers");
        std::fs::create_dir_all(&dir)?;
        let program = arguments.agent.canonicalize()?;
        let bench = Bench {
            agent: Agent { program, dir: dir.clone() },
            nginx: Nginx::start(&dir.join("nginx")).await?,
            rounds: arguments.rounds,
            seconds: arguments.seconds,
            dir,
        };

        // Handle Ctrl-C so that changes to the host are undone on interruption.
        let done = tokio::select! {
            done = bench.cases(arguments) => done,
            _ = tokio::signal::ctrl_c() => Err(anyhow::anyhow!("interrupted")),
        };
        bench.nginx.stop().await?;
        done
    })
}

impl Bench {
    /// Runs all selected cases, and then returns an error if any goal was missed.
    async fn cases(&self, arguments: &Arguments) -> anyhow::Result<()> {
        let mut text = String::new();
        let mut goals = Vec::new();
        for name in &arguments.cases {
            say(&format!("==> {name}"));
            let mut table = self.case(name).await.with_context(|| format!("case {name}"))?;
            goals.append(&mut table.goals);
            say(&table.text());
            text.push_str(&table.text());
            text.push('\n');
            std::fs::write(&arguments.out, &text)?;
        }

        let table = table::goals(&goals);
        say(&table);
        text.push_str(&table);
        std::fs::write(&arguments.out, &text)?;

        let open = goals.iter().filter(|goal| !goal.met).count();
        anyhow::ensure!(open == 0, "{open} of {} goals are not met", goals.len());
        Ok(())
    }

    async fn case(&self, name: &str) -> anyhow::Result<Table> {
        match name {
            "http" => requests::http(self).await,
            "https" => requests::https(self).await,
            "tcp" => requests::tcp(self).await,
            "icmp" => icmp::run(self).await,
            "times" => times::run(self).await,
            "truth" => truth::run(self).await,
            "overload" => overload::run(self).await,
            "hung" => hung::run(self).await,
            "fleet" => fleet::run(self).await,
            _ => anyhow::bail!("no case is called {name:?}"),
        }
    }
}
