//! Limits and timeouts for the agent's core logic.

/// A scheduled check is overdue once it is this far past its due time. Overdue checks are started
/// at a limited rate.
pub const LATE_THRESHOLD_MS: i64 = 1_000;
/// Rate limit for starting overdue checks, which avoids a burst when the host resumes from suspend.
pub const LATE_STARTS_PER_SECOND: i64 = 50;
/// The time over which one host's overdue checks of infrequent monitors (see [`LONG_INTERVAL_MS`])
/// are spread, unless that would exceed the host's rate. A monitor without data alerts later still.
pub const CATCH_UP_WINDOW_MS: i64 = 180_000;
/// The longest gap between those checks, so that a host with few monitors catches up sooner.
pub const MAX_CATCH_UP_SPACING_MS: i64 = 3_000;
/// A monitor counts as infrequent if its next scheduled check is more than this far in the future.
/// Its overdue check waits for its turn instead of expiring, so that a daily check isn't skipped.
pub const LONG_INTERVAL_MS: i64 = 60_000;
/// Maximum time that a due check can wait to start before it is reported as missed.
///
/// One waiting check delays every monitor's data, because the agent can only report its results as
/// complete up to that check. After 90 s, the region is considered to have no data. This limit plus
/// the longest check timeout stays below that.
pub const MAX_SLOT_WAIT_MS: i64 = 20_000;
/// If time advances by more than this between two scheduler calls, the host was suspended or a
/// clock was stepped.
pub const CLOCK_JUMP_THRESHOLD_MS: i64 = 3_000;

/// A monitor is slow if its last check took longer than this.
pub const SLOW_CHECK_THRESHOLD_MS: i64 = 1_000;
/// Fraction of the concurrency limit that slow monitors may use, in eighths.
pub const SLOW_QUOTA_EIGHTHS: usize = 6;
/// Fraction of the concurrency limit that is kept for hosts with few running checks, in eighths.
pub const RESERVED_CAPACITY_EIGHTHS: usize = 1;
/// Initial number of checks that may start per scheduler tick. The limit then adapts to load.
pub const INITIAL_STARTS_PER_TICK: usize = 32;
/// Lower bound for the number of checks started per tick. A lower value would starve the agent on a
/// busy host.
pub const MIN_STARTS_PER_TICK: usize = 4;
/// Upper bound for the number of checks started per tick.
pub const MAX_STARTS_PER_TICK: usize = 256;
/// Target delay between spawning a check's task and the runtime first polling it. If the delay is
/// longer, the scheduler starts fewer checks at a time, which keeps a busy agent close to this
/// value.
pub const TARGET_TICK_US: i64 = 5_000;

/// Maximum concurrent checks per monitor: a scheduled check and a confirmation check, or two
/// confirmation checks. The second only starts if the first appears to hang.
pub const MAX_IN_FLIGHT_PER_MONITOR: usize = 2;
/// Maximum number of confirmation check requests in progress. Further requests are rejected.
pub const MAX_ACTIVE_CONFIRMATIONS: usize = 256;
/// Maximum number of confirmation request IDs retained to detect duplicates.
pub const MAX_SEEN_CONFIRMATIONS: usize = 16_384;
/// How far the timestamps in a request for confirmation checks may be ahead of the agent's clock.
pub const MAX_CONFIRMATION_SKEW_MS: i64 = 5_000;

/// Maximum number of clock samples to retain.
pub const MAX_CLOCK_SAMPLES: usize = 64;
/// Clock samples older than this are discarded when a new sample arrives.
pub const MAX_CLOCK_SAMPLE_AGE_US: i64 = 10 * 60 * 1_000_000;
/// Assumed maximum drift between two hosts' clocks, in parts per million.
pub const CLOCK_DRIFT_PPM: i64 = 100;
/// Error added to each clock sample because both sides round timestamps to milliseconds.
pub const CLOCK_ROUNDING_US: i64 = 2_000;

/// Maximum time that a result is buffered before its batch is finalised for upload.
pub const MAX_BATCH_DELAY_MS: i64 = 1_000;
/// Maximum number of routine results that wait for the periodic batch (see
/// [`crate::batch::Batcher::handle_routine_row`]).
pub const MAX_WAITING_ROUTINE_ROWS: usize = 100;
/// Shortest check interval at which a result may wait for the periodic batch.
pub const MIN_ROUTINE_INTERVAL_MS: i64 = 30_000;
/// Number of scheduled checks that must pass after a problem before results are routine again.
pub const CHECKS_BEFORE_ROUTINE: u8 = 10;
/// Maximum time that an urgent result is buffered (see [`crate::batch::Batcher::mark_urgent`]).
/// Results that arrive in the meantime join the same batch.
pub const URGENT_BATCH_DELAY_MS: i64 = 100;
/// Minimum interval between batches that are flushed early for urgent results. A large outage
/// produces urgent results continuously, and the live upload queue only holds [`MAX_LIVE_BATCHES`]
/// batches.
pub const MIN_URGENT_BATCH_INTERVAL_MS: i64 = 500;
/// Delay before retrying when the spool could not accept a batch.
pub const SEAL_RETRY_DELAY_MS: i64 = 100;
/// Interval at which an idle agent sends an empty batch, to tell the control plane that its results
/// are up to date.
pub const EMPTY_BATCH_INTERVAL_MS: i64 = 10_000;
/// Maximum number of ranges of missed checks per batch.
pub const MAX_MISSED_RANGES_PER_BATCH: usize = 5_000;
/// Maximum number of buffered ranges of missed checks. Beyond this, the oldest are dropped and
/// counted.
pub const MAX_PENDING_MISSED_RANGES: usize = 100_000;

