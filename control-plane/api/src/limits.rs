//! The limits of the API and the public pages.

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

/// The timeout of a request.
pub const REQUEST: Duration = Duration::from_secs(30);
/// How long the body of a request may take to arrive; less than [`REQUEST`].
pub const REQUEST_BODY: Duration = Duration::from_secs(25);
/// Smaller answers are not compressed, bytes.
pub const COMPRESSED_FROM: u64 = 1_024;
/// How long a browser may remember the answer to a preflight request.
pub const CORS_REMEMBERED: Duration = Duration::from_secs(600);
/// Characters of the text that a list is searched for.
pub const SEARCH_CHARS: usize = 200;
/// Labels that a list may be filtered by at once.
pub const LABEL_FILTERS: usize = 16;
/// Scrapes of the newest results that are answered at once; each holds some 10 MB.
pub const PROBE_SCRAPES: usize = 2;
/// Monitors per query of a scrape.
pub const SCRAPED_MONITORS: i64 = 1_000;
/// The default and the largest number of items on a page of a list.
pub const PAGE_DEFAULT: i64 = 50;
/// See [`PAGE_DEFAULT`].
pub const PAGE_MAX: i64 = 200;
/// The longest valid cursor.
pub const CURSOR_BYTES: usize = 512;
/// How long an inactive user stays signed in.
pub const REFRESH_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3_600);
/// Regions of one organisation.
pub const REGIONS_PER_ORGANISATION: i64 = 256;
/// Enrolment tokens of one organisation that could still be used.
pub const OPEN_ENROLLMENT_TOKENS: i64 = 1_000;
/// The default, shortest and longest lifetime of an enrolment token.
pub const ENROLLMENT_TOKEN_DEFAULT: Duration = Duration::from_secs(3_600);
/// See [`ENROLLMENT_TOKEN_DEFAULT`].
pub const ENROLLMENT_TOKEN_MIN: Duration = Duration::from_secs(60);
/// See [`ENROLLMENT_TOKEN_DEFAULT`].
pub const ENROLLMENT_TOKEN_MAX: Duration = Duration::from_secs(366 * 24 * 3_600);
/// The lifetime of the token for the agent of an installation on one host.
pub const OWN_AGENT_TOKEN: Duration = Duration::from_secs(24 * 3_600);
/// Packages of the agent that the control plane serves.
pub const AGENT_PACKAGES: usize = 256;
/// Agents that one token may enrol.
pub const ENROLLMENT_TOKEN_USES: i64 = 1_000_000;
/// Failing regions of monitors that a comparison of versions reads.
pub const VERSION_FAILURES: i64 = 20_000;
/// Monitors that it names in one list.
pub const VERSION_MONITORS: usize = 20;
/// How long a webhook's old secret may sign beside the new one, ms: 30 days.
pub const OLD_SECRET_MS: TimeDelta = TimeDelta::from_days(30);
/// How far back an incident sets the start of its post, ms. A page shows no post of 90 days ago.
pub const POST_BACKDATED_MS: TimeDelta = TimeDelta::from_days(30);
/// Comments of one incident, and the characters of one.
pub const COMMENTS: i64 = 500;
/// See [`COMMENTS`].
pub const COMMENT_CHARS: usize = 4_000;
/// Members of a group that are shown with it, and in a list of groups.
pub const GROUP_MEMBERS: i64 = 200;
/// See [`GROUP_MEMBERS`].
pub const GROUP_MEMBERS_IN_LIST: i64 = 20;
/// Events that a post-mortem lists.
pub const POST_MORTEM_EVENTS: i64 = 1_000;
/// The longest time a backtest covers.
pub const BACKTEST_RANGE: Duration = Duration::from_secs(31 * 24 * 3_600);
/// How often all monitors are read for the consoles that show them.
pub const BOARD_FRESH: Duration = Duration::from_secs(1);
/// How long a console may be away and still get only what changed, in milliseconds.
pub const BOARD_REMEMBERED_MS: TimeDelta = TimeDelta::from_mins(10);
/// Points of a chart, for each region.
pub const CHART_POINTS: i64 = 400;
/// Checks that a chart of measurements reads, of all regions together.
pub const MEASURED_CHECKS: usize = 200_000;
/// The newest checks that the board lists for a monitor.
pub const BOARD_CHECKS: usize = 30;
/// Monitors whose uptime is asked for at once, and days of each.
pub const UPTIME_MONITORS: usize = 100;
/// See [`UPTIME_MONITORS`].
pub const UPTIME_DAYS: i64 = 400;
/// Dependent monitors that the references of a monitor list.
pub const LISTED_DEPENDENTS: usize = 100;
/// Results of each region that are shown beside an incident.
pub const LANE_RESULTS: usize = 20_000;
/// Trials that a person may ask for in a minute.
pub const TRIALS_A_MINUTE: i64 = 20;
/// Entries of the audit log in one export.
pub const AUDIT_EXPORT: i64 = 100_000;
/// Checks of saved monitors that the people of an organisation may ask for in a minute.
pub const CHECKS_A_MINUTE: i64 = 300;
/// How many of the newest results are searched for the answers to such a check.
pub const CHECKED_RESULTS: i64 = 500;
/// How long after the monitor's timeout its regions may still answer: processes that do not share a
/// machine look for orders once a second.
pub const TRIAL_GRACE: Duration = Duration::from_secs(3);
/// How often the API request looks for answers.
pub const TRIAL_POLL: Duration = Duration::from_millis(40);
/// Results, and missed ranges, that the explanation of one moment reads.
pub const EXPLAIN_RESULTS: usize = 50_000;
/// See [`EXPLAIN_RESULTS`].
pub const EXPLAIN_MISSED: i64 = 5_000;

/// A page of the comparison ends with the monitor that reaches this many series.
pub const COMPARED_SERIES: usize = 400;
/// Slowdowns of one series in an answer.
pub const LISTED_SLOWDOWNS: i64 = 20;
/// Up to this many differing monitors are read anew for each request.
pub const UNCACHED_DIFFERING_MONITORS: usize = 100;

/// The end of a job's log that is kept.
pub const JOB_LOG_BYTES: usize = 4_096;
/// Bytes of a job's log that are read. The rest is ignored.
pub const JOB_LOG_READ_BYTES: usize = 16 * 1024 * 1024;

/// The monitors and channels that the answer of a secret lists.
pub const LISTED_USES: i64 = 200;

/// Subscribers of a status page.
pub const STATUS_SUBSCRIBERS: i64 = 20_000;
/// How long a link that confirms a subscription works.
pub const STATUS_CONFIRM: Duration = Duration::from_secs(86_400);
/// Subscribers are not notified of updates older than this.
pub const STATUS_NEWS: Duration = Duration::from_secs(86_400);

/// How often the people of an organisation may ask for traces in a minute.
pub const TRACES_A_MINUTE: i64 = 20;
