//! Limits and timeouts for the API and the public pages.

mod accounts;
mod pipelines;
mod reports;
mod requests;
mod scale;

pub use accounts::*;
pub use hyperverge_control_services::limits::*;
pub use pipelines::*;
pub use reports::*;
pub use requests::*;
pub use scale::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// Maximum time to handle a request.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// How long an idempotency key stays claimed if its request never finishes, for example after a
/// crash. Must be more than [`REQUEST_TIMEOUT`] plus [`MAX_PACING_DELAY`].
pub const IDEMPOTENCY_CLAIM_TIMEOUT: TimeDelta = TimeDelta::from_secs(60);
/// How often a retry checks whether the first request with its idempotency key has finished.
pub const IDEMPOTENCY_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Maximum size of a response that is stored for an idempotency key.
pub const MAX_IDEMPOTENT_RESPONSE_BYTES: usize = 4 * 1024 * 1024;
/// Maximum time to receive a request body. Must be less than [`REQUEST_TIMEOUT`].
pub const REQUEST_BODY_TIMEOUT: Duration = Duration::from_secs(25);
/// Responses smaller than this are not compressed.
pub const MIN_COMPRESSION_BYTES: u64 = 1_024;
/// How long a browser may cache a CORS preflight response.
pub const CORS_MAX_AGE: Duration = Duration::from_secs(600);
/// Maximum length of a search query.
pub const MAX_SEARCH_CHARS: usize = 200;
/// Maximum number of concurrent scrapes of the latest results. Each uses about 10 MB.
pub const MAX_CONCURRENT_SCRAPES: usize = 2;
/// Number of monitors loaded per database query during a scrape.
pub const SCRAPE_BATCH_SIZE: i64 = 1_000;
/// Default number of items per page.
pub const DEFAULT_PAGE_SIZE: i64 = 50;
/// Maximum number of items per page.
pub const MAX_PAGE_SIZE: i64 = 200;
/// Maximum length of a pagination cursor.
pub const MAX_CURSOR_BYTES: usize = 512;
/// How long an inactive user stays signed in.
pub const REFRESH_TOKEN_TTL: Duration = Duration::from_secs(30 * 24 * 3_600);
/// Maximum number of regions per organisation.
pub const MAX_REGIONS_PER_ORGANISATION: i64 = 256;
/// Maximum number of usable enrolment tokens per organisation.
pub const MAX_ACTIVE_ENROLLMENT_TOKENS: i64 = 1_000;
/// Default lifetime of an enrolment token.
pub const DEFAULT_ENROLLMENT_TOKEN_TTL: Duration = Duration::from_secs(3_600);
/// Minimum lifetime of an enrolment token.
pub const MIN_ENROLLMENT_TOKEN_TTL: Duration = Duration::from_secs(60);
/// Maximum lifetime of an enrolment token.
pub const MAX_ENROLLMENT_TOKEN_TTL: Duration = Duration::from_secs(366 * 24 * 3_600);
/// Lifetime of the enrolment token for a single-host installation's local agent.
pub const LOCAL_AGENT_TOKEN_TTL: Duration = Duration::from_secs(24 * 3_600);
/// Maximum number of agent packages served.
pub const MAX_AGENT_PACKAGES: usize = 256;
/// Maximum number of agents that can enrol with one token.
pub const MAX_ENROLLMENT_TOKEN_USES: i64 = 1_000_000;
/// Maximum number of agents that one request can drain or resume.
pub const MAX_SELECTED_AGENTS: usize = 500;
/// Number of agents loaded at a time while filtering and sorting.
pub const AGENT_SCAN_BATCH_SIZE: i64 = 1_000;
/// Maximum length of an agent's sort key, so that the key and the agent's ID fit in a cursor.
pub const MAX_AGENT_SORT_KEY_BYTES: usize = 300;
/// Maximum number of failing region states loaded when comparing agent versions.
pub const MAX_VERSION_REPORT_FAILURES: i64 = 20_000;
/// Maximum number of monitors in each list of the agent version comparison.
pub const MAX_VERSION_REPORT_MONITORS: usize = 20;
/// Maximum time for which a webhook is signed with both its old and new secrets (30 days).
pub const MAX_SECRET_OVERLAP: TimeDelta = TimeDelta::from_days(30);
/// Maximum time by which a status post is backdated to its incident's start. The limit exists
/// because pages do not show posts that are 90 days old.
pub const MAX_POST_BACKDATE: TimeDelta = TimeDelta::from_days(30);
/// Maximum number of comments per incident.
pub const MAX_COMMENTS: i64 = 500;
/// Maximum length of a comment.
pub const MAX_COMMENT_CHARS: usize = 4_000;
/// Maximum number of incidents returned for a single incident group.
pub const MAX_GROUP_MEMBERS: i64 = 200;
/// Maximum number of incidents returned per group when listing groups.
pub const MAX_GROUP_MEMBERS_IN_LIST: i64 = 20;
/// Maximum number of events in a post-mortem.
pub const MAX_POST_MORTEM_EVENTS: i64 = 1_000;
/// Maximum time range of a backtest.
pub const MAX_BACKTEST_RANGE: Duration = Duration::from_secs(31 * 24 * 3_600);
/// How often the dashboard's monitors are reloaded while a console is showing them.
pub const DASHBOARD_REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// How long a console can be disconnected and still receive an incremental dashboard update.
pub const DASHBOARD_CHANGE_RETENTION: TimeDelta = TimeDelta::from_mins(10);
/// Maximum number of points per region in a chart.
pub const MAX_CHART_POINTS: i64 = 400;
/// Maximum number of checks loaded for a measurements chart, across all regions.
pub const MAX_MEASUREMENT_CHECKS: usize = 200_000;
/// Number of recent checks that the dashboard lists per monitor.
pub const DASHBOARD_RECENT_CHECKS: usize = 30;
/// Maximum number of monitors in an uptime request.
pub const MAX_UPTIME_MONITORS: usize = 100;
/// Maximum number of days in an uptime request.
pub const MAX_UPTIME_DAYS: i64 = 400;
/// Maximum number of dependent monitors listed in a monitor's references.
pub const MAX_LISTED_DEPENDENTS: usize = 100;
/// Maximum number of results per region shown with an incident.
pub const MAX_INCIDENT_RESULTS_PER_REGION: usize = 20_000;
/// Maximum number of test runs that a user can request per minute.
pub const MAX_TEST_RUNS_PER_MINUTE: i64 = 20;
/// Maximum number of entries in an audit log export.
pub const MAX_AUDIT_EXPORT_ENTRIES: i64 = 100_000;
/// Maximum number of on-demand checks of saved monitors per organisation per minute.
pub const MAX_MANUAL_CHECKS_PER_MINUTE: i64 = 300;
/// Number of recent results searched for the outcome of an on-demand check.
pub const MANUAL_CHECK_SEARCH_LIMIT: i64 = 500;
/// Time to wait for test run results beyond the monitor's timeout. This allows for processes on
/// other machines, which poll for requests only once per second.
pub const TEST_RUN_GRACE_PERIOD: Duration = Duration::from_secs(3);
/// How often a handler polls for test run results at first.
pub const TEST_RUN_POLL_INTERVAL: Duration = Duration::from_millis(40);
/// The longest time between two polls for an on-demand check's results.
pub const MAX_TEST_RUN_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum number of results loaded to explain a monitor's state at a point in time.
pub const MAX_EXPLAIN_RESULTS: usize = 50_000;
/// Maximum number of ranges of missed checks loaded to explain a monitor's state at a point in
/// time.
pub const MAX_EXPLAIN_MISSED_RANGES: i64 = 5_000;

