//! Enrols the local agent, and restarts it whenever it exits.
//!
//! While the agent can't start, a marker file makes the container's health check fail.

use super::send_signal;
use crate::{clock, print};
use anyhow::{Context, Result, ensure};
use hyperverge_platform::{config_file, environment};
use hyperverge_protocol::settings::{AGENT_ENV_PREFIX, ONE_HOST_ENV_VAR};
use rustix::process::Signal;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};
use tokio::process::{Child, Command};

/// Environment variables that the agent inherits in addition to its own settings. All others are
/// withheld, because they may contain the control plane's secrets.
const INHERITED_ENV_VARS: [&str; 4] = ["LOG_LEVEL", "SSL_CERT_DIR", "SSL_CERT_FILE", "TZ"];
const RESTART_DELAY: Duration = Duration::from_secs(5);
/// How long a restarted agent must run to count as healthy, so that a crash loop never does.
const MIN_HEALTHY_UPTIME: Duration = Duration::from_secs(5);
/// How long the agent has to stop. Containers get 10 seconds in total, and the control plane needs
/// part of that.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the `state_dir` that a variable or the agent's configuration file sets.
fn configured_state_dir(config: Option<&Path>) -> Option<PathBuf> {
    std::env::var_os(format!("{AGENT_ENV_PREFIX}STATE_DIR")).map(PathBuf::from).or_else(|| {
        let text = config_file::read(config?).ok()?;
        config_file::values(&text).get("state_dir")?.as_str().map(PathBuf::from)
    })
}

/// Returns the configured state directory, unless the agent is already enrolled in the default
/// one. An empty directory would leave the agent without its key and enrolment.
fn choose_state_dir(data_dir: &Path, config: Option<&Path>) -> PathBuf {
    let default = data_dir.join("agent");
    let Some(configured) = configured_state_dir(config) else { return default };
    if configured == default || !is_enrolled(&default) {
        return configured;
    }

    print::stderr_line(&format!(
        "warning: state_dir is ignored, because the agent is enrolled in {}; to switch, stop \
         HyperVerge and move that directory to {}",
        default.display(),
        configured.display()
    ));
    default
}

fn is_enrolled(state_dir: &Path) -> bool {
    state_dir.join("enrollment.json").exists()
}

pub(super) struct LocalAgent {
    binary: PathBuf,
    config: Option<PathBuf>,
    state_dir: PathBuf,
    setup_dir: PathBuf,
    is_config_valid: bool,
    child: Option<Child>,
    started_at: Option<Instant>,
}

impl LocalAgent {
    pub(super) fn new(binary: PathBuf, data_dir: &Path, config: Option<PathBuf>) -> Self {
        let state_dir = choose_state_dir(data_dir, config.as_deref());
        let setup_dir = data_dir.join("one-host");
        Self {
            binary,
            config,
            state_dir,
            setup_dir,
            is_config_valid: false,
            child: None,
            started_at: None,
        }
    }

    /// Warns about mistakes in the agent's settings, which would otherwise go unnoticed until it
    /// enrols. They aren't fatal, because other agents may depend on the control plane.
    pub(super) async fn check_config(&mut self) {
        if environment::variables().iter().any(|(name, _)| name == "WORKER_PORT") {
            print::stderr_line(&format!(
                "warning: WORKER_PORT is ignored; use {AGENT_ENV_PREFIX}SERVER__LISTEN"
            ));
        }

        let result = self.ensure_valid_config().await;
        self.set_failing(result.is_err());
        if let Err(error) = result {
            format!("warning: {error:#}").lines().for_each(print::stderr_line);
        }
    }

    async fn ensure_valid_config(&mut self) -> Result<()> {
        if self.is_config_valid {
            return Ok(());
        }

        let result = self.command().arg("check-config").stdin(Stdio::null()).output().await;
        let output =
            result.with_context(|| format!("could not start {}", self.binary.display()))?;
        self.is_config_valid = output.status.success();
        ensure!(
            self.is_config_valid,
            "the local agent cannot run checks until you fix this:\n{}",
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).trim_end()
        );
        Ok(())
    }

    /// Enrols or starts the agent if necessary, backing off after a failure.
    pub(super) async fn supervise(&mut self) {
        if let Err(error) = self.ensure_running().await {
            self.set_failing(true);
            let message = format!("{error:#}; retrying in {}s", RESTART_DELAY.as_secs());
            message.lines().for_each(print::stderr_line);
            tokio::time::sleep(RESTART_DELAY).await;
        } else if self.started_at.is_none_or(|at| at.elapsed() >= MIN_HEALTHY_UPTIME) {
            self.set_failing(false);
        }
    }

    fn set_failing(&self, is_failing: bool) {
        let marker = self.setup_dir.join("agent-failing");
        if !is_failing {
            std::fs::remove_file(marker).ok();
        } else if let Err(error) = File::create(&marker) {
            print::stderr_line(&format!("warning: could not create {}: {error}", marker.display()));
        }
    }

    async fn ensure_running(&mut self) -> Result<()> {
        self.ensure_valid_config().await?;
        if let Some(child) = &mut self.child
            && let Some(status) = child.try_wait()?
        {
            self.child = None;
            anyhow::bail!("the agent exited ({status})");
        }
        if self.child.is_none() && is_enrolled(&self.state_dir) {
            self.child = Some(self.command().arg("run").stdin(Stdio::null()).spawn()?);
            self.started_at = Some(clock::monotonic());
        }

        // Read this marker first, because the control plane writes it after the token.
        let complete_marker = self.setup_dir.join("complete");
        let was_token_issued = complete_marker.exists();

        // A running agent also gets a token if earlier keys of the control plane were restored.
        let token_path = self.setup_dir.join("agent-token");
        if let Ok(token) = File::open(&token_path) {
            let status = self.command().args(["enroll", "-"]).stdin(token).status().await?;
            ensure!(status.success(), "could not enrol the local agent");
            std::fs::remove_file(&token_path)?;
            // An agent that was rejected would wait minutes to reconnect, so start it again.
            self.stop_child().await;
        }
        ensure!(
            !was_token_issued || is_enrolled(&self.state_dir),
            "the local agent's enrolment is missing from {}; to enrol again, delete {} and restart",
            self.state_dir.display(),
            complete_marker.display()
        );
        Ok(())
    }

    fn command(&self) -> Command {
        let mut command = Command::new(&self.binary);
        let inherited_vars =
            INHERITED_ENV_VARS.into_iter().filter_map(|name| Some((name, std::env::var_os(name)?)));
        let settings = environment::variables()
            .into_iter()
            .filter(|(name, _)| name.starts_with(AGENT_ENV_PREFIX));
        command
            .env_clear()
            .envs(inherited_vars)
            .envs(settings)
            .env(ONE_HOST_ENV_VAR, "1")
            .env(format!("{AGENT_ENV_PREFIX}STATE_DIR"), &self.state_dir);
        command.process_group(0).kill_on_drop(true);
        if let Some(config) = &self.config {
            command.arg("--config").arg(config);
        }
        command
    }

    /// Stops the agent gracefully so that it can deliver its final results, killing it after a
    /// timeout.
    pub(super) async fn stop(mut self) {
        self.set_failing(false);
        self.stop_child().await;
    }

    async fn stop_child(&mut self) {
        if let Some(mut child) = self.child.take() {
            send_signal(&child, Signal::TERM);
            tokio::time::timeout(STOP_TIMEOUT, child.wait()).await.ok();
        }
    }
}
