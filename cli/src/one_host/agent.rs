//! Enrols the local agent, and restarts it whenever it exits.

use super::send;
use crate::print;
use anyhow::Result;
use hyperverge_protocol::settings::{AGENT_ENV_PREFIX, ENV_PREFIX};
use rustix::process::Signal;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use tokio::process::{Child, Command};

/// Environment variables that the agent inherits in addition to its own settings. All others are
/// withheld, because they may contain the control plane's secrets.
const SHARED: [&str; 4] = ["LOG_LEVEL", "SSL_CERT_DIR", "SSL_CERT_FILE", "TZ"];
const RESTART_AFTER: Duration = Duration::from_secs(5);
/// How long the agent has to stop. Containers get 10 seconds in total, and the control plane needs
/// part of that.
const STOP_WITHIN: Duration = Duration::from_secs(5);

/// Returns the environment variables that configure the local agent.
fn variables() -> impl Iterator<Item = (String, String)> {
    let all = std::env::vars_os();
    let all = all.filter_map(|(name, text)| name.into_string().ok().zip(text.into_string().ok()));
    all.filter(|(name, _)| name.starts_with(AGENT_ENV_PREFIX))
}

pub(super) struct OwnAgent {
    program: PathBuf,
    config: Option<PathBuf>,
    state: PathBuf,
    token: PathBuf,
    child: Option<Child>,
}

impl OwnAgent {
    pub(super) fn new(program: PathBuf, data: &Path, config: Option<PathBuf>) -> Self {
        let (state, token) = (data.join("agent"), data.join("one-host/agent-token"));
        Self { program, config, state, token, child: None }
    }

    /// Enrols or starts the agent if necessary, backing off after a failure.
    pub(super) async fn keep_running(&mut self) {
        if let Err(error) = self.step().await {
            print::aside(&format!("{error:#}; trying again in {} s", RESTART_AFTER.as_secs()));
            tokio::time::sleep(RESTART_AFTER).await;
        }
    }

    async fn step(&mut self) -> Result<()> {
        if let Some(child) = &mut self.child {
            let Some(status) = child.try_wait()? else { return Ok(()) };
            self.child = None;
            anyhow::bail!("the agent ended with {status}");
        }

        if let Ok(token) = File::open(&self.token) {
            let status =
                self.command().args(["enroll", "--once", "-"]).stdin(token).status().await?;
            anyhow::ensure!(status.success(), "the agent was not enrolled");
            std::fs::remove_file(&self.token)?;
        }

        if self.state.join("enrollment.json").exists() {
            self.child = Some(self.command().arg("run").stdin(Stdio::null()).spawn()?);
        }
        Ok(())
    }

    fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        let shared = SHARED.into_iter().filter_map(|name| Some((name, std::env::var_os(name)?)));
        let own =
            variables().map(|(name, text)| (name.replacen(AGENT_ENV_PREFIX, ENV_PREFIX, 1), text));
        command.env_clear().envs(shared).envs(own).env("HYPERVERGE_STATE_DIR", &self.state);
        command.process_group(0).kill_on_drop(true);
        if let Some(config) = &self.config {
            command.arg("--config").arg(config);
        }
        command
    }

    /// Stops the agent gracefully so that it can deliver its final results, killing it after a
    /// timeout.
    pub(super) async fn stop(self) {
        if let Some(mut child) = self.child {
            send(&child, Signal::TERM);
            tokio::time::timeout(STOP_WITHIN, child.wait()).await.ok();
        }
    }
}
