//! The control plane's decisions, in the steps of ARCHITECTURE.md.
//!
//! This crate has no I/O, no clock and no randomness: time and random numbers are parameters. Times
//! are ms of the database's clock.
//!
//! | step | modules |
//! |---|---|
//! | 2 assignment | [`assignment`], [`liveness`], [`shared_key`] |
//! | 4 result | [`results`] |
//! | 5 correlation | [`correlation`], [`failure_rate`], [`vantage`], [`agreement`], [`heartbeat`] |
//! | 6 incident | [`incident`], [`recovery`], [`subject`], [`severity`]; [`evaluation`] takes a monitor through steps 5 and 6 |
//! | 7 notification | [`paging`], [`notification`] |
//!
//! | other modules | have |
//! |---|---|
//! | [`explain`] | why people were notified, or why not |
//! | [`history`], [`backtest`] | decisions from stored results, also with another policy |
//! | [`record`] | verdicts and outages over time, as the checks saw them |
//! | [`post_mortem`], [`status_page`] | post-mortems, and status pages for customers |
//! | [`series`], [`uptime`], [`capacity`] | stored results, time by verdict, disk space |
//! | [`objective`], [`report`] | error budgets and their alerts, and the figures of reports |
//! | [`selection`], [`calendar`] | the monitors and the periods of both |
//! | [`probe_metrics`], [`watchdog`] | metrics of checks, and whether the steps above work |
//! | [`secrets`], [`audit`], [`client_address`] | secrets, the audit log, clients behind proxies |
//! | [`people`] | roles, callers, second factors, and whom a sign-in provider admits |
//! | [`rate_limit`] | how much of the API one client may use |
//! | [`latency`], [`differences`] | usual durations, and what differs between regions |
//! | [`trace`] | routes to a target, and when they are traced |
//! | [`trial`] | the result of a monitor that is not saved yet |
//! | [`generated`] | a made-up past, for the demo and for benchmarks |
//! | [`sqlite_file`] | the unused bytes of a SQLite file |
//! | [`time`], [`ids`] | typed timestamps, durations and IDs |
//! | [`time_text`] | times and durations for people |
//!
//! Each planner takes an input that can be written as JSON, and returns a plan with its reasons. So
//! a report of a wrong decision can become a test.

pub mod agreement;
pub mod assignment;
pub mod audit;
pub mod backtest;
pub mod calendar;
pub mod capacity;
pub mod client_address;
pub mod correlation;
pub mod differences;
pub mod evaluation;
pub mod explain;
pub mod failure_rate;
pub mod generated;
pub mod heartbeat;
pub mod history;
pub mod ids;
pub mod incident;
pub mod latency;
pub mod liveness;
pub mod notification;
pub mod objective;
pub mod paging;
pub mod people;
pub mod post_mortem;
pub mod probe_metrics;
pub mod rate_limit;
pub mod record;
pub mod recovery;
pub mod report;
pub mod results;
pub mod secrets;
pub mod selection;
pub mod series;
pub mod severity;
pub mod shared_key;
pub mod sqlite_file;
pub mod status_page;
pub mod subject;
pub mod time;
pub mod time_text;
pub mod trace;
pub mod trial;
pub mod uptime;
pub mod vantage;
pub mod watchdog;
mod words;
