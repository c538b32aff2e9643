//! Runs an agent, with its key, spool and configuration in a dedicated directory.

use super::{Place, Process, toml_text};
use anyhow::{Context, Result, bail};
use std::path::PathBuf;

/// An agent that can be started, stopped, killed and restarted.
#[derive(Debug)]
pub struct Agent {
    place: Place,
    name: String,
    region: String,
    config: PathBuf,
    process: Option<Process>,
}

impl Agent {
    /// Writes the agent's configuration and enrols it with `token`, without starting it.
    pub async fn enrol(place: &Place, region: &str, token: &str) -> Result<Self> {
        let agent = Self::prepare(place, region)?;
        let mut enrolling = agent.spawn(&["enroll", token])?;
        let status = enrolling.wait().await?;
        if !status.success() {
            bail!("{} could not enrol ({status}); {}", agent.name, enrolling.last_words());
        }
        Ok(agent)
    }

    /// Writes the agent's configuration, keeping any earlier enrolment in its state directory.
    pub fn prepare(place: &Place, region: &str) -> Result<Self> {
        let name = format!("agent-{region}");
        let dir = place.dir.join(&name);
        std::fs::create_dir_all(&dir).with_context(|| format!("making {}", dir.display()))?;

        let config = dir.join("agent.toml");
        let text = format!(
            r#"state_dir = {state}

[server]
listen = "127.0.0.1:0"

# The target of this demo is on this machine.
[egress]
allow = ["127.0.0.0/8"]
"#,
            state = toml_text(&dir.join("state").display().to_string()),
        );
        std::fs::write(&config, text).with_context(|| format!("writing {}", config.display()))?;
        Ok(Self { place: place.clone(), name, region: region.to_owned(), config, process: None })
    }

    /// Sets the binary to use the next time the agent starts.
    pub fn replace_program(&mut self, program: PathBuf) {
        self.place.binaries.agent = program;
    }

    /// Starts the agent process.
    pub fn start(&mut self) -> Result<()> {
        self.process = Some(self.spawn(&["run"])?);
        Ok(())
    }

    fn spawn(&self, arguments: &[&str]) -> Result<Process> {
        let config = self.config.display().to_string();
        let arguments: Vec<_> =
            arguments.iter().copied().chain(["--config", config.as_str()]).collect();
        Process::start(
            &self.name,
            &self.place.binaries.agent,
            &arguments,
            &self.place.agent_env,
            &self.log(),
        )
    }

    /// Returns the region that the agent is enrolled in.
    pub fn region(&self) -> &str {
        &self.region
    }

    /// Returns the path of the agent's log, which is appended to across restarts.
    pub fn log(&self) -> PathBuf {
        self.place.log(&self.name)
    }

    /// Returns the agent's process, if it is running.
    pub fn process(&mut self) -> Option<&mut Process> {
        self.process.as_mut()
    }

    /// Stops the agent gracefully. Returns `false` if it had to be killed.
    pub async fn terminate(&mut self) -> Result<bool> {
        match self.process.take() {
            Some(process) => process.terminate().await,
            None => Ok(true),
        }
    }

    /// Kills the agent with SIGKILL.
    pub async fn kill(&mut self) -> Result<()> {
        match self.process.take() {
            Some(process) => process.kill().await,
            None => Ok(()),
        }
    }
}
