//! Timeouts and size limits for the services, including those shared by several roles.

mod people;
mod reports;
mod spans;
mod subscribers;

pub use hyperverge_control_store::limits::*;
pub use people::*;
pub use reports::*;
pub use spans::*;
pub use subscribers::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// Number of checks per region that are compared on each side of an incident's start.
pub const DIAGNOSIS_CHECKS: usize = 60;
/// Number of a group's members, spread evenly, that must share a likely cause.
pub const MAX_DIAGNOSED_MEMBERS: usize = 10;
/// Number of incidents whose likely cause one transaction looks for, so that no alert is delayed.
pub const MAX_DIAGNOSED_INCIDENTS: usize = 50;

/// How long a verified password is cached, for clients that send it with every request.
pub const PASSWORD_CACHE_TTL: Duration = Duration::from_secs(300);
/// Maximum number of entries in the cache of verified passwords.
pub const PASSWORD_CACHE_CAPACITY: usize = 1_024;
/// Minimum password length, in characters.
pub const PASSWORD_MIN_CHARS: usize = 8;
/// Maximum password length, in bytes.
pub const PASSWORD_MAX_BYTES: usize = 1_024;
/// Maximum number of concurrent password hashes. Each uses 19 MiB and a CPU core.
pub const MAX_CONCURRENT_HASHES: usize = 4;
/// Maximum number of additional concurrent hashes, reserved for sign-ins from an IP address that
/// the account has used before.
pub const MAX_KNOWN_ADDRESS_HASHES: usize = 2;
/// How long a sign-in may wait in the password hashing queue.
pub const HASH_QUEUE_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of accounts or networks tracked by each sign-in rate limiter.
pub const MAX_THROTTLE_ENTRIES: usize = 10_000;
/// How long a claim on a delivery lasts unless renewed. After a crash, the delivery is delayed by
/// this long.
pub const DELIVERY_LEASE: Duration = Duration::from_secs(5);
/// Minimum time before this process extends other processes' leases again. Without it, a slow
/// database could keep those leases from ever expiring.
pub const MIN_LEASE_EXTENSION_INTERVAL: TimeDelta = TimeDelta::from_mins(1);
/// Timeout for a single delivery attempt.
pub const DELIVERY_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(30);
/// Overall timeout for an email delivery attempt. Each SMTP step also has its own timeout.
pub const EMAIL_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1_800);
/// How often the notifier polls the outbox when it isn't signalled.
pub const DELIVERY_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long shutdown waits for delivery attempts in progress. This is shorter than the overall
/// shutdown timeout, to leave time to release unfinished deliveries.
pub const DELIVERY_SHUTDOWN_GRACE: Duration = Duration::from_secs(6);
/// Maximum number of channels with due deliveries loaded per outbox poll.
pub const MAX_CHANNELS_PER_POLL: i64 = 256;
/// How long the notifier keeps trying to store an attempt's outcome during database errors.
pub const RECORD_OUTCOME_TIMEOUT: Duration = Duration::from_secs(20);
/// How long an idle connection is kept for reuse. This is well below the receivers' own idle
/// timeouts, which are at least a few seconds.
pub const IDLE_CONNECTION_TIMEOUT: Duration = Duration::from_millis(500);
/// Maximum number of idle connections to receivers.
pub const MAX_IDLE_CONNECTIONS: usize = 64;
/// The timeout for connecting to a receiver, divided equally among the addresses tried.
pub const DELIVERY_CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of IP addresses tried when connecting to a receiver.
pub const MAX_CONNECT_ADDRESSES: usize = 4;
/// Maximum number of bytes read from a receiver's response.
pub const MAX_RECEIVER_RESPONSE_BYTES: usize = 64 * 1024;
/// Timeout for editing an incident's original message after a later message has been delivered.
pub const MESSAGE_UPDATE_TIMEOUT: Duration = Duration::from_secs(5);
/// From this attempt onwards, a message is sent on its own instead of as a threaded reply. The
/// earlier attempts may have failed because the original message was deleted.
pub const THREADED_REPLY_ATTEMPT_LIMIT: u32 = 4;
/// The lifetime of an action link in a notification.
pub const ACTION_LINK_LIFETIME: Duration = Duration::from_secs(3 * 86_400);
/// Maximum length of the error message stored with a delivery.
pub const MAX_DELIVERY_ERROR_CHARS: usize = 200;
/// Timeout for sending a test notification. This is shorter than the API request timeout.
pub const CHANNEL_TEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout for each connection that the readiness checklist tests.
pub const READINESS_PROBE_TIMEOUT: Duration = Duration::from_secs(8);
/// Maximum number of concurrent channel tests per process.
pub const MAX_CONCURRENT_CHANNEL_TESTS: usize = 8;
/// How often the outbox size metrics are refreshed.
pub const OUTBOX_METRICS_INTERVAL: Duration = Duration::from_secs(10);
/// How long a status page is cached.
pub const STATUS_PAGE_CACHE_TTL: Duration = Duration::from_secs(15);
/// Timeout for building a status page, after which stale data is served.
pub const STATUS_PAGE_BUILD_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the response times of a status page are cached.
pub const RESPONSE_TIMES_CACHE_TTL: Duration = Duration::from_secs(120);
/// Timeout for loading a status page's response times, after which the page is served without them.
pub const RESPONSE_TIMES_LOAD_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a visitor keeps access to a status page after entering its password.
pub const STATUS_PAGE_TOKEN_LIFETIME: Duration = Duration::from_secs(30 * 86_400);
/// Maximum number of incorrect passwords per minute, for each status page and client network.
pub const PAGE_PASSWORD_ATTEMPTS_PER_MINUTE: u32 = 10;
/// Maximum number of status pages cached per process.
pub const MAX_CACHED_STATUS_PAGES: usize = 1_000;
/// Maximum number of results loaded for a backtest.
pub const MAX_BACKTEST_RESULTS: usize = 300_000;
/// Maximum number of ranges of missed checks loaded for a backtest.
pub const MAX_BACKTEST_MISSED_RANGES: i64 = 20_000;
/// Maximum number of incidents loaded for a backtest.
pub const MAX_BACKTEST_INCIDENTS: i64 = 500;
/// Maximum number of concurrent backtests per process.
pub const MAX_CONCURRENT_BACKTESTS: usize = 2;

