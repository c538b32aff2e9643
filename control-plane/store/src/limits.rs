//! Limits, timeouts and batch sizes used by the store.

pub use hyperverge_control_base::limits::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// How long an agent must be online before monitors are rebalanced onto it.
pub const AGENT_WARMUP: TimeDelta = TimeDelta::from_secs(10);
/// Warm-up period for an agent that was offline. It is longer so that a flapping agent receives no
/// monitors.
pub const AGENT_RECONNECT_WARMUP: TimeDelta = TimeDelta::from_secs(30);
/// Maximum number of monitors that one request loads to verify that their unconfirmed failures
/// still count.
pub const MAX_VERIFIED_UNCONFIRMED_FAILURES: usize = 1_000;
/// Time without a heartbeat after which an agent no longer counts as lagging. A gap this long means
/// that no scheduler has been running, for example because the database is a copy.
pub const MAX_LAG: TimeDelta = TimeDelta::from_hours(6);
/// How often to reload credentials from the configuration while PostgreSQL is rejecting logins.
pub const POSTGRES_CREDENTIALS_RELOAD_INTERVAL: Duration = Duration::from_secs(5);
/// How long a transaction waits for SQLite's write lock.
pub const SQLITE_WRITE_LOCK_TIMEOUT: Duration = Duration::from_secs(30);
/// Number of changed rows after which SQLite's WAL is checkpointed as soon as the database is idle.
pub const SQLITE_ROWS_PER_CHECKPOINT: u64 = 4_000;
/// Minimum time between two checkpoints of an idle SQLite database.
pub const SQLITE_CHECKPOINT_INTERVAL: Duration = Duration::from_secs(20);
/// Number of pages (64 MiB) at which SQLite's WAL is checkpointed, even if the database is busy.
pub const SQLITE_MAX_WAL_PAGES: u32 = 16_384;
/// How long SQLite must go without writes before a checkpoint starts.
pub const SQLITE_CHECKPOINT_IDLE_TIME: Duration = Duration::from_millis(1);
/// How long an upgrade waits for older control planes to exit.
pub const UPGRADE_WAIT_TIMEOUT: Duration = Duration::from_secs(30);
/// How long an upgrade waits before warning that older control planes are still running.
pub const UPGRADE_WARNING_DELAY: Duration = Duration::from_secs(1);
/// Interval between warnings that older control planes are blocking an upgrade.
pub const UPGRADE_WARNING_INTERVAL: Duration = Duration::from_secs(10);
/// How long after an upgrade each start looks for secrets that an older replica has since stored.
pub const UPGRADE_REPEAT_PERIOD: TimeDelta = TimeDelta::from_days(1);
/// Disk space that must remain free during a vacuum.
pub const VACUUM_DISK_RESERVE_BYTES: i64 = 8 * 1024 * 1024;
/// How long WAL truncation may block writers while it waits for readers to finish.
pub const WAL_TRUNCATE_TIMEOUT: Duration = Duration::from_millis(100);
/// Maximum number of PostgreSQL connections per process.
pub const MAX_POSTGRES_CONNECTIONS: u32 = 16;
/// Maximum number of prepared statements per PostgreSQL connection. The least recently used
/// statement is closed first.
pub const MAX_PREPARED_STATEMENTS: usize = 256;
/// Maximum length of a list parameter for which PostgreSQL may use a cached plan.
pub const MAX_PREPARED_LIST_ITEMS: usize = 512;
/// Maximum size of a text parameter, such as JSON rows, for which PostgreSQL may use a cached plan.
pub const MAX_PREPARED_TEXT_BYTES: usize = 64 * 1024;
/// Number of prepared statements that a transaction runs before it first discards cached plans.
pub const STATEMENTS_BEFORE_REPLANNING: u64 = 512;
/// How long an apply waits for the organisation's other applies. It is the same on both databases.
pub const APPLY_LOCK_TIMEOUT: Duration = SQLITE_WRITE_LOCK_TIMEOUT;
/// How long a transaction waits for a connection from the PostgreSQL pool.
pub const POSTGRES_ACQUIRE_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for connecting to or pinging a PostgreSQL server.
pub const POSTGRES_CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Client-side statement timeout, after which the PostgreSQL server is considered unreachable.
pub const POSTGRES_STATEMENT_TIMEOUT: Duration = Duration::from_secs(23);
/// How long to wait for a rollback before closing the connection.
pub const ROLLBACK_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to cache the result of searching for a writable PostgreSQL server.
pub const POSTGRES_DISCOVERY_TTL: Duration = Duration::from_secs(1);
/// Number of monitors read per query when filtering a list.
pub const MONITOR_SEARCH_BATCH_SIZE: i64 = 2_000;
/// Maximum number of sign-in networks remembered per account.
pub const MAX_KNOWN_NETWORKS: i64 = 32;
/// Maximum number of concurrent delivery attempts per process.
pub const MAX_CONCURRENT_DELIVERIES: usize = 256;
/// Maximum number of concurrent delivery attempts from one process to one channel.
pub const MAX_CONCURRENT_CHANNEL_DELIVERIES: usize = 16;
/// Maximum number of incidents re-sent to a channel in one pass.
pub const MAX_REMINDERS: i64 = 2_000;
/// Maximum number of channels per organisation.
pub const MAX_CHANNELS: i64 = 200;
/// Maximum number of routes per organisation.
pub const MAX_ROUTES: i64 = 200;
/// Maximum number of status pages per organisation.
pub const MAX_STATUS_PAGES: i64 = 100;
/// Maximum number of previous URLs that redirect to a renamed status page.
pub const MAX_PAGE_REDIRECTS: i64 = 10;
/// Maximum number of status page posts per organisation.
pub const MAX_STATUS_POSTS: i64 = 10_000;
/// Maximum number of posts displayed on a status page.
pub const MAX_DISPLAYED_POSTS: i64 = 100;
/// Maximum number of active or upcoming silences per organisation.
pub const MAX_SILENCES: i64 = 500;
/// Maximum number of active or upcoming maintenance windows per organisation.
pub const MAX_MAINTENANCE_WINDOWS: i64 = 500;
/// Maximum number of maintenance windows loaded for exclusion from uptime.
pub const MAX_PAST_MAINTENANCE_WINDOWS: i64 = 10_000;
/// Maximum number of historical names and label sets loaded per request, across all monitors.
pub const MAX_NAME_HISTORY_ROWS: i64 = 100_000;
/// Maximum number of results scanned per page when filtering by outcome. The scan always finishes
/// the current daily segment.
pub const MAX_SCANNED_RESULTS: i64 = 300_000;
/// Maximum number of daily segments scanned per page when filtering by outcome, across all regions.
pub const MAX_SCANNED_SEGMENTS: i64 = 120;
/// Number of failures per region, from both the start and the end of an incident, that are
/// considered as evidence.
pub const MAX_EVIDENCE_CANDIDATES: usize = 10;
/// How far before an incident's start to look for its first failed check.
pub const EVIDENCE_LOOKBACK: TimeDelta = TimeDelta::from_mins(1);
/// Maximum time range covered by each search for incident evidence.
pub const EVIDENCE_SEARCH_WINDOW: TimeDelta = TimeDelta::from_hours(25);
/// Minimum age at which a check is compacted.
pub const MIN_COMPACTION_AGE: Duration = Duration::from_secs(3_600);
/// Interval between compactions of the same series.
pub const COMPACTION_INTERVAL: Duration = Duration::from_secs(6 * 3_600);

