//! Every limit of the control plane that is not part of the link's protocol.
//!
//! A number here bounds a queue, a body, a page or a wait. What an operator may
//! want to change is a setting instead (`[limits]`).

mod comparison;
mod generation;
mod jobs;
mod keys;
mod people;
mod pipelines;
mod reports;
mod requests;
mod scale;
mod secrets;
mod spans;
mod subscribers;
mod traces;

pub use comparison::*;
pub use generation::*;
pub use jobs::*;
pub use keys::*;
pub use people::*;
pub use pipelines::*;
pub use reports::*;
pub use requests::*;
pub use scale::*;
pub use secrets::*;
pub use spans::*;
pub use subscribers::*;
pub use traces::*;

use std::time::Duration;

/// The timeout of a shutdown. Unfinished work is then abandoned.
pub const SHUTDOWN: Duration = Duration::from_secs(10);
/// How long `/ready` waits for the database.
pub const READY_PROBE: Duration = Duration::from_secs(2);
/// How long it waits if a bulk request is writing to SQLite. It then repeats its last answer.
pub const READY_BEHIND_BULK: Duration = Duration::from_millis(250);
/// How often a process checks whether it needs a restart.
pub const STUCK_CHECK: Duration = Duration::from_secs(10);
/// How long the database must refuse this process's writes before a restart is considered.
pub const STUCK_AFTER: Duration = Duration::from_secs(300);
/// How often a gateway looks for newer sets and revocations of its sessions.
pub const GATEWAY_POLL: Duration = Duration::from_secs(1);
/// A gateway whose writes have not succeeded for this long has lost its database.
pub const GATEWAY_CUT_OFF: Duration = Duration::from_secs(8);
/// The first and the longest pause before a set is sent again that an agent has not accepted.
pub const SET_RESEND: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(300));
/// How long an agent is online before monitors are spread to it, ms.
pub const SETTLE_MS: i64 = 10_000;
/// The same after it was offline, so that an unsteady agent gets none.
pub const SETTLE_AFTER_LOSS_MS: i64 = 30_000;
/// The first and the longest pause while a starting process waits for PostgreSQL.
pub const DATABASE_WAIT: (Duration, Duration) =
    (Duration::from_millis(250), Duration::from_secs(5));
