//! The periodic tasks of all roles. Most belong to the role `scheduler`.
//!
//! Each task runs on a signal and on a timer. It takes no input, compares what is stored with what
//! should be, and writes the difference. So it needs no extra code for a restart, a lost signal or
//! a second replica. A task does not retry: the next round does. If only one process may run a task
//! at a time, the task holds a lease, and checks it in the transaction that writes.
//!
//! To add a task, write a file with its round, and add a row to [`table`].

pub mod announcements;
pub mod capacity;
pub mod census;
pub mod certificates;
pub mod channels;
pub mod compaction;
pub mod confirmations;
pub mod correlator;
pub mod job_reports;
pub mod keys;
pub mod latency;
pub mod limits;
pub mod liveness;
pub mod objectives;
pub mod planner;
pub mod presence;
pub mod record;
pub mod report_mails;
pub mod retention;
mod runner;
pub mod secrets;
pub mod table;
mod task;
pub mod traces;
pub mod trials;
pub mod upkeep;

pub use task::{Process, Task};