/// How long before a requested range maintenance windows are loaded, because an outage's tail can
/// extend a window into that range.
pub const MAX_OUTAGE_TAIL: TimeDelta = TimeDelta::from_days(1);

/// Maximum number of pings retained per heartbeat monitor.
pub const MAX_JOB_REPORTS: i64 = 100;
/// Maximum total number of job reports spooled to disk while waiting for SQLite's write lock.
pub const MAX_SPOOLED_REPORTS: usize = 10_000;
/// How long a transaction reuses its listing of the job spool.
pub const SPOOL_INDEX_TTL: Duration = Duration::from_millis(100);

/// How long a process can be offline before key rotation stops waiting for it.
pub const KEY_HOLDER_TIMEOUT: TimeDelta = TimeDelta::from_secs(45);

/// How often each user is revalidated with the SSO provider.
pub const SSO_REVALIDATION_INTERVAL: TimeDelta = TimeDelta::from_days(1);
/// Maximum number of rejected sign-ins written to the audit log per name per hour.
pub const MAX_AUDITED_REJECTIONS_PER_HOUR: i64 = 20;

/// Maximum number of outstanding test runs per agent. All agent versions drop any beyond this
/// limit.
pub const MAX_AGENT_TEST_RUNS: i64 = 16;
/// How many of an agent's [`MAX_AGENT_TEST_RUNS`] may be used by automated tests. The rest are
/// reserved for interactive users.
pub const MAX_AGENT_AUTOMATED_TEST_RUNS: i64 = 14;
/// Maximum number of an organisation's test runs that are paced at once. The most urgent go first.
pub const MAX_PACED_TEST_RUNS: i64 = 10_000;

