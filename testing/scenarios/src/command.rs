//! Runs external commands.

use anyhow::{Result, ensure};
use tokio::process::Command;

/// Runs `command` to completion. If it fails, the error includes its stdout and stderr.
pub async fn ensure_success(command: &mut Command) -> Result<()> {
    let output = command.kill_on_drop(true).output().await?;
    let streams =
        [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned());
    ensure!(
        output.status.success(),
        "{command:?} ended with {}:\n{}",
        output.status,
        streams.join("\n")
    );
    Ok(())
}
