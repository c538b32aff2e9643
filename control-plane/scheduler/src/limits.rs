//! Batch sizes, intervals and timeouts for the background tasks.

pub use hyperverge_control_services::limits::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// Maximum number of checks to compact per transaction, for one monitor in one region. Chosen so
/// that incoming results are blocked for less than 100 ms.
pub const MAX_CHECKS_PER_COMPACTION: usize = 5_000;
/// Maximum number of series to compact per transaction, chosen to block ingest for less than 100
/// ms.
pub const MAX_SERIES_PER_COMPACTION: i64 = 50;
/// Maximum number of monitors whose verdict history is recalculated per run.
pub const RECALCULATION_BATCH_SIZE: i64 = 200;
/// How long a run may spend recalculating verdict history before it pauses.
pub const RECALCULATION_TIME_BUDGET: Duration = Duration::from_millis(200);
/// How long a run may spend recalculating history written by an older version, which isn't urgent.
pub const UPGRADE_TIME_BUDGET: Duration = Duration::from_millis(25);
/// Maximum number of legacy results converted per transaction.
pub const CONVERSION_BATCH_SIZE: i64 = 2_000;
/// Maximum number of changed monitors that the planner reads per run.
pub const MAX_CHANGES_PER_PLAN: i64 = 5_000;
/// Maximum number of monitors planned and written per transaction.
pub const PLANNER_BATCH_SIZE: usize = 250;
/// Maximum number of confirmation check requests signed per run.
pub const CONFIRMATION_SIGNING_BATCH_SIZE: i64 = 1_000;
/// How often the scheduler polls for unsigned check requests when it isn't signalled.
pub const CONFIRMATION_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum number of test run requests (checks of unsaved monitors) signed at a time.
pub const TRIAL_SIGNING_BATCH_SIZE: i64 = 200;
/// Maximum number of expired confirmation check requests closed per run.
pub const CONFIRMATION_EXPIRY_BATCH_SIZE: i64 = 1_000;
/// Maximum number of organisations processed per correlator run.
pub const MAX_CORRELATED_ORGANISATIONS: i64 = 1_000;
/// Maximum number of pending notifications evaluated together for an organisation.
pub const MAX_CORRELATED_NOTIFICATIONS: i64 = 20_000;
/// Maximum number of incidents evaluated together for an organisation.
pub const MAX_CORRELATED_INCIDENTS: i64 = 10_000;
/// Maximum number of open groups evaluated together for an organisation.
pub const MAX_CORRELATED_GROUPS: i64 = 1_000;
/// Maximum number of monitors listed as evidence in an incident about an unreliable agent.
pub const MAX_EVIDENCE_MONITORS: usize = 200;
/// Maximum number of agents included in the evidence for an offline region.
pub const MAX_EVIDENCE_AGENTS: usize = 100;
/// Maximum number of monitors checked for differences between regions per run.
pub const COMPARISON_BATCH_SIZE: i64 = 250;
/// Maximum number of heartbeat monitors evaluated per transaction.
pub const JOB_BATCH_SIZE: i64 = 250;

/// Maximum number of series whose baselines are updated per transaction.
pub const BASELINE_BATCH_SIZE: i64 = 100;
/// Number of recent checks used to initialise a series' baseline.
pub const INITIAL_BASELINE_CHECKS: usize = 200;
/// Maximum number of compacted checks decoded for one baseline update.
pub const MAX_BASELINE_CHECKS: usize = 5_000;

/// How often each process checks the database for key changes.
pub const KEY_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How often a process republishes its unchanged key state, to show that it is still running.
pub const KEY_STATE_REFRESH_INTERVAL: Duration = Duration::from_secs(10);

/// Maximum total size of an emailed report's attachments. Mail servers reject larger messages.
pub const MAX_REPORT_ATTACHMENT_BYTES: usize = 15 * 1024 * 1024;
/// Timeout for generating and emailing a report.
pub const REPORT_EMAIL_TIMEOUT: Duration = Duration::from_secs(300);

/// Maximum pause after a slow correlator run.
pub const MAX_CORRELATOR_PAUSE: Duration = Duration::from_secs(2);
/// Maximum pause after a slow correlator run while ingest is lagging.
pub const MAX_CORRELATOR_PAUSE_WHILE_LAGGING: Duration = Duration::from_secs(8);
/// Maximum number of rows loaded only as context when deciding which notifications to send.
/// Postponed notifications and incidents with no pending notification each get this limit.
pub const MAX_CONTEXT_ROWS: i64 = 250;
/// Maximum number of non-urgent notifications handled per run. The rest wait for the next run.
/// Outage and recovery notifications that are due don't count towards this limit.
pub const MAX_NON_URGENT_NOTIFICATIONS: i64 = 500;
/// Maximum number of grouped incidents whose alerts are updated in the transaction that decides on
/// notifications. Each new group gets this limit separately, while all existing groups share it.
pub const MAX_INLINE_GROUP_MEMBERS: u32 = 250;
/// Maximum number of queued incidents whose alerts are reconciled per transaction, along with their
/// groups.
pub const FOLLOW_UP_BATCH_SIZE: usize = 200;
/// Limits the size of a transaction that updates alerts in the background. It takes no more work
/// once the groups involved contain this many incidents in total.
pub const MAX_FOLLOW_UP_MEMBERS: u32 = 2_000;
/// Maximum number of alert reconciliation requests that the follow-up task reads per run.
pub const MAX_FOLLOW_UPS_PER_RUN: i64 = 5_000;

/// How often the scheduler checks for connection failures to trace and for traceroute requests to
/// sign.
pub const TRACE_POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Maximum number of failing monitors that the traceroute task reads per run.
pub const MAX_TRACE_CANDIDATES: i64 = 20_000;
/// Maximum number of monitors for which traceroutes are planned per run.
pub const TRACE_BATCH_SIZE: usize = 200;
/// How often a monitor that is still failing is checked for a new IP address to trace.
pub const TRACE_RECHECK_INTERVAL: TimeDelta = TimeDelta::from_mins(1);

/// Maximum number of monitors indexed by host per transaction.
pub const HOST_INDEX_BATCH_SIZE: i64 = 500;

/// Maximum amount of data in a SQLite file that is vacuumed automatically. This blocks writes for a
/// few seconds.
pub(crate) const MAX_AUTOMATIC_VACUUM_BYTES: i64 = 256 * 1024 * 1024;
/// Interval between warnings that the database file needs a vacuum.
pub(crate) const VACUUM_REMINDER_INTERVAL: Duration = Duration::from_hours(24);
/// Delay before a failed vacuum is retried, because each attempt blocks writes.
pub(crate) const VACUUM_RETRY_AFTER_ERROR: Duration = Duration::from_mins(10);
/// How long readers may keep a vacuum from finishing before a warning is logged.
pub(crate) const VACUUM_READER_GRACE_PERIOD: Duration = Duration::from_mins(1);

/// How often the database is searched for work that ends idle mode.
pub(crate) const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Idle mode ends this long before a deadline. It must exceed [`IDLE_CHECK_INTERVAL`].
pub(crate) const IDLE_HORIZON: TimeDelta = TimeDelta::from_secs(3);
