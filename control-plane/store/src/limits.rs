//! The limits of the store.

pub use hyperverge_control_base::limits::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// How long an agent is online before monitors are spread to it, ms.
pub const SETTLE_MS: TimeDelta = TimeDelta::from_secs(10);
/// The same after it was offline, so that an unsteady agent gets none.
pub const SETTLE_AFTER_LOSS_MS: TimeDelta = TimeDelta::from_secs(30);
/// Results that are later than this are behind, ms. One check that waits for its timeout delays them less.
pub const BEHIND_AFTER_MS: TimeDelta = TimeDelta::from_secs(90);
/// An agent without a heartbeat for this long is not behind, ms. No scheduler has run, as in a copy of the database.
pub const BEHIND_AT_MOST_MS: TimeDelta = TimeDelta::from_hours(6);
/// While PostgreSQL refuses the login, the configuration is read again this often.
pub const POSTGRES_LOGIN_READ: Duration = Duration::from_secs(5);
/// How long a transaction waits for its turn to write to SQLite.
pub const SQLITE_TURN: Duration = Duration::from_secs(30);
/// After this many commits, SQLite's log is copied into the file at the next pause.
pub const SQLITE_LOG_COMMITS: u64 = 32;
/// How long nobody must write to SQLite for such a pause.
pub const SQLITE_PAUSE: Duration = Duration::from_millis(1);
/// How long an upgrade waits for control planes of the older version to end.
pub const OLDER_WAIT: Duration = Duration::from_secs(30);
/// How long the upgrade waits before it logs those control planes.
pub const OLDER_GRACE: Duration = Duration::from_secs(1);
/// How often the upgrade repeats that log line.
pub const OLDER_REMINDER: Duration = Duration::from_secs(10);
/// How long the search for unused bytes holds one snapshot, which blocks truncating SQLite's log.
pub const UNUSED_LOOK: Duration = Duration::from_millis(100);
/// How long one transaction overwrites unused bytes before it commits.
pub const UNUSED_TURN: Duration = Duration::from_millis(15);
/// How long emptying the log may keep writers waiting for readers.
pub const UNUSED_TRUNCATE: Duration = Duration::from_millis(100);
/// Connections of one process to PostgreSQL.
pub const POSTGRES_CONNECTIONS: u32 = 16;
/// How long a transaction waits for one of them.
pub const POSTGRES_ACQUIRE: Duration = Duration::from_secs(5);
/// The timeout for connecting to one PostgreSQL server, or for a ping.
pub const POSTGRES_CONNECT: Duration = Duration::from_secs(3);
/// How long PostgreSQL may take to answer a statement before it counts as gone.
pub const POSTGRES_STATEMENT: Duration = Duration::from_secs(23);
/// How long a connection may take to undo a transaction before it is closed.
pub const ROLLBACK: Duration = Duration::from_secs(10);
/// How long the result of a search for a usable server is cached.
pub const POSTGRES_LOOK: Duration = Duration::from_secs(1);
/// Monitors that a filtered list reads at a time.
pub const MONITORS_SEARCHED: i64 = 2_000;
/// Networks of one account that are remembered for signing in.
pub const KNOWN_ADDRESSES: i64 = 32;
/// Concurrent attempts of one process: in total, and to one channel.
pub const DELIVERIES: usize = 256;
/// See [`DELIVERIES`].
pub const CHANNEL_DELIVERIES: usize = 16;
/// Incidents that a channel is reminded of at once.
pub const REMINDERS: i64 = 2_000;
/// Channels of one organisation.
pub const CHANNELS: i64 = 200;
/// Routes of one organisation.
pub const ROUTES: i64 = 200;
/// Status pages of one organisation.
pub const STATUS_PAGES: i64 = 100;
/// Earlier addresses of a status page that redirect.
pub const FORMER_PAGE_NAMES: i64 = 10;
/// Posts on the status pages of one organisation.
pub const STATUS_POSTS: i64 = 10_000;
/// Posts that a status page shows.
pub const SHOWN_POSTS: i64 = 100;
/// Silences of one organisation that are not over.
pub const SILENCES: i64 = 500;
/// Maintenance windows of one organisation that are not over.
pub const MAINTENANCE_WINDOWS: i64 = 500;
/// Maintenance windows that uptime leaves out.
pub const PAST_MAINTENANCE_WINDOWS: i64 = 10_000;
/// Past names and labels that one request reads, of all its monitors together.
pub const PAST_IDENTITIES: i64 = 100_000;
/// Results after which a search by outcome ends its page. It completes the packed day it has begun.
pub const SEARCHED_RESULTS: i64 = 300_000;
/// The same for packed days, of all regions together.
pub const SEARCHED_DAYS: i64 = 120;
/// Failures of each region at each end of an incident, from which its evidence is chosen.
pub const EVIDENCE_RESULTS: usize = 10;
/// How long before an incident's start its first failure may have been due, ms.
pub const EVIDENCE_LEAD_MS: TimeDelta = TimeDelta::from_mins(1);
/// How far each search for an incident's evidence reads, ms.
pub const EVIDENCE_REACH_MS: TimeDelta = TimeDelta::from_hours(25);
/// The age at which a check is packed, and the time between two compactions of a series.
pub const COMPACTED_AFTER: Duration = Duration::from_secs(3_600);
/// See [`COMPACTED_AFTER`].
pub const COMPACTION_INTERVAL: Duration = Duration::from_secs(6 * 3_600);

