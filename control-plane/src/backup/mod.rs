//! Backups of an installation: its database and its keys.
//!
//! A backup is one SQLite file, which anybody can read with `sqlite3`. With SQLite it has the whole
//! database, from one snapshot. With PostgreSQL it has only the keys, because `pg_dump` copies the
//! database better. The table `hyperverge_backup` describes the file, and has the keys, encrypted
//! with a passphrase.
//!
//! | file | does |
//! |---|---|
//! | `commands` | the options and the output of the commands |
//! | `passphrase` | reads the passphrase |
//! | `keys` | encrypts the keys |
//! | `facts` | reads and writes the table `hyperverge_backup` |
//! | `fingerprints` | reads which keys a database needs |
//! | `create` | `backup`: writes the file |
//! | `restore` | `restore`: checks the file and puts it in place |
//! | `place` | moves files, and sets their owners and modes |
//! | `settle` | prepares a restored database before it runs again |
//! | `other_sessions` | finds out who else uses the database |
//! | `postgres` | builds the commands for `pg_dump` and `pg_restore` |
//! | `migrate` | `migrate-to`: copies an installation into PostgreSQL |
//! | `rotate` | `rotate-wrapping-key`: encrypts stored credentials with another key |

pub mod commands;
mod create;
mod facts;
pub(crate) mod fingerprints;
mod keys;
mod migrate;
pub(crate) mod other_sessions;
mod passphrase;
pub(crate) mod place;
mod postgres;
mod resealed;
mod restore;
mod rotate;
pub(crate) mod sealed;
mod settle;

pub use create::{Created, create, stream};
pub use migrate::{MigrateArgs, migrate_to};
pub use other_sessions::InUse;
pub use passphrase::{Passphrase, PassphraseError};
pub use resealed::{Resealed, SecretKind, Unreadable};
pub use restore::{Restored, restore};
pub use rotate::{Rotated, rotate_wrapping_key};
pub use settle::{Settled, Unsent, settle};

use hyperverge_control_base::keys::KeyFileError;
use hyperverge_control_store::StoreError;
use std::io;
use std::path::{Path, PathBuf};

/// Why a backup was not created or restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("{}", .path.display())]
    Io {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error(
        "{} exists; choose another name, or add --overwrite to replace it once the new backup is complete",
        .0.display()
    )]
    Exists(PathBuf),
    #[error("another backup is writing {}", .0.display())]
    Twice(PathBuf),
    #[error(
        "the backup needs about {} MiB and {} has {} MiB free", .needed >> 20, .dir.display(), .free >> 20
    )]
    Space { dir: PathBuf, needed: u64, free: u64 },
    #[error("{what}")]
    Database {
        what: String,
        #[source]
        source: sqlx::Error,
    },
    #[error("the keys cannot be saved, and stored credentials open only with wrapping.key")]
    KeysToSave(#[source] KeyFileError),
    #[error(
        "the {0} key of this configuration is not the key of the database; check [keys] and database.url"
    )]
    OtherKey(&'static str),
    #[error(transparent)]
    Passphrase(#[from] PassphraseError),
    #[error("{}: {why}", .path.display())]
    Unusable { path: PathBuf, why: String },
    #[error(transparent)]
    InUse(#[from] InUse),
    #[error("{0}")]
    Refused(String),
    #[error("the restored database cannot be prepared")]
    Store(#[from] StoreError),
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> BackupError + '_ {
    |source| BackupError::Io { path: path.to_owned(), source }
}

fn database_error(what: impl Into<String>) -> impl FnOnce(sqlx::Error) -> BackupError {
    |source| BackupError::Database { what: what.into(), source }
}
