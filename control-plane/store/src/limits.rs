//! Limits, timeouts and batch sizes used by the store.

pub use hyperverge_control_base::limits::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// How long an agent must be online before monitors are rebalanced onto it.
pub const SETTLE_MS: TimeDelta = TimeDelta::from_secs(10);
/// Warm-up period for an agent that was offline. It is longer so that a flapping agent receives no
/// monitors.
pub const SETTLE_AFTER_LOSS_MS: TimeDelta = TimeDelta::from_secs(30);
/// Delay after which an agent's results are considered to be lagging. This exceeds the delay that
/// one timed-out check can cause.
pub const BEHIND_AFTER_MS: TimeDelta = TimeDelta::from_secs(90);
/// An agent that has sent no heartbeat for this long is not treated as lagging. Such a gap means
/// that no scheduler has run, for example in a copy of the database.
pub const BEHIND_AT_MOST_MS: TimeDelta = TimeDelta::from_hours(6);
/// How often to reload credentials from the configuration while PostgreSQL is rejecting logins.
pub const POSTGRES_LOGIN_READ: Duration = Duration::from_secs(5);
/// How long a transaction waits for SQLite's write lock.
pub const SQLITE_TURN: Duration = Duration::from_secs(30);
/// Number of commits after which SQLite's WAL is checkpointed as soon as the database is idle.
pub const SQLITE_LOG_COMMITS: u64 = 32;
/// How long SQLite must go without writes before a checkpoint starts.
pub const SQLITE_PAUSE: Duration = Duration::from_millis(1);
/// How long an upgrade waits for older control planes to exit.
pub const OLDER_WAIT: Duration = Duration::from_secs(30);
/// How long an upgrade waits before warning that older control planes are still running.
pub const OLDER_GRACE: Duration = Duration::from_secs(1);
/// Interval between warnings that older control planes are blocking an upgrade.
pub const OLDER_REMINDER: Duration = Duration::from_secs(10);
/// Maximum time that a scan for unused bytes holds one snapshot, because an open snapshot prevents
/// WAL truncation.
pub const UNUSED_LOOK: Duration = Duration::from_millis(100);
/// Maximum time that one transaction spends overwriting unused bytes before it commits.
pub const UNUSED_TURN: Duration = Duration::from_millis(15);
/// How long WAL truncation may block writers while it waits for readers to finish.
pub const UNUSED_TRUNCATE: Duration = Duration::from_millis(100);
/// Maximum number of PostgreSQL connections per process.
pub const POSTGRES_CONNECTIONS: u32 = 16;
/// How long a transaction waits for a connection from the PostgreSQL pool.
pub const POSTGRES_ACQUIRE: Duration = Duration::from_secs(5);
/// Timeout for connecting to or pinging a PostgreSQL server.
pub const POSTGRES_CONNECT: Duration = Duration::from_secs(3);
/// Client-side statement timeout, after which the PostgreSQL server is considered unreachable.
pub const POSTGRES_STATEMENT: Duration = Duration::from_secs(23);
/// How long to wait for a rollback before closing the connection.
pub const ROLLBACK: Duration = Duration::from_secs(10);
/// How long to cache the result of searching for a writable PostgreSQL server.
pub const POSTGRES_LOOK: Duration = Duration::from_secs(1);
/// Number of monitors read per query when filtering a list.
pub const MONITORS_SEARCHED: i64 = 2_000;
/// Maximum number of sign-in networks remembered per account.
pub const KNOWN_ADDRESSES: i64 = 32;
/// Maximum number of concurrent delivery attempts per process.
pub const DELIVERIES: usize = 256;
/// Maximum number of concurrent delivery attempts from one process to one channel.
pub const CHANNEL_DELIVERIES: usize = 16;
/// Maximum number of incidents re-sent to a channel in one pass.
pub const REMINDERS: i64 = 2_000;
/// Maximum number of channels per organisation.
pub const CHANNELS: i64 = 200;
/// Maximum number of routes per organisation.
pub const ROUTES: i64 = 200;
/// Maximum number of status pages per organisation.
pub const STATUS_PAGES: i64 = 100;
/// Maximum number of previous URLs that redirect to a renamed status page.
pub const FORMER_PAGE_NAMES: i64 = 10;
/// Maximum number of status page posts per organisation.
pub const STATUS_POSTS: i64 = 10_000;
/// Maximum number of posts displayed on a status page.
pub const SHOWN_POSTS: i64 = 100;
/// Maximum number of active or upcoming silences per organisation.
pub const SILENCES: i64 = 500;
/// Maximum number of active or upcoming maintenance windows per organisation.
pub const MAINTENANCE_WINDOWS: i64 = 500;
/// Maximum number of maintenance windows loaded for exclusion from uptime.
pub const PAST_MAINTENANCE_WINDOWS: i64 = 10_000;
/// Maximum number of historical names and label sets loaded per request, across all monitors.
pub const PAST_IDENTITIES: i64 = 100_000;
/// Maximum number of results scanned per page when filtering by outcome. The scan always finishes
/// the current daily segment.
pub const SEARCHED_RESULTS: i64 = 300_000;
/// Maximum number of daily segments scanned per page when filtering by outcome, across all regions.
pub const SEARCHED_DAYS: i64 = 120;
/// Number of failures per region, from both the start and the end of an incident, that are
/// considered as evidence.
pub const EVIDENCE_RESULTS: usize = 10;
/// How far before an incident's start to look for its first failed check.
pub const EVIDENCE_LEAD_MS: TimeDelta = TimeDelta::from_mins(1);
/// Maximum time range covered by each search for incident evidence.
pub const EVIDENCE_REACH_MS: TimeDelta = TimeDelta::from_hours(25);
/// Minimum age at which a check is compacted.
pub const COMPACTED_AFTER: Duration = Duration::from_secs(3_600);
/// Interval between compactions of the same series.
pub const COMPACTION_INTERVAL: Duration = Duration::from_secs(6 * 3_600);

