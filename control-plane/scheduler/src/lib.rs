//! Periodic background tasks for all roles. Most run in the `scheduler` role.
//!
//! Start with [`table`], which lists every task. The central tasks are `planner`, which assigns
//! monitors to agents, `liveness`, which detects offline agents, `correlator`, which decides on
//! notifications, and `record`, which recalculates verdict history.
//!
//! Each task is a reconciliation loop, triggered by a signal or a timer. It takes no input,
//! compares the stored state with the desired state, and writes the difference, so restarts, lost
//! signals and multiple replicas need no special handling. Failed work is simply picked up by the
//! next run. A task that must run in only one process at a time holds a lease, and verifies it in
//! each write transaction.
//!
//! To add a task, create a module with a `run_once` function and add an entry to [`table`].

pub mod announcements;
pub mod capacity;
pub mod census;
pub mod certificates;
pub mod channels;
pub mod compaction;
pub mod confirmations;
pub mod correlator;
mod fallback;
mod idle;
pub mod job_reports;
pub mod keys;
pub mod latency;
pub mod limits;
pub mod liveness;
pub mod monitor_hosts;
pub mod objectives;
mod pacing;
pub mod planner;
pub mod presence;
pub mod record;
pub mod report_mails;
pub mod retention;
mod runner;
pub mod secrets;
pub mod table;
mod task;
pub mod token_expiry;
pub mod traces;
pub mod trials;
pub mod upkeep;

pub use task::{Task, TaskContext};
