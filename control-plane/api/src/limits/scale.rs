//! Limits of work that grows with an installation.

use std::time::Duration;

/// Monitors that `apply` reads, creates or deletes with one statement.
pub const BULK_BATCH: usize = 200;
/// The size of the new ones among them, bytes.
pub const BULK_BATCH_BYTES: usize = 128 * 1024;
/// A board with more monitors is read in the background, in pages of this size.
pub const BOARD_MONITORS: usize = 1_000;
/// Pages that are read at the same time.
pub const BOARD_READERS: usize = 2;
/// A board is read completely within this time.
pub const BOARD_CYCLE: Duration = Duration::from_secs(120);
/// A request waits for the next reading if the last one ended this long ago.
pub const BOARD_OLDEST: Duration = Duration::from_secs(10);
/// With more monitors than this, both times grow in proportion.
pub const BOARD_FULL_SPEED: usize = 25_000;
/// How long a reading waits for the one before it.
pub const BOARD_QUEUE: Duration = Duration::from_secs(30);
/// How long a request waits for the writer, to store that its API token was used.
pub const TOKEN_USE_WAIT: Duration = Duration::from_millis(250);
