//! Manages the directory of scheduled backups. Files with other names are never touched.

use super::create::{create, database_size};
use super::pending::LOCK_SUFFIX;
use super::{BackupError, CreatedBackup, Passphrase, files, io_error};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::hosting::database_reserve_bytes;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::backups::{BackupFile, BackupStatus};
use hyperverge_protocol::date;
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use tracing::info;

const INCOMPLETE_SUFFIXES: [&str; 3] = [".incomplete", ".incomplete-journal", LOCK_SUFFIX];

/// The latest backup in the directory.
pub(super) struct LatestBackup {
    pub(super) started_at: Timestamp,
    /// `None` if no new backup was needed.
    pub(super) new_file: Option<BackupFile>,
}

/// Creates a backup, unless the directory has one from the current interval. That backup doesn't
/// count after a later failure or key rotation, or if it isn't `known_file`, as happens after a
/// restore or if it is damaged.
///
/// An old backup is deleted only after its replacement has been verified.
pub(super) async fn back_up_if_due(
    settings: &Settings,
    status: BackupStatus,
    known_file: Option<BackupFile>,
) -> Result<LatestBackup, BackupError> {
    let dir = settings.backup_dir();
    let now = clock::wall();
    let file = dir.join(file_name(now));
    files::create_parent_dirs(&file)?;

    let latest = prune(&dir, settings.backup.keep, now)?;
    if let Some(started_at) = latest
        && known_file.is_some_and(|known| known.is_at(&dir.join(file_name(started_at))))
        && !status.is_failing()
        && !status.is_outdated()
        && settings.backup.schedule().due_in(latest, now).is_positive()
    {
        return Ok(LatestBackup { started_at, new_file: None });
    }

    if let Some(database) = files::sqlite_file(settings.database.url.expose()) {
        ensure_database_reserve(&database, &dir).await?;
    }
    let passphrase = Passphrase::new(settings.backup.passphrase.expose())?;
    let CreatedBackup { size_bytes, dump_command } =
        create(settings, &file, true, &passphrase).await?;
    prune(&dir, settings.backup.keep, now)?;

    let new_file = Some(BackupFile::new(&file, size_bytes));
    let file = file.display().to_string();
    match dump_command {
        None => info!(file, size_bytes, "backed up the database and keys"),
        Some(_) => info!(
            file,
            "backed up the keys only; back up PostgreSQL with its own tools, such as pg_dump"
        ),
    }
    Ok(LatestBackup { started_at: now, new_file })
}

/// Fails if `dir` is on the database's disk, and a backup would leave the database too little space.
pub(super) async fn ensure_database_reserve(
    database: &Path,
    dir: &Path,
) -> Result<(), BackupError> {
    let device = |path: &Path| fs::metadata(path).map(|file| file.dev()).map_err(io_error(path));
    let Some(backup_disk) = files::disk_usage(dir) else { return Ok(()) };
    let database_blocks = files::disk_usage(database).map(|disk| disk.f_blocks);
    // Subvolumes and overlays have their own device numbers, but report their disk's size.
    if device(dir)? != device(database)? && Some(backup_disk.f_blocks) != database_blocks {
        return Ok(());
    }

    let needed = database_size(database).await?;
    let free = backup_disk.f_bavail.saturating_mul(backup_disk.f_frsize);
    let disk_bytes = backup_disk.f_blocks.saturating_mul(backup_disk.f_frsize);
    let reserve = database_reserve_bytes(needed, disk_bytes);
    if free < needed.saturating_add(reserve) {
        return Err(BackupError::DatabaseReserve { dir: dir.to_owned(), needed, free, reserve });
    }
    Ok(())
}

/// Deletes interrupted backups and all but the latest `keep`, and returns the time of the latest.
/// Backups dated after `now` are ignored, so that they can't displace current ones.
fn prune(dir: &Path, keep: u32, now: Timestamp) -> Result<Option<Timestamp>, BackupError> {
    let mut times = Vec::new();
    let mut obsolete_names = Vec::new();
    for entry in fs::read_dir(dir).map_err(io_error(dir))? {
        let name = entry.map_err(io_error(dir))?.file_name().to_string_lossy().into_owned();
        times.extend(parse_file_name(&name).filter(|time| *time <= now));
        let final_name =
            INCOMPLETE_SUFFIXES.into_iter().find_map(|suffix| name.strip_suffix(suffix));
        if final_name.and_then(parse_file_name).is_some() {
            obsolete_names.push(name);
        }
    }

    times.sort();
    obsolete_names.extend(times.iter().rev().skip(keep as usize).copied().map(file_name));
    for name in obsolete_names {
        let path = dir.join(name);
        match fs::remove_file(&path) {
            // A share's cached listing may include files that another host has deleted.
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            result => result.map_err(io_error(&path))?,
        }
    }
    Ok(times.pop())
}

fn file_name(time: Timestamp) -> String {
    date::utc(time.as_millis()).strftime("hyperverge-%Y%m%dT%H%M%SZ.backup").to_string()
}

fn parse_file_name(name: &str) -> Option<Timestamp> {
    let text = name.strip_prefix("hyperverge-")?.strip_suffix("Z.backup")?;
    let time = Timestamp::from_millis(date::millis(text.parse().ok()?));
    (file_name(time) == name).then_some(time)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pruning_deletes_only_old_and_interrupted_scheduled_backups() {
        let dir = tempfile::tempdir().unwrap();
        let name = |secs| file_name(Timestamp::from_secs(secs));
        let deleted = [name(1), format!("{}.incomplete", name(4))];
        let kept =
            [name(2), name(3), name(99), "hyperverge.backup".into(), format!("{}.pgdump", name(1))];
        for name in deleted.iter().chain(&kept) {
            fs::write(dir.path().join(name), "").unwrap();
        }

        let latest = prune(dir.path(), 2, Timestamp::from_secs(5)).unwrap();
        assert_eq!(latest, Some(Timestamp::from_secs(3)));
        assert_eq!(deleted.map(|name| dir.path().join(name).exists()), [false; 2]);
        assert_eq!(kept.map(|name| dir.path().join(name).exists()), [true; 5]);
    }
}
