//! Limits on work that grows with the size of an installation.

use std::time::Duration;

/// Number of monitors that `apply` reads, creates or deletes per SQL statement.
pub const BULK_BATCH: usize = 200;
/// Maximum total size of the monitors that `apply` creates in one statement.
pub const BULK_BATCH_BYTES: usize = 128 * 1024;
/// Dashboards with more monitors than this are loaded in the background, in pages of this size.
pub const BOARD_MONITORS: usize = 1_000;
/// Maximum number of dashboard pages loaded concurrently.
pub const BOARD_READERS: usize = 2;
/// The period within which a dashboard is fully reloaded.
pub const BOARD_CYCLE: Duration = Duration::from_secs(120);
/// If the last dashboard refresh is older than this, requests wait for the next one.
pub const BOARD_OLDEST: Duration = Duration::from_secs(10);
/// Above this many monitors, the dashboard's full refresh period and maximum age grow
/// proportionally.
pub const BOARD_FULL_SPEED: usize = 25_000;
/// Maximum time that a dashboard refresh waits for the previous one.
pub const BOARD_QUEUE: Duration = Duration::from_secs(30);
/// Maximum time that a request waits for the database writer in order to record its API token's
/// last use.
pub const TOKEN_USE_WAIT: Duration = Duration::from_millis(250);