/// The timeout for the first frame of a session.
pub const FIRST_FRAME: Duration = Duration::from_secs(10);
/// How often an agent sends a heartbeat. It is offline after it misses three.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);
/// The idle timeout of a connection on the link.
pub const LINK_IDLE: Duration = Duration::from_secs(45);
/// A session with no frame at all for this long is closed.
pub const SESSION_SILENCE: Duration = Duration::from_secs(45);
/// The timeout for writing a frame to an agent.
pub const FRAME_WRITE: Duration = Duration::from_secs(20);
/// How long the last frames of a session may take to be received.
pub const FAREWELL: Duration = Duration::from_millis(1_500);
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
/// Attempts of a transaction that conflicts with another.
pub const TRANSACTION_ATTEMPTS: u32 = 5;
/// Result batches of one session between arrival and answer. An agent's 8 live batches and its
/// [`BACKLOG_CREDIT`] stay below it, so its heartbeats are read during a slow commit.
pub const SESSION_BATCHES: usize = 13;
/// The highest number of a batch that a Hello may name. At ten batches a second an agent
/// needs 28 million years to get there.
pub const HELLO_BATCH_NUMBER: u64 = 1 << 53;
/// Unacknowledged backlog batches that the agents of a gateway share.
pub const BACKLOG_CREDITS: usize = 32;
/// The smallest and the largest share of an agent. The answers to its new results wait behind them.
pub const BACKLOG_CREDIT: (usize, usize) = (2, 4);
/// Connections whose handshake or first frame is under way.
pub const PENDING_SESSIONS: usize = 4_096;
/// The same for WebSockets, each of which takes a file descriptor.
pub const PENDING_WEBSOCKETS: usize = 256;
/// Handshakes under way above which a client must prove its address first.
pub const RETRY_ABOVE: usize = 256;
/// Enrolment attempts with an unknown token that one address may make per minute.
pub const UNKNOWN_TOKENS_PER_MINUTE: u32 = 10;
/// Addresses whose attempts with unknown tokens are counted.
pub const UNKNOWN_TOKEN_ADDRESSES: usize = 4_096;
/// The timeout of a request.
pub const REQUEST: Duration = Duration::from_secs(30);
/// Bytes that are drained from a refused request's body, so that its client gets the answer.
pub const BODY_REST_BYTES: usize = 2 * APPLY_BYTES as usize;
/// The timeout for draining that body.
pub const BODY_REST: Duration = Duration::from_secs(15);
/// How long the body of a request may take to arrive; less than [`REQUEST`].
pub const REQUEST_BODY: Duration = Duration::from_secs(25);
/// Smaller answers are not compressed, bytes.
pub const COMPRESSED_FROM: u64 = 1_024;
/// Entries of `server.cors_origins`.
pub const CORS_ORIGINS: usize = 64;
/// How long a browser may remember the answer to a preflight request.
pub const CORS_REMEMBERED: Duration = Duration::from_secs(600);
/// Monitors that a filtered list reads at a time.
pub const MONITORS_SEARCHED: i64 = 2_000;
/// Characters of the text that a list is searched for.
pub const SEARCH_CHARS: usize = 200;
/// Labels that a list may be filtered by at once.
pub const LABEL_FILTERS: usize = 16;
/// How long a verified password is cached, for programs that send it with every request.
pub const RECENT_PASSWORD: Duration = Duration::from_secs(300);
/// Entries in the cache of verified passwords.
pub const RECENT_PASSWORDS: usize = 1_024;
/// Scrapes of the newest results that are answered at once; each holds some 10 MB.
pub const PROBE_SCRAPES: usize = 2;
/// Monitors per query of a scrape.
pub const SCRAPED_MONITORS: i64 = 1_000;
/// The default and the largest number of items on a page of a list.
pub const PAGE_DEFAULT: i64 = 50;
/// See [`PAGE_DEFAULT`].
pub const PAGE_MAX: i64 = 200;
/// The longest valid cursor.
pub const CURSOR_BYTES: usize = 512;
/// The shortest and longest password.
pub const PASSWORD_MIN_CHARS: usize = 8;
/// See [`PASSWORD_MIN_CHARS`].
pub const PASSWORD_MAX_BYTES: usize = 1_024;
/// Password hashes at once, each 19 MiB and a core.
pub const PARALLEL_PASSWORD_HASHES: usize = 4;
/// The same, only for accounts at an address that they signed in from before.
pub const KNOWN_ADDRESS_HASHES: usize = 2;
/// How long a sign-in waits for its turn to be hashed.
pub const PASSWORD_HASH_WAIT: Duration = Duration::from_secs(5);
/// Accounts, and networks, whose failed sign-ins are remembered.
pub const THROTTLE_ENTRIES: usize = 10_000;
/// Networks of one account that are remembered for signing in.
pub const KNOWN_ADDRESSES: i64 = 32;
/// Networks in `server.trusted_proxies`.
pub const TRUSTED_PROXIES: usize = 256;
/// How long an inactive user stays signed in.
pub const REFRESH_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3_600);
/// Regions of one organisation.
pub const REGIONS_PER_ORGANISATION: i64 = 256;
/// Enrolment tokens of one organisation that could still be used.
pub const OPEN_ENROLLMENT_TOKENS: i64 = 1_000;
/// The default, shortest and longest lifetime of an enrolment token.
pub const ENROLLMENT_TOKEN_DEFAULT: Duration = Duration::from_secs(3_600);
/// See [`ENROLLMENT_TOKEN_DEFAULT`].
pub const ENROLLMENT_TOKEN_MIN: Duration = Duration::from_secs(60);
/// See [`ENROLLMENT_TOKEN_DEFAULT`].
pub const ENROLLMENT_TOKEN_MAX: Duration = Duration::from_secs(366 * 24 * 3_600);
/// Agents that one token may enrol.
pub const ENROLLMENT_TOKEN_USES: i64 = 1_000_000;
/// Failing regions of monitors that a comparison of versions reads.
pub const VERSION_FAILURES: i64 = 20_000;
/// Monitors that it names in one list.
pub const VERSION_MONITORS: usize = 20;
/// Connections on the tcp listener.
pub const HTTP_CONNECTIONS: usize = 4_096;
/// The buffer of one HTTP/1 connection, bytes. The head of a request must fit into it.
pub const HTTP_BUFFER_BYTES: usize = 64 * 1024;
/// How long a client may take for a TLS handshake or the head of a request, and how long it
/// may leave an answer unread.
pub const HTTP_IDLE: Duration = Duration::from_secs(15);
/// How long a connection may be idle between two requests. Load balancers keep theirs for 60 s.
pub const HTTP_KEPT_ALIVE: Duration = Duration::from_secs(75);
/// The same while the process stops.
pub const HTTP_FAREWELL: Duration = Duration::from_secs(1);
/// How often the server checks its certificate files for changes.
pub const CERTIFICATE_LOOK: Duration = Duration::from_secs(60);
/// Bytes of a certificate's file that are compared to notice a new one.
pub const CERTIFICATE_BYTES: u64 = 1024 * 1024;
/// How long a process owns a delivery that it claimed, from the start of the attempt.
pub const DELIVERY_LEASE: Duration = Duration::from_secs(60);
/// The timeout of one delivery attempt. It is well within the lease.
pub const DELIVERY_ATTEMPT: Duration = Duration::from_secs(30);
/// The timeout of an attempt by mail. Each step has its own timeout too, and the lease is renewed.
pub const MAIL_ATTEMPT: Duration = Duration::from_secs(1_800);
/// How often the notifier polls the outbox if nothing wakes it.
pub const DELIVERY_POLL: Duration = Duration::from_secs(1);
/// How long a shutdown waits for attempts. Less than [`SHUTDOWN`], to leave time to release the
/// rest.
pub const DELIVERY_GRACE: Duration = Duration::from_secs(6);
/// Concurrent attempts of one process: in total, and to one channel.
pub const DELIVERIES: usize = 256;
/// See [`DELIVERIES`].
pub const CHANNEL_DELIVERIES: usize = 16;
/// Channels with due deliveries that one poll of the outbox reads.
pub const DUE_CHANNELS: i64 = 256;
/// How long the notifier retries storing an attempt's outcome while the database fails.
pub const DELIVERY_RECORD: Duration = Duration::from_secs(20);
/// How long an idle connection to a receiver stays open. Receivers allow at least some seconds.
pub const IDLE_RECEIVER_KEPT: Duration = Duration::from_millis(500);
/// Idle connections to receivers.
pub const IDLE_RECEIVERS: usize = 64;
/// The timeout for connecting to a receiver, divided equally among the addresses tried.
pub const DELIVERY_CONNECT: Duration = Duration::from_secs(10);
/// Addresses of one receiver that are tried.
pub const DELIVERY_ADDRESSES: usize = 4;
/// Bytes of a receiver's answer that are read.
pub const RECEIVER_ANSWER_BYTES: usize = 64 * 1024;
/// Incidents that a channel is reminded of at once.
pub const REMINDERS: i64 = 2_000;
/// The timeout for updating an earlier message after a new one is accepted.
pub const FOLLOW_UP: Duration = Duration::from_secs(5);
/// From this attempt on, a message is not sent as a reply, because the original may be deleted.
pub const ANSWERING_ATTEMPTS: u32 = 4;
/// How long a webhook's old secret may sign beside the new one, ms: 30 days.
pub const OLD_SECRET_MS: i64 = 30 * 86_400_000;
/// The lifetime of an action link in a notification.
pub const ACTION_LINK: Duration = Duration::from_secs(3 * 86_400);
/// Characters of an error that are kept with a delivery.
pub const DELIVERY_ERROR_CHARS: usize = 200;
/// The timeout of a channel test. It is less than [`REQUEST`].
pub const CHANNEL_TEST: Duration = Duration::from_secs(20);
/// Concurrent channel tests in one process.
pub const CHANNEL_TESTS: usize = 8;
/// How often the outbox is counted for the metrics.
pub const OUTBOX_COUNT: Duration = Duration::from_secs(10);
/// Channels of one organisation.
pub const CHANNELS: i64 = 200;
/// Routes of one organisation.
pub const ROUTES: i64 = 200;
/// Status pages of one organisation.
pub const STATUS_PAGES: i64 = 100;
/// Entries of `server.page_hosts`.
pub const PAGE_HOSTS: usize = 1_000;
/// Posts on the status pages of one organisation.
pub const STATUS_POSTS: i64 = 10_000;
/// Posts that a status page shows.
pub const SHOWN_POSTS: i64 = 100;
/// How far back an incident sets the start of its post, ms. A page shows no post of 90 days ago.
pub const POST_BACKDATED_MS: i64 = 30 * 86_400_000;
/// How long a status page is cached.
pub const STATUS_PAGE_AGE: Duration = Duration::from_secs(15);
/// The timeout for building a status page. The page then shows older data.
pub const STATUS_PAGE_MAKING: Duration = Duration::from_secs(3);
/// Status pages in the memory of a process.
pub const STATUS_PAGES_KEPT: usize = 1_000;
/// Silences of one organisation that are not over.
pub const SILENCES: i64 = 500;
/// Maintenance windows of one organisation that are not over.
pub const MAINTENANCE_WINDOWS: i64 = 500;
/// Comments of one incident, and the characters of one.
pub const COMMENTS: i64 = 500;
/// See [`COMMENTS`].
pub const COMMENT_CHARS: usize = 4_000;
/// Members of a group that are shown with it, and in a list of groups.
pub const GROUP_MEMBERS: i64 = 200;
/// See [`GROUP_MEMBERS`].
pub const GROUP_MEMBERS_IN_LIST: i64 = 20;
/// Events that a post-mortem lists.
pub const POST_MORTEM_EVENTS: i64 = 1_000;
/// Batches that wait for a commit; sessions wait while it is full.
pub const INGEST_QUEUE_BATCHES: usize = 256;
/// Batches, and about how many rows, that one commit takes from each lane.
pub const INGEST_GROUP_BATCHES: usize = 256;
/// See [`INGEST_GROUP_BATCHES`].
pub const INGEST_GROUP_ROWS: usize = 12_000;
/// A row that is no plain success counts as this many, because its monitor is evaluated.
pub const INGEST_FAILURE_ROWS: usize = 8;
/// About how many rows a commit adds from backlogs, unless it has more live rows. An alert needs
/// several commits in a row, and on SQLite each waits for the one before.
pub const INGEST_BACKLOG_ROWS: usize = 1_000;
/// Attempts of an ingest transaction that conflicts with another.
pub const INGEST_ATTEMPTS: u32 = 4;
/// When an agent whose batch could not be stored may send it again.
pub const INGEST_RETRY_AFTER: Duration = Duration::from_millis(1_000);
/// The longest time a backtest covers.
pub const BACKTEST_RANGE: Duration = Duration::from_secs(31 * 24 * 3_600);
/// Results that one backtest reads.
pub const BACKTEST_RESULTS: usize = 300_000;
/// Missed ranges, and incidents, that one backtest reads.
pub const BACKTEST_MISSED: i64 = 20_000;
/// See [`BACKTEST_MISSED`].
pub const BACKTEST_INCIDENTS: i64 = 500;
/// Backtests at once in one process.
pub const BACKTESTS: usize = 2;
/// How often all monitors are read for the consoles that show them.
pub const BOARD_FRESH: Duration = Duration::from_secs(1);
/// How long a console may be away and still get only what changed, in milliseconds.
pub const BOARD_REMEMBERED_MS: i64 = 600_000;
/// Points of a chart, for each region.
pub const CHART_POINTS: i64 = 400;
/// Checks that a chart of measurements reads, of all regions together.
pub const MEASURED_CHECKS: usize = 200_000;
/// Monitors whose uptime is asked for at once, and days of each.
pub const UPTIME_MONITORS: usize = 100;
/// See [`UPTIME_MONITORS`].
pub const UPTIME_DAYS: i64 = 400;
/// Maintenance windows that uptime leaves out.
pub const PAST_MAINTENANCE_WINDOWS: i64 = 10_000;
/// Past names and labels that one request reads, of all its monitors together.
pub const PAST_IDENTITIES: i64 = 100_000;
/// Dependent monitors that the references of a monitor list.
pub const LISTED_DEPENDENTS: usize = 100;
/// Results of each region that are shown beside an incident.
pub const LANE_RESULTS: usize = 20_000;
/// Results after which a search by outcome ends its page. It completes the packed day it has begun.
pub const SEARCHED_RESULTS: i64 = 300_000;
/// The same for packed days, of all regions together.
pub const SEARCHED_DAYS: i64 = 120;
/// Failures of each region at each end of an incident, from which its evidence is chosen.
pub const EVIDENCE_RESULTS: usize = 10;
/// How long before an incident's start its first failure may have been due, ms.
pub const EVIDENCE_LEAD_MS: i64 = 60_000;
/// How far each search for an incident's evidence reads, ms.
pub const EVIDENCE_REACH_MS: i64 = 25 * 3_600_000;
/// The age at which a check is packed, and the time between two compactions of a series.
pub const COMPACTED_AFTER: Duration = Duration::from_secs(3_600);
/// See [`COMPACTED_AFTER`].
pub const COMPACTION_INTERVAL: Duration = Duration::from_secs(6 * 3_600);
/// Checks of one series, and series, that are packed in one transaction, so that results wait less than 100 ms.
pub const COMPACTED_CHECKS: usize = 5_000;
/// See [`COMPACTED_CHECKS`].
pub const COMPACTED_SERIES: i64 = 50;
/// Outdated records that one round computes, and how long it may take. A pause follows.
pub const RECORD_MARKS: i64 = 200;
/// See [`RECORD_MARKS`].
pub const RECORD_ROUND: Duration = Duration::from_millis(200);
/// The same time for the records of an older version, which are not urgent.
pub const UPGRADE_ROUND: Duration = Duration::from_millis(25);
/// Without a gateway for longer than this, the records of all monitors are computed again, ms.
pub const ABSENCE_MS: i64 = 3_000;
/// Results of an older version that are converted in one transaction.
pub const CONVERTED_RESULTS: i64 = 2_000;
/// Changed monitors that one round of the planner reads.
pub const PLANNED_CHANGES: i64 = 5_000;
/// Monitors that are planned, and written, in one transaction.
pub const PLANNED_MONITORS: usize = 250;
/// Orders for confirmation checks that one round signs.
pub const CONFIRMATION_ORDERS_SIGNED: i64 = 1_000;
/// How often a scheduler polls for orders to sign if nothing wakes it.
pub const CONFIRMATION_POLL: Duration = Duration::from_millis(500);
/// Orders for trials (checks of unsaved monitors) that one round signs.
pub const TRIAL_ORDERS_SIGNED: i64 = 200;
/// Trials that a person may ask for in a minute.
pub const TRIALS_A_MINUTE: i64 = 20;
/// Entries of the audit log in one export.
pub const AUDIT_EXPORT: i64 = 100_000;
/// Checks of saved monitors that the people of an organisation may ask for in a minute.
pub const CHECKS_A_MINUTE: i64 = 300;
/// How many of the newest results are searched for the answers to such a check.
pub const CHECKED_RESULTS: i64 = 500;
/// How long after the monitor's timeout its regions may still answer: processes that do not share a
/// machine look for orders once a second.
pub const TRIAL_GRACE: Duration = Duration::from_secs(3);
/// How often the API request looks for answers.
pub const TRIAL_POLL: Duration = Duration::from_millis(40);
/// Open orders for confirmation checks that one poll of a gateway reads, for all its sessions.
pub const CONFIRMATION_ORDERS_READ: i64 = 20_000;
/// Expired rounds of confirmation checks that are settled at once.
pub const CONFIRMATIONS_EXPIRED: i64 = 1_000;
/// Results, and missed ranges, that the explanation of one moment reads.
pub const EXPLAIN_RESULTS: usize = 50_000;
/// See [`EXPLAIN_RESULTS`].
pub const EXPLAIN_MISSED: i64 = 5_000;
/// Organisations that one round of the correlator looks at.
pub const CORRELATED_ORGANISATIONS: i64 = 1_000;
/// Waiting intents, incidents and open groups of an organisation that are judged together.
pub const CORRELATED_INTENTS: i64 = 20_000;
/// See [`CORRELATED_INTENTS`].
pub const CORRELATED_INCIDENTS: i64 = 10_000;
/// See [`CORRELATED_INTENTS`].
pub const CORRELATED_GROUPS: i64 = 1_000;
/// Monitors in the evidence about a distrusted agent.
pub const EVIDENCE_WATCHES: usize = 200;
/// Agents in the evidence about an offline region.
pub const EVIDENCE_AGENTS: usize = 100;
/// The shortest and longest passphrase of a backup.
pub const PASSPHRASE_MIN_CHARS: usize = 12;
/// See [`PASSPHRASE_MIN_CHARS`].
pub const PASSPHRASE_MAX_BYTES: usize = 1_024;
/// Free disk space that a backup needs in addition to its data.
pub const BACKUP_SPARE_BYTES: u64 = 1024 * 1024;
/// Notifications that `restore` prints one by one.
pub const UNSENT_PRINTED: i64 = 200;
/// How long a PostgreSQL server may take to notice that a control plane has gone.
pub const SESSIONS_END: Duration = Duration::from_secs(5);
/// Monitors whose regions are compared in one round.
pub const COMPARED: i64 = 250;
/// Jobs that are judged in one transaction.
pub const JOBS_JUDGED: i64 = 250;
