//! Limits and timeouts for the API and the public pages.

mod people;
mod pipelines;
mod reports;
mod requests;
mod scale;

pub use hyperverge_control_services::limits::*;
pub use people::*;
pub use pipelines::*;
pub use reports::*;
pub use requests::*;
pub use scale::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// Maximum time to handle a request.
pub const REQUEST: Duration = Duration::from_secs(30);
/// Maximum time to receive a request body. Must be less than [`REQUEST_TIMEOUT`].
pub const REQUEST_BODY: Duration = Duration::from_secs(25);
/// Responses smaller than this are not compressed.
pub const COMPRESSED_FROM: u64 = 1_024;
/// How long a browser may cache a CORS preflight response.
pub const CORS_REMEMBERED: Duration = Duration::from_secs(600);
/// Maximum length of a search query.
pub const SEARCH_CHARS: usize = 200;
/// Maximum number of label filters in a list request.
pub const LABEL_FILTERS: usize = 16;
/// Maximum number of concurrent scrapes of the latest results. Each uses about 10 MB.
pub const PROBE_SCRAPES: usize = 2;
/// Number of monitors loaded per database query during a scrape.
pub const SCRAPED_MONITORS: i64 = 1_000;
/// Default number of items per page.
pub const PAGE_DEFAULT: i64 = 50;
/// Maximum number of items per page.
pub const PAGE_MAX: i64 = 200;
/// Maximum length of a pagination cursor.
pub const CURSOR_BYTES: usize = 512;
/// How long an inactive user stays signed in.
pub const REFRESH_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3_600);
/// Maximum number of regions per organisation.
pub const REGIONS_PER_ORGANISATION: i64 = 256;
/// Maximum number of usable enrolment tokens per organisation.
pub const OPEN_ENROLLMENT_TOKENS: i64 = 1_000;
/// Default lifetime of an enrolment token.
pub const ENROLLMENT_TOKEN_DEFAULT: Duration = Duration::from_secs(3_600);
/// Minimum lifetime of an enrolment token.
pub const ENROLLMENT_TOKEN_MIN: Duration = Duration::from_secs(60);
/// Maximum lifetime of an enrolment token.
pub const ENROLLMENT_TOKEN_MAX: Duration = Duration::from_secs(366 * 24 * 3_600);
/// Lifetime of the enrolment token for a single-host installation's local agent.
pub const OWN_AGENT_TOKEN: Duration = Duration::from_secs(24 * 3_600);
/// Maximum number of agent packages served.
pub const AGENT_PACKAGES: usize = 256;
/// Maximum number of agents that can enrol with one token.
pub const ENROLLMENT_TOKEN_USES: i64 = 1_000_000;
/// Maximum number of failing region states loaded when comparing agent versions.
pub const VERSION_FAILURES: i64 = 20_000;
/// Maximum number of monitors in each list of the agent version comparison.
pub const VERSION_MONITORS: usize = 20;
/// Maximum time for which a webhook is signed with both its old and new secrets (30 days).
pub const OLD_SECRET_MS: TimeDelta = TimeDelta::from_days(30);
/// Maximum time by which a status post is backdated to its incident's start. The limit exists
/// because pages do not show posts that are 90 days old.
pub const POST_BACKDATED_MS: TimeDelta = TimeDelta::from_days(30);
/// Maximum number of comments per incident.
pub const COMMENTS: i64 = 500;
/// Maximum length of a comment.
pub const COMMENT_CHARS: usize = 4_000;
/// Maximum number of members returned for a single incident group.
pub const GROUP_MEMBERS: i64 = 200;
/// Maximum number of members returned per group when listing groups.
pub const GROUP_MEMBERS_IN_LIST: i64 = 20;
/// Maximum number of events in a post-mortem.
pub const POST_MORTEM_EVENTS: i64 = 1_000;
/// Maximum time range of a backtest.
pub const BACKTEST_RANGE: Duration = Duration::from_secs(31 * 24 * 3_600);
/// How often the dashboard's monitors are reloaded while a console is showing them.
pub const BOARD_FRESH: Duration = Duration::from_secs(1);
/// How long a console can be disconnected and still receive an incremental dashboard update.
pub const BOARD_REMEMBERED_MS: TimeDelta = TimeDelta::from_mins(10);
/// Maximum number of points per region in a chart.
pub const CHART_POINTS: i64 = 400;
/// Maximum number of checks loaded for a measurements chart, across all regions.
pub const MEASURED_CHECKS: usize = 200_000;
/// Number of recent checks that the dashboard lists per monitor.
pub const BOARD_CHECKS: usize = 30;
/// Maximum number of monitors in an uptime request.
pub const UPTIME_MONITORS: usize = 100;
/// Maximum number of days in an uptime request.
pub const UPTIME_DAYS: i64 = 400;
/// Maximum number of dependent monitors listed in a monitor's references.
pub const LISTED_DEPENDENTS: usize = 100;
/// Maximum number of results per region shown with an incident.
pub const LANE_RESULTS: usize = 20_000;
/// Maximum number of test runs that a user can request per minute.
pub const TRIALS_A_MINUTE: i64 = 20;
/// Maximum number of entries in an audit log export.
pub const AUDIT_EXPORT: i64 = 100_000;
/// Maximum number of on-demand checks of saved monitors per organisation per minute.
pub const CHECKS_A_MINUTE: i64 = 300;
/// Number of recent results searched for the outcome of an on-demand check.
pub const CHECKED_RESULTS: i64 = 500;
/// Time to wait for test run results beyond the monitor's timeout. This allows for processes on
/// other machines, which poll for requests only once per second.
pub const TRIAL_GRACE: Duration = Duration::from_secs(3);
/// How often a handler polls for test run results.
pub const TRIAL_POLL: Duration = Duration::from_millis(40);
/// Maximum number of results loaded to explain a monitor's state at a point in time.
pub const EXPLAIN_RESULTS: usize = 50_000;
/// Maximum number of missed slot ranges loaded to explain a monitor's state at a point in time.
pub const EXPLAIN_MISSED: i64 = 5_000;

/// Soft limit on the series per page of a region comparison. The page ends after the monitor that
/// reaches it.
pub const COMPARED_SERIES: usize = 400;
/// Maximum number of slowdowns returned per series.
pub const LISTED_SLOWDOWNS: i64 = 20;
/// Regional differences are reloaded on every request if they affect at most this many monitors.
pub const UNCACHED_DIFFERING_MONITORS: usize = 100;

/// Number of bytes kept from the end of a job's log.
pub const JOB_LOG_BYTES: usize = 4_096;
/// Maximum number of bytes read from a job's log. The rest is ignored.
pub const JOB_LOG_READ_BYTES: usize = 16 * 1024 * 1024;

/// Maximum number of monitors and channels listed as using a secret.
pub const LISTED_USES: i64 = 200;

/// Maximum number of subscribers per status page.
pub const STATUS_SUBSCRIBERS: i64 = 20_000;
/// Lifetime of a subscription confirmation link.
pub const STATUS_CONFIRM: Duration = Duration::from_secs(86_400);
/// Subscribers are not notified of updates older than this.
pub const STATUS_NEWS: Duration = Duration::from_secs(86_400);

/// Maximum number of traceroute requests per organisation per minute.
pub const TRACES_A_MINUTE: i64 = 20;
