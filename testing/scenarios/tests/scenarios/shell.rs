//! Runs the `hyperverge` CLI in tests.

use anyhow::{Result, ensure};
use serde_json::Value;
use std::path::PathBuf;
use tokio::process::Command;

/// Runs `hyperverge` with an isolated configuration directory.
pub(crate) struct Shell {
    program: PathBuf,
    config: PathBuf,
    /// Additional environment variables.
    pub(crate) environment: Vec<(&'static str, String)>,
}

/// The exit code and output of a command.
#[derive(Debug)]
pub(crate) struct Ran {
    pub(crate) code: Option<i32>,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Shell {
    pub(crate) fn new(program: PathBuf, config: PathBuf) -> Self {
        Self { program, config, environment: Vec::new() }
    }

    pub(crate) async fn run(&self, words: &[&str]) -> Result<Ran> {
        let output = Command::new(&self.program)
            .args(words)
            .env("XDG_CONFIG_HOME", &self.config)
            .env_remove("HYPERVERGE_PASSWORD")
            .envs(self.environment.iter().map(|(name, value)| (name, value)))
            .stdin(std::process::Stdio::null())
            .output()
            .await?;
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        Ok(Ran { code: output.status.code(), out: text(output.stdout), err: text(output.stderr) })
    }

    /// Runs a command that must succeed, and returns its standard output.
    pub(crate) async fn tell(&self, words: &[&str]) -> Result<String> {
        let ran = self.run(words).await?;
        ensure!(ran.code == Some(0), "{words:?}: {ran:?}");
        Ok(ran.out)
    }

    pub(crate) async fn json(&self, words: &[&str]) -> Result<Value> {
        let words: Vec<&str> = words.iter().copied().chain(["--json"]).collect();
        Ok(serde_json::from_str(&self.tell(&words).await?)?)
    }

    /// Runs a command that must exit with `code` and print each of `messages` to standard error.
    pub(crate) async fn fails(&self, typed: &[&str], code: i32, words: &[&str]) -> Result<()> {
        let ran = self.run(typed).await?;
        ensure!(ran.code == Some(code), "{typed:?}: {ran:?}");
        for words in words {
            ensure!(ran.err.contains(words), "`{words}` is not in {ran:?}");
        }
        Ok(())
    }

    pub(crate) fn tokens(&self) -> PathBuf {
        self.config.join("hyperverge").join("session.json")
    }
}
