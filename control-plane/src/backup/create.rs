//! Creates a backup while the control plane runs.
//!
//! `VACUUM INTO` copies the database from one snapshot and blocks nobody. The copy is called
//! `FILE.incomplete` until it is complete and synced. So a file with the final name is always
//! complete. The next backup to the same FILE removes an incomplete one.

use super::facts::{self, Facts, Holds};
use super::fingerprints::{self, StoredKey};
use super::keys::SealedKeys;
use super::{BackupError, Passphrase, database_error, io_error, place, postgres};
use crate::limits::BACKUP_SPARE_BYTES;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{self, Absent, KeyKind, Keys};
use hyperverge_control_base::settings::Settings;
use sqlx::Connection;
use std::fs::{self, File, Metadata, OpenOptions, TryLockError};
use std::io::Write;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use uuid::Uuid;

/// What [`create`] wrote.
#[derive(Debug)]
pub struct Created {
    pub bytes: u64,
    /// The command that copies the database, for PostgreSQL.
    pub dump: Option<String>,
}

/// Writes a backup of the installation with these `settings` to `file`.
pub async fn create(
    settings: &Settings,
    file: &Path,
    overwrite: bool,
    passphrase: &Passphrase,
) -> Result<Created, BackupError> {
    let keys = keys::open(settings, true, Absent::Refuse).map_err(BackupError::KeysToSave)?;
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
    let texts = keys.to_texts().ok_or(BackupError::OtherKey("assignment"))?;
    let facts = Facts {
        program_version: env!("CARGO_PKG_VERSION").into(),
        created_at: clock::wall_ms(),
        holds: if dump.is_some() { Holds::Keys } else { Holds::Database },
        keys: SealedKeys::seal(&texts, passphrase),
    };
    facts.write(&draft.path).await?;
    let bytes = draft.finish(overwrite)?;
    Ok(Created { bytes, dump })
}

/// Writes a backup to `out`. It is first made beside the SQLite file, or else in the temporary folder.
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
    // The open file stays readable, and nothing is left if the reader goes away.
    fs::remove_file(&file).map_err(io_error(&file))?;
    let copied = std::io::copy(&mut backup, out).and_then(|_| out.flush());
    copied.map_err(io_error(Path::new("standard output")))?;
    let dump = |_| postgres::dump_command(settings.database.url.expose(), Path::new("hyperverge"));
    created.dump = created.dump.map(dump);
    Ok(created)
}

/// Copies the database as it is at this moment.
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

/// Fails if these keys are not the database's. After a restore they would decrypt nothing.
fn require_same(keys: &Keys, known: &[StoredKey]) -> Result<(), BackupError> {
    let is_unknown = |kind: &KeyKind| known.iter().all(|key| key.kind != *kind);
    let other = fingerprints::missing(keys, known).or(KeyKind::ALL.into_iter().find(is_unknown));
    other.map_or(Ok(()), |kind| Err(BackupError::OtherKey(kind.name())))
}

/// The incomplete file. It is deleted when dropped, unless the process is killed.
struct Draft {
    path: PathBuf,
    file: PathBuf,
    /// Locked, so that two backups do not write the same file.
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
        // Between the two calls, another backup may have finished and renamed the file.
        let same = |there: Metadata, ours: Metadata| there.ino() == ours.ino();
        let here = fs::metadata(&path).and_then(|there| Ok(same(there, handle.metadata()?)));
        if !here.unwrap_or(false) {
            return Err(BackupError::Twice(file.to_owned()));
        }
        let draft = Self { path, file: file.to_owned(), handle, finished: false };
        // Remove what an interrupted backup left.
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
            // If this fails, the file's name still says that it is incomplete.
            fs::remove_file(&self.path).ok();
            fs::remove_file(place::beside(&self.path, "-journal")).ok();
        }
    }
}
