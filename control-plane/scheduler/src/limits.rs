//! Batch sizes, intervals and timeouts for the background tasks.

pub use hyperverge_control_services::limits::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// Maximum number of checks from one series to compact per transaction, chosen to block ingest for
/// less than 100 ms.
pub const COMPACTED_CHECKS: usize = 5_000;
/// Maximum number of series to compact per transaction, chosen to block ingest for less than 100
/// ms.
pub const COMPACTED_SERIES: i64 = 50;
/// Maximum number of monitors whose verdict history is recalculated per run.
pub const RECORD_MARKS: i64 = 200;
/// How long a run may spend recalculating verdict history before it pauses.
pub const RECORD_ROUND: Duration = Duration::from_millis(200);
/// How long a run may spend recalculating history written by an older version, which isn't urgent.
pub const UPGRADE_ROUND: Duration = Duration::from_millis(25);
/// Maximum number of legacy results converted per transaction.
pub const CONVERTED_RESULTS: i64 = 2_000;
/// Maximum number of changed monitors that the planner reads per run.
pub const PLANNED_CHANGES: i64 = 5_000;
/// Maximum number of monitors planned and written per transaction.
pub const PLANNED_MONITORS: usize = 250;
/// Maximum number of confirmation orders signed per run.
pub const CONFIRMATION_ORDERS_SIGNED: i64 = 1_000;
/// How often the scheduler polls for unsigned orders when it isn't signalled.
pub const CONFIRMATION_POLL: Duration = Duration::from_millis(500);
/// Maximum number of orders for test runs (checks of unsaved monitors) signed at a time.
pub const TRIAL_ORDERS_SIGNED: i64 = 200;
/// Maximum number of expired confirmation rounds closed per run.
pub const CONFIRMATIONS_EXPIRED: i64 = 1_000;
/// Maximum number of organisations processed per correlator round.
pub const CORRELATED_ORGANISATIONS: i64 = 1_000;
/// Maximum number of pending notification intents evaluated together for an organisation.
pub const CORRELATED_INTENTS: i64 = 20_000;
/// Maximum number of incidents evaluated together for an organisation.
pub const CORRELATED_INCIDENTS: i64 = 10_000;
/// Maximum number of open groups evaluated together for an organisation.
pub const CORRELATED_GROUPS: i64 = 1_000;
/// Maximum number of monitors included in the evidence for a distrusted agent.
pub const EVIDENCE_WATCHES: usize = 200;
/// Maximum number of agents included in the evidence for an offline region.
pub const EVIDENCE_AGENTS: usize = 100;
/// Maximum number of monitors checked for differences between regions per run.
pub const COMPARED: i64 = 250;
/// Maximum number of heartbeat monitors evaluated per transaction.
pub const JOBS_JUDGED: i64 = 250;

/// Maximum number of series whose baselines are updated per transaction.
pub const LEARNED_SERIES: i64 = 100;
/// Number of recent checks used to initialise a series' baseline.
pub const FIRST_LEARNED_CHECKS: usize = 200;
/// Maximum number of compacted checks decoded for one baseline update.
pub const LEARNED_CHECKS: usize = 5_000;

/// How often each process checks the database for key changes.
pub const KEYS_POLL: Duration = Duration::from_secs(2);
/// How often a process republishes its unchanged key state, to show that it is still running.
pub const KEY_HOLDER_RENEWAL: Duration = Duration::from_secs(10);

/// Maximum total size of an emailed report's attachments. Mail servers reject larger messages.
pub const REPORT_MAIL_BYTES: usize = 15 * 1024 * 1024;
/// Timeout for generating and emailing a report.
pub const REPORT_MAIL: Duration = Duration::from_secs(300);

/// Maximum pause after a slow correlator round.
pub const CORRELATOR_PAUSE: Duration = Duration::from_secs(2);
/// Maximum pause after a slow correlator round while ingest is lagging.
pub const CORRELATOR_PAUSE_BEHIND: Duration = Duration::from_secs(8);
/// Limit on the rows that a correlator round loads only as context. Applies separately to postponed
/// notifications and to incidents with no pending notification.
pub const CORRELATED_BYSTANDERS: i64 = 250;
/// Maximum number of intents per correlator round, not counting due outages and resolutions. The
/// rest wait for the next round.
pub const CORRELATED_MINOR_INTENTS: i64 = 500;
/// Maximum number of group members reconciled in the correlator's transaction. Applies to each new
/// group, and to all existing groups combined.
pub const COMPARED_MEMBERS: u32 = 250;
/// Maximum number of marked incidents, along with their groups, reconciled per transaction.
pub const MARKS_AT_ONCE: usize = 200;
/// A follow-up transaction stops taking incidents once their groups have this many members in
/// total.
pub const FOLLOWED_MEMBERS: u32 = 2_000;
/// Maximum number of incidents in each deferred part of a correlator plan.
pub const LOCKED_INCIDENTS: usize = 400;
/// Maximum number of reconciliation marks that the follow-up task reads per run.
pub const MARKS_IN_ROUND: i64 = 5_000;

/// How often the scheduler checks for connection failures to trace and for traceroute orders to
/// sign.
pub const TRACE_POLL: Duration = Duration::from_millis(250);
/// Maximum number of failing monitors that the traceroute task reads per run.
pub const TRACE_FAILING: i64 = 20_000;
/// Maximum number of monitors for which traceroutes are planned per run.
pub const TRACE_MONITORS: usize = 200;
/// How often a monitor that is still failing is checked for a new IP address to trace.
pub const TRACE_REVIEW_MS: TimeDelta = TimeDelta::from_mins(1);
