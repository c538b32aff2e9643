//! Records a manual backup in the database, for the readiness list and the metrics.
//!
//! This avoids opening the store, because a backup taken before an upgrade must not migrate the
//! database.

use super::{BackupError, database_error, files, postgres};
use hyperverge_control_base::clock;
use hyperverge_control_store::RESET_SEARCH_PATH;
use hyperverge_control_store::backups::{self, BackupFile};
use hyperverge_control_store::leases::{WRITE_DETAILS_SQL, WRITE_TIMESTAMP_SQL};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{Connection, PgConnection, SqliteConnection};
use std::path::Path;
use uuid::Uuid;

/// Records the backup's time, and its `file` unless it was written to standard output.
pub(super) async fn record_manual_backup(
    url: &str,
    file: Option<BackupFile>,
) -> Result<(), BackupError> {
    write_event(url, backups::COMPLETED, None).await?;
    let Some(details) = file.and_then(|file| serde_json::to_string(&file).ok()) else {
        return Ok(());
    };
    // This fails before an upgrade, when the database has no column for the details yet.
    write_event(url, backups::MANUAL_FILE, Some(&details)).await.ok();
    Ok(())
}

async fn write_event(url: &str, name: &str, details: Option<&str>) -> Result<(), BackupError> {
    let result = match files::sqlite_file(url) {
        Some(file) => write_to_sqlite(&file, name, details).await,
        None => write_to_postgres(postgres::connect(url).await?, name, details).await,
    };
    result.map_err(database_error("database.url"))
}

async fn write_to_sqlite(file: &Path, name: &str, details: Option<&str>) -> sqlx::Result<()> {
    let options = SqliteConnectOptions::new().filename(file);
    let mut connection = SqliteConnection::connect_with(&options).await?;
    let query = |sql: &'static str| sqlx::query(sql).bind(Uuid::nil()).bind(name);
    let write = async {
        let mut tx = connection.begin().await?;
        query(WRITE_TIMESTAMP_SQL).bind(clock::wall().as_millis()).execute(&mut *tx).await?;
        if let Some(details) = details {
            query(WRITE_DETAILS_SQL).bind(details).execute(&mut *tx).await?;
        }
        tx.commit().await
    };
    let result = write.await;
    // Close even after an error, so that no journal files are left behind.
    result.and(connection.close().await)
}

async fn write_to_postgres(
    mut connection: PgConnection,
    name: &str,
    details: Option<&str>,
) -> sqlx::Result<()> {
    let mut tx = connection.begin().await?;
    sqlx::raw_sql(RESET_SEARCH_PATH).execute(&mut *tx).await?;
    let query = |sql: &'static str| sqlx::query(sql).persistent(false).bind(Uuid::nil()).bind(name);
    query(WRITE_TIMESTAMP_SQL).bind(clock::wall().as_millis()).execute(&mut *tx).await?;
    if let Some(details) = details {
        query(WRITE_DETAILS_SQL).bind(details).execute(&mut *tx).await?;
    }
    tx.commit().await?;
    connection.close().await
}
