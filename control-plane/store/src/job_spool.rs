//! Spools heartbeat pings to disk while SQLite's single writer is busy.
//!
//! A bulk request is atomic, so it can hold the write lock for several seconds. Agents buffer their
//! results in the meantime, but a job pings only once and often times out quickly. Each ping is
//! written to a file in a directory next to the database, so that it survives a crash.
//!
//! A ping counts from its arrival, so [`crate::heartbeats::load_states`] also looks at the spool.

use crate::heartbeats::JobReport;
use crate::limits::{MAX_JOB_REPORTS, MAX_SPOOLED_REPORTS, SPOOL_INDEX_TTL};
use crate::{Backend, Store, StoreError};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{HeartbeatReportId, MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_platform::atomic_file;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::{self, DirBuilder};
use std::io::{self, ErrorKind};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;
use tracing::error;

const REPORT_EXTENSION: &str = "json";

/// A directory of job reports waiting to be written to the database.
#[derive(Debug, Clone)]
pub struct JobSpool(Arc<Path>);

/// A job report and the monitor that it belongs to.
#[derive(Debug, Serialize, Deserialize)]
pub struct SpooledReport {
    pub organisation_id: OrganisationId,
    pub monitor_id: MonitorId,
    pub report: JobReport,
}

impl SpooledReport {
    fn file_name(&self) -> String {
        report_file_name(self.report.id, self.monitor_id)
    }
}

/// One transaction's index of the spool, which saves listing the directory for every job.
#[derive(Debug)]
pub(crate) struct SpoolIndex {
    pub(crate) spool: JobSpool,
    listed_at: Option<Instant>,
    report_ids: BTreeMap<MonitorId, Vec<HeartbeatReportId>>,
}

impl SpoolIndex {
    pub(crate) fn new(spool: JobSpool) -> Self {
        Self { spool, listed_at: None, report_ids: BTreeMap::new() }
    }

    /// Returns the IDs of a monitor's spooled reports, oldest first.
    ///
    /// An unreadable spool counts as empty, so that jobs are still evaluated. The task that drains
    /// the spool logs the error.
    pub(crate) async fn report_ids(&mut self, monitor_id: MonitorId) -> Vec<HeartbeatReportId> {
        if self.listed_at.is_none_or(|at| clock::monotonic() - at > SPOOL_INDEX_TTL) {
            let names = self.spool.run_blocking(list_report_files).await.unwrap_or_default();
            self.report_ids.clear();
            for (id, monitor_id) in names.iter().filter_map(|name| parse_file_name(name)) {
                self.report_ids.entry(monitor_id).or_default().push(id);
            }
            self.listed_at = Some(clock::monotonic());
        }
        self.report_ids.get(&monitor_id).cloned().unwrap_or_default()
    }
}

impl Store {
    /// Returns the job report spool, or `None` on PostgreSQL, where a report is only blocked by
    /// changes to its own monitor.
    pub fn job_spool(&self) -> Option<JobSpool> {
        let Backend::Sqlite(database) = &self.backend else { return None };
        Some(database.job_spool.clone())
    }
}

impl JobSpool {
    /// Returns the spool of the SQLite database file at `path`.
    pub(crate) fn for_database(path: &Path) -> Self {
        let mut dir = path.as_os_str().to_owned();
        dir.push("-reports");
        Self(PathBuf::from(dir).into())
    }

    pub async fn is_empty(&self) -> Result<bool, StoreError> {
        self.run_blocking(|dir| Ok(list_report_files(dir)?.is_empty())).await
    }

    /// Returns `true` if the monitor has spooled reports, which must be processed before any newer
    /// report.
    pub async fn has_reports_for(&self, monitor_id: MonitorId) -> Result<bool, StoreError> {
        let monitor_key = monitor_id.to_string();
        self.run_blocking(move |dir| {
            Ok(list_report_files(dir)?.iter().any(|name| name.contains(&monitor_key)))
        })
        .await
    }

    /// Durably writes a report to the spool. Returns `false` if the spool is full.
    pub async fn add(&self, spooled_report: SpooledReport) -> Result<bool, StoreError> {
        self.run_blocking(move |dir| {
            let names = list_report_files(dir)?;
            let monitor_key = spooled_report.monitor_id.to_string();
            let job_report_count = names.iter().filter(|name| name.contains(&monitor_key)).count();
            if names.len() >= MAX_SPOOLED_REPORTS || job_report_count >= max_reports_per_job() {
                return Ok(false);
            }

            DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
            let path = dir.join(spooled_report.file_name());
            atomic_file::replace(&path, &serde_json::to_vec(&spooled_report)?)?;
            // The spool directory may have just been created.
            atomic_file::sync_parent(dir)?;
            Ok(true)
        })
        .await
    }

    /// Reads a batch of the oldest spooled reports.
    ///
    /// A crash between the commit and [`Self::remove`] causes the batch to be read again. To keep
    /// those duplicates detectable, a batch never has more reports than the database retains per
    /// job.
    pub async fn read_oldest(&self) -> Result<Vec<SpooledReport>, StoreError> {
        self.run_blocking(|dir| {
            let mut reports = Vec::new();
            for name in list_report_files(dir)?.into_iter().take(max_reports_per_job()) {
                let Some(bytes) = ignore_not_found(fs::read(dir.join(&name)))? else { continue };
                match serde_json::from_slice(&bytes) {
                    Ok(report) => reports.push(report),
                    Err(error) => {
                        error!(file = name, %error, "discarding a corrupt heartbeat ping");
                        ignore_not_found(fs::remove_file(dir.join(name)))?;
                    }
                }
            }
            Ok(reports)
        })
        .await
    }

    /// Returns when a spooled report arrived, or `None` if its file is gone or unreadable.
    pub(crate) async fn arrival_time(
        &self,
        id: HeartbeatReportId,
        monitor_id: MonitorId,
    ) -> Option<Timestamp> {
        let name = report_file_name(id, monitor_id);
        let bytes = self.run_blocking(move |dir| fs::read(dir.join(name))).await.ok()?;
        serde_json::from_slice::<SpooledReport>(&bytes).ok().map(|spooled| spooled.report.at)
    }

    /// Deletes reports from the spool once they are committed to the database.
    pub async fn remove(&self, reports: Vec<SpooledReport>) -> Result<(), StoreError> {
        self.run_blocking(move |dir| {
            for report in &reports {
                ignore_not_found(fs::remove_file(dir.join(report.file_name())))?;
            }
            Ok(())
        })
        .await
    }

    async fn run_blocking<T: Send + 'static>(
        &self,
        operation: impl FnOnce(&Path) -> io::Result<T> + Send + 'static,
    ) -> Result<T, StoreError> {
        let dir = self.0.clone();
        let join_result = tokio::task::spawn_blocking(move || operation(&dir)).await;
        let result = join_result.unwrap_or_else(|panic| Err(io::Error::other(panic)));
        result.map_err(|error| StoreError::Unavailable(error.into()))
    }
}

/// Returns a report's file name. Report IDs increase over time, so the names sort in arrival order.
fn report_file_name(id: HeartbeatReportId, monitor_id: MonitorId) -> String {
    format!("{id}_{monitor_id}.{REPORT_EXTENSION}")
}

fn parse_file_name(name: &str) -> Option<(HeartbeatReportId, MonitorId)> {
    let (stem, _extension) = name.split_once('.')?;
    let (id, monitor_id) = stem.split_once('_')?;
    Some((id.parse().ok()?, monitor_id.parse().ok()?))
}

fn max_reports_per_job() -> usize {
    usize::try_from(MAX_JOB_REPORTS).unwrap_or(usize::MAX)
}

/// Returns the sorted names of all fully written report files.
fn list_report_files(dir: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in ignore_not_found(fs::read_dir(dir))?.into_iter().flatten() {
        names.extend(
            entry?.file_name().into_string().ok().filter(|name| name.ends_with(REPORT_EXTENSION)),
        );
    }
    names.sort_unstable();
    Ok(names)
}

/// Maps `NotFound` to `None`. The directory doesn't exist until the first report, and another
/// process may delete files concurrently.
fn ignore_not_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}
