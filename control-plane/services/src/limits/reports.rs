//! Limits for SLOs, reports and corrections.

/// Maximum number of monitor histories loaded into memory at once.
pub const HISTORY_BATCH_SIZE: usize = 100;
/// Number of days of a monitor's checks loaded at once when searching for slow periods.
pub const LATENCY_SCAN_BATCH_DAYS: usize = 8;
/// Maximum number of monitors in a report.
pub const MAX_REPORT_MONITORS: usize = 20_000;
/// Maximum number of outages listed in a report. The totals still include all outages.
pub const MAX_REPORT_OUTAGES: usize = 50_000;
/// Maximum number of distinct values for the label that a report is grouped by.
pub const MAX_REPORT_GROUPS: usize = 1_000;
/// Maximum number of monitor groups in a report that doesn't specify a label to group by. Such a
/// report groups by the labels with the fewest distinct values.
pub const MAX_DEFAULT_REPORT_GROUPS: usize = 50;
/// Maximum number of reports generated concurrently per process. Further requests are queued.
pub const MAX_CONCURRENT_REPORTS: usize = 1;
/// Number of database connections used to generate a report.
pub const CONNECTIONS_PER_REPORT: usize = 2;