/// Maximum number of monitors loaded when looking for differences between regions.
pub const MAX_DIFFERING_MONITORS: i64 = 5_000;
/// Maximum number of monitors listed for each difference between regions.
pub const MAX_MONITORS_PER_DIFFERENCE: usize = 50;

/// Timeout for reading one value from a secret manager.
pub const SECRET_READ_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of concurrent reads from secret managers.
pub const MAX_CONCURRENT_SECRET_READS: usize = 16;
/// Maximum size of a secret file, which may be a JSON object containing many values.
pub const MAX_SECRET_FILE_BYTES: u64 = 1024 * 1024;

/// How long an agent has to complete a traceroute once the request is signed, which is also how
/// long a user waits for the result.
pub const TRACE_REQUEST_TIMEOUT: TimeDelta = TimeDelta::from_secs(8);

/// How often a failure that persists is logged again, with its count.
pub const FAULT_REMINDER_INTERVAL: Duration = Duration::from_mins(10);
/// How long after the last event a process may become idle.
pub const IDLE_AFTER: Duration = Duration::from_secs(5);
/// How often an idle process does work that no alert waits for.
pub const IDLE_UPKEEP_PERIOD: Duration = Duration::from_mins(5);
/// How often an idle process records that it is alive. Must be well below
/// `GATEWAY_TIMEOUT`.
pub const IDLE_KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(10);
/// How often an idle process runs its other loops. Must be well below the two minutes after which
/// the watchdog and the Prometheus rules consider a task stalled.
pub const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(60);
