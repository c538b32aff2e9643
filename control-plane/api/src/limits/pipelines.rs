//! Limits for configuration as code and deployment gates.

use std::time::Duration;

/// Maximum length of a source name.
pub const MAX_SOURCE_CHARS: usize = 200;
/// Limits on the `paths` of an apply request, as `(count, total bytes)`.
pub const SOURCE_PATH_LIMITS: (usize, usize) = (100, 8_192);
/// Maximum number of monitors that an organisation's test runs can check per minute.
pub const MAX_TESTED_MONITORS_PER_MINUTE: i64 = 5_000;
/// Maximum time that a check in a test run can spend queued.
pub const TEST_QUEUE_TIMEOUT: Duration = Duration::from_secs(600);
/// Maximum time that a check in a streamed test waits for its turn. The rest of
/// [`TEST_QUEUE_TIMEOUT`] is left for waiting until an agent has capacity.
pub const MAX_STREAMED_TEST_DELAY: Duration = Duration::from_secs(300);
/// Maximum time that any other on-demand check waits for its turn. The request's timeout grows
/// by this much, and must stay below the 60 seconds that the CLI and many proxies allow.
pub const MAX_PACING_DELAY: Duration = Duration::from_secs(27);
/// How often a test run polls for results.
pub const TEST_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum gap between lines of a streamed test response, so that proxies keep the connection open.
pub const TEST_KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum time that a check waits for a monitor's latest revision to reach its agents.
pub const REVISION_PROPAGATION_TIMEOUT: Duration = Duration::from_secs(10);