/// Reports of a job that are kept.
pub const JOB_REPORTS: i64 = 100;
/// Reports of all jobs that may wait on the disk for SQLite's writer.
pub const SPOOLED_REPORTS: usize = 10_000;

/// A rotation does not wait for a process that has been offline for this long, ms.
pub const KEY_HOLDER_MS: TimeDelta = TimeDelta::from_secs(45);

/// How often the sign-in provider is asked about a person, ms.
pub const PROVIDER_CHECK_MS: TimeDelta = TimeDelta::from_days(1);
/// Refused sign-ins of one name that the audit log takes in an hour.
pub const REFUSALS_AN_HOUR: i64 = 20;

/// Unanswered trials of one agent. Agents of every version drop further ones.
pub const AGENT_TRIALS: i64 = 16;
/// Those of them that tests may take. The others stay free for people who wait.
pub const AGENT_TEST_TRIALS: i64 = 14;

/// An older state of an objective is not shown, ms.
pub const OBJECTIVE_STATE_MS: TimeDelta = TimeDelta::from_mins(15);
/// Monitors whose names and labels one statement reads.
pub const IDENTITIES_READ: usize = 1_000;
/// Series whose summaries are in memory together.
pub const SUMMARISED_SERIES: usize = 100;

/// Transactions of bulk requests at once. The other connections to PostgreSQL stay free.
pub const BULK_TRANSACTIONS: usize = 8;

/// Rows that `migrate-to` sends at once, bytes.
pub const COPY_MESSAGE_BYTES: usize = 256 * 1024;
/// From this many failing regions of monitors on, agents are compared without counting whose they are.
pub const SUSPICIOUS_FAILURES: i64 = 500;
/// Timeline events that one statement writes. The evidence of one can have 100 kB.
pub const NOTES_AT_ONCE: usize = 50;
/// With more monitors than this, the correlator looks at a sample of an organisation.
pub const UNSAMPLED_MONITORS: i64 = 2_000;
/// About how many monitors a sample has.
pub const SAMPLED_MONITORS: i64 = 500;
/// A comparison of agents adds so many monitors of each agent,
pub const SAMPLED_OF_AGENT: i64 = 10;
/// and so many of those with the newest confirmations and incidents.
pub const SAMPLED_FAILURES: i64 = 100;
/// With more outdated records than this, those that the live verdict has written can wait.
pub const RECORD_BACKLOG: i64 = 500;

/// Named secrets of an organisation.
pub const SECRETS: i64 = 2_000;

/// How long a finished trace also serves other incidents of its address.
pub const TRACE_SHARED_MS: TimeDelta = TimeDelta::from_secs(10);
/// How long the trace of an incident waits for its turn.
pub const TRACE_QUEUE_MS: TimeDelta = TimeDelta::from_mins(2);
/// Open orders of one agent for incidents. More would exhaust the answers of its first router.
pub const AGENT_INCIDENT_TRACES: i64 = 2;
/// Open orders of one agent, with those of people.
pub const AGENT_TRACES: i64 = 6;
/// How long news of a large group that people know can wait for results, ms.
pub const GROUP_NEWS_MS: TimeDelta = TimeDelta::from_secs(45);
