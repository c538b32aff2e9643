//! Limits of objectives, reports and corrections.

/// Objectives of an organisation.
pub const OBJECTIVES: i64 = 2_000;
/// Corrections of an organisation.
pub const CORRECTIONS: i64 = 10_000;
/// Characters of a correction's reason.
pub const CORRECTION_REASON_CHARS: usize =
    hyperverge_control_core::notification::limits::SUPPRESSION_TEXT_CHARS;
/// Monitors whose unpacked checks the report of a request reads. Those take most of its time.
pub const REPORT_RECENT_MONITORS: usize = 2_000;
/// Report schedules of an organisation.
pub const REPORT_SCHEDULES: i64 = 1_000;
