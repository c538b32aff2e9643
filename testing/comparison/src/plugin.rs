//! Runs monitoring plugins as Nagios does, with one process per check.
//!
//! Checks run sequentially, without a scheduler. The measured CPU time includes both the plugins
//! and their parent process.

use crate::measure::{self, Window};
use crate::nginx::{self, Nginx};
use crate::process::{ChildProcess, PROBER_CORE, pinned_command};
use crate::{baseline, monitors};
use anyhow::Context;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// The directory in which Debian's `monitoring-plugins-basic` installs plugins.
const PLUGIN_DIR: &str = "/usr/lib/nagios/plugins";

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    mode: baseline::Mode,
}

/// Returns the plugin command for `mode`.
pub(crate) fn command_line(mode: baseline::Mode) -> &'static str {
    match mode {
        baseline::Mode::Http => "check_http",
        baseline::Mode::Https | baseline::Mode::ByName => "check_http -S",
        baseline::Mode::Tcp => "check_tcp",
    }
}

/// Runs plugins from a child process and measures it for `seconds`.
pub(crate) async fn measure(
    nginx: &Nginx,
    mode: baseline::Mode,
    seconds: u64,
) -> anyhow::Result<Window> {
    let mut command = pinned_command(PROBER_CORE, std::env::current_exe()?);
    let child = ChildProcess::start(command.args(["plugin", mode.as_str()]))?;
    tokio::time::sleep(Duration::from_millis(500)).await;
    let window = measure::sample_process(child.pid, nginx, Duration::from_secs(seconds)).await?;
    child.terminate().await?;
    Ok(window)
}

/// Runs checks until the process is terminated.
pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let mut words = command_line(arguments.mode).split(' ');
    let binary = Path::new(PLUGIN_DIR).join(words.next().unwrap_or_default());
    let port = match arguments.mode {
        baseline::Mode::Https | baseline::Mode::ByName => nginx::HTTPS_PORT,
        baseline::Mode::Http | baseline::Mode::Tcp => nginx::HTTP_PORT,
    };
    let extra_args: Vec<&str> = words.collect();

    for iteration in 0..u32::MAX {
        let address = monitors::address(iteration).to_string();
        let mut command = Command::new(&binary);
        command.arg(if arguments.mode == baseline::Mode::Tcp { "-H" } else { "-I" }).arg(address);
        command.arg("-p").arg(port.to_string()).args(&extra_args);
        if arguments.mode != baseline::Mode::Tcp {
            command.arg("-u").arg(format!("/c{iteration}"));
        }

        let status = command.stdout(Stdio::null()).stdin(Stdio::null()).status();
        let status = status.with_context(|| format!("cannot start {}", binary.display()))?;
        anyhow::ensure!(status.success(), "{} says that the target is down", binary.display());
    }
    Ok(())
}
