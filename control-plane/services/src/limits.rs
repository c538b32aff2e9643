//! The limits of the services, and those that several roles share.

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

/// How long a verified password is cached, for programs that send it with every request.
pub const RECENT_PASSWORD: Duration = Duration::from_secs(300);
/// Entries in the cache of verified passwords.
pub const RECENT_PASSWORDS: usize = 1_024;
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
/// How long a process owns a delivery without renewing its claim. After a crash, the message waits so long.
pub const DELIVERY_LEASE: Duration = Duration::from_secs(5);
/// The shortest time between two extensions of other processes' leases, so that a slow database lets them end too.
pub const LEASE_EXTENSIONS_APART_MS: TimeDelta = TimeDelta::from_mins(1);
/// The timeout of one delivery attempt.
pub const DELIVERY_ATTEMPT: Duration = Duration::from_secs(30);
/// The timeout of an attempt by mail. Each step has its own timeout too.
pub const MAIL_ATTEMPT: Duration = Duration::from_secs(1_800);
/// How often the notifier polls the outbox if nothing wakes it.
pub const DELIVERY_POLL: Duration = Duration::from_secs(1);
/// How long a shutdown waits for attempts. Less than `SHUTDOWN`, to leave time to release the
/// rest.
pub const DELIVERY_GRACE: Duration = Duration::from_secs(6);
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
/// The timeout for updating an earlier message after a new one is accepted.
pub const FOLLOW_UP: Duration = Duration::from_secs(5);
/// From this attempt on, a message is not sent as a reply, because the original may be deleted.
pub const ANSWERING_ATTEMPTS: u32 = 4;
/// The lifetime of an action link in a notification.
pub const ACTION_LINK: Duration = Duration::from_secs(3 * 86_400);
/// Characters of an error that are kept with a delivery.
pub const DELIVERY_ERROR_CHARS: usize = 200;
/// The timeout of a channel test. It is less than `REQUEST`.
pub const CHANNEL_TEST: Duration = Duration::from_secs(20);
/// Concurrent channel tests in one process.
pub const CHANNEL_TESTS: usize = 8;
/// How often the outbox is counted for the metrics.
pub const OUTBOX_COUNT: Duration = Duration::from_secs(10);
/// How long a status page is cached.
pub const STATUS_PAGE_AGE: Duration = Duration::from_secs(15);
/// The timeout for building a status page. The page then shows older data.
pub const STATUS_PAGE_MAKING: Duration = Duration::from_secs(3);
/// How long the response times of a status page are cached.
pub const STATUS_TIMES_AGE: Duration = Duration::from_secs(120);
/// The timeout for reading them. The page then has none.
pub const STATUS_TIMES_READING: Duration = Duration::from_secs(3);
/// How long a browser is admitted to a status page after its password was entered.
pub const STATUS_PASS: Duration = Duration::from_secs(30 * 86_400);
/// Wrong passwords for one status page from one network, in a minute.
pub const STATUS_GUESSES: u32 = 10;
/// Status pages in the memory of a process.
pub const STATUS_PAGES_KEPT: usize = 1_000;
/// Results that one backtest reads.
pub const BACKTEST_RESULTS: usize = 300_000;
/// Missed ranges, and incidents, that one backtest reads.
pub const BACKTEST_MISSED: i64 = 20_000;
/// See [`BACKTEST_MISSED`].
pub const BACKTEST_INCIDENTS: i64 = 500;
/// Backtests at once in one process.
pub const BACKTESTS: usize = 2;

/// Monitors whose differences are read, and how many of them one difference names.
pub const DIFFERING_MONITORS: i64 = 5_000;
/// See [`DIFFERING_MONITORS`].
pub const LISTED_DIFFERING_MONITORS: usize = 50;

/// If so many monitors are evaluated together, each waits for its next result, or until time changes it.
pub const LARGE_OUTAGE: usize = 50;
/// An outage is huge if more regions of monitors fail. The limits would then refuse nearly all extra checks.
pub const HUGE_OUTAGE: i64 = 3_000;

/// How long a secret manager has for one value.
pub const SECRET_READ: Duration = Duration::from_secs(5);
/// Values that are read from managers at once.
pub const SECRET_READS: usize = 16;
/// The largest file of a secret. It may be a JSON object with many values.
pub const SECRET_FILE_BYTES: u64 = 1024 * 1024;

/// How long an agent has for a signed order, and how long a person waits.
pub const TRACE_ORDER_MS: TimeDelta = TimeDelta::from_secs(8);
