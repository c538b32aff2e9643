//! Runs scheduled backups, and alerts when one fails or is overdue.

use super::directory::{BackupRequest, LatestBackup, back_up_if_due, has_backups};
use super::manifest::InstallationTag;
use super::{BackupError, io_error};
use crate::hosting::{self, HealthReport};
use crate::limits::{BACKUP_LEASE, BACKUP_POLL_INTERVAL, OWNER_POLL_INTERVAL};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_core::incident::installation::Health;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::time_text::{format_elapsed, format_utc};
use hyperverge_control_services::fault_log::FaultLog;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::backups::{self, BackupFile, BackupStatus};
use hyperverge_control_store::incidents::installation::Component;
use hyperverge_control_store::{StoreError, organisations};
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

/// The name of the lease, and the ID of the component in incidents.
const NAME: &str = "backup";

/// Takes backups until `stop` is cancelled. A configuration reload retries a failed backup at once.
pub(crate) async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let mut settings = shared.watch_settings();
    let work = async {
        let mut task = BackupTask::new(&shared);
        let mut faults = FaultLog::new(NAME, "failed to update the backup status; will retry");
        loop {
            let result = task.run_once().await;
            faults.record(&result);
            let delay = result.unwrap_or(BACKUP_POLL_INTERVAL);
            if tokio::time::timeout(delay.min(BACKUP_POLL_INTERVAL), settings.changed())
                .await
                .is_ok()
            {
                task = BackupTask::new(&shared);
            }
        }
    };
    stop.run_until_cancelled(work).await;
}

/// The state of scheduled backups under one configuration.
struct BackupTask<'a> {
    shared: &'a Shared,
    settings: Arc<Settings>,
    latest: Option<Timestamp>,
    failures: u32,
    retry_at: Instant,
    /// The outcome of the latest attempt.
    health: Option<Health>,
    has_closed_alert: bool,
    has_looked_for_backups: bool,
}

impl<'a> BackupTask<'a> {
    fn new(shared: &'a Shared) -> Self {
        Self {
            shared,
            settings: shared.settings(),
            latest: None,
            failures: 0,
            retry_at: clock::monotonic(),
            health: None,
            has_closed_alert: false,
            has_looked_for_backups: false,
        }
    }

    /// Takes a backup if one is due, and returns the time until the next.
    async fn run_once(&mut self) -> Result<Duration, StoreError> {
        let mut status = self.refresh_status().await?;
        if !self.settings.has_scheduled_backups() {
            // Close the alert only once, because another replica may be the one that takes backups.
            if !self.has_closed_alert {
                hosting::report_health(self.shared, NAME, Vec::new()).await?;
                self.has_closed_alert = true;
            }
            return Ok(BACKUP_POLL_INTERVAL);
        }
        let primary = organisations::primary_id(&mut self.shared.store.read().await?).await?;
        let Some(primary) = primary else {
            if !std::mem::replace(&mut self.has_looked_for_backups, true) {
                suggest_restore(self.settings.backup_dir());
            }
            return Ok(OWNER_POLL_INTERVAL);
        };
        if !hosting::hold_lease(self.shared, NAME, BACKUP_LEASE).await? {
            *self = Self::new(self.shared);
            return Ok(BACKUP_POLL_INTERVAL);
        }

        let is_outgrown = self.is_outgrown().await?;
        if status.is_outdated() || is_outgrown {
            self.latest = None;
        }
        let keys = &self.shared.keys;
        let passphrase = self.settings.backup.effective_passphrase(keys);
        if self.latest.is_none() {
            let mut tx = self.shared.store.begin().await?;
            backups::record_passphrase(&mut tx, keys, &passphrase).await?;
            if backups::is_passphrase_unsaved(&mut tx, keys, &self.settings).await? {
                info!(
                    "backups use a generated passphrase; print it with `hyperverge-control-plane \
                     backup-passphrase`, and store it outside this host"
                );
            }
            status = backups::status(&mut tx).await?;
            tx.commit().await?;
        }
        if self.due_in().is_zero() {
            let known_file = self.find_latest_file().await?.filter(|_| !is_outgrown);
            let suffix = backups::read_suffix(&mut self.shared.store.read().await?).await?;
            let installation =
                suffix.map_or(InstallationTag::new(primary.as_uuid()), InstallationTag);
            let request = BackupRequest { installation, passphrase, status, known_file };
            match self.back_up(request).await {
                Ok(backup) => self.handle_success(backup, status).await?,
                Err(error) => self.handle_failure(&error, status).await?,
            }
            self.refresh_status().await?;
        }
        self.report(self.health.clone()).await?;

        let may_have_replicas = self.settings.sqlite_file().is_none();
        if may_have_replicas && self.find_latest_file().await?.is_some() {
            hosting::hold_lease(self.shared, backups::FILE_LEASE, BACKUP_LEASE).await?;
        }
        Ok(self.due_in())
    }

    async fn is_outgrown(&self) -> Result<bool, StoreError> {
        // A backup of PostgreSQL contains no monitors.
        let (Some(latest), Some(_)) = (self.latest, self.settings.sqlite_file()) else {
            return Ok(false);
        };
        backups::is_outgrown(&mut self.shared.store.read().await?, latest).await
    }

    /// Returns the file of the latest scheduled backup, if it still exists.
    async fn find_latest_file(&self) -> Result<Option<BackupFile>, StoreError> {
        let store = &self.shared.store;
        let latest =
            backups::latest_file(&mut store.read().await?, backups::SCHEDULED_FILE).await?;
        let Some(file) = latest.map(|event| event.details) else { return Ok(None) };
        Ok(file.is_present().await.then_some(file))
    }

