//! Limits of this crate. `hyperverge_agent_core::limits` has those of the decisions.

use std::time::Duration;

/// Results that wait for the engine.
pub const RESULTS_QUEUE: usize = 4_096;
/// Results that the engine takes at once.
pub const RESULTS_AT_ONCE: usize = 512;
/// Rows in memory that wait for the disk. Beyond that, slots are reported as missed.
pub const ROWS_WAITING: usize = 50_000;
/// Messages that wait for the engine.
pub const ENGINE_QUEUE: usize = 64;
/// Orders for confirmation checks that wait for a set in preparation.
pub const BURSTS_WAITING: usize = 256;
/// Concurrent checks of unsaved monitors.
pub const TRIALS: usize = 16;
/// Concurrent route traces. Each has up to 30 sockets.
pub const TRACES: usize = 8;
/// Commands that wait for the spool's thread.
pub const SPOOL_QUEUE: usize = 256;
/// Sealed batches that stay in memory until they are acknowledged, so that they are seldom read
/// from disk.
pub const SPOOL_CACHE_BYTES: usize = 8 * 1024 * 1024;
/// The largest valid record in a segment.
pub const RECORD_BYTES: usize = hyperverge_protocol::limits::FRAME_BYTES + 1_024;
/// The interval for updates of the spool's meta file.
pub const SPOOL_META_EVERY_MS: i64 = 10_000;
/// Frames from the control plane that wait to be handled.
pub const FRAMES_RECEIVED: usize = 64;
/// Frames that wait to be written. Two places are reserved for heartbeats.
pub const FRAMES_SENDING: usize = 16;
/// See [`FRAMES_SENDING`].
pub const FRAMES_RESERVED: usize = 2;

/// The timeout of a handshake with one address.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout of a lookup of one name.
pub const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// Addresses of one name that are used.
pub const ADDRESSES_PER_NAME: usize = 8;
/// The time between attempts at two addresses of one name.
pub const ADDRESSES_APART: Duration = Duration::from_millis(250);
/// The timeout for a WebSocket, with proxy and handshakes.
pub const WEBSOCKET_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the agent waits until the last frames of a connection are sent.
pub const FLUSH: Duration = Duration::from_secs(1);
/// The timeout of a request without a session, such as an enrolment.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// The first and the longest wait before a new connection.
pub const RECONNECT_FIRST: Duration = Duration::from_millis(200);
/// See [`RECONNECT_FIRST`].
pub const RECONNECT_CAP: Duration = Duration::from_secs(15);
/// The wait after the control plane has refused this agent.
pub const REJECTED_WAIT: Duration = Duration::from_secs(300);

/// QUIC: the interval for pings. Some routers forget UDP connections after 20 to 30 s.
pub const KEEP_ALIVE: Duration = Duration::from_secs(15);
/// QUIC: the connection ends after this time without an answer, which is three pings.
pub const IDLE_TIMEOUT: Duration = Duration::from_secs(45);
/// QUIC: bytes of one stream that the control plane may send ahead.
pub const STREAM_WINDOW: u32 = 1024 * 1024;
/// QUIC: bytes of the connection that the control plane may send ahead.
pub const CONNECTION_WINDOW: u32 = 2 * 1024 * 1024;
/// QUIC: bytes that the agent may send ahead.
pub const SEND_WINDOW: u64 = 4 * 1024 * 1024;

/// How long a stopping agent waits to hear whether another one takes over.
pub const STOP_ASK: Duration = Duration::from_secs(2);
/// How long it then waits until its monitors have moved.
pub const STOP_HAND_OVER: Duration = Duration::from_secs(8);
/// How long running checks may continue after a stop.
pub const STOP_PROBES: Duration = Duration::from_secs(5);
/// How long the agent waits for acknowledgements after a stop.
pub const STOP_LINK: Duration = Duration::from_secs(3);
/// How long a check may exceed its timeout. Then it ends as `agent_fault`.
pub const PROBE_OVERTIME: Duration = Duration::from_secs(2);
/// The longest wait of the engine's loop.
pub const ENGINE_TICK_MS: i64 = 500;
/// The interval for storing the clock's offset and the used life of the set.
pub const PERSIST_EVERY_MS: i64 = 30_000;
/// The longest life of an assignment set.
pub const SET_LIFETIME_MS: u64 = 7 * 24 * 3600 * 1000;
/// The largest cached assignment set that is read.
pub const SET_FILE_BYTES: u64 = 160 * 1024 * 1024;
/// The latest valid time for anchors and slots, about the year 144 000.
pub const TIME_MS: i64 = 1 << 52;
/// The largest configuration, token or state file that is read.
pub const SMALL_FILE_BYTES: u64 = 1024 * 1024;
/// The timeout of a request to the local listener.
pub const HEALTHCHECK_TIMEOUT: Duration = Duration::from_secs(3);
