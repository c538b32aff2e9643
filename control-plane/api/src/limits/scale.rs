//! Limits on work that grows with the size of an installation.

use std::time::Duration;

/// Number of monitors that `apply` reads, creates or deletes per SQL statement.
pub const APPLY_BATCH_SIZE: usize = 200;
/// Maximum total size of the monitors that `apply` creates in one statement.
pub const MAX_APPLY_BATCH_BYTES: usize = 128 * 1024;
/// Dashboards with more monitors than this are loaded in the background, in pages of this size.
pub const DASHBOARD_PAGE_SIZE: usize = 1_000;
/// Maximum number of dashboard pages loaded concurrently.
pub const MAX_DASHBOARD_READERS: usize = 2;
/// The period within which a dashboard is fully reloaded.
pub const DASHBOARD_FULL_REFRESH_PERIOD: Duration = Duration::from_secs(120);
/// If the last dashboard refresh is older than this, requests wait for the next one.
pub const MAX_DASHBOARD_AGE: Duration = Duration::from_secs(10);
/// Above this many monitors, the dashboard's full refresh period and maximum age grow
/// proportionally.
pub const DASHBOARD_SCALING_THRESHOLD: usize = 25_000;
/// Maximum time that a dashboard refresh waits for the previous one.
pub const DASHBOARD_QUEUE_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum time that a request waits for the database writer in order to record its API token's
/// last use.
pub const TOKEN_USAGE_WRITE_TIMEOUT: Duration = Duration::from_millis(250);
/// Maximum number of attempts to record an API token's last use in the background.
pub const TOKEN_USAGE_WRITE_ATTEMPTS: u32 = 60;
/// Delay between those attempts.
pub const TOKEN_USAGE_RETRY_DELAY: Duration = Duration::from_secs(5);