/// Maximum number of pings retained per heartbeat monitor.
pub const JOB_REPORTS: i64 = 100;
/// Maximum total number of job reports spooled to disk while waiting for SQLite's write lock.
pub const SPOOLED_REPORTS: usize = 10_000;

/// How long a process can be offline before key rotation stops waiting for it.
pub const KEY_HOLDER_MS: TimeDelta = TimeDelta::from_secs(45);

/// How often each user is revalidated with the SSO provider.
pub const PROVIDER_CHECK_MS: TimeDelta = TimeDelta::from_days(1);
/// Maximum number of rejected sign-ins written to the audit log per name per hour.
pub const REFUSALS_AN_HOUR: i64 = 20;

/// Maximum number of outstanding test runs per agent. All agent versions drop any beyond this
/// limit.
pub const AGENT_TRIALS: i64 = 16;
/// How many of an agent's [`MAX_AGENT_TRIALS`] may be used by automated tests. The rest are
/// reserved for interactive users.
pub const AGENT_TEST_TRIALS: i64 = 14;

/// Age after which a calculated SLO state is too stale to display.
pub const OBJECTIVE_STATE_MS: TimeDelta = TimeDelta::from_mins(15);
/// Number of monitors whose name and label history is loaded per query.
pub const IDENTITIES_READ: usize = 1_000;
/// Number of series whose summaries are loaded into memory at a time.
pub const SUMMARISED_SERIES: usize = 100;

/// Maximum number of concurrent bulk transactions, which leaves PostgreSQL connections free for
/// other work.
pub const BULK_TRANSACTIONS: usize = 8;

/// Size in bytes of each batch of rows that `migrate-to` sends.
pub const COPY_MESSAGE_BYTES: usize = 256 * 1024;
/// Number of failing monitor-region pairs at which agent trust is re-evaluated without first
/// counting failures per agent.
pub const SUSPICIOUS_FAILURES: i64 = 500;
/// Number of timeline events written per statement. This is small because an event's evidence can
/// reach 100 kB.
pub const NOTES_AT_ONCE: usize = 50;
/// The correlator samples an organisation's monitors once it has more than this many.
pub const UNSAMPLED_MONITORS: i64 = 2_000;
/// Approximate number of monitors in a sample.
pub const SAMPLED_MONITORS: i64 = 500;
/// Number of extra monitors sampled from each agent when evaluating agent trust.
pub const SAMPLED_OF_AGENT: i64 = 10;
/// Number of extra monitors sampled from the latest confirmation rounds and incidents when
/// evaluating agent trust.
pub const SAMPLED_FAILURES: i64 = 100;
/// When more verdict histories than this need recalculating, those already updated by live
/// evaluation are deferred.
pub const RECORD_BACKLOG: i64 = 500;

/// Maximum number of named secrets per organisation.
pub const SECRETS: i64 = 2_000;

/// How long a finished traceroute can be reused by other incidents for the same IP address.
pub const TRACE_SHARED_MS: TimeDelta = TimeDelta::from_secs(10);
/// How long an incident's traceroute may stay queued.
pub const TRACE_QUEUE_MS: TimeDelta = TimeDelta::from_mins(2);
/// Maximum number of concurrent incident traceroutes per agent. More would hit the response rate
/// limit of the agent's first-hop router.
pub const AGENT_INCIDENT_TRACES: i64 = 2;
/// Maximum number of concurrent traceroutes per agent, including those requested by users.
pub const AGENT_TRACES: i64 = 6;
/// How long an update to a large, already notified group may be deferred while a result backlog is
/// ingested.
pub const GROUP_NEWS_MS: TimeDelta = TimeDelta::from_secs(45);
