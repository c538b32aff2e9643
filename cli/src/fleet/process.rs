//! Spawns and signals child processes, capturing their output in a log file.

use anyhow::{Context, Result};
use hyperverge_platform::environment::UNPREFIXED_SETTINGS;
use rustix::process::{Pid, Signal, kill_process};
use std::fs::OpenOptions;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use tokio::process::{Child, Command};

/// How long to wait after SIGTERM before killing a process.
const TERMINATE_TIMEOUT: Duration = Duration::from_secs(15);
/// Number of log lines to include in an error message.
const LOG_TAIL_LINES: usize = 15;

/// A child process, which is killed on drop.
#[derive(Debug)]
pub struct Process {
    name: String,
    log_path: PathBuf,
    child: Child,
}

impl Process {
    /// Spawns `binary` and appends its output to `log`.
    ///
    /// The child inherits the current environment, except for variables that would change its
    /// settings. The variables in `env` are then added.
    pub fn start(
        name: &str,
        binary: &Path,
        arguments: &[&str],
        env: &[(String, String)],
        log: &Path,
    ) -> Result<Self> {
        if let Some(dir) = log.parent() {
            std::fs::create_dir_all(dir)
                .with_context(|| format!("could not create {}", dir.display()))?;
        }
        let output = OpenOptions::new()
            .create(true)
            .append(true)
            .open(log)
            .with_context(|| format!("could not open {}", log.display()))?;

        let mut command = Command::new(binary);
        for (variable, _) in std::env::vars_os() {
            let text = variable.to_string_lossy();
            if text.starts_with("HYPERVERGE_") || UNPREFIXED_SETTINGS.contains(&text.as_ref()) {
                command.env_remove(&variable);
            }
        }

        let child = command
            .args(arguments)
            .envs(env.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            .stderr(output.try_clone()?)
            .stdout(output)
            .kill_on_drop(true)
            .spawn()
            .with_context(|| format!("could not start {}", binary.display()))?;
        Ok(Self { name: name.to_owned(), log_path: log.to_owned(), child })
    }

    /// Returns the process ID, or `None` once [`Self::wait`] or [`Self::try_wait`] has observed the
    /// exit.
    pub fn id(&self) -> Option<u32> {
        self.child.id()
    }

    pub fn log_path(&self) -> &Path {
        &self.log_path
    }

    /// Sends a signal to the process, if it is still running.
    pub fn signal(&self, signal: Signal) -> Result<()> {
        let id = self.child.id().and_then(|id| i32::try_from(id).ok()).and_then(Pid::from_raw);
        match id {
            Some(id) => kill_process(id, signal)
                .with_context(|| format!("could not send {signal:?} to {}", self.name)),
            None => Ok(()),
        }
    }

    /// Waits for the process to exit.
    pub async fn wait(&mut self) -> Result<ExitStatus> {
        self.child.wait().await.with_context(|| format!("could not wait for {}", self.name))
    }

    /// Returns the exit status if the process has exited, without blocking.
    pub fn try_wait(&mut self) -> Result<Option<ExitStatus>> {
        self.child
            .try_wait()
            .with_context(|| format!("could not check whether {} is running", self.name))
    }

    /// Sends SIGTERM, followed by SIGKILL if the process doesn't exit in time. Returns `false` if
    /// it had to be killed.
    pub async fn terminate(mut self) -> Result<bool> {
        self.signal(Signal::TERM)?;
        match tokio::time::timeout(TERMINATE_TIMEOUT, self.child.wait()).await {
            Ok(_) => Ok(true),
            Err(_) => self.kill().await.map(|()| false),
        }
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub async fn kill(mut self) -> Result<()> {
        self.child.kill().await.with_context(|| format!("could not kill {}", self.name))
    }

    /// Returns the last lines of the log, for use in an error message.
    pub fn log_tail(&self) -> String {
        let text = std::fs::read(&self.log_path).unwrap_or_default();
        let text = String::from_utf8_lossy(&text);
        let lines: Vec<_> = text.lines().collect();
        let tail_start = lines.len().saturating_sub(LOG_TAIL_LINES);
        format!("last lines of {}:\n{}", self.log_path.display(), lines[tail_start..].join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spawn_shell(script: &str, dir: &Path) -> Process {
        let log = dir.join("logs/shell.log");
        Process::start("shell", Path::new("/bin/sh"), &["-c", script], &[], &log).expect("started")
    }

    #[tokio::test]
    async fn stdout_and_stderr_are_written_to_log() {
        let dir = tempfile::tempdir().expect("a folder");
        let mut process = spawn_shell("echo one; echo two >&2; exit 3", dir.path());
        assert_eq!(process.wait().await.expect("ended").code(), Some(3));
        assert!(process.log_tail().ends_with("one\ntwo"), "{}", process.log_tail());
    }

    #[tokio::test]
    async fn terminate_and_kill_stop_process() {
        let dir = tempfile::tempdir().expect("a folder");
        assert!(
            spawn_shell("exec tail -f /dev/null", dir.path()).terminate().await.expect("ended")
        );
        let process = spawn_shell("exec tail -f /dev/null", dir.path());
        let id = process.id().expect("runs");
        process.kill().await.expect("killed");
        let pid = Pid::from_raw(id.cast_signed()).expect("a process ID");
        assert!(rustix::process::test_kill_process(pid).is_err(), "gone and waited for");
    }
}
