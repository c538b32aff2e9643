//! Limits of the agent's decisions.

/// A slot that starts later than this after its due time is late. Late slots start at a fixed pace.
pub const LATE_MS: i64 = 1_000;
/// Late slots that may start in a second, to avoid a burst of checks after the host wakes up.
pub const LATE_PER_SECOND: i64 = 50;
/// All late slots of monitors with long intervals start within this time, if necessary at a faster
/// pace, so that a daily check is not skipped. An interval is long if the next slot is more than
/// [`PATIENT_MS`] away. The time is shorter than [`HOLD_MS`], so none of them is missed before.
pub const LATE_WITHIN_MS: i64 = 15_000;
/// See [`LATE_WITHIN_MS`].
pub const PATIENT_MS: i64 = 60_000;
/// A due slot may wait this long; then it is missed. An agent's report is complete only up to its
/// oldest waiting slot, so one that waits delays the data of all monitors. Together with the
/// longest timeout this is less than the 90 s after which a region has no data.
pub const HOLD_MS: i64 = 20_000;
/// If control-plane time advances by more than this between two calls, the host slept or a clock
/// was set.
pub const JUMP_MS: i64 = 3_000;

/// A monitor is slow if its last check took longer than this.
pub const SLOW_MS: i64 = 1_000;
/// The share of all places that checks of slow monitors may use, in eighths.
pub const SLOW_EIGHTHS: usize = 6;
/// How many checks may start in one turn: at first, at least and at most.
pub const STARTS_PER_TURN: usize = 32;
/// See [`STARTS_PER_TURN`]. A lower number would starve an agent on a busy host.
pub const STARTS_PER_TURN_LEAST: usize = 4;
/// See [`STARTS_PER_TURN`].
pub const STARTS_PER_TURN_MOST: usize = 256;
/// If started checks wait longer than this until they run, fewer checks start in each turn. A busy
/// agent settles at about this time.
pub const TURN_US: i64 = 5_000;

/// Checks of one monitor that may run at once: one of a slot and one confirmation check, or two
/// confirmation checks. The second starts only if the first seems to hang.
pub const MONITOR_IN_FLIGHT: usize = 2;
/// Bursts (rounds of confirmation checks) that are not finished. Further orders are refused.
pub const ACTIVE_BURSTS: usize = 256;
/// Orders of bursts to remember, so that none runs twice.
pub const REMEMBERED_BURSTS: usize = 16_384;
/// How far the times of an order may be ahead of this agent's clock.
pub const BURST_SKEW_MS: i64 = 5_000;

/// Clock samples to remember.
pub const CLOCK_SAMPLES: usize = 64;
/// The age at which a clock sample is dropped if there is a newer one.
pub const CLOCK_SAMPLE_AGE_US: i64 = 10 * 60 * 1_000_000;
/// The fastest drift between two hosts' clocks, in parts per million.
pub const CLOCK_DRIFT_PPM: i64 = 100;
/// The error of one sample from time stamps in whole milliseconds, on both sides.
pub const CLOCK_ROUNDING_US: i64 = 2_000;

/// The longest time that a result waits until its batch is sealed.
pub const SEAL_EVERY_MS: i64 = 1_000;
/// The same for urgent results ([`crate::batch::Batcher::handle_news`]). Results
/// that arrive in this time join their batch.
pub const SEAL_NEWS_MS: i64 = 100;
/// The shortest time between two such batches. A large outage has news all the time, and the live
/// lane holds only [`LIVE_WAITING`] batches.
pub const SEAL_NEWS_SPACING_MS: i64 = 500;
/// When sealing is tried again after the spool could not take a batch.
pub const SEAL_RETRY_MS: i64 = 100;
/// An empty batch is sealed after this time, to report `complete_through`.
pub const SEAL_EMPTY_EVERY_MS: i64 = 10_000;
/// Missed ranges in one batch.
pub const BATCH_MISSED: usize = 5_000;
/// Missed ranges that wait for a batch. Beyond that the oldest are dropped and counted.
pub const MISSED_RANGES: usize = 100_000;

/// Unacknowledged batches in the live lane. Further batches go to the backlog.
pub const LIVE_WAITING: usize = 8;
/// Batches of the live lane that are sent without waiting for acknowledgements.
pub const LIVE_WINDOW: usize = 8;
/// The same for the backlog, even if the control plane allows more.
pub const BACKLOG_WINDOW: usize = 32;
/// Numbers that are filled with empty batches if their own batches were lost on disk.
pub const FILL_NUMBERS: u64 = 10_000;
/// The share of the spool that plain successes may use, in eighths. The rest is for failures and
/// gap records.
pub const SPOOL_PLAIN_EIGHTHS: u64 = 7;
/// The size at which a segment file is closed.
pub const SEGMENT_BYTES: u64 = 4 * 1024 * 1024;

/// The time between heartbeats, unless the control plane asks for another one.
pub const HEARTBEAT_MS: i64 = 10_000;
/// The shortest and longest interval for heartbeats that the agent accepts.
pub const HEARTBEAT_RANGE_MS: (i64, i64) = (500, 60_000);
/// Heartbeats without an answer after which the connection is closed.
pub const HEARTBEATS_UNANSWERED: usize = 3;
/// How long the agent waits for the answer to its Hello.
pub const WELCOME_WITHIN_MS: i64 = 10_000;
/// How long a lane pauses after a batch was refused for good.
pub const REFUSED_PAUSE_MS: i64 = 60_000;
/// The shortest and longest pause of a lane if the control plane is busy.
pub const BUSY_PAUSE_MS: (i64, i64) = (50, 60_000);
/// How long a lane pauses after it sent an unexpected number.
pub const WRONG_NUMBER_PAUSE_MS: i64 = 200;

/// A connection has stalled if no packet arrives for this long after a frame was sent.
pub const SILENT_MS: i64 = 5_000;
/// It has also stalled if batches wait for this long, and none is acknowledged.
pub const UNACKNOWLEDGED_MS: i64 = 15_000;
/// The time between attempts at two addresses.
pub const ATTEMPTS_APART_MS: i64 = 500;
/// How long QUIC is tried alone. Then WebSocket is tried too.
pub const FALL_BACK_AFTER_MS: i64 = 3_000;
/// After a session of this length, the waits between connections start again with the shortest.
pub const SESSION_STABLE_MS: i64 = 30_000;
/// How often a stalled session looks for another route.
pub const SEARCH_EVERY_MS: i64 = 5_000;
/// How often a working session tries better routes.
pub const RETURN_EVERY_MS: i64 = 15_000;
/// How long a route is avoided after it fell silent: at first, and at most.
pub const AVOID_MS: (i64, i64) = (15_000, 3_600_000);
/// How long a route is avoided at first after its batches were not acknowledged.
pub const AVOID_UNACKNOWLEDGED_MS: i64 = 300_000;
/// After a session of this length, the earlier stalls of its route are forgotten.
pub const ROUTE_STABLE_MS: i64 = 120_000;

/// Steps for matching all headers of one answer with their patterns. One step is about 30 ns.
pub const HEADER_STEPS: usize = 1024 * 1024;
