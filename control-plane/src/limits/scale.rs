//! Limits of work that grows with an installation.

use std::time::Duration;

/// Rows that `migrate-to` sends at once, bytes.
pub const COPY_MESSAGE_BYTES: usize = 256 * 1024;
/// How often it shows its progress within a table.
pub const COPY_PROGRESS: Duration = Duration::from_secs(2);

/// Monitors that `apply` reads, creates or deletes with one statement.
pub const BULK_BATCH: usize = 200;
/// The size of the new ones among them, bytes.
pub const BULK_BATCH_BYTES: usize = 128 * 1024;

/// While heartbeats wait this long for the database, no agent is marked lost.
pub const REPORTS_DELAYED: Duration = Duration::from_secs(8);
/// If a commit of results takes longer, the next one takes half as many rows.
pub const INGEST_SLOW_COMMIT: Duration = Duration::from_secs(3);
/// Slow commits do not lower the limit of rows below this.
pub const INGEST_FEWEST_ROWS: usize = 3_000;

/// From this many failing monitors on, those that only stay down are not evaluated each second.
pub const LARGE_OUTAGE: usize = 50;
/// From this many failing regions of monitors on, agents are compared without counting whose they are.
pub const SUSPICIOUS_FAILURES: i64 = 500;
/// Timeline events that one statement writes. The evidence of one can have 100 kB.
pub const NOTES_AT_ONCE: usize = 50;
/// The longest pause of the correlator after a slow round.
pub const CORRELATOR_PAUSE: Duration = Duration::from_secs(2);
/// The same while results are late.
pub const CORRELATOR_PAUSE_BEHIND: Duration = Duration::from_secs(8);
/// Postponed notifications that one decision reads, and incidents that need none.
pub const CORRELATED_BYSTANDERS: i64 = 250;

/// With more monitors than this, the correlator looks at a sample of an organisation.
pub const UNSAMPLED_MONITORS: i64 = 2_000;
/// About how many monitors a sample has.
pub const SAMPLED_MONITORS: i64 = 500;
/// A comparison of agents adds so many monitors of each agent,
pub const SAMPLED_OF_AGENT: i64 = 10;
/// and so many of those with the newest confirmations and incidents.
pub const SAMPLED_FAILURES: i64 = 100;

/// Incidents that one decision about follow-ups reads, unless a single group has more.
pub const FOLLOWED_INCIDENTS: i64 = 1_000;
/// A round of follow-ups ends when it has found nothing due for this many incidents.
pub const FOLLOWED_IN_VAIN: i64 = 5_000;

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

/// With more outdated records than this, those that the live verdict has written can wait.
pub const RECORD_BACKLOG: i64 = 500;
