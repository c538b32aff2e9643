//! Saves an installation and its API responses to a directory.

use super::{
    API_ROLE, Credentials, DUMP_FILE, Format5Secrets, RECORDING_FILE, RecordedToken, Recording,
};
use crate::{Testbed, WEBHOOK_CHANNEL, api_snapshot, clock};
use anyhow::{Context, Result, ensure};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// How long agents keep running after the control plane stops, so that their spools contain
/// results.
const OFFLINE_DURATION: Duration = Duration::from_secs(6);

/// Stops the installation, records its API responses, and copies the control plane's files, keys
/// and database and the agents' state to `dir`.
pub async fn pack(
    testbed: &mut Testbed,
    credentials: Option<Credentials>,
    enrollment_token: Option<RecordedToken>,
    format_5_secrets: Option<Format5Secrets>,
    dir: &Path,
) -> Result<Recording> {
    testbed.control_plane.terminate().await?;
    let control_plane_stopped_at = clock::timestamp();
    // Sleep for a fixed time to simulate a control plane outage. There is no event to wait for.
    tokio::time::sleep(OFFLINE_DURATION).await;
    let agents_stopped_at = clock::timestamp();
    for agent in &mut testbed.agents {
        agent.terminate().await?;
    }

    testbed.control_plane.set_roles(Some(API_ROLE));
    testbed.control_plane.start().await?;
    let responses = api_snapshot::record(&testbed.client, &control_plane_stopped_at).await?;
    testbed.control_plane.terminate().await?;

    let webhook_secret = testbed.receiver()?.secret(WEBHOOK_CHANNEL)?;
    let recording = Recording {
        webhook_secret,
        control_plane_stopped_at,
        agents_stopped_at,
        credentials,
        enrollment_token,
        format_5_secrets,
        responses,
    };
    std::fs::create_dir_all(dir).with_context(|| format!("making {}", dir.display()))?;
    copy_files(testbed, dir)?;
    let text = serde_json::to_vec_pretty(&recording)?;
    std::fs::write(dir.join(RECORDING_FILE), text).context(RECORDING_FILE)?;
    Ok(recording)
}

fn copy_files(testbed: &Testbed, dir: &Path) -> Result<()> {
    let source_dir = testbed.dir.as_ref().context("the installation has no folder")?.path();
    let names = testbed.agents.iter().map(|agent| format!("agent-{}", agent.region()));
    for name in names.chain(["control-plane".to_owned()]) {
        run(Command::new("cp").args(["--archive", &name]).arg(dir).current_dir(source_dir))?;
    }

    if let Some(database) = &testbed.postgres {
        let dump = dir.join(DUMP_FILE);
        // Use plain `INSERT` statements so that any client can load the dump.
        let options = ["--inserts", "--rows-per-insert=100", "--no-owner", "--no-privileges"];
        // Strip the query parameters added by sqlx, which `pg_dump` doesn't recognise.
        let url = database.url();
        let url = url.split('?').next().unwrap_or_default();
        run(Command::new("pg_dump").args(options).arg("--file").arg(&dump).arg(url))?;
        // Remove the `psql` meta-commands that newer versions of `pg_dump` add at the start and
        // end.
        let text = std::fs::read_to_string(&dump)?;
        let sql: Vec<_> = text.lines().filter(|line| !line.starts_with('\\')).collect();
        std::fs::write(&dump, sql.join("\n") + "\n")?;
    }
    Ok(())
}

fn run(command: &mut Command) -> Result<()> {
    let status = command.status().with_context(|| format!("starting {command:?}"))?;
    ensure!(status.success(), "{command:?} ended with {status}");
    Ok(())
}
