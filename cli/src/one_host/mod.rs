//! The `hyperverge one-host` command, which supervises a control plane and a local agent in the
//! `hyperverge` container image.
//!
//! The control plane writes the initial registration URL and the agent's token to the `one-host`
//! directory. Package installations use systemd instead of this command.

mod agent;

use crate::fleet::Binaries;
use crate::{print, signals};
use agent::LocalAgent;
use anyhow::{Context, Result, ensure};
use hyperverge_platform::directories::DEFAULT_DATA_DIR;
use hyperverge_platform::environment;
use hyperverge_protocol::settings::{ONE_HOST_ENV_VAR, split_host_port};
use rustix::process::{Pid, Signal, kill_process};
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};

/// How often to check the `one-host` directory and the agent process.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The `--first-url` in the all-in-one image's default command.
const IMAGE_FIRST_URL: &str = "https://localhost:4000/";

/// Arguments for `hyperverge one-host`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  hyperverge one-host --data ./data
  hyperverge one-host --first-url https://hyperverge.example.com")]
pub struct Options {
    /// Data directory for the control plane and the agent.
    #[arg(long, value_name = "DIR", default_value = DEFAULT_DATA_DIR)]
    data: PathBuf,
    /// The control plane's configuration file.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// The agent's configuration file. Environment variables such as HYPERVERGE_AGENT_EGRESS__ALLOW
    /// override it.
    #[arg(long, value_name = "FILE")]
    agent_config: Option<PathBuf>,
    /// Base URL of the link for creating the first account. Defaults to this host's address.
    #[arg(long, value_name = "URL")]
    first_url: Option<url::Url>,
}

/// Runs until a termination signal is received or the control plane exits.
pub async fn run(options: Options) -> Result<()> {
    hyperverge_platform::ownership::watch(&options.data);
    let result = supervise(options).await;
    hyperverge_platform::ownership::hand_back();
    result
}

async fn supervise(options: Options) -> Result<()> {
    let binaries = Binaries::next_to_current_exe()?;
    let data_dir = std::path::absolute(&options.data)?;
    let setup_dir = data_dir.join("one-host");
    let create_result = DirBuilder::new().recursive(true).mode(0o700).create(&setup_dir);
    create_result.with_context(|| {
        let uid = rustix::process::geteuid().as_raw();
        format!("could not create {} (UID {uid} needs write access)", setup_dir.display())
    })?;

    // Remove the stale registration URL. The control plane rewrites it once it is listening,
    // possibly on a different port.
    std::fs::remove_file(setup_dir.join("address")).ok();
    let url_file = setup_dir.join("public-url");
    if let Some(url) = options.first_url
        && !setup_dir.join("complete").exists()
    {
        let url = adjust_image_url(url, &environment::variables());
        std::fs::write(&url_file, url.as_str()).with_context(|| url_file.display().to_string())?;
    }

    let mut shutdown = std::pin::pin!(signals::shutdown()?);
    let mut hangup = signal(SignalKind::hangup())?;

    let mut agent = LocalAgent::new(binaries.agent, &data_dir, options.agent_config);
    agent.check_config().await;
    let mut control_plane =
        spawn_control_plane(&binaries.control_plane, &data_dir, options.config.as_deref())?;
    let mut url_printed = false;
    loop {
        let poll = async {
            url_printed = url_printed || print_registration_url(&setup_dir);
            agent.supervise().await;
            tokio::time::sleep(POLL_INTERVAL).await;
        };
        tokio::select! {
            () = &mut shutdown => break,
            _ = control_plane.wait() => break,
            _ = hangup.recv() => send_signal(&control_plane, Signal::HUP),
            () = poll => {}
        }
    }

    agent.stop().await;
    send_signal(&control_plane, Signal::TERM);
    let status = control_plane.wait().await?;
    ensure!(status.success(), "the control plane exited ({status})");
    Ok(())
}

/// Gives the image's default URL the port that the container's variables specify.
fn adjust_image_url(mut url: url::Url, variables: &[(String, String)]) -> url::Url {
    let value = |wanted: &str| {
        variables.iter().find(|(name, _)| name == wanted).map(|(_, text)| text.trim())
    };
    let port = match value("HYPERVERGE_SERVER__LISTEN") {
        Some(address) => split_host_port(address).map(|(_, port)| port),
        None => value("PORT").and_then(|port| port.parse().ok()),
    };
    if port.is_some() && value(ONE_HOST_ENV_VAR).is_some() && url.as_str() == IMAGE_FIRST_URL {
        url.set_port(port).ok();
    }
    url
}

fn spawn_control_plane(binary: &Path, data_dir: &Path, config: Option<&Path>) -> Result<Child> {
    let mut command = Command::new(binary);
    command.arg("serve").stdin(Stdio::null()).process_group(0).kill_on_drop(true);
    if let Some(config) = config {
        command.arg("--config").arg(config);
    }
    command.arg("--data").arg(data_dir);
    command.spawn().with_context(|| format!("could not start {}", binary.display()))
}

fn print_registration_url(dir: &Path) -> bool {
    let Ok(address) = std::fs::read_to_string(dir.join("address")) else { return false };
    let lines = [
        "",
        "HyperVerge is running. Open this URL to create your account:",
        "",
        address.trim(),
        "",
    ];
    lines.into_iter().for_each(print::line);

    let fingerprint = std::fs::read_to_string(dir.join("fingerprint")).unwrap_or_default();
    if !fingerprint.trim().is_empty() {
        let hint = "If your browser warns about the certificate, check that it has this SHA-256 fingerprint:";
        [hint, "", fingerprint.trim(), ""].into_iter().for_each(print::line);
    }
    true
}

/// Sends a signal to `child`, unless it has already exited.
fn send_signal(child: &Child, signal: Signal) {
    if let Some(id) = child.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)) {
        kill_process(id, signal).ok();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_default_url_of_the_image_follows_the_port() {
        for setting in [("PORT", "8080"), ("HYPERVERGE_SERVER__LISTEN", "[::]:8080")] {
            let variables = [(ONE_HOST_ENV_VAR, "1"), setting]
                .map(|(name, text)| (name.to_owned(), text.to_owned()));
            let port = |url: &str| adjust_image_url(url.parse().unwrap(), &variables).port();
            assert_eq!(port("https://localhost:4000"), Some(8080));
            assert_eq!(port("http://example.com:4000"), Some(4000));
        }
    }
}
