//! Backup and restore of an installation's database and keys.
//!
//! A backup is a single SQLite file that anyone can read with `sqlite3`. For SQLite installations
//! it contains a snapshot of the whole database. For PostgreSQL it contains only the keys, because
//! `pg_dump` is better at copying the database. The `hyperverge_backup` table holds the backup's
//! metadata and the keys, encrypted with a passphrase.
//!
//! | Module | Purpose |
//! |---|---|
//! | `commands` | Command options and output |
//! | `passphrase` | Reads the passphrase |
//! | `keys` | Encrypts the keys |
//! | `manifest` | Reads and writes the `hyperverge_backup` table |
//! | `fingerprints` | Determines which keys a database needs |
//! | `create` | `backup`: writes the backup file |
//! | `pending` | Locks an incomplete backup, and renames it when it is complete |
//! | `upgrade` | Takes a backup before a SQLite database is migrated |
//! | `record` | Records the time and file of a manual backup |
//! | `schedule` | Runs scheduled backups, and alerts about them |
//! | `directory` | Names and prunes scheduled backups, and protects the database's disk |
//! | `restore` | `restore`: validates and installs a backup |
//! | `files` | Moves files and sets their owners and permissions |
//! | `carry_over` | Applies the revocations of the database that a restore replaces |
//! | `post_restore` | Prepares a restored database for use |
//! | `other_sessions` | Detects other users of the database |
//! | `postgres` | Builds `pg_dump` and `pg_restore` command lines |
//! | `migrate` | `migrate-to`: copies an installation into PostgreSQL |
//! | `rotate` | `rotate-wrapping-key`: re-encrypts stored credentials |
//! | `vacuum` | `vacuum`: erases deleted data from a SQLite file |

mod carry_over;
pub mod commands;
mod create;
mod directory;
pub(crate) mod encrypted_columns;
pub(crate) mod files;
pub(crate) mod fingerprints;
mod keys;
mod manifest;
mod migrate;
pub(crate) mod other_sessions;
mod passphrase;
mod pending;
mod post_restore;
mod postgres;
mod record;
mod reencrypt_report;
mod restore;
mod rotate;
pub(crate) mod schedule;
pub(crate) mod upgrade;
mod vacuum;

pub use carry_over::{RevocationReport, RevocationSource};
pub use create::{CreatedBackup, create, stream};
pub use migrate::{MigrateArgs, migrate_to};
pub use other_sessions::InUseError;
pub use passphrase::{Passphrase, PassphraseError, Purpose};
pub use post_restore::{CleanupSummary, UnsentMessage, clean_up_after_restore};
pub use reencrypt_report::{ReencryptReport, SecretKind, UnreadableSecret};
pub use restore::{RestoreOptions, RestoreOutcome, restore};
pub use rotate::{RotationOutcome, rotate_wrapping_key};
pub use upgrade::{OpenError, open_store};
pub use vacuum::vacuum;

use hyperverge_control_base::keys::KeyFileError;
use hyperverge_control_store::StoreError;
use std::io;
use std::path::{Path, PathBuf};

/// An error that occurred while creating or restoring a backup.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("{}", .path.display())]
    Io {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error(
        "{} already exists; choose another name, or add --overwrite to replace it",
        .0.display()
    )]
    AlreadyExists(PathBuf),
    #[error("another backup is already writing to {}", .0.display())]
    ConcurrentBackup(PathBuf),
    #[error("an upgrade or another restore is already running in {}", .0.display())]
    DirectoryLocked(PathBuf),
    #[error(
        "not enough disk space: the backup needs about {} MiB, but {} has {} MiB free",
        .needed >> 20, .dir.display(), .free >> 20
    )]
    InsufficientSpace { dir: PathBuf, needed: u64, free: u64 },
    #[error(
        "not enough disk space: the backup needs about {} MiB, and must leave {} MiB for the \
         database on the same disk, but {} has {} MiB free",
        .needed.div_ceil(1 << 20), .reserve >> 20, .dir.display(), .free >> 20
    )]
    DatabaseReserve { dir: PathBuf, needed: u64, free: u64, reserve: u64 },
    #[error("{context}")]
    Database {
        context: String,
        #[source]
        source: sqlx::Error,
    },
    #[error(
        "failed to back up the keys; stored credentials cannot be decrypted without wrapping.key"
    )]
    LoadKeys(#[source] KeyFileError),
    #[error("the configured {0} key does not match the database; check [keys] and database.url")]
    KeyMismatch(&'static str),
    #[error(transparent)]
    Passphrase(#[from] PassphraseError),
    #[error("{}: {reason}", .path.display())]
    InvalidFile { path: PathBuf, reason: String },
    #[error(transparent)]
    InUse(#[from] InUseError),
    #[error("{0}")]
    Rejected(String),
    #[error("failed to carry over revocations from --previous-database")]
    PreviousDatabase(#[source] StoreError),
    #[error("failed to prepare the restored database")]
    Store(#[from] StoreError),
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> BackupError + '_ {
    |source| BackupError::Io { path: path.to_owned(), source }
}

fn database_error(context: impl Into<String>) -> impl FnOnce(sqlx::Error) -> BackupError {
    |source| BackupError::Database { context: context.into(), source }
}