    fn due_in(&self) -> Duration {
        let due_in = self.settings.backup.schedule().due_in(self.latest, clock::wall());
        due_in.to_std().max(self.retry_at.saturating_duration_since(clock::monotonic()))
    }

    /// Runs the backup on its own thread, so that an unresponsive disk blocks neither other tasks,
    /// the overdue alert nor shutdown.
    async fn back_up(&self, request: BackupRequest) -> Result<LatestBackup, BackupError> {
        let status = request.status;
        let dir = self.settings.backup_dir();
        let settings = self.settings.clone();
        let (sender, mut receiver) = oneshot::channel();
        let work = move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            let result = runtime
                .map_err(io_error(&settings.backup_dir()))
                .and_then(|runtime| runtime.block_on(back_up_if_due(&settings, request)));
            sender.send(result).ok();
        };
        std::thread::Builder::new().name(NAME.into()).spawn(work).map_err(io_error(&dir))?;

        let grace = self.settings.backup.schedule().grace();
        loop {
            if let Ok(result) = tokio::time::timeout(grace.to_std(), &mut receiver).await {
                return result.map_err(|_| {
                    BackupError::Rejected("the backup stopped unexpectedly".into())
                })?;
            }
            let summary = format!(
                "the scheduled backup is overdue, because it has not finished within {}. Check \
                 that {} is responding. {}",
                format_elapsed(grace),
                dir.display(),
                describe_latest(status)
            );
            warn!("{summary}");
            let health = Health::Failing { cause: "backup_overdue", summary, stage: 0 };
            if let Err(error) = self.report(Some(health)).await {
                warn!(error = error_chain(&error), "failed to report the overdue backup");
            }
        }
    }

    async fn handle_success(
        &mut self,
        backup: LatestBackup,
        status: BackupStatus,
    ) -> Result<(), StoreError> {
        let mut tx = self.shared.store.begin().await?;
        let observed_at = tx.now().await?;
        // A key that was rotated during the backup may be missing, so the status stays outdated.
        let key_rotated_at = backups::status(&mut tx).await?.key_rotated_at;
        if let Some(file) = &backup.new_file
            && key_rotated_at == status.key_rotated_at
        {
            backups::record_success(&mut tx, file).await?;
        }
        tx.commit().await?;

        let summary = format!("the backup of {} succeeded", format_utc(backup.started_at));
        self.health = Some(Health::Healthy { summary, observed_at });
        self.latest = Some(backup.started_at);
        self.failures = 0;
        Ok(())
    }

    async fn handle_failure(
        &mut self,
        error: &BackupError,
        status: BackupStatus,
    ) -> Result<(), StoreError> {
        let message = format!("{}{}", error_chain(error), remedy(error));
        error!(error = message, "the scheduled backup failed; will retry");
        self.shared.metrics.backup_failures_total.inc();
        self.failures = self.failures.saturating_add(1);
        let delay = self.settings.backup.schedule().retry_delay(self.failures);
        self.retry_at = clock::monotonic() + delay.to_std();

        let summary =
            format!("the scheduled backup failed: {message}. {}", describe_latest(status));
        self.health = Some(Health::Failing { cause: "backup_failed", summary, stage: 0 });
        let mut tx = self.shared.store.begin().await?;
        backups::record_failure(&mut tx).await?;
        tx.commit().await
    }

    async fn report(&self, health: Option<Health>) -> Result<(), StoreError> {
        let component = Component::new(NAME, "Scheduled backup");
        hosting::report_health(self.shared, NAME, vec![HealthReport { component, health }]).await
    }

    /// Reads the status, which includes manual backups, and copies it to the metrics.
    async fn refresh_status(&self) -> Result<BackupStatus, StoreError> {
        let status = backups::status(&mut self.shared.store.read().await?).await?;
        let is_scheduled = self.settings.has_scheduled_backups();
        let max_age = if is_scheduled { self.settings.backup.max_age() } else { TimeDelta::ZERO };
        let metrics = &self.shared.metrics;
        metrics.backup_max_age_seconds.set(max_age.as_secs());
        metrics
            .backup_last_success_timestamp_seconds
            .set(status.completed_at.map_or(0, Timestamp::as_secs));
        Ok(status)
    }
}

/// Warns if an empty database has backups. This uses a thread, because their disk may not respond.
fn suggest_restore(dir: PathBuf) {
    std::thread::spawn(move || {
        if has_backups(&dir) {
            warn!(
                dir = %dir.display(),
                "the database is empty, but there are backups; if the database was lost, run \
                 `hyperverge-control-plane restore --replace` instead of creating an account"
            );
        }
    });
}

fn describe_latest(status: BackupStatus) -> String {
    match status.completed_at {
        Some(time) => format!("The latest backup is from {}", format_utc(time)),
        None => "There is no backup yet".to_owned(),
    }
}

fn remedy(error: &BackupError) -> &'static str {
    const FREE_SPACE: &str =
        ". Free some space, lower backup.keep or move backup.dir to another disk";
    match error {
        BackupError::InsufficientSpace { .. } | BackupError::DatabaseReserve { .. } => FREE_SPACE,
        BackupError::Io { source, .. } => match source.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => FREE_SPACE,
            ErrorKind::ReadOnlyFilesystem => {
                ". Add backup.dir to ReadWritePaths in the systemd unit, or mount a writable volume there"
            }
            _ => {
                ". Check that backup.dir is a directory that the control plane's user can write to"
            }
        },
        _ => "",
    }
}
