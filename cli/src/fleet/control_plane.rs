//! Runs a control plane, either as a single process with SQLite and all roles, or as one of several
//! replicas.

use super::{Place, Process, ReservedPort, toml_text};
use crate::client::connections;
use crate::wait::{Seen, until};
use anyhow::{Context, Result, bail};
use std::path::PathBuf;
use std::time::Duration;

/// How long to wait after startup for `/ready` to succeed.
const READY_WITHIN: Duration = Duration::from_secs(60);

/// A control plane that can be started, stopped, killed and restarted.
#[derive(Debug)]
pub struct ControlPlane {
    place: Place,
    name: String,
    roles: Option<String>,
    config: PathBuf,
    http: ReservedPort,
    link: ReservedPort,
    process: Option<Process>,
}

impl ControlPlane {
    /// Writes the configuration for a control plane with all roles, without starting it. `smtp` is
    /// the SMTP server's `host:port`.
    pub fn prepare(place: &Place, smtp: &str) -> Result<Self> {
        Self::prepare_replica(place, smtp, "control-plane", None)
    }

    /// Writes the configuration for a replica with the given `roles`, such as `api,notifier`, in
    /// the subdirectory `name`.
    pub fn prepare_replica(
        place: &Place,
        smtp: &str,
        name: &str,
        roles: Option<&str>,
    ) -> Result<Self> {
        let (http, link) = (ReservedPort::reserve()?, ReservedPort::reserve()?);
        let dir = place.dir.join(name);
        std::fs::create_dir_all(&dir).with_context(|| format!("making {}", dir.display()))?;

        let config = dir.join("control-plane.toml");
        let database = dir.join("control-plane.db");
        let text = format!(
            r#"[server]
listen = "{http}"
public_url = "http://{http}"

[link]
listen = "{link}"
advertise = ["{link}"]

[database]
url = {database}

[keys]
dir = {keys}

[mail]
smtp_url = "smtp://{smtp}"
from = "HyperVerge <hyperverge@localhost>"

# Everything in this demo runs on this machine. Outside of a demo, leave `allow` empty.
[egress]
allow = ["127.0.0.0/8"]
"#,
            http = http.address(),
            link = link.address(),
            database = toml_text(&format!("sqlite://{}", database.display())),
            keys = toml_text(&dir.join("keys").display().to_string()),
        );

        std::fs::write(&config, text).with_context(|| format!("writing {}", config.display()))?;
        let (place, name, roles) = (place.clone(), name.to_owned(), roles.map(str::to_owned));
        Ok(Self { place, name, roles, config, http, link, process: None })
    }

    /// Sets the binary to use the next time the control plane starts.
    pub fn replace_program(&mut self, program: PathBuf) {
        self.place.binaries.control_plane = program;
    }

    /// Sets the roles for the next start, such as `api,notifier`. `None` enables all roles.
    pub fn set_roles(&mut self, roles: Option<&str>) {
        self.roles = roles.map(str::to_owned);
    }

    /// Sets an environment variable for the next start.
    pub fn set_variable(&mut self, name: &str, value: &str) {
        self.place.control_plane_env.push((name.to_owned(), value.to_owned()));
    }

    /// Starts the control plane and waits until it is ready.
    pub async fn start(&mut self) -> Result<()> {
        let config = self.config.display().to_string();
        let mut arguments = vec!["serve", "--config", &config];
        if let Some(roles) = &self.roles {
            arguments.extend(["--roles", roles]);
        }
        self.process = Some(Process::start(
            &self.name,
            &self.place.binaries.control_plane,
            &arguments,
            &self.place.control_plane_env,
            &self.place.log(&self.name),
        )?);
        self.wait_until_ready().await
    }

    /// Runs a subcommand with this control plane's configuration, and returns its output.
    pub async fn run(&self, arguments: &[&str], env: &[(&str, &str)]) -> Result<String> {
        let name = format!("{}-{}", self.name, arguments.first().copied().unwrap_or_default());
        let config = self.config.display().to_string();
        let arguments: Vec<&str> = arguments.iter().copied().chain(["--config", &config]).collect();

        let mut all = self.place.control_plane_env.clone();
        all.extend(env.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        let (program, log) = (&self.place.binaries.control_plane, self.place.log(&name));
        let status = Process::start(&name, program, &arguments, &all, &log)?.wait().await?;

        let said = std::fs::read_to_string(&log).context("reading its output")?;
        if !status.success() {
            bail!("{name} ended with {status}: {said}");
        }
        Ok(said)
    }

    async fn wait_until_ready(&mut self) -> Result<()> {
        let url = format!("{}/ready", self.url());
        let http = connections(&url, READY_WITHIN)?;
        let process = self.process.as_mut().context("not started")?;
        until("the control plane is ready", READY_WITHIN, async || {
            if let Some(status) = process.ended()? {
                bail!("the control plane ended with {status}; {}", process.last_words());
            }
            Ok(match http.get(&url).send().await {
                Ok(answer) if answer.status().is_success() => Seen::Yes(()),
                Ok(answer) => Seen::NotYet(format!("{url} answers {}", answer.status())),
                Err(_) => Seen::NotYet(format!("nobody listens on {url}")),
            })
        })
        .await
        .with_context(|| process.last_words())
    }

    /// Returns the base URL of the API and the console.
    pub fn url(&self) -> String {
        format!("http://{}", self.http.address())
    }

    /// Returns the `host:port` that agents connect to.
    pub fn link(&self) -> String {
        self.link.address()
    }

    /// Returns the path of the SQLite database.
    pub fn database(&self) -> PathBuf {
        self.place.dir.join(&self.name).join("control-plane.db")
    }

    /// Returns the control plane's process, if it is running.
    pub fn process(&mut self) -> Option<&mut Process> {
        self.process.as_mut()
    }

    /// Stops the control plane gracefully. Returns `false` if it had to be killed.
    pub async fn terminate(&mut self) -> Result<bool> {
        match self.process.take() {
            Some(process) => process.terminate().await,
            None => Ok(true),
        }
    }

    /// Kills the control plane with SIGKILL.
    pub async fn kill(&mut self) -> Result<()> {
        match self.process.take() {
            Some(process) => process.kill().await,
            None => Ok(()),
        }
    }
}
