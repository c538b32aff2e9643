//! The `[backup]` section, which configures scheduled backups.

use super::check::Validator;
use super::{Secret, Settings};
use crate::keys::Keys;
use crate::limits::{MAX_BACKUPS_KEPT, PASSPHRASE_MAX_BYTES, PASSPHRASE_MIN_CHARS};
use hyperverge_control_core::hosting::BackupSchedule;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::duration::Span;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// Settings for scheduled backups.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupSettings {
    /// Whether to take scheduled backups.
    pub enabled: bool,
    /// Whether a SQLite database must be backed up before it is migrated.
    pub before_upgrade: bool,
    /// Encrypts the keys in each backup. If empty, a generated passphrase is used.
    pub passphrase: Secret,
    /// The backup directory. Defaults to `backups` in the data directory.
    pub dir: String,
    pub interval: Span,
    /// The time of day that the interval is aligned to, as `HH:MM` in UTC.
    pub at: String,
    /// The number of backups to keep.
    pub keep: u32,
}

impl Default for BackupSettings {
    fn default() -> Self {
        Self {
            enabled: true,
            before_upgrade: true,
            passphrase: Secret::default(),
            dir: String::new(),
            interval: Span::from_secs(24 * 60 * 60),
            at: "03:00".into(),
            keep: 7,
        }
    }
}

impl BackupSettings {
    /// Returns the passphrase of scheduled backups.
    pub fn effective_passphrase(&self, keys: &Keys) -> String {
        match self.passphrase.expose() {
            "" => keys.backup_passphrase(),
            passphrase => passphrase.to_owned(),
        }
    }

    pub fn schedule(&self) -> BackupSchedule {
        let interval = TimeDelta::from_std(self.interval.0);
        BackupSchedule { interval, time_of_day: self.time_of_day().unwrap_or(TimeDelta::ZERO) }
    }

    /// Returns the age beyond which the latest backup is overdue.
    pub fn max_age(&self) -> TimeDelta {
        let schedule = self.schedule();
        schedule.interval + schedule.grace()
    }

    fn time_of_day(&self) -> Option<TimeDelta> {
        let (hour, minute) = self.at.trim().split_once(':')?;
        let hour: i64 = hour.parse().ok().filter(|hour| (0..24).contains(hour))?;
        let minute: i64 = minute.parse().ok().filter(|minute| (0..60).contains(minute))?;
        Some(TimeDelta::from_mins(hour * 60 + minute))
    }

    pub(super) fn validate(&self, validator: &mut Validator<'_>) {
        let passphrase = self.passphrase.expose();
        if !passphrase.is_empty() {
            validator.require(
                passphrase.chars().count() >= PASSPHRASE_MIN_CHARS
                    && passphrase.len() <= PASSPHRASE_MAX_BYTES,
                "backup.passphrase",
                format!(
                    "must be at least {PASSPHRASE_MIN_CHARS} characters and at most \
                     {PASSPHRASE_MAX_BYTES} bytes"
                ),
            );
        }
        let max_interval = Span::from_secs(31 * 86_400);
        validator.require_range(self.interval, Span::from_secs(1), max_interval, "backup.interval");
        let rule = "must be a time of day in UTC, such as 03:00";
        validator.require(self.time_of_day().is_some(), "backup.at", rule);
        validator.require_range(self.keep, 1, MAX_BACKUPS_KEPT, "backup.keep");
    }
}

impl Settings {
    /// With PostgreSQL, a backup contains only the keys. If those are kept outside the data directory,
    /// that directory may not even exist, so backups start only once one of their settings is set.
    pub fn has_scheduled_backups(&self) -> bool {
        let has_default_keys = self.keys.dir.is_empty() && self.keys.wrapping.is_empty();
        let uses_data_dir = self.sqlite_file().is_some() || has_default_keys;
        self.backup.enabled && (uses_data_dir || self.backup != BackupSettings::default())
    }

    pub fn backup_dir(&self) -> PathBuf {
        match self.backup.dir.as_str() {
            "" => self.data_dir().join("backups"),
            dir => dir.into(),
        }
    }
}
