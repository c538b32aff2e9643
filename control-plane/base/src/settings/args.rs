//! The `--config`, `--data` and `--set` options, shared by every command that loads settings.

use super::ConfigLoader;
use anyhow::Context;
use clap::Args;
use hyperverge_protocol::settings::Override;
use std::path::PathBuf;

/// Configuration options. Environment variables override the file, and `--set` overrides both.
#[derive(Debug, Args)]
pub struct SettingsArgs {
    /// Path to the TOML configuration file.
    #[arg(long, value_name = "FILE", env = "HYPERVERGE_CONFIG")]
    config: Option<PathBuf>,
    /// The data directory of an installation that runs with `hyperverge one-host --data DIR`.
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Sets a configuration key, overriding the file and environment variables.
    #[arg(long = "set", value_name = "SECTION.KEY=VALUE")]
    set: Vec<String>,
}

impl SettingsArgs {
    /// Collects the file path, environment variables and flags, without loading the configuration.
    pub fn source(&self) -> anyhow::Result<ConfigLoader> {
        let mut flags = Vec::new();
        for pair in &self.set {
            let (key, text) =
                pair.split_once('=').context("--set must be in the format SECTION.KEY=VALUE")?;
            flags.push(Override::new(key.trim(), text, "--set"));
        }
        let mut environment = hyperverge_platform::environment::variables();
        // Unlike other empty placeholders, this one can mean that a deployment has lost its secret.
        if std::env::var("DATABASE_URL").is_ok_and(|url| url.trim().is_empty()) {
            environment.push(("DATABASE_URL".to_owned(), String::new()));
        }

        let data_dir = self.data.as_ref().map(std::path::absolute).transpose().context("--data")?;
        Ok(ConfigLoader { file: self.config.clone(), data_dir, environment, flags })
    }
}
