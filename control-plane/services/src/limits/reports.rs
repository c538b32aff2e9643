//! Limits of objectives, reports and corrections.

/// Monitors whose pasts are in memory together.
pub const PASTS_READ: usize = 100;
/// Days of one monitor whose checks are in memory together, to find its slow times.
pub const SLOW_DAYS_READ: usize = 8;
/// Monitors of one report.
pub const REPORT_MONITORS: usize = 20_000;
/// Outages that a report lists. Its figures count all.
pub const REPORT_OUTAGES: usize = 50_000;
/// Values of the label by which a report is asked to group.
pub const REPORT_GROUPS: usize = 1_000;
/// Groups of a report that is asked for no label. The labels with the fewest values are used.
pub const REPORT_DEFAULT_GROUPS: usize = 50;
/// Reports that a process makes at once. Others wait.
pub const REPORTS_AT_ONCE: usize = 1;
/// Connections with which one report reads.
pub const REPORT_READERS: usize = 2;