/// Maximum number of unacknowledged batches in the live upload queue. Further batches go to the
/// backlog queue.
pub const MAX_LIVE_BATCHES: usize = 8;
/// Maximum number of live batches in flight.
pub const LIVE_WINDOW: usize = 8;
/// Maximum number of backlog batches in flight, even if the control plane allows more.
pub const BACKLOG_WINDOW: usize = 32;
/// Maximum number of empty filler batches used to replace batches that were lost from disk.
pub const MAX_FILLER_BATCHES: u64 = 10_000;
/// Fraction of the spool, in eighths, that ordinary successful results may use. The rest is
/// reserved for failures and for records of missed checks.
pub const SPOOL_ROUTINE_QUOTA_EIGHTHS: u64 = 7;
/// Size at which a spool segment file is rotated.
pub const MAX_SEGMENT_BYTES: u64 = 4 * 1024 * 1024;

/// Heartbeat interval used unless the control plane specifies one.
pub const DEFAULT_HEARTBEAT_INTERVAL_MS: i64 = 10_000;
/// Minimum and maximum heartbeat interval that the agent accepts.
pub const HEARTBEAT_RANGE_MS: (i64, i64) = (500, 60_000);
/// Number of unanswered heartbeats after which the connection is closed.
pub const MAX_UNANSWERED_HEARTBEATS: usize = 3;
/// If a heartbeat is overdue by more than this, the agent was suspended and the gateway has dropped
/// the connection. The agent reconnects instead of waiting for its heartbeats to go unanswered.
pub const MAX_HEARTBEAT_DELAY_MS: i64 = 35_000;
/// How long the agent waits for a response to its `Hello`.
pub const WELCOME_TIMEOUT_MS: i64 = 10_000;
/// How long an upload queue pauses after the control plane permanently rejects a batch.
pub const REJECTED_BACKOFF_MS: i64 = 60_000;
/// Minimum and maximum time that an upload queue pauses when the control plane is busy.
pub const BUSY_BACKOFF_RANGE_MS: (i64, i64) = (50, 60_000);
/// How long an upload queue pauses after sending a batch with an unexpected sequence number.
pub const SEQUENCE_MISMATCH_BACKOFF_MS: i64 = 200;

/// A connection is considered stalled if no packet arrives for this long after a frame is sent.
pub const SILENCE_TIMEOUT_MS: i64 = 5_000;
/// A connection is considered stalled if batches are in flight for this long without any
/// acknowledgement.
pub const ACK_TIMEOUT_MS: i64 = 15_000;
/// Delay between connection attempts to successive addresses.
pub const CONNECT_STAGGER_MS: i64 = 500;
/// How long to try only QUIC before also trying WebSocket.
pub const FALLBACK_DELAY_MS: i64 = 3_000;
/// A session that lasts this long resets the reconnect backoff.
pub const SESSION_STABLE_MS: i64 = 30_000;
/// How often a stalled session looks for another route.
pub const FAILOVER_INTERVAL_MS: i64 = 5_000;
/// How often a healthy session tries to move to a preferred route.
pub const FAILBACK_INTERVAL_MS: i64 = 15_000;
/// Initial and maximum time for which a route is avoided after it stops responding.
pub const ROUTE_PENALTY_RANGE_MS: (i64, i64) = (15_000, 3_600_000);
/// Initial time for which a route is avoided after its batches go unacknowledged.
pub const ACK_TIMEOUT_PENALTY_MS: i64 = 300_000;
/// A session that lasts this long resets its route's stall count.
pub const ROUTE_STABLE_MS: i64 = 120_000;

/// Regex step budget for matching all headers of one response. A step takes about 30 ns.
pub const MAX_HEADER_MATCH_STEPS: usize = 1024 * 1024;

/// Time that the control plane gets to commit results, once the agent has proved that its own
/// network works.
pub const FALLBACK_COMMIT_WAIT_MS: i64 = 15_000;
/// How overdue a fallback message can be, for example after a suspend, before the agent must prove
/// its network again.
pub const FALLBACK_PROOF_LIFETIME_MS: i64 = 20_000;
/// How long a failure below `fail_after` waits for another result before a message names it.
pub const FALLBACK_NEXT_RESULT_WAIT_MS: i64 = 30_000;
/// Delay before retrying a fallback message that the receiver rejected. It doubles each time,
/// because providers block clients that repeat invalid requests.
pub const FALLBACK_REJECTED_RETRY_MS: i64 = 15 * 60_000;
/// Time without a commit after which the outage is saved to disk.
pub const FALLBACK_SAVE_AFTER_MS: i64 = 3_000;
/// Minimum interval between updates of a fallback alert.
pub const FALLBACK_UPDATE_INTERVAL_MS: i64 = 5 * 60_000;
/// How long before its assignments expire an agent warns that it will stop checking.
pub const FALLBACK_EXPIRY_WARNING_MS: i64 = 15 * 60_000;
/// Delay before the first retry of a fallback message. It doubles with each attempt.
pub const FALLBACK_FIRST_RETRY_MS: i64 = 2_000;
/// Maximum delay between retries, unless the receiver requests a longer one.
pub const FALLBACK_MAX_RETRY_MS: i64 = 60_000;
/// Maximum attempts to send a closing message, which take about an hour.
pub const MAX_FALLBACK_CLOSE_ATTEMPTS: u32 = 64;
/// Interval at which an unacknowledged fallback report is resent.
pub const FALLBACK_REPORT_INTERVAL_MS: i64 = 5_000;
/// Maximum number of fallback messages that wait to be reported. The oldest are dropped.
pub const MAX_UNREPORTED_FALLBACK_MESSAGES: usize = 500;
/// Maximum length of the list of monitors in a fallback message.
pub const MAX_FALLBACK_LIST_CHARS: usize = 450;
