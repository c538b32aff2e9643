//! Spools heartbeat pings to disk while SQLite's single writer is busy.
//!
//! A bulk request is atomic, so it can hold the write lock for several seconds. Agents buffer their
//! results in the meantime, but a job pings only once and often times out quickly. Each ping is
//! written to a file in a directory next to the database, so that it survives a crash.

use crate::heartbeats::JobReport;
use crate::limits::{JOB_REPORTS, SPOOLED_REPORTS};
use crate::{Backend, Store, StoreError};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_logging::error;
use serde::{Deserialize, Serialize};
use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

const COMPLETE: &str = "json";

/// A directory of job reports waiting to be written to the database.
#[derive(Debug, Clone)]
pub struct JobSpool(PathBuf);

/// A job report and the monitor that it belongs to.
#[derive(Debug, Serialize, Deserialize)]
pub struct SpooledReport {
    pub organisation_id: OrganisationId,
    pub monitor_id: MonitorId,
    pub report: JobReport,
}

impl SpooledReport {
    /// Returns the spool file name. Report IDs increase over time, so the names sort in arrival
    /// order.
    fn file_name(&self) -> String {
        format!("{}_{}.{COMPLETE}", self.report.id, self.monitor_id)
    }
}

impl Store {
    /// Returns the job report spool, or `None` on PostgreSQL, where a report is only blocked by
    /// changes to its own monitor.
    pub fn job_spool(&self) -> Option<JobSpool> {
        let Backend::Sqlite(database) = &self.backend else { return None };
        let mut folder = database.file().into_os_string();
        folder.push("-reports");
        Some(JobSpool(folder.into()))
    }
}

impl JobSpool {
    pub async fn is_empty(&self) -> Result<bool, StoreError> {
        self.work(|folder| Ok(names(folder)?.is_empty())).await
    }

    /// Returns `true` if the monitor has spooled reports, which must be processed before any newer
    /// report.
    pub async fn has(&self, monitor_id: MonitorId) -> Result<bool, StoreError> {
        let job = monitor_id.to_string();
        self.work(move |folder| Ok(names(folder)?.iter().any(|name| name.contains(&job)))).await
    }

    /// Durably writes a report to the spool. Returns `false` if the spool is full.
    pub async fn add(&self, spooled: SpooledReport) -> Result<bool, StoreError> {
        self.work(move |folder| {
            let (names, job) = (names(folder)?, spooled.monitor_id.to_string());
            let own = names.iter().filter(|name| name.contains(&job)).count();
            if names.len() >= SPOOLED_REPORTS || own >= per_job() {
                return Ok(false);
            }

            DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
            let path = folder.join(spooled.file_name());
            let draft = path.with_extension("draft");
            let mut file = File::create(&draft)?;
            file.write_all(&serde_json::to_vec(&spooled)?)?;
            file.sync_all()?;
            fs::rename(draft, path)?;

            // Sync the parent too, because the spool directory may have just been created.
            for place in folder.ancestors().take(2).filter(|it| it.is_dir()) {
                File::open(place)?.sync_all()?;
            }
            Ok(true)
        })
        .await
    }

    /// Reads a batch of the oldest spooled reports.
    ///
    /// The batch is no larger than the number of reports that the database retains per job, so
    /// duplicates can still be detected after a crash between the commit and [`Self::remove`].
    pub async fn oldest(&self) -> Result<Vec<SpooledReport>, StoreError> {
        self.work(|folder| {
            let mut reports = Vec::new();
            for name in names(folder)?.into_iter().take(per_job()) {
                let Some(text) = if_present(fs::read(folder.join(&name)))? else { continue };
                match serde_json::from_slice(&text) {
                    Ok(report) => reports.push(report),
                    Err(error) => {
                        error!(file = name, %error, "a job's report is damaged, and is dropped");
                        if_present(fs::remove_file(folder.join(name)))?;
                    }
                }
            }
            Ok(reports)
        })
        .await
    }

    /// Deletes reports from the spool once they are committed to the database.
    pub async fn remove(&self, reports: Vec<SpooledReport>) -> Result<(), StoreError> {
        self.work(move |folder| {
            for report in &reports {
                if_present(fs::remove_file(folder.join(report.file_name())))?;
            }
            Ok(())
        })
        .await
    }

    async fn work<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T, StoreError> {
        let folder = self.0.clone();
        let done = tokio::task::spawn_blocking(move || work(&folder)).await;
        let done = done.unwrap_or_else(|panic| Err(io::Error::other(panic)));
        done.map_err(|error| StoreError::Unavailable(error.into()))
    }
}

fn per_job() -> usize {
    usize::try_from(JOB_REPORTS).unwrap_or(usize::MAX)
}

/// Returns the sorted names of all fully written report files.
fn names(folder: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in if_present(fs::read_dir(folder))?.into_iter().flatten() {
        names.extend(entry?.file_name().into_string().ok().filter(|it| it.ends_with(COMPLETE)));
    }
    names.sort_unstable();
    Ok(names)
}

/// Maps `NotFound` to `None`. The directory doesn't exist until the first report, and another
/// process may delete files concurrently.
fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}
