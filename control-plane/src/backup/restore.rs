//! Restores a backup.
//!
//! The backup is first validated and prepared next to the existing files. The keys are then
//! replaced, followed by the database in a single rename. A control plane that starts between those
//! two steps rejects the keys. If the process is killed, run `restore` again.

use super::carry_over::{RevocationReport, RevocationSource, carry_over_revocations};
use super::files::{self, sqlite_file, with_suffix};
use super::manifest::{self, BackupContents, BackupManifest, InstallationTag};
use super::other_sessions::{SqliteLockProbe, ensure_not_in_use};
use super::post_restore::{CleanupSummary, clean_up_after_restore};
use super::{BackupError, Passphrase, database_error, fingerprints, io_error, postgres};
use crate::limits::BACKUP_HEADROOM_BYTES;
use hyperverge_control_base::keys::{self, KeyFile, KeyKind, Keys};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_base::{clock, telemetry};
use hyperverge_control_core::time_text::format_utc;
use hyperverge_control_store::{Store, StoreError, backups};
use hyperverge_protocol::date::utc;
use sqlx::migrate::MigrateError;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode};
use sqlx::{Connection, SqliteConnection};
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The result of a successful [`restore`].
#[derive(Debug)]
pub struct RestoreOutcome {
    /// When the backup was created, formatted for display.
    pub created_at: String,
    pub cleanup: CleanupSummary,
    pub revocations: RevocationReport,
    /// Paths at which the replaced files were preserved.
    pub archived_paths: Vec<PathBuf>,
    /// Whether a key that agents trust is known to have been rotated since the backup.
    pub predates_rotation: bool,
}

/// How to restore a backup.
#[derive(Debug)]
pub struct RestoreOptions {
    /// Whether to replace existing files, which are kept next to the new ones.
    pub replace: bool,
    /// Whether the copy is only for testing the backup, and so must send nothing.
    pub is_drill: bool,
    pub revocations: RevocationSource,
}

/// Restores the backup `file` to the locations in `settings`.
pub async fn restore(
    settings: &Settings,
    file: &Path,
    options: &RestoreOptions,
    passphrase: &Passphrase,
) -> Result<RestoreOutcome, BackupError> {
    let invalid_file =
        |reason: &str| BackupError::InvalidFile { path: file.to_owned(), reason: reason.into() };
    let manifest = BackupManifest::read(file).await?;
    let keys = manifest.keys.decrypt(passphrase).ok().and_then(|encoded| encoded.decode());
    let keys =
        keys.ok_or_else(|| invalid_file("the passphrase is incorrect, or the file is corrupt"))?;

    let created_at = format_utc(manifest.created_at);
    let archive_name =
        utc(clock::wall().as_millis()).strftime("before-restore-%Y%m%dT%H%M%S%3fZ").to_string();
    let key_files = key_files_to_write(settings, &keys)?;
    let restorer = Restorer { settings, file, keys: &keys, key_files, options, archive_name };

    let (Preparation { cleanup, revocations, predates_rotation }, archived_paths) =
        match (manifest.contents, sqlite_file(settings.database.url.expose())) {
            (BackupContents::Database, Some(database)) => {
                restorer.restore_sqlite(&manifest, &database).await?
            }
            (BackupContents::Keys, None) => restorer.restore_postgres().await?,
            (BackupContents::Database, None) => {
                return Err(invalid_file(
                    "is a SQLite backup, but database.url points to PostgreSQL",
                ));
            }
            (BackupContents::Keys, Some(_)) => {
                return Err(invalid_file(
                    "is a PostgreSQL backup, but database.url points to SQLite",
                ));
            }
        };
    Ok(RestoreOutcome { created_at, cleanup, revocations, archived_paths, predates_rotation })
}

/// Returns `true` if the host has a key for agents that the backup lacks. A host that shares no key
/// with the backup is fresh, and agents have never seen its keys, unless its database is of the
/// same installation as the backup.
fn predates_rotation(settings: &Settings, backup_keys: &Keys, is_same_installation: bool) -> bool {
    let mut has_shared_key = false;
    let mut has_newer_key = false;
    for kind in KeyKind::ALL {
        for seed in keys::read_seeds(settings, kind).unwrap_or_default() {
            let is_in_backup = backup_keys.seeds(kind).contains(&seed);
            has_shared_key |= is_in_backup;
            has_newer_key |= !is_in_backup && kind.is_used_by_agents();
        }
    }
    has_newer_key && (has_shared_key || is_same_installation)
}

