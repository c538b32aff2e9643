//! Manages the directory of scheduled backups. Files with other names, and the backups of other
//! installations, are never touched.

use super::create::{create, database_size};
use super::manifest::{InstallationTag, read_installation};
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
use std::path::Path;
use tracing::info;

const INCOMPLETE_SUFFIXES: [&str; 3] = [".incomplete", ".incomplete-journal", LOCK_SUFFIX];

/// The latest backup in the directory.
pub(super) struct LatestBackup {
    pub(super) started_at: Timestamp,
    /// `None` if no new backup was needed.
    pub(super) new_file: Option<BackupFile>,
}

/// What a scheduled backup needs to know from the running control plane.
pub(super) struct BackupRequest {
    pub(super) installation: InstallationTag,
    pub(super) passphrase: String,
    pub(super) status: BackupStatus,
    /// The latest scheduled backup, if it still exists and is complete enough.
    pub(super) known_file: Option<BackupFile>,
}

/// Creates a backup, unless the directory has one from the current interval. That backup doesn't
/// count after a later failure or key rotation, or if it isn't `known_file`, as happens after a
/// restore or if it is damaged.
///
/// An old backup is deleted only after its replacement has been verified.
pub(super) async fn back_up_if_due(
    settings: &Settings,
    BackupRequest { installation, passphrase, status, known_file }: BackupRequest,
) -> Result<LatestBackup, BackupError> {
    let dir = settings.backup_dir();
    let now = clock::wall();
    let file = dir.join(file_name(now, installation));
    files::create_parent_dirs(&file)?;

    let latest = prune(settings, installation, now).await?;
    if let Some(started_at) = latest
        && known_file
            .is_some_and(|known| known.is_at(&dir.join(file_name(started_at, installation))))
        && !status.is_failing()
        && !status.is_outdated()
        && settings.backup.schedule().due_in(latest, now).is_positive()
    {
        return Ok(LatestBackup { started_at, new_file: None });
    }

    if let Some(database) = files::sqlite_file(settings.database.url.expose()) {
        ensure_database_reserve(&database, &dir).await?;
    }
    let passphrase = Passphrase::new(&passphrase)?;
    let CreatedBackup { size_bytes, is_off_disk, dump_command } =
        create(settings, &file, true, &passphrase).await?;
    prune(settings, installation, now).await?;

    let new_file = Some(BackupFile::new(&file, size_bytes, is_off_disk));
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
async fn ensure_database_reserve(database: &Path, dir: &Path) -> Result<(), BackupError> {
    let Some(backup_disk) = files::disk_usage(dir) else { return Ok(()) };
    if !files::is_same_disk(database, dir) {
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

/// Deletes interrupted backups and those beyond `backup.keep`, and returns the time of the latest.
/// Backups dated after `now` are ignored, so that they can't displace current ones.
async fn prune(
    settings: &Settings,
    installation: InstallationTag,
    now: Timestamp,
) -> Result<Option<Timestamp>, BackupError> {
    let dir = &settings.backup_dir();
    let mut backups = Vec::new();
    let mut obsolete_names = Vec::new();
    for entry in fs::read_dir(dir).map_err(io_error(dir))? {
        let name = entry.map_err(io_error(dir))?.file_name().to_string_lossy().into_owned();
        let Some((time, ending)) = split_file_name(&name) else { continue };
        match ending.strip_prefix(&format!("-{installation}.backup")) {
            Some("") => backups.push((time, name)),
            Some(suffix) if INCOMPLETE_SUFFIXES.contains(&suffix) => obsolete_names.push(name),
            // Backups of version 0.6.0 have no tag in their names.
            None if ending == ".backup"
                && read_installation(&dir.join(&name)).await == Some(installation) =>
            {
                backups.push((time, name));
            }
            _ => {}
        }
    }

    backups.retain(|(time, _)| *time <= now);
    backups.sort();
    let (times, names): (Vec<_>, Vec<_>) = backups.into_iter().unzip();
    let obsolete = settings.backup.schedule().obsolete(&times, settings.backup.keep as usize);
    obsolete_names.extend(obsolete.into_iter().map(|index| names[index].clone()));
    for name in obsolete_names {
        let path = dir.join(name);
        match fs::remove_file(&path) {
            // A share's cached listing may include files that another host has deleted.
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            result => result.map_err(io_error(&path))?,
        }
    }
    Ok(times.last().copied())
}

/// Returns `true` if `dir` contains a scheduled backup of any installation.
pub(super) fn has_backups(dir: &Path) -> bool {
    let mut entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.any(|entry| split_file_name(&entry.file_name().to_string_lossy()).is_some())
}

fn file_name(time: Timestamp, installation: InstallationTag) -> String {
    let time = date::utc(time.as_millis()).strftime("%Y%m%dT%H%M%SZ");
    format!("hyperverge-{time}-{installation}.backup")
}

/// Returns the time in a backup's name, and the rest of the name.
fn split_file_name(name: &str) -> Option<(Timestamp, &str)> {
    let (time, ending) = name.strip_prefix("hyperverge-")?.split_once('Z')?;
    Some((Timestamp::from_millis(date::millis(time.parse().ok()?)), ending))
}

#[cfg(test)]
mod tests {
    use super::*;
    use uuid::Uuid;

    #[tokio::test]
    async fn pruning_deletes_only_own_old_and_interrupted_scheduled_backups() {
        let dir = tempfile::tempdir().unwrap();
        let [own, other] = [1, 2].map(|id| InstallationTag::new(Uuid::from_u128(id)));
        let name = |secs| file_name(Timestamp::from_secs(secs), own);
        let other_name = file_name(Timestamp::from_secs(1), other);
        let deleted = [name(2), format!("{}.incomplete", name(4))];
        let kept = [
            name(1),
            name(3),
            name(99),
            "hyperverge.backup".into(),
            "hyperverge-19700101T000001Z.backup".into(),
            format!("{}.pgdump", name(1)),
            format!("{other_name}.incomplete"),
            other_name,
        ];
        for name in deleted.iter().chain(&kept) {
            fs::write(dir.path().join(name), "").unwrap();
        }

        let mut settings = Settings::default();
        settings.backup.dir = dir.path().display().to_string();
        settings.backup.keep = 2;
        let latest = prune(&settings, own, Timestamp::from_secs(5)).await.unwrap();
        assert_eq!(latest, Some(Timestamp::from_secs(3)));
        assert_eq!(deleted.map(|name| dir.path().join(name).exists()), [false; 2]);
        assert_eq!(kept.map(|name| dir.path().join(name).exists()), [true; 8]);
    }
}
