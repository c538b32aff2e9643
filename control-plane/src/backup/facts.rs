//! The `hyperverge_backup` table, whose single row holds the backup's metadata.

use super::keys::SealedKeys;
use super::{BackupError, database_error};
use hyperverge_control_core::time::Timestamp;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode};
use sqlx::{Connection, Row, SqliteConnection};
use std::path::Path;

/// Backup format version. Increment this when the table or the key encryption changes.
pub(super) const FORMAT: i64 = 1;

const TABLE: &str = "CREATE TABLE hyperverge_backup (
    format          BIGINT NOT NULL,
    program_version TEXT NOT NULL,
    created_at      BIGINT NOT NULL,           -- ms since the Unix epoch
    holds           TEXT NOT NULL,             -- database: everything; keys: only the keys
    salt            BLOB NOT NULL,
    sealed_keys     BLOB NOT NULL              -- encrypted with the passphrase
)";

/// The data included in a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Holds {
    /// The database and the keys.
    Database,
    /// Only the keys, as used for PostgreSQL installations.
    Keys,
}

impl Holds {
    fn as_str(self) -> &'static str {
        match self {
            Self::Database => "database",
            Self::Keys => "keys",
        }
    }
}

/// A backup's metadata and encrypted keys, as stored in `hyperverge_backup`.
#[derive(Debug, Clone)]
pub(super) struct Facts {
    pub(super) program_version: String,
    /// When the backup was created.
    pub(super) created_at: Timestamp,
    pub(super) holds: Holds,
    pub(super) keys: SealedKeys,
}

impl Facts {
    /// Writes the manifest to the SQLite file at `path`, which must not be in use.
    pub(super) async fn write(&self, path: &Path) -> Result<(), BackupError> {
        const ROW: &str = "INSERT INTO hyperverge_backup
            (format, program_version, created_at, holds, salt, sealed_keys)
            VALUES ($1, $2, $3, $4, $5, $6)";
        let failed = || database_error(path.display().to_string());
        // No journal is needed, because the file isn't used until it is complete and has been
        // renamed.
        let options =
            SqliteConnectOptions::new().filename(path).journal_mode(SqliteJournalMode::Off);
        let mut file = SqliteConnection::connect_with(&options).await.map_err(failed())?;

        // The table already exists if an earlier backup was used directly as the database.
        let old = sqlx::query("DROP TABLE IF EXISTS hyperverge_backup");
        old.execute(&mut file).await.map_err(failed())?;
        sqlx::query(TABLE).execute(&mut file).await.map_err(failed())?;

        let row = sqlx::query(ROW)
            .bind(FORMAT)
            .bind(&self.program_version)
            .bind(self.created_at.as_millis());
        let row = row.bind(self.holds.as_str()).bind(&self.keys.salt).bind(&self.keys.sealed);
        row.execute(&mut file).await.map_err(failed())?;
        file.close().await.map_err(failed())
    }

    /// Reads the manifest of the backup at `path`.
    pub(super) async fn read(path: &Path) -> Result<Self, BackupError> {
        let unusable = |why: &str| BackupError::Unusable { path: path.into(), why: why.into() };
        std::fs::File::open(path).map_err(super::io_error(path))?;
        let no_backup = |_| unusable("is not a HyperVerge backup, or it is damaged");
        let mut file = open(path).await.map_err(no_backup)?;
        let row = sqlx::query("SELECT * FROM hyperverge_backup").fetch_one(&mut file).await;
        let row = row.map_err(no_backup)?;

        let version: String = row.try_get("program_version").map_err(no_backup)?;
        if row.try_get::<i64, _>("format").map_err(no_backup)? > FORMAT {
            return Err(unusable(&newer(&version)));
        }

        let holds: String = row.try_get("holds").map_err(no_backup)?;
        let holds = [Holds::Database, Holds::Keys].into_iter().find(|one| one.as_str() == holds);
        let facts = Self {
            program_version: version,
            created_at: Timestamp::from_millis(row.try_get("created_at").map_err(no_backup)?),
            holds: holds.ok_or_else(|| unusable("holds something unknown"))?,
            keys: SealedKeys {
                salt: row.try_get("salt").map_err(no_backup)?,
                sealed: row.try_get("sealed_keys").map_err(no_backup)?,
            },
        };
        file.close().await.map_err(database_error(path.display().to_string()))?;
        Ok(facts)
    }
}

/// Returns the error message for a backup created by a newer version.
pub(super) fn newer(version: &str) -> String {
    format!(
        "was made by HyperVerge {version}, which is newer than this program ({}); \
         install that version or a newer one",
        env!("CARGO_PKG_VERSION")
    )
}

pub(super) async fn open(path: &Path) -> Result<SqliteConnection, sqlx::Error> {
    SqliteConnection::connect_with(&SqliteConnectOptions::new().filename(path).read_only(true))
        .await
}
