//! Limits of objectives, reports and corrections.

use std::time::Duration;

/// Objectives of an organisation.
pub const OBJECTIVES: i64 = 2_000;
/// An older state of an objective is not shown, ms.
pub const OBJECTIVE_STATE_MS: i64 = 15 * 60_000;
/// Corrections of an organisation.
pub const CORRECTIONS: i64 = 10_000;
/// Characters of a correction's reason.
pub const CORRECTION_REASON_CHARS: usize =
    hyperverge_control_core::notification::limits::SUPPRESSION_TEXT_CHARS;
/// Monitors whose pasts are in memory together.
pub const PASTS_READ: usize = 100;
/// Monitors whose names and labels one statement reads.
pub const IDENTITIES_READ: usize = 1_000;
/// Days of one monitor whose checks are in memory together, to find its slow times.
pub const SLOW_DAYS_READ: usize = 8;
/// Series whose summaries are in memory together.
pub const SUMMARISED_SERIES: usize = 100;

/// Monitors of one report.
pub const REPORT_MONITORS: usize = 20_000;
/// Monitors whose unpacked checks the report of a request reads. Those take most of its time.
pub const REPORT_RECENT_MONITORS: usize = 2_000;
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
/// Report schedules of an organisation.
pub const REPORT_SCHEDULES: i64 = 1_000;
/// The attachments of a mailed report, bytes. Mail servers refuse larger ones.
pub const REPORT_MAIL_BYTES: usize = 15 * 1024 * 1024;
/// How long making and mailing a report may take.
pub const REPORT_MAIL: Duration = Duration::from_secs(300);
