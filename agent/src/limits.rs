//! Limits and timeouts for the agent's I/O. See `hyperverge_agent_core::limits` for those of the
//! core logic.

use std::time::Duration;

/// Capacity of the channel that carries check results to the engine.
pub const RESULT_QUEUE_CAPACITY: usize = 4_096;
/// Maximum number of results that the engine handles per loop iteration.
pub const RESULT_BATCH_SIZE: usize = 512;
/// Maximum number of results buffered in memory before spooling. Beyond this, checks are reported
/// as missed.
pub const MAX_PENDING_ROWS: usize = 50_000;
/// Capacity of the engine's input channel.
pub const ENGINE_QUEUE_CAPACITY: usize = 64;
/// Maximum number of confirmation requests that can wait while new assignments are being prepared.
pub const MAX_DEFERRED_CONFIRMATIONS: usize = 256;
/// Minimum number of open files kept for the spool, the control plane connection and the runtime.
pub const MIN_RESERVED_FILES: usize = 32;
/// Maximum number of open files kept from checks, which also covers test runs and traceroutes.
pub const MAX_RESERVED_FILES: usize = 512;
/// Maximum number of concurrent test runs.
pub const MAX_CONCURRENT_TEST_RUNS: usize = 16;
/// Maximum number of concurrent traceroutes. Each uses up to 30 sockets.
pub const MAX_CONCURRENT_TRACEROUTES: usize = 8;
/// Capacity of the spool thread's command channel.
pub const SPOOL_QUEUE_CAPACITY: usize = 256;
/// Size of the in-memory cache of unacknowledged batches, which avoids most disk reads.
pub const SPOOL_CACHE_BYTES: usize = 8 * 1024 * 1024;
/// Maximum size of a record in a spool segment.
pub const MAX_RECORD_BYTES: usize = hyperverge_protocol::limits::MAX_FRAME_BYTES + 1_024;
/// How often the spool's metadata file is updated. After a crash, the agent resends the batches that
/// were acknowledged since then, and the control plane ignores them.
pub const SPOOL_META_INTERVAL_MS: i64 = 300_000;
/// Capacity of the queue of frames received from the control plane.
pub const RECV_QUEUE_CAPACITY: usize = 64;
/// Capacity of the queue of outgoing frames, including [`SEND_QUEUE_RESERVE`].
pub const SEND_QUEUE_CAPACITY: usize = 16;
/// Number of entries in the outgoing frame queue that are reserved for heartbeats.
pub const SEND_QUEUE_RESERVE: usize = 2;

/// Timeout for the handshake with a single address.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for a DNS lookup.
pub const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of IP addresses to try per hostname.
pub const MAX_ADDRESSES_PER_HOST: usize = 8;
/// Delay between connection attempts to successive IP addresses of one host.
pub const CONNECTION_ATTEMPT_DELAY: Duration = Duration::from_millis(250);
/// Timeout for establishing a WebSocket, including the proxy tunnel and all handshakes.
pub const WEBSOCKET_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for the final frames to be sent when closing a connection.
pub const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for a one-off request outside a session, such as enrolment.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
/// Initial reconnect backoff.
pub const INITIAL_RECONNECT_DELAY: Duration = Duration::from_millis(200);
/// Maximum reconnect backoff.
pub const MAX_RECONNECT_DELAY: Duration = Duration::from_secs(15);
/// A lasting failure to connect is logged once in this many attempts, or about every ten minutes.
pub const CONNECT_FAILURES_PER_LOG_LINE: u64 = 50;

/// How often the agent measures its CPU usage, to decide which threads run its checks.
pub const LOAD_SAMPLE_INTERVAL: Duration = Duration::from_millis(200);
/// The percentage of one core above which checks run on the worker threads.
pub const BUSY_CPU_PERCENT: u32 = 50;
/// How long checks stay on the worker threads after the agent was last busy.
pub const BUSY_HOLD_TIME: Duration = Duration::from_secs(2);
/// Delay before reconnecting after the control plane has rejected this agent.
pub const REJECTED_RETRY_DELAY: Duration = Duration::from_secs(300);

/// QUIC keep-alive interval. Some routers drop idle UDP flows after 20 to 30 s.
pub const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(15);
/// QUIC idle timeout, equal to three keep-alive intervals.
pub const IDLE_TIMEOUT: Duration = Duration::from_secs(45);
/// QUIC receive window per stream, in bytes.
pub const STREAM_WINDOW: u32 = 1024 * 1024;
/// QUIC receive window for the whole connection, in bytes.
pub const CONNECTION_WINDOW: u32 = 2 * 1024 * 1024;
/// QUIC send window, in bytes.
pub const SEND_WINDOW: u64 = 4 * 1024 * 1024;

/// How long to wait during shutdown for the control plane to say whether another agent can take
/// over.
pub const HANDOVER_REPLY_TIMEOUT: Duration = Duration::from_secs(2);
/// How long to wait during shutdown for monitors to be reassigned.
pub const HANDOVER_TIMEOUT: Duration = Duration::from_secs(8);
/// How long running checks may continue during shutdown.
pub const SHUTDOWN_GRACE_PERIOD: Duration = Duration::from_secs(5);
/// How long to wait for batch acknowledgements during shutdown.
pub const SHUTDOWN_ACK_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a check may overrun its timeout before it is aborted with `agent_fault`.
pub const MAX_PROBE_OVERRUN: Duration = Duration::from_secs(2);
/// Maximum time that the engine sleeps, and so takes to notice that the host was suspended.
pub const MAX_ENGINE_SLEEP_MS: i64 = 5_000;
/// How often the engine checks its shutdown deadlines.
pub const SHUTDOWN_POLL_INTERVAL_MS: i64 = 500;
/// How often the clock offset and the assignment set's age are saved. Both are relative to the boot
/// clock, so only a crash of the whole host makes the assignments seem this much younger.
pub const PERSIST_INTERVAL_MS: i64 = 900_000;
/// Maximum lifetime of an assignment set.
pub const MAX_ASSIGNMENTS_LIFETIME_MS: u64 = 7 * 24 * 3600 * 1000;
/// Maximum size of the cached assignment set file.
pub const MAX_ASSIGNMENTS_FILE_BYTES: u64 = 160 * 1024 * 1024;
/// Upper bound for the timestamps and check sequence numbers in an assignment. As a timestamp, this
/// is around the year 144,000.
pub const MAX_TIMESTAMP_MS: i64 = 1 << 52;
/// Maximum size of a configuration, token or state file.
pub const MAX_STATE_FILE_BYTES: u64 = 1024 * 1024;
/// How long a starting agent waits for its predecessor to release the state directory.
pub const STATE_DIR_LOCK_TIMEOUT: Duration = Duration::from_secs(5);
/// Time between attempts to lock the state directory.
pub const STATE_DIR_LOCK_RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Timeout for requests to the agent's local HTTP listener.
pub const HEALTHCHECK_TIMEOUT: Duration = Duration::from_secs(3);

/// Interval at which the agent decides whether a fallback message is due.
pub const FALLBACK_TICK: Duration = Duration::from_secs(1);
/// Replaces [`FALLBACK_TICK`] while the agent has never had a fallback plan.
pub const FALLBACK_TICK_WITHOUT_PLAN: Duration = Duration::from_secs(5);
/// Timeout for one request to a fallback channel.
pub const FALLBACK_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum size of the saved fallback plan or state.
pub const MAX_FALLBACK_FILE_BYTES: u64 = 32 * 1024 * 1024;
