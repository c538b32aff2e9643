//! The timing of scheduled backups, and the disk space that they must leave free.

use crate::time::{TimeDelta, Timestamp};

const FIRST_RETRY_DELAY: TimeDelta = TimeDelta::from_mins(1);
const MAX_RETRY_DELAY: TimeDelta = TimeDelta::from_hours(1);
const MIN_GRACE: TimeDelta = TimeDelta::from_mins(1);
const MAX_GRACE: TimeDelta = TimeDelta::from_hours(2);
/// How long an installation counts as new.
const SETUP_PERIOD: TimeDelta = TimeDelta::from_days(1);
/// Free space that is enough for a small database on a disk of any size.
const AMPLE_RESERVE_BYTES: u64 = 1 << 30;

/// Backups are due at fixed times, so that restarts and slow backups don't shift the schedule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BackupSchedule {
    pub interval: TimeDelta,
    /// The time after midnight UTC that the intervals are aligned to.
    pub time_of_day: TimeDelta,
}

impl BackupSchedule {
    /// Returns the time until the next backup, which is zero if one is due. A backup dated in the
    /// future doesn't count, because a wrong clock must not suspend backups.
    pub fn due_in(&self, latest: Option<Timestamp>, now: Timestamp) -> TimeDelta {
        let slot = self.slot_start(now);
        if latest.is_some_and(|latest| (slot..=now).contains(&latest)) {
            slot + self.interval - now
        } else {
            TimeDelta::ZERO
        }
    }

    fn slot_start(&self, time: Timestamp) -> Timestamp {
        (time - self.time_of_day).floor(self.interval) + self.time_of_day
    }

    /// Returns the indices of the backups to delete, given their sorted `times`. Extra backups go
    /// first, so that a series of key rotations doesn't replace those of a whole week.
    pub fn obsolete(&self, times: &[Timestamp], keep: usize) -> Vec<usize> {
        let is_extra = |index: usize| {
            index > 0 && self.slot_start(times[index - 1]) == self.slot_start(times[index])
        };
        let mut older = Vec::from_iter(0..times.len().saturating_sub(1));
        older.sort_by_key(|index| !is_extra(*index));
        older.truncate(times.len().saturating_sub(keep));
        older
    }

    /// Returns how long a backup may take before it is overdue.
    pub fn grace(&self) -> TimeDelta {
        self.interval.clamp(MIN_GRACE, MAX_GRACE)
    }

    /// Returns the delay before the next attempt, after `failures` consecutive failures.
    pub fn retry_delay(&self, failures: u32) -> TimeDelta {
        let factor = 2_i64.saturating_pow(failures.saturating_sub(1));
        FIRST_RETRY_DELAY.saturating_mul(factor).min(MAX_RETRY_DELAY).min(self.interval)
    }
}

/// Returns `true` if a new installation needs an extra backup, because its latest one lacks at
/// least half of its monitors. Later on, extra backups could displace those of earlier days.
pub fn has_outgrown_backup(age: TimeDelta, monitors: i64, missing_monitors: i64) -> bool {
    age < SETUP_PERIOD && missing_monitors > 0 && 2 * missing_monitors >= monitors
}

/// Returns the space that a scheduled backup must leave free on the database's disk: room for the
/// database to grow, and for the copy that a restore stages.
pub fn database_reserve_bytes(database_bytes: u64, disk_bytes: u64) -> u64 {
    database_bytes.max((disk_bytes / 5).min(AMPLE_RESERVE_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NIGHTLY: BackupSchedule =
        BackupSchedule { interval: TimeDelta::from_days(1), time_of_day: TimeDelta::from_hours(3) };

    fn hour(hours: i64) -> Timestamp {
        Timestamp::UNIX_EPOCH + TimeDelta::from_hours(hours)
    }

    #[test]
    fn extra_backups_are_deleted_before_daily_ones() {
        assert_eq!(NIGHTLY.obsolete(&[3, 27, 51].map(hour), 2), [0]);
        assert_eq!(NIGHTLY.obsolete(&[3, 27, 28, 29].map(hour), 3), [2]);
        assert_eq!(NIGHTLY.obsolete(&[3, 27, 28, 29].map(hour), 1), [2, 0, 1]);
        assert_eq!(NIGHTLY.obsolete(&[3, 4, 5].map(hour), 7), [0; 0]);
    }

    #[test]
    fn only_a_new_installation_outgrows_its_backup() {
        let hours = TimeDelta::from_hours;
        assert!(has_outgrown_backup(hours(1), 1, 1) && has_outgrown_backup(hours(23), 8, 4));
        assert!(!has_outgrown_backup(hours(1), 0, 0) && !has_outgrown_backup(hours(1), 8, 3));
        assert!(!has_outgrown_backup(hours(24), 8, 8));
    }

    #[test]
    fn next_backup_is_at_the_time_of_day() {
        assert_eq!(NIGHTLY.due_in(Some(hour(15)), hour(16)), TimeDelta::from_hours(11));
        assert_eq!(NIGHTLY.due_in(Some(hour(15)), hour(27)), TimeDelta::ZERO);
        assert_eq!(NIGHTLY.due_in(Some(hour(27)), hour(27)), TimeDelta::from_days(1));
    }

    #[test]
    fn backup_is_due_at_first_start_after_downtime_and_after_clock_change() {
        for latest in [None, Some(hour(3)), Some(hour(9_000))] {
            assert_eq!(NIGHTLY.due_in(latest, hour(100)), TimeDelta::ZERO, "{latest:?}");
        }
    }

    #[test]
    fn retries_back_off_to_an_hour() {
        let delays = [1, 2, 3, 7, u32::MAX].map(|failures| NIGHTLY.retry_delay(failures));
        assert_eq!(delays, [1, 2, 4, 60, 60].map(TimeDelta::from_mins));
    }
}
