//! Restores a backup.
//!
//! The backup is first validated and prepared next to the existing files. The keys are then
//! replaced, followed by the database in a single rename. A control plane that starts between those
//! two steps rejects the keys. If the process is killed, run `restore` again.

use super::facts::{self, Facts, Holds};
use super::other_sessions::{Watch, require_alone};
use super::place::{self, beside, sqlite_file};
use super::settle::{Settled, settle};
use super::{BackupError, Passphrase, database_error, fingerprints, io_error, postgres};
use crate::limits::BACKUP_SPARE_BYTES;
use hyperverge_control_base::keys::{self, KeyFile, KeyKind, Keys};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_base::{clock, telemetry};
use hyperverge_control_store::{Store, StoreError};
use hyperverge_protocol::date::utc;
use sqlx::migrate::MigrateError;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode};
use sqlx::{Connection, SqliteConnection};
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The result of a successful [`restore`].
#[derive(Debug)]
pub struct Restored {
    /// When the backup was created, in RFC 3339 format.
    pub made_at: String,
    pub settled: Settled,
    /// Paths at which the replaced files were preserved.
    pub kept: Vec<PathBuf>,
}

/// Restores the backup `file` to the locations in `settings`. If `replace` is set, existing files
/// are replaced and kept next to the new ones.
pub async fn restore(
    settings: &Settings,
    file: &Path,
    replace: bool,
    passphrase: &Passphrase,
) -> Result<Restored, BackupError> {
    let unusable = |why: &str| BackupError::Unusable { path: file.to_owned(), why: why.into() };
    let facts = Facts::read(file).await?;
    let keys = facts.keys.open(passphrase).ok().and_then(|texts| texts.decode());
    let keys = keys.ok_or_else(|| unusable("the passphrase is wrong, or the file is damaged"))?;

    let made_at = utc(facts.created_at.as_millis()).strftime("%Y-%m-%dT%H:%M:%SZ").to_string();
    let aside =
        utc(clock::wall().as_millis()).strftime("before-restore-%Y%m%dT%H%M%S%3fZ").to_string();
    let files = key_files(settings, &keys)?;
    let place = Place { settings, file, files, replace, aside };

    let (settled, kept) = match (facts.holds, sqlite_file(settings.database.url.expose())) {
        (Holds::Database, Some(database)) => place.sqlite(&facts, &database).await?,
        (Holds::Keys, None) => place.postgres(&keys).await?,
        (Holds::Database, None) => {
            return Err(unusable("holds a SQLite database, but database.url names PostgreSQL"));
        }
        (Holds::Keys, Some(_)) => {
            return Err(unusable(
                "belongs to a PostgreSQL database, but database.url names SQLite",
            ));
        }
    };
    Ok(Restored { made_at, settled, kept })
}

/// Returns the key files to write. Fails if a key set inline in the configuration doesn't match the
/// backup.
fn key_files(settings: &Settings, keys: &Keys) -> Result<Vec<KeyFile>, BackupError> {
    let mut files = Vec::new();
    for kind in KeyKind::ALL {
        let seeds = keys.seeds(kind);
        if !kind.is_inline(&settings.keys) {
            files.extend(KeyFile::for_keys(kind, &seeds));
            continue;
        }

        let given = keys::read_seeds(settings, kind);
        let given = given.map_err(|error| BackupError::Refused(telemetry::error_chain(&error)))?;
        // One match is enough, because the backup may contain keys that have since been retired and
        // removed from the configuration.
        if !seeds.iter().any(|seed| given.contains(seed)) {
            return Err(BackupError::Refused(format!(
                "keys.{kind} of this configuration is not the backup's {kind} key; remove it, and \
                 the key comes from the backup"
            )));
        }
    }
    Ok(files)
}

/// The source, destination and options of a restore.
struct Place<'a> {
    settings: &'a Settings,
    file: &'a Path,
    files: Vec<KeyFile>,
    replace: bool,
    /// The suffix or directory name under which replaced files are preserved.
    aside: String,
}