/// Soft limit on the number of (monitor, region) pairs per page of a region comparison. The page
/// ends after the monitor that reaches the limit.
pub const COMPARISON_SERIES_PER_PAGE: usize = 400;
/// Maximum number of region comparisons whose order is kept between pages.
pub const MAX_CACHED_COMPARISONS: usize = 4;
/// Maximum number of slowdowns returned per monitor and region.
pub const MAX_LISTED_SLOWDOWNS: i64 = 20;
/// Regional differences are reloaded on every request if they affect at most this many monitors.
pub const DIFFERENCE_CACHE_THRESHOLD: usize = 100;

/// Number of bytes kept from the end of a job's log.
pub const JOB_LOG_TAIL_BYTES: usize = 4_096;
/// How much of the end of a job's log is searched for secrets. This is more than is stored, so that
/// truncation doesn't separate a secret from the name that identifies it.
pub const JOB_LOG_SCAN_BYTES: usize = 2 * JOB_LOG_TAIL_BYTES;
/// Maximum number of bytes read from a job's log. The rest is ignored.
pub const MAX_JOB_LOG_READ_BYTES: usize = 16 * 1024 * 1024;

/// Maximum number of monitors and channels listed as using a secret.
pub const MAX_LISTED_SECRET_USES: i64 = 200;

/// Maximum number of subscribers per status page.
pub const MAX_STATUS_SUBSCRIBERS: i64 = 20_000;
/// Lifetime of a subscription confirmation link.
pub const SUBSCRIPTION_LINK_TTL: Duration = Duration::from_secs(86_400);
/// Subscribers are not notified of updates older than this.
pub const MAX_NOTIFIABLE_UPDATE_AGE: Duration = Duration::from_secs(86_400);

/// Maximum number of traceroute requests per organisation per minute.
pub const MAX_TRACEROUTES_PER_MINUTE: i64 = 20;

/// Maximum size of a body that is sent to an operation that takes none.
pub const MAX_UNEXPECTED_BODY_BYTES: u32 = 1024 * 1024;

/// Number of monitors that are loaded and decrypted at once.
pub(crate) const DECRYPTION_BATCH_SIZE: usize = 500;
