//! Backs up a SQLite database before migrating it, so that an upgrade can be rolled back.
//!
//! The previous release must be able to restore this backup. A failed backup is only a warning,
//! because an installation that doesn't start sends no alerts.

use super::directory::ensure_database_reserve;
use super::{BackupError, Passphrase, Purpose, create, files, io_error};
use crate::limits::{UPGRADE_LOCK_POLL_INTERVAL, UPGRADE_LOCK_TIMEOUT};
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::KeyKind;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_store::{Store, StoreError, outdated_sqlite_version};
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use tracing::{info, warn};

const FILE_PREFIX: &str = "before-upgrade-to-";
/// The schema of version 0.5.0. Older databases contain plain-text secrets, which the upgrade must
/// erase from the disk rather than copy.
const OLDEST_BACKED_UP_SCHEMA: i64 = 51;

/// Where to report the backup. Only `serve` has a log.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Reporter {
    Log,
    Stderr,
}

impl Reporter {
    fn info(self, message: &str) {
        match self {
            Self::Log => info!("{message}"),
            Self::Stderr => drop(writeln!(std::io::stderr(), "{message}")),
        }
    }

    fn warn(self, message: &str) {
        match self {
            Self::Log => warn!("{message}"),
            Self::Stderr => self.info(&format!("warning: {message}")),
        }
    }
}

/// Opens the database for a command that changes it, taking a backup before any SQLite migration.
pub async fn open_store(settings: &Settings) -> Result<Store, StoreError> {
    open_store_at(settings.database.url.expose(), settings, Reporter::Stderr).await
}

/// Like [`open_store`]. `url` is the configured URL, optionally with more connection options.
pub(crate) async fn open_store_at(
    url: &str,
    settings: &Settings,
    reporter: Reporter,
) -> Result<Store, StoreError> {
    let Some(database) = files::sqlite_file(url) else { return Store::open(url).await };
    let outdated_version =
        async || outdated_sqlite_version(&database).await.map_err(StoreError::Open);
    if outdated_version().await?.is_none() {
        return Store::open(url).await;
    }

    // The lock also covers the migration, so that a second process neither migrates during the
    // backup nor replaces the backup with migrated data.
    let _lock = wait_for_lock(&database).await?;
    if let Some(version) = outdated_version().await? {
        reporter.info("the database needs a migration; backing it up first");
        match back_up(settings, &database, version).await {
            Ok(file) => reporter.info(&format!(
                "backed up the database and keys to {}; to roll back, restore this file with the \
                 previous version, using {} as the passphrase",
                file.display(),
                PassphraseSource::from_settings(settings).describe()
            )),
            Err(error) => reporter
                .warn(&format!("migrating the database without a backup: {}", error_chain(&error))),
        }
    }
    Store::open(url).await
}

/// Waits for any other upgrade or restore. Returns `None` if the file system can't lock directories.
async fn wait_for_lock(database: &Path) -> Result<Option<File>, StoreError> {
    let start = clock::monotonic();
    while start.elapsed() < UPGRADE_LOCK_TIMEOUT {
        match files::lock_parent(database) {
            Err(BackupError::DirectoryLocked(_)) => {
                tokio::time::sleep(UPGRADE_LOCK_POLL_INTERVAL).await;
            }
            result => return Ok(result.ok()),
        }
    }
    let error = std::io::Error::other("another process is still upgrading or restoring it");
    Err(StoreError::Open(error.into()))
}

async fn back_up(
    settings: &Settings,
    database: &Path,
    schema_version: i64,
) -> Result<PathBuf, BackupError> {
    if schema_version < OLDEST_BACKED_UP_SCHEMA {
        let reason = "a copy would keep the plain-text secrets that versions before 0.5.0 stored";
        return Err(BackupError::Rejected(reason.into()));
    }

    let dir = settings.backup_dir();
    let file = dir.join(format!("{FILE_PREFIX}{}.backup", env!("CARGO_PKG_VERSION")));
    files::create_parent_dirs(&file)?;
    // An interrupted attempt may be using the space that this one needs.
    fs::remove_file(files::with_suffix(&file, ".incomplete")).ok();
    ensure_database_reserve(database, &dir).await?;
    create(settings, &file, true, &PassphraseSource::from_settings(settings).read()?).await?;

    // The backup is usable even if these steps fail.
    files::inherit_owner(&file).ok();
    remove_earlier_backups(&dir, &file).ok();
    Ok(file)
}

fn remove_earlier_backups(dir: &Path, latest: &Path) -> Result<(), BackupError> {
    for entry in fs::read_dir(dir).map_err(io_error(dir))?.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let version = name.strip_prefix(FILE_PREFIX).and_then(|rest| rest.strip_suffix(".backup"));
        if version.is_some() && entry.path() != latest {
            fs::remove_file(entry.path()).map_err(io_error(dir))?;
        }
    }
    Ok(())
}

/// The secret that encrypts the keys in the backup.
enum PassphraseSource<'a> {
    Setting { key: &'static str, value: &'a str },
    File(PathBuf),
}

impl<'a> PassphraseSource<'a> {
    /// Falls back to the wrapping key, because storing a generated passphrase would expose keys
    /// that the operator keeps off this disk.
    fn from_settings(settings: &'a Settings) -> Self {
        if !settings.backup.passphrase.is_empty() {
            Self::Setting { key: "backup.passphrase", value: settings.backup.passphrase.expose() }
        } else if let Some(value) = settings.keys.wrapping.expose().lines().next() {
            Self::Setting { key: "keys.wrapping", value }
        } else {
            Self::File(settings.keys_dir().join(KeyKind::Wrapping.file_name()))
        }
    }

    fn read(&self) -> Result<Passphrase, BackupError> {
        Ok(match self {
            Self::Setting { value, .. } => Passphrase::new(value)?,
            Self::File(path) => Passphrase::from_file(path, Purpose::Backup)?,
        })
    }

    fn describe(&self) -> String {
        match self {
            Self::Setting { key, .. } => format!("the value of {key}"),
            Self::File(path) => format!("`--passphrase-file {}`", path.display()),
        }
    }
}
