//! Saves an installation and its API responses to a directory.

use super::{API_ONLY, Credentials, DUMP_FILE, RECORD_FILE, Recorded, RecordedToken};
use crate::{Bed, WEBHOOK_CHANNEL, answers, clock};
use anyhow::{Context, Result, ensure};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// How long agents keep running after the control plane stops, so that their spools contain
/// results.
const AWAY: Duration = Duration::from_secs(6);

/// Stops the installation, records its API responses, and copies the control plane's files, keys
/// and database and the agents' state to `dir`.
pub async fn pack(
    bed: &mut Bed,
    credentials: Option<Credentials>,
    enrollment_token: Option<RecordedToken>,
    folder: &Path,
) -> Result<Recorded> {
    bed.control_plane.terminate().await?;
    let away_since = clock::timestamp();
    // This sleep is the outage itself, so there is no condition to wait for.
    tokio::time::sleep(AWAY).await;
    let away_until = clock::timestamp();
    for agent in &mut bed.agents {
        agent.terminate().await?;
    }

    bed.control_plane.set_roles(Some(API_ONLY));
    bed.control_plane.start().await?;
    let answers = answers::record(&bed.client, &away_since).await?;
    bed.control_plane.terminate().await?;

    let webhook_secret = bed.receiver()?.secret(WEBHOOK_CHANNEL)?;
    let recorded =
        Recorded { webhook_secret, away_since, away_until, credentials, enrollment_token, answers };
    std::fs::create_dir_all(folder).with_context(|| format!("making {}", folder.display()))?;
    copy_files(bed, folder)?;
    let text = serde_json::to_vec_pretty(&recorded)?;
    std::fs::write(folder.join(RECORD_FILE), text).context(RECORD_FILE)?;
    Ok(recorded)
}

fn copy_files(bed: &Bed, folder: &Path) -> Result<()> {
    let from = bed.folder.as_ref().context("the installation has no folder")?.path();
    let names = bed.agents.iter().map(|agent| format!("agent-{}", agent.region()));
    for name in names.chain(["control-plane".to_owned()]) {
        run(Command::new("cp").args(["--archive", &name]).arg(folder).current_dir(from))?;
    }

    if let Some(database) = &bed.postgres {
        let dump = folder.join(DUMP_FILE);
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
