//! Creates a backup while the control plane is running.
//!
//! `VACUUM INTO` copies a snapshot of the database without blocking other connections. The copy is
//! named `FILE.incomplete` until it has been written and synced, so a file with the final name is
//! always complete. An incomplete file is removed by the next backup to the same path.

use super::facts::{self, Facts, Holds};
use super::fingerprints::{self, StoredKey};
use super::keys::SealedKeys;
use super::{BackupError, Passphrase, database_error, io_error, place, postgres};
use crate::limits::BACKUP_SPARE_BYTES;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{self, OnMissingKey, KeyKind, Keys};
use hyperverge_control_base::settings::Settings;
use sqlx::Connection;
use std::fs::{self, File, Metadata, OpenOptions, TryLockError};
use std::io::Write;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use uuid::Uuid;

/// Describes the backup written by [`create`].
#[derive(Debug)]
pub struct Created {
    pub bytes: u64,
    /// The `pg_dump` command that backs up the database, if the installation uses PostgreSQL.
    pub dump: Option<String>,
}

/// Writes a backup of the installation to `file`.
pub async fn create(
    settings: &Settings,
    file: &Path,
    overwrite: bool,
    passphrase: &Passphrase,
) -> Result<Created, BackupError> {
    let keys = keys::load(settings, true, OnMissingKey::Fail).map_err(BackupError::KeysToSave)?;
    if !overwrite && file.exists() {
        return Err(BackupError::Exists(file.to_owned()));
    }

    let draft = Draft::begin(file)?;
    let dump = match place::sqlite_file(settings.database.url.expose()) {
        Some(database) => {
            copy(&database, &draft.path).await?;
            require_same(&keys, &fingerprints::of_sqlite(&draft.path).await?)?;
            None
        }
        None => {
            require_same(&keys, &fingerprints::of_postgres(settings.database.url.expose()).await?)?;
            Some(postgres::dump_command(settings.database.url.expose(), file))
        }
    };

    let texts = keys.encode().ok_or(BackupError::OtherKey("assignment"))?;
    let facts = Facts {
        program_version: env!("CARGO_PKG_VERSION").into(),
        created_at: clock::wall(),
        holds: if dump.is_some() { Holds::Keys } else { Holds::Database },
        keys: SealedKeys::seal(&texts, passphrase),
    };
    facts.write(&draft.path).await?;

    let bytes = draft.finish(overwrite)?;
    Ok(Created { bytes, dump })
}

/// Writes a backup to `out`, staging it next to the SQLite database or, for PostgreSQL, in the
/// temporary directory.
pub async fn stream(
    settings: &Settings,
    passphrase: &Passphrase,
    out: &mut impl Write,
) -> Result<Created, BackupError> {
    let file = match place::sqlite_file(settings.database.url.expose()) {
        Some(database) => place::beside(&database, ".backup-stream"),
        None => std::env::temp_dir().join(format!("hyperverge-backup-{}", clock::new_id::<Uuid>())),
    };
    let mut created = create(settings, &file, true, passphrase).await?;

    let mut backup = File::open(&file).map_err(io_error(&file))?;
    // Unlink the file now, so that nothing is left behind if the reader disconnects. The open
    // handle stays readable.
    fs::remove_file(&file).map_err(io_error(&file))?;
    let copied = std::io::copy(&mut backup, out).and_then(|_| out.flush());
    copied.map_err(io_error(Path::new("standard output")))?;

    let dump = |_| postgres::dump_command(settings.database.url.expose(), Path::new("hyperverge"));
    created.dump = created.dump.map(dump);
    Ok(created)
}

/// Writes a snapshot of `database` to `destination`.
async fn copy(database: &Path, draft: &Path) -> Result<(), BackupError> {
    let name = || database.display().to_string();
    File::open(database).map_err(io_error(database))?;
    let mut open = facts::open(database).await.map_err(database_error(name()))?;

    let size = "SELECT (SELECT * FROM pragma_page_size)
        * ((SELECT * FROM pragma_page_count) - (SELECT * FROM pragma_freelist_count))";
    let size: i64 =
        sqlx::query_scalar(size).fetch_one(&mut open).await.map_err(database_error(name()))?;
    place::require_space(draft, size.unsigned_abs() + BACKUP_SPARE_BYTES)?;

    let to = draft.to_str().ok_or_else(|| BackupError::Unusable {
        path: draft.to_owned(),
        why: "the name must be UTF-8".into(),
    })?;
    let copied = sqlx::query("VACUUM INTO $1").bind(to).execute(&mut open).await;
    copied.map_err(database_error(format!("writing {to}")))?;
    open.close().await.map_err(database_error(name()))
}

/// Fails if `keys` don't belong to the database, because they couldn't decrypt anything after a
/// restore.
fn require_same(keys: &Keys, known: &[StoredKey]) -> Result<(), BackupError> {
    let is_unknown = |kind: &KeyKind| known.iter().all(|key| key.kind != *kind);
    let other = fingerprints::missing(keys, known).or(KeyKind::ALL.into_iter().find(is_unknown));
    other.map_or(Ok(()), |kind| Err(BackupError::OtherKey(kind.name())))
}

/// A backup file that is still being written. Dropping it deletes the file, which is only left
/// behind if the process is killed.
struct Draft {
    path: PathBuf,
    file: PathBuf,
    /// Holds a file lock, so that two backups can't write to the same file.
    handle: File,
    finished: bool,
}

impl Draft {
    fn begin(file: &Path) -> Result<Self, BackupError> {
        let path = place::beside(file, ".incomplete");
        let mut options = OpenOptions::new();
        let options = options.write(true).create(true).truncate(false).mode(0o600);
        let handle = options.open(&path).map_err(io_error(&path))?;
        handle.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => BackupError::Twice(file.to_owned()),
            TryLockError::Error(source) => BackupError::Io { path: path.clone(), source },
        })?;

        // Another backup may have finished and renamed the file between `open` and `try_lock`.
        let same = |there: Metadata, ours: Metadata| there.ino() == ours.ino();
        let here = fs::metadata(&path).and_then(|there| Ok(same(there, handle.metadata()?)));
        if !here.unwrap_or(false) {
            return Err(BackupError::Twice(file.to_owned()));
        }

        let draft = Self { path, file: file.to_owned(), handle, finished: false };
        // Discard any data left by an interrupted backup.
        fs::remove_file(place::beside(&draft.path, "-journal")).ok();
        draft.handle.set_len(0).map_err(io_error(&draft.path))?;
        Ok(draft)
    }

    /// Syncs the file and gives it its final name.
    fn finish(mut self, overwrite: bool) -> Result<u64, BackupError> {
        self.handle.sync_all().map_err(io_error(&self.path))?;
        let bytes = self.handle.metadata().map_err(io_error(&self.path))?.len();
        if !overwrite && self.file.exists() {
            return Err(BackupError::Exists(self.file.clone()));
        }
        fs::rename(&self.path, &self.file).map_err(io_error(&self.file))?;
        self.finished = true;
        place::sync_parent(&self.file)?;
        Ok(bytes)
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        if !self.finished {
            // Errors can be ignored, because the file name marks any leftover as incomplete.
            fs::remove_file(&self.path).ok();
            fs::remove_file(place::beside(&self.path, "-journal")).ok();
        }
    }
}
