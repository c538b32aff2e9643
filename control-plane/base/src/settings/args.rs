//! The options `--config` and `--set`, which every command with settings has.

use super::{Source, process_environment};
use anyhow::Context;
use clap::Args;
use hyperverge_protocol::settings::Override;
use std::path::PathBuf;

/// Where settings come from. The environment overrides the file, and `--set` overrides both.
#[derive(Debug, Args)]
pub struct SettingsArgs {
    /// Configuration file (TOML).
    #[arg(long, value_name = "FILE", env = "HYPERVERGE_CONFIG")]
    config: Option<PathBuf>,
    /// Sets one key, and overrides the file and the environment.
    #[arg(long = "set", value_name = "SECTION.KEY=VALUE")]
    set: Vec<String>,
}

impl SettingsArgs {
    /// The file, the environment and the flags, not read yet.
    pub fn source(&self) -> anyhow::Result<Source> {
        let mut flags = Vec::new();
        for pair in &self.set {
            let (key, text) = pair.split_once('=').context("--set needs SECTION.KEY=VALUE")?;
            flags.push(Override::new(key.trim(), text, "--set"));
        }
        let environment = process_environment();
        Ok(Source { file: self.config.clone(), environment, flags })
    }
}
