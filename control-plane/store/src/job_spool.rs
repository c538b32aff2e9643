//! Reports of jobs that wait on the disk for SQLite's only writer.
//!
//! A bulk request holds the writer for seconds, because it makes all changes or none. Agents keep
//! their results meanwhile, but a job reports once and often gives up soon. Each report is a file
//! in a folder beside the database, so a crash loses none.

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

/// The folder of the waiting reports.
#[derive(Debug, Clone)]
pub struct JobSpool(PathBuf);

/// A report with its job.
#[derive(Debug, Serialize, Deserialize)]
pub struct SpooledReport {
    pub organisation_id: OrganisationId,
    pub monitor_id: MonitorId,
    pub report: JobReport,
}

impl SpooledReport {
    /// Ids grow, so the names have the order of the reports.
    fn file_name(&self) -> String {
        format!("{}_{}.{COMPLETE}", self.report.id, self.monitor_id)
    }
}

impl Store {
    /// `None` with PostgreSQL, where a report waits only for changes of its own job.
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

    /// Whether reports of this job wait. Its next one must not overtake them.
    pub async fn has(&self, monitor_id: MonitorId) -> Result<bool, StoreError> {
        let job = monitor_id.to_string();
        self.work(move |folder| Ok(names(folder)?.iter().any(|name| name.contains(&job)))).await
    }

    /// Returns when the report is on the disk, or `false` if too many wait.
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
            // The folder itself may be new.
            for place in folder.ancestors().take(2).filter(|it| it.is_dir()) {
                File::open(place)?.sync_all()?;
            }
            Ok(true)
        })
        .await
    }

    /// The oldest reports. They are no more than the database keeps of one job, so it still knows
    /// each of them after a crash between the commit and [`Self::remove`].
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

    /// Deletes reports that are committed.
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

/// The names of the complete files, in order.
fn names(folder: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in if_present(fs::read_dir(folder))?.into_iter().flatten() {
        names.extend(entry?.file_name().into_string().ok().filter(|it| it.ends_with(COMPLETE)));
    }
    names.sort_unstable();
    Ok(names)
}

/// The folder exists only after the first report, and another process may delete a file first.
fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}