impl Place<'_> {
    async fn sqlite(
        &self,
        facts: &Facts,
        database: &Path,
    ) -> Result<(Settled, Vec<PathBuf>), BackupError> {
        require_alone(self.settings).await?;
        let mut kept = self.refuse_to_replace(database.exists().then_some(database))?;
        place::make_parent(database)?;
        let _alone = place::lock_parent(database)?;

        let draft = beside(database, ".restoring");
        let settled = self.prepare(facts, &draft).await?;
        if database.exists() {
            fold_journal(database).await;
            Watch::sqlite(database)?.require_nobody()?;
            place::give_as(&draft, database)?;
        }

        place::put_keys(&self.settings.keys_dir(), &self.files, &self.aside)?;
        let aside = beside(database, &format!(".{}", self.aside));
        if database.exists() {
            kept.push(aside.clone());
        }
        place::put_database(&draft, database, &aside)?;
        Ok((settled, kept))
    }

    /// Copies the backup to `staging_path`, verifies the copy and prepares it for use.
    async fn prepare(&self, facts: &Facts, draft: &Path) -> Result<Settled, BackupError> {
        // Remove any files left by an interrupted restore.
        remove(draft);
        let size = fs::metadata(self.file).map_err(io_error(self.file))?.len();
        place::require_space(draft, size + BACKUP_SPARE_BYTES)?;
        let prepared = self.prepared(facts, draft).await;
        if prepared.is_err() {
            remove(draft);
        }
        prepared
    }

    async fn prepared(&self, facts: &Facts, draft: &Path) -> Result<Settled, BackupError> {
        let unusable = |why: String| BackupError::Unusable { path: self.file.to_owned(), why };
        fs::copy(self.file, draft).map_err(io_error(draft))?;
        let private = fs::Permissions::from_mode(0o600);
        fs::set_permissions(draft, private).map_err(io_error(draft))?;

        let checked =
            check(draft).await.map_err(database_error(self.file.display().to_string()))?;
        if checked != "ok" {
            return Err(unusable(format!("is damaged: {checked}")));
        }

        let store = match Store::open(&format!("sqlite://{}", draft.display())).await {
            Err(StoreError::Migrate(MigrateError::VersionMissing(_))) => {
                return Err(unusable(facts::newer(&facts.program_version)));
            }
            opened => opened?,
        };
        let settled = settle(&store).await;
        store.close().await;
        let settled = settled?;

        place::give(draft)?;
        File::open(draft).and_then(|file| file.sync_all()).map_err(io_error(draft))?;
        Ok(settled)
    }

    async fn postgres(&self, keys: &Keys) -> Result<(Settled, Vec<PathBuf>), BackupError> {
        let url = self.settings.database.url.expose();
        let known = fingerprints::of_postgres(url).await?;
        if known.is_empty() {
            let load = postgres::load_command(url, self.file);
            return Err(BackupError::Refused(format!(
                "the database is empty; load its dump first, then run this command again:\n  {load}"
            )));
        }
        if let Some(name) = fingerprints::missing(keys, &known) {
            return Err(BackupError::Refused(format!(
                "the {name} key of the backup is not the key of the database; \
                 load the dump that was made with this backup"
            )));
        }

        require_alone(self.settings).await?;
        let kept = self.refuse_to_replace(None)?;
        let store = Store::open(url).await?;
        let settled = settle(&store).await;
        store.close().await;
        let settled = settled?;
        place::put_keys(&self.settings.keys_dir(), &self.files, &self.aside)?;
        Ok((settled, kept))
    }

    /// Fails if the restore would overwrite existing data and `replace` isn't set. Returns the
    /// directory in which any replaced keys will be preserved.
    fn refuse_to_replace(&self, database: Option<&Path>) -> Result<Vec<PathBuf>, BackupError> {
        let dir = self.settings.keys_dir();
        let others = place::different(&dir, &self.files);
        let there = database.map(Path::to_owned).or(others.first().map(|key| dir.join(key.name)));
        match there {
            Some(there) if !self.replace => Err(BackupError::Refused(format!(
                "{} exists; add --replace to keep it aside and put the backup in its place",
                there.display()
            ))),
            _ if others.is_empty() => Ok(Vec::new()),
            _ => Ok(vec![dir.join(&self.aside)]),
        }
    }
}

/// Deletes an unused SQLite database and its journal files.
fn remove(database: &Path) {
    for ending in ["", "-wal", "-shm", "-journal"] {
        fs::remove_file(beside(database, ending)).ok();
    }
}

/// Runs SQLite's quick integrity check, and returns the errors found or `ok`.
///
/// A full check would also compare indexes with their tables, which can take hours. That is
/// unnecessary because creating the backup rewrote both.
async fn check(file: &Path) -> Result<String, sqlx::Error> {
    let mut file = facts::open(file).await?;
    let found: Vec<String> =
        sqlx::query_scalar("PRAGMA quick_check(5)").fetch_all(&mut file).await?;
    file.close().await?;
    Ok(found.join("; "))
}

/// Checkpoints the existing database, so that all its data is in one file. A damaged database is
/// left unchanged, and is preserved along with its journal.
async fn fold_journal(database: &Path) {
    let options =
        SqliteConnectOptions::new().filename(database).journal_mode(SqliteJournalMode::Delete);
    if let Ok(file) = SqliteConnection::connect_with(&options).await {
        file.close().await.ok();
    }
}
