//! Estimates how much disk space a retention period needs, and when the disk will fill up.

/// Multiplier that accounts for row keys and partially filled database pages.
const STORAGE_OVERHEAD: f64 = 1.25;
/// How far ahead the forecast looks.
const FORECAST_HORIZON_DAYS: i64 = 10 * 365;
/// Users are notified this many days before the disk is expected to fill up.
pub const DISK_FULL_WARNING_DAYS: i64 = 14;

/// The measured size of stored results.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct StorageUsage {
    /// Daily growth of compacted results.
    pub result_bytes_per_day: f64,
    /// Daily growth of the summaries of compacted results.
    pub summary_bytes_per_day: f64,
    /// Number of days of results currently stored.
    pub stored_days: i64,
    /// Space available to the database, or `None` if its disk is on another host.
    pub free_bytes: Option<i64>,
}

/// Projected disk usage for a retention period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Forecast {
    /// The size of all results once the oldest reach the end of the retention.
    pub total_bytes: i64,
    /// Days until the disk fills up, or `None` if it never will or the free space is unknown.
    pub days_until_full: Option<i64>,
}

impl StorageUsage {
    /// Returns the current daily growth, including storage overhead.
    pub fn bytes_per_day(&self) -> i64 {
        ((self.result_bytes_per_day + self.summary_bytes_per_day) * STORAGE_OVERHEAD) as i64
    }

    /// Forecasts disk usage if results are kept for `results_days` and summaries for `uptime_days`.
    pub fn forecast(&self, results_days: i64, uptime_days: i64) -> Forecast {
        let size_after = |days: i64| {
            let results = self.result_bytes_per_day * days.min(results_days) as f64;
            let summaries = self.summary_bytes_per_day * days.min(uptime_days) as f64;
            ((results + summaries) * STORAGE_OVERHEAD) as i64
        };
        let current_size = size_after(self.stored_days);
        let days_until_full = self.free_bytes.and_then(|free_bytes| {
            (0..FORECAST_HORIZON_DAYS)
                .find(|days| size_after(self.stored_days + days) - current_size > free_bytes)
        });
        Forecast { total_bytes: size_after(results_days.max(uptime_days)), days_until_full }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_fills_unless_retention_caps_growth() {
        let usage = StorageUsage {
            result_bytes_per_day: 800.0,
            summary_bytes_per_day: 80.0,
            stored_days: 10,
            free_bytes: Some(22_000),
        };
        assert_eq!(usage.bytes_per_day(), 1_100);
        let forecast = usage.forecast(90, 400);
        assert_eq!(forecast, Forecast { total_bytes: 130_000, days_until_full: Some(21) });
        assert_eq!(usage.forecast(20, 30).days_until_full, None);
        let remote_disk = StorageUsage { free_bytes: None, ..usage };
        assert_eq!(remote_disk.forecast(90, 400).days_until_full, None);
    }
}