/// Returns the key files to write. Fails if a key set inline in the configuration doesn't match the
/// backup.
fn key_files_to_write(settings: &Settings, keys: &Keys) -> Result<Vec<KeyFile>, BackupError> {
    let mut files = Vec::new();
    for kind in KeyKind::ALL {
        let seeds = keys.seeds(kind);
        if !kind.is_inline(&settings.keys) {
            files.extend(KeyFile::for_keys(kind, &seeds));
            continue;
        }

        let configured_seeds = keys::read_seeds(settings, kind);
        let configured_seeds = configured_seeds
            .map_err(|error| BackupError::Rejected(telemetry::error_chain(&error)))?;
        // One match is enough, because the backup may contain keys that have since been retired and
        // removed from the configuration.
        if !seeds.iter().any(|seed| configured_seeds.contains(seed)) {
            return Err(BackupError::Rejected(format!(
                "keys.{kind} does not match the backup's {kind} key; remove the setting to use \
                 the key from the backup"
            )));
        }
    }
    Ok(files)
}

/// The changes that made a restored database safe to use.
struct Preparation {
    cleanup: CleanupSummary,
    revocations: RevocationReport,
    predates_rotation: bool,
}

/// The source, destination and options of a restore.
struct Restorer<'a> {
    settings: &'a Settings,
    file: &'a Path,
    keys: &'a Keys,
    key_files: Vec<KeyFile>,
    options: &'a RestoreOptions,
    /// The suffix or directory name under which replaced files are preserved.
    archive_name: String,
}