/// Age after which a calculated SLO state is too stale to display.
pub const MAX_OBJECTIVE_STATE_AGE: TimeDelta = TimeDelta::from_mins(15);
/// Number of monitors whose name and label history is loaded per query.
pub const NAME_HISTORY_BATCH_SIZE: usize = 1_000;
/// Number of series whose summaries are loaded into memory at a time.
pub const SUMMARY_BATCH_SIZE: usize = 100;

/// Maximum number of concurrent bulk transactions, which leaves PostgreSQL connections free for
/// other work.
pub const MAX_BULK_TRANSACTIONS: usize = 8;

/// Size in bytes of each batch of rows that `migrate-to` sends.
pub const COPY_MESSAGE_BYTES: usize = 256 * 1024;
/// Number of failing monitor-region pairs that indicates a mass failure. At this level, the search
/// for faulty agents always runs, without first counting each agent's failures.
pub const MASS_FAILURE_THRESHOLD: i64 = 500;
/// Number of timeline events written per statement. This is small because an event's evidence can
/// reach 100 kB.
pub const TIMELINE_NOTE_BATCH_SIZE: usize = 50;
/// Approximate memory limit for parsed monitor specifications.
pub const SPEC_CACHE_BYTES: usize = 24 * 1024 * 1024;
/// Maximum number of monitors per statement of a bulk read, which SQLite returns as one JSON value.
pub const BULK_READ_BATCH_SIZE: usize = 2_000;
/// The correlator samples an organisation's monitors once it has more than this many.
pub const SAMPLING_THRESHOLD: i64 = 2_000;
/// Approximate number of monitors in a sample.
pub const TARGET_SAMPLE_SIZE: i64 = 500;
/// Number of extra monitors sampled from each agent when detecting faulty agents.
pub const SAMPLES_PER_AGENT: i64 = 10;
/// Number of extra monitors sampled from the latest confirmation checks and incidents when
/// detecting faulty agents.
pub const RECENT_FAILURE_SAMPLES: i64 = 100;
/// Number of monitors awaiting history recalculation above which some are postponed. Only monitors
/// whose uptime history was already updated as results arrived are postponed.
pub const HISTORY_BACKLOG_THRESHOLD: i64 = 500;

/// Maximum number of named secrets per organisation.
pub const MAX_SECRETS: i64 = 2_000;

/// How long a finished traceroute can be reused by other incidents for the same IP address.
pub const TRACE_REUSE_WINDOW: TimeDelta = TimeDelta::from_secs(10);
/// How long an incident's traceroute may stay queued.
pub const TRACE_QUEUE_TIMEOUT: TimeDelta = TimeDelta::from_mins(2);
/// Maximum number of concurrent incident traceroutes per agent. More would hit the response rate
/// limit of the agent's first-hop router.
pub const MAX_AGENT_INCIDENT_TRACES: i64 = 2;
/// Maximum number of concurrent traceroutes per agent, including those requested by users.
pub const MAX_AGENT_TRACES: i64 = 6;
/// Maximum delay for a follow-up notification about a large incident group. The delay applies while
/// a backlog of results is being ingested.
pub const MAX_GROUP_UPDATE_DELAY: TimeDelta = TimeDelta::from_secs(45);

/// Number of fallback messages kept for each channel.
pub const MAX_FALLBACK_MESSAGES: i64 = 500;
/// Maximum number of fallback messages added to incident timelines in one run.
pub const FALLBACK_TIMELINE_BATCH_SIZE: i64 = 200;

/// Minimum time between log messages about unreadable values in the same column.
pub const DAMAGE_LOG_INTERVAL: Duration = Duration::from_secs(60);

/// How long to wait for a backup's disk to confirm that the file exists.
pub const BACKUP_LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of threads that an unresponsive backup disk can block.
pub const MAX_BACKUP_LOOKUPS: usize = 8;
/// Number of monitors whose regions the readiness checklist loads at a time.
pub const READINESS_BATCH_SIZE: usize = 1_000;

/// Times further ahead than this were stored while the clock was wrong.
pub const MAX_CLOCK_STEP: TimeDelta = TimeDelta::from_mins(10);
/// Number of pings from the future that one run of retention moves to the present.
pub const PING_REPAIR_BATCH_SIZE: i64 = 1_000;
/// No lease or retry is longer than this, so a later time was written while the clock was wrong.
pub const MAX_POSTPONEMENT: TimeDelta = TimeDelta::from_days(2);
