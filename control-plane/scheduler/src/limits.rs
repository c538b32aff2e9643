//! The limits of the background tasks.

pub use hyperverge_control_services::limits::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// Checks of one series, and series, that are packed in one transaction, so that results wait less than 100 ms.
pub const COMPACTED_CHECKS: usize = 5_000;
/// See [`COMPACTED_CHECKS`].
pub const COMPACTED_SERIES: i64 = 50;
/// Outdated records that one round computes, and how long it may take. A pause follows.
pub const RECORD_MARKS: i64 = 200;
/// See [`RECORD_MARKS`].
pub const RECORD_ROUND: Duration = Duration::from_millis(200);
/// The same time for the records of an older version, which are not urgent.
pub const UPGRADE_ROUND: Duration = Duration::from_millis(25);
/// Results of an older version that are converted in one transaction.
pub const CONVERTED_RESULTS: i64 = 2_000;
/// Changed monitors that one round of the planner reads.
pub const PLANNED_CHANGES: i64 = 5_000;
/// Monitors that are planned, and written, in one transaction.
pub const PLANNED_MONITORS: usize = 250;
/// Orders for confirmation checks that one round signs.
pub const CONFIRMATION_ORDERS_SIGNED: i64 = 1_000;
/// How often a scheduler polls for orders to sign if nothing wakes it.
pub const CONFIRMATION_POLL: Duration = Duration::from_millis(500);
/// Orders for trials (checks of unsaved monitors) that one round signs.
pub const TRIAL_ORDERS_SIGNED: i64 = 200;
/// Expired rounds of confirmation checks that are settled at once.
pub const CONFIRMATIONS_EXPIRED: i64 = 1_000;
/// Organisations that one round of the correlator looks at.
pub const CORRELATED_ORGANISATIONS: i64 = 1_000;
/// Waiting intents, incidents and open groups of an organisation that are judged together.
pub const CORRELATED_INTENTS: i64 = 20_000;
/// See [`CORRELATED_INTENTS`].
pub const CORRELATED_INCIDENTS: i64 = 10_000;
/// See [`CORRELATED_INTENTS`].
pub const CORRELATED_GROUPS: i64 = 1_000;
/// Monitors in the evidence about a distrusted agent.
pub const EVIDENCE_WATCHES: usize = 200;
/// Agents in the evidence about an offline region.
pub const EVIDENCE_AGENTS: usize = 100;
/// Monitors whose regions are compared in one round.
pub const COMPARED: i64 = 250;
/// Jobs that are judged in one transaction.
pub const JOBS_JUDGED: i64 = 250;

/// Series whose new checks one transaction learns.
pub const LEARNED_SERIES: i64 = 100;
/// The newest checks from which a series first learns, and the most that a later visit unpacks.
pub const FIRST_LEARNED_CHECKS: usize = 200;
/// See [`FIRST_LEARNED_CHECKS`].
pub const LEARNED_CHECKS: usize = 5_000;

/// How often a process compares its keys with the database.
pub const KEYS_POLL: Duration = Duration::from_secs(2);
/// How often it stores that it runs, while its keys stay the same.
pub const KEY_HOLDER_RENEWAL: Duration = Duration::from_secs(10);

/// The attachments of a mailed report, bytes. Mail servers refuse larger ones.
pub const REPORT_MAIL_BYTES: usize = 15 * 1024 * 1024;
/// How long making and mailing a report may take.
pub const REPORT_MAIL: Duration = Duration::from_secs(300);

/// The longest pause of the correlator after a slow round.
pub const CORRELATOR_PAUSE: Duration = Duration::from_secs(2);
/// The same while results are late.
pub const CORRELATOR_PAUSE_BEHIND: Duration = Duration::from_secs(8);
/// Postponed notifications that one decision reads, and incidents that need none.
pub const CORRELATED_BYSTANDERS: i64 = 250;
/// Intents that one decision takes besides outages that are due, and ends. The others wait for the next one.
pub const CORRELATED_MINOR_INTENTS: i64 = 500;
/// The transaction of the correlator compares no larger group, and no more members of known groups together.
pub const COMPARED_MEMBERS: u32 = 250;
/// Marked incidents that one transaction compares, each with its group.
pub const MARKS_AT_ONCE: usize = 200;
/// A transaction of follow-ups takes no further incident when its groups have this many members together.
pub const FOLLOWED_MEMBERS: u32 = 2_000;
/// Incidents in one later part of the correlator's plan.
pub const LOCKED_INCIDENTS: usize = 400;
/// Marks that one round of follow-ups reads.
pub const MARKS_IN_ROUND: i64 = 5_000;

/// How often the scheduler looks for regions that cannot connect, and for orders to sign.
pub const TRACE_POLL: Duration = Duration::from_millis(250);
/// Failing monitors that one round reads.
pub const TRACE_FAILING: i64 = 20_000;
/// Those of them whose traces one round plans.
pub const TRACE_MONITORS: usize = 200;
/// How often a monitor that still fails is examined for a new address.
pub const TRACE_REVIEW_MS: TimeDelta = TimeDelta::from_mins(1);
