//! Timeouts and size limits for the gateway.

pub use hyperverge_control_services::limits::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// How long a graceful shutdown may take before unfinished work is abandoned.
pub const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);
/// How often the gateway polls for new assignment sets and revocations for its sessions.
pub const GATEWAY_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The database is considered unreachable if no write has succeeded for this long.
pub const DATABASE_UNREACHABLE_TIMEOUT: Duration = Duration::from_secs(8);
/// Initial and maximum delay before resending an assignment set that the agent hasn't accepted.
pub const ASSIGNMENTS_RESEND_BACKOFF: (Duration, Duration) =
    (Duration::from_secs(10), Duration::from_secs(300));
/// How long to wait for the first frame of a session.
pub const FIRST_FRAME_TIMEOUT: Duration = Duration::from_secs(10);
/// How often agents send a heartbeat. An agent is considered offline after three missed heartbeats.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);
/// Idle timeout for agent connections.
pub const LINK_IDLE_TIMEOUT: Duration = Duration::from_secs(45);
/// A session is closed if it receives no frames for this long.
pub const SESSION_IDLE_TIMEOUT: Duration = Duration::from_secs(45);
/// The timeout for writing a frame to an agent.
pub const FRAME_WRITE_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a closing session waits for the agent to receive its final frames.
pub const CLOSE_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Maximum number of attempts for a transaction that hits a conflict.
pub const MAX_TRANSACTION_ATTEMPTS: u32 = 5;
/// Maximum number of batches per session that are awaiting a response.
///
/// An agent may send 8 batches of new results, plus a few from its backlog
/// ([`BACKLOG_CREDIT_RANGE`]). This limit is higher than that total, so that the gateway keeps
/// reading heartbeats during a slow commit.
pub const MAX_IN_FLIGHT_BATCHES: usize = 13;
/// Highest batch number accepted in a `Hello`. At ten batches per second, an agent would take 28
/// million years to reach it.
pub const MAX_HELLO_BATCH_NUMBER: u64 = 1 << 53;
/// Budget of unacknowledged backlog batches, shared by all agents connected to a gateway.
pub const TOTAL_BACKLOG_CREDITS: usize = 32;
/// Lower and upper bounds on how many backlog batches an agent may send before waiting for an
/// acknowledgement. Kept small, because these batches delay the responses to new results.
pub const BACKLOG_CREDIT_RANGE: (usize, usize) = (2, 4);
/// Maximum number of connections that are handshaking or have yet to send their first frame.
pub const MAX_PENDING_SESSIONS: usize = 4_096;
/// Maximum number of WebSockets that are handshaking or have yet to send their first frame. Each
/// uses a file descriptor.
pub const MAX_PENDING_WEBSOCKETS: usize = 256;
/// Number of concurrent handshakes above which clients must pass address validation.
pub const ADDRESS_VALIDATION_THRESHOLD: usize = 256;
/// Maximum number of enrolment attempts with an unknown token, per IP address per minute.
pub const MAX_UNKNOWN_TOKENS_PER_MINUTE: u32 = 10;
/// Maximum number of IP addresses tracked by the rate limit on unknown tokens.
pub const MAX_THROTTLED_ADDRESSES: usize = 4_096;
/// Maximum number of batches queued for commit. Sessions wait while the queue is full.
pub const INGEST_QUEUE_CAPACITY: usize = 256;
/// Maximum number of batches that one commit takes from each queue (live and backlog).
pub const MAX_GROUP_BATCHES: usize = 256;
/// Soft limit on the number of rows that one commit takes from each queue (live and backlog).
/// Commits must stay short, because they hold locks that heartbeats and notifications need.
pub const MAX_GROUP_ROWS: usize = 12_000;
/// Weight of an unsuccessful result relative to a successful one, reflecting the cost of evaluating
/// its monitor. With this weight, a commit stops taking batches after 500 failures.
pub const FAILURE_ROW_WEIGHT: usize = 24;
/// Soft limit on backlog rows per commit. A commit with more new results than this may take an
/// equal number of backlog rows.
///
/// The limit is low to keep alerts fast. An alert takes several consecutive commits, and SQLite
/// runs only one at a time.
pub const BACKLOG_ROWS_PER_COMMIT: usize = 1_000;
/// Maximum number of attempts for an ingest transaction that hits a conflict.
pub const MAX_INGEST_ATTEMPTS: u32 = 4;
/// How long an agent should wait before resending a batch that couldn't be stored.
pub const INGEST_RETRY_AFTER: Duration = Duration::from_millis(1_000);
/// If no gateway was running for longer than this, every monitor's verdict history is recalculated.
pub const GATEWAY_DOWNTIME_THRESHOLD: TimeDelta = TimeDelta::from_secs(3);
/// Maximum number of pending confirmation check requests loaded per poll, across all sessions.
pub const MAX_CONFIRMATION_ORDERS_PER_POLL: i64 = 20_000;

/// Agents aren't marked offline while heartbeat writes are delayed by at least this long.
pub const HEARTBEAT_DELAY_THRESHOLD: Duration = Duration::from_secs(8);

/// Timeout for storing a fallback report. The session responds to no heartbeats in the meantime.
pub(crate) const FALLBACK_REPORT_TIMEOUT: Duration = Duration::from_secs(3);

/// How long an idle control plane waits for more batches of successful results to share a commit.
/// Agents send such batches at the same moment, so this only has to cover network delays.
pub(crate) const ROUTINE_BATCH_WAIT: Duration = Duration::from_millis(300);