impl Restorer<'_> {
    async fn restore_sqlite(
        &self,
        manifest: &BackupManifest,
        database: &Path,
    ) -> Result<(Preparation, Vec<PathBuf>), BackupError> {
        ensure_not_in_use(self.settings).await?;
        let mut archived_paths = self.check_conflicts(database.exists().then_some(database))?;
        files::create_parent_dirs(database)?;
        let _dir_lock = files::lock_parent(database)?;

        let staging_path = with_suffix(database, ".restoring");
        let preparation = self.stage_database(manifest, &staging_path).await?;
        if database.exists() {
            checkpoint(database).await;
            SqliteLockProbe::open(database)?.ensure_not_in_use()?;
            files::copy_owner(&staging_path, database)?;
        }

        files::install_keys(&self.settings.keys_dir(), &self.key_files, &self.archive_name)?;
        let archive_path = with_suffix(database, &format!(".{}", self.archive_name));
        if database.exists() {
            archived_paths.push(archive_path.clone());
        }
        files::install_database(&staging_path, database, &archive_path)?;
        Ok((preparation, archived_paths))
    }

    /// Copies the backup to `staging_path`, verifies the copy and prepares it for use.
    async fn stage_database(
        &self,
        manifest: &BackupManifest,
        staging_path: &Path,
    ) -> Result<Preparation, BackupError> {
        // Remove any files left by an interrupted restore.
        remove_database(staging_path);
        let size = fs::metadata(self.file).map_err(io_error(self.file))?.len();
        files::ensure_free_space(staging_path, size + BACKUP_HEADROOM_BYTES)?;
        let result = self.copy_and_prepare(manifest, staging_path).await;
        if result.is_err() {
            remove_database(staging_path);
        }
        result
    }

    async fn copy_and_prepare(
        &self,
        manifest: &BackupManifest,
        staging_path: &Path,
    ) -> Result<Preparation, BackupError> {
        let invalid_file =
            |reason: String| BackupError::InvalidFile { path: self.file.to_owned(), reason };
        fs::copy(self.file, staging_path).map_err(io_error(staging_path))?;
        let owner_only = fs::Permissions::from_mode(0o600);
        fs::set_permissions(staging_path, owner_only).map_err(io_error(staging_path))?;

        let integrity = manifest::quick_check(staging_path)
            .await
            .map_err(database_error(self.file.display().to_string()))?;
        if integrity != "ok" {
            return Err(invalid_file(format!("is corrupt: {integrity}")));
        }

        let store = match Store::open(&format!("sqlite://{}", staging_path.display())).await {
            Err(StoreError::Migrate(MigrateError::VersionMissing(_))) => {
                return Err(invalid_file(manifest::newer_version_message(
                    &manifest.program_version,
                )));
            }
            result => result?,
        };
        let preparation = self.prepare_and_close(store).await?;

        files::inherit_owner(staging_path)?;
        File::open(staging_path)
            .and_then(|file| file.sync_all())
            .map_err(io_error(staging_path))?;
        Ok(preparation)
    }

    async fn prepare_and_close(&self, store: Store) -> Result<Preparation, BackupError> {
        let prepare = async {
            let revocations =
                carry_over_revocations(&store, &self.options.revocations, self.settings, self.keys)
                    .await?;
            let cleanup = clean_up_after_restore(&store).await?;
            let new_tag = InstallationTag(u32::from_be_bytes(clock::random_bytes()));
            let tag = self.replaced_tag().await.unwrap_or(new_tag);
            let mut tx = store.begin().await?;
            backups::write_suffix(&mut tx, tag.0).await?;
            if self.options.is_drill {
                backups::mark_as_drill(&mut tx).await?;
            }
            tx.commit().await?;

            let is_same = manifest::read_installation(self.file).await == Some(tag);
            let predates_rotation = predates_rotation(self.settings, self.keys, is_same);
            Ok(Preparation { cleanup, revocations, predates_rotation })
        };
        let preparation = prepare.await;
        store.close().await;
        preparation
    }

    /// Returns the tag of the SQLite database being replaced, whose backups are taken over.
    async fn replaced_tag(&self) -> Option<InstallationTag> {
        let connection = manifest::open_read_only(&self.settings.sqlite_file()?).await.ok()?;
        InstallationTag::read(connection).await.ok()?
    }

    async fn restore_postgres(&self) -> Result<(Preparation, Vec<PathBuf>), BackupError> {
        let url = self.settings.database.url.expose();
        let stored_keys = fingerprints::load_from_postgres(url).await?;
        if stored_keys.is_empty() {
            let command = postgres::restore_command(url, self.file);
            return Err(BackupError::Rejected(format!(
                "the database is empty; restore the PostgreSQL dump first, then run this command \
                 again:\n  {command}"
            )));
        }
        if let Some(name) = fingerprints::find_missing(self.keys, &stored_keys) {
            return Err(BackupError::Rejected(format!(
                "the backup's {name} key does not match the database; restore the dump that was \
                 made with this backup"
            )));
        }

        ensure_not_in_use(self.settings).await?;
        let archived_paths = self.check_conflicts(None)?;
        let store = Store::open(url).await?;
        let preparation = self.prepare_and_close(store).await?;
        files::install_keys(&self.settings.keys_dir(), &self.key_files, &self.archive_name)?;
        Ok((preparation, archived_paths))
    }

    /// Fails if the restore would overwrite existing data and `replace` isn't set. Returns the
    /// directory in which any replaced keys will be preserved.
    fn check_conflicts(&self, database: Option<&Path>) -> Result<Vec<PathBuf>, BackupError> {
        let dir = self.settings.keys_dir();
        let conflicts = files::conflicting_keys(&dir, &self.key_files);
        let conflicting_path =
            database.map(Path::to_owned).or(conflicts.first().map(|key| dir.join(key.name)));
        match conflicting_path {
            Some(path) if !self.options.replace => Err(BackupError::Rejected(format!(
                "{} already exists; add --replace to restore anyway (the existing data is renamed \
                 and kept)",
                path.display()
            ))),
            _ if conflicts.is_empty() => Ok(Vec::new()),
            _ => Ok(vec![dir.join(&self.archive_name)]),
        }
    }
}

/// Deletes an unused SQLite database and its journal files.
fn remove_database(database: &Path) {
    for suffix in ["", "-wal", "-shm", "-journal"] {
        fs::remove_file(with_suffix(database, suffix)).ok();
    }
}

/// Checkpoints the existing database, so that all its data is in one file. A damaged database is
/// left unchanged, and is preserved along with its journal.
async fn checkpoint(database: &Path) {
    let options =
        SqliteConnectOptions::new().filename(database).journal_mode(SqliteJournalMode::Delete);
    if let Ok(connection) = SqliteConnection::connect_with(&options).await {
        connection.close().await.ok();
    }
}
