//! The `vacuum` command, which rebuilds a SQLite file of any size to erase deleted data.

use super::other_sessions::ensure_not_in_use;
use anyhow::{Context, bail, ensure};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_store::sealing;

const UNFINISHED_UPGRADE_NOTE: &str = "\
    The upgrade hasn't finished removing plain-text secrets from stored data. Start the control \
    plane, and run this command again if its log asks you to.\n";

/// Vacuums the database, and returns the text to print.
pub async fn vacuum(settings: &Settings) -> anyhow::Result<String> {
    let Some(file) = settings.sqlite_file() else {
        bail!("database.url: this command is only for SQLite; PostgreSQL vacuums itself");
    };
    ensure!(
        file.exists(),
        "database.url: {} does not exist; specify the configuration file with --config",
        file.display()
    );
    ensure_not_in_use(settings).await?;

    let store = super::open_store(settings).await.context("database.url")?;
    let result = store.vacuum(i64::MAX).await;
    let is_upgrading = sealing::has_pending_tasks(&store).await;
    store.close().await;
    result.with_context(|| format!("failed to vacuum {} (no data was lost)", file.display()))?;

    let size_mib = file.metadata()?.len() as f64 / (1024.0 * 1024.0);
    let note = if is_upgrading? { UNFINISHED_UPGRADE_NOTE } else { "" };
    Ok(format!("{}: erased deleted data, now {size_mib:.1} MiB\n{note}", file.display()))
}
