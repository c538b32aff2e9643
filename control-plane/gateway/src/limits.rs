//! The limits of the gateway.

pub use hyperverge_control_services::limits::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// The timeout of a shutdown. Unfinished work is then abandoned.
pub const SHUTDOWN: Duration = Duration::from_secs(10);
/// How often a gateway looks for newer sets and revocations of its sessions.
pub const GATEWAY_POLL: Duration = Duration::from_secs(1);
/// A gateway whose writes have not succeeded for this long has lost its database.
pub const GATEWAY_CUT_OFF: Duration = Duration::from_secs(8);
/// The first and the longest pause before a set is sent again that an agent has not accepted.
pub const SET_RESEND: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(300));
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
/// Batches that wait for a commit; sessions wait while it is full.
pub const INGEST_QUEUE_BATCHES: usize = 256;
/// Batches, and about how many rows, that one commit takes from each lane.
pub const INGEST_GROUP_BATCHES: usize = 256;
/// See [`INGEST_GROUP_BATCHES`].
pub const INGEST_GROUP_ROWS: usize = 12_000;
/// A row that is no plain success counts as this many, because its monitor is evaluated. So a commit takes
/// no further batch after 500 failures.
pub const INGEST_FAILURE_ROWS: usize = 24;
/// About how many rows a commit adds from backlogs, unless it has more live rows. An alert needs
/// several commits in a row, and on SQLite each waits for the one before.
pub const INGEST_BACKLOG_ROWS: usize = 1_000;
/// Attempts of an ingest transaction that conflicts with another.
pub const INGEST_ATTEMPTS: u32 = 4;
/// When an agent whose batch could not be stored may send it again.
pub const INGEST_RETRY_AFTER: Duration = Duration::from_millis(1_000);
/// Without a gateway for longer than this, the records of all monitors are computed again, ms.
pub const ABSENCE_MS: TimeDelta = TimeDelta::from_secs(3);
/// Open orders for confirmation checks that one poll of a gateway reads, for all its sessions.
pub const CONFIRMATION_ORDERS_READ: i64 = 20_000;

/// While heartbeats wait this long for the database, no agent is marked lost.
pub const REPORTS_DELAYED: Duration = Duration::from_secs(8);
/// If a commit of results takes longer, the next one takes half as many rows.
pub const INGEST_SLOW_COMMIT: Duration = Duration::from_secs(2);
/// Slow commits do not lower the limit of rows below this.
pub const INGEST_FEWEST_ROWS: usize = 3_000;
