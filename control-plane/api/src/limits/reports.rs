//! Limits for SLOs, reports and corrections.

use hyperverge_control_core::time::TimeDelta;

/// Maximum number of SLOs per organisation.
pub const MAX_OBJECTIVES: i64 = 2_000;
/// Maximum number of corrections per organisation.
pub const MAX_CORRECTIONS: i64 = 10_000;
/// Maximum length of a correction's reason.
pub const MAX_CORRECTION_REASON_CHARS: usize =
    hyperverge_control_core::notification::limits::MAX_SUPPRESSION_TEXT_CHARS;
/// Maximum number of monitors for which an on-demand report reads uncompacted checks, which is the
/// slowest part of building it.
pub const MAX_REPORT_UNCOMPACTED_MONITORS: usize = 2_000;
/// Maximum number of report schedules per organisation.
pub const MAX_REPORT_SCHEDULES: i64 = 1_000;
/// Maximum number of monitors named for one expiring certificate or domain.
pub const MAX_MONITORS_PER_EXPIRATION: usize = 20;
/// Maximum number of audit log entries read to find the authors of a page of monitor revisions.
pub const MAX_REVISION_AUDIT_ENTRIES: i64 = 1_000;
/// Number of renames read at a time to update the references in old revisions.
pub const RENAME_BATCH_SIZE: i64 = 1_000;
/// Maximum time between a named secret's audit log entry and the monitor revisions that it causes.
pub const MAX_ROTATION_DELAY: TimeDelta = TimeDelta::from_mins(15);
