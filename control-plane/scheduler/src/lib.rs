//! Background tasks.
//!
//! Each task runs on a signal and on a timer. It takes no input, compares what is stored with what
//! should be, and writes the difference. So it needs no extra code for a restart, a lost signal or
//! a second replica. A task does not retry: the next round does. If only one process may run a task
//! at a time, the task holds a lease, and checks it in the transaction that writes.
//!
//! To add a task, write a file with `pub async fn run(shared, stop)` that calls [`reconcile`], and
//! start it with the role it belongs to.

mod backlog;
pub mod capacity;
pub mod census;
pub mod certificates;
pub mod channels;
pub mod compaction;
pub mod confirmations;
pub mod correlator;
pub mod keys;
pub mod latency;
pub mod limits;
pub mod liveness;
pub mod objectives;
pub mod planner;
pub mod presence;
pub mod provider;
pub mod record;
pub mod report_mails;
pub mod retention;
pub mod secrets;
pub mod statistics;
pub mod status_pages;
pub mod traces;
pub mod trials;
pub mod upkeep;

use hyperverge_control_base::clock;
use hyperverge_control_services::shared::Shared;
use hyperverge_logging::error;
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

/// The shortest time between two rounds, however often a task is woken.
const MIN_INTERVAL: Duration = Duration::from_millis(50);

/// Runs `round` at start, on every signal and every `period`, until stopped. Logs a failed round
/// once; the next one tries again.
async fn reconcile<F, E>(
    name: &'static str,
    shared: &Shared,
    wake: &Notify,
    period: Duration,
    stop: CancellationToken,
    mut round: impl FnMut() -> F,
) where
    F: Future<Output = Result<(), E>>,
    E: std::error::Error + 'static,
{
    loop {
        match round().await {
            Ok(()) => shared
                .metrics
                .task_last_success_timestamp_seconds
                .with_label_values(&[name])
                .set(clock::wall_ms() as f64 / 1_000.0),
            Err(error) => {
                let cause = error.source().map(ToString::to_string);
                error!(task = name, %error, cause, "task failed; the next round tries again");
            }
        }
        tokio::select! {
            () = stop.cancelled() => return,
            () = wake.notified() => {}
            () = tokio::time::sleep(period) => {}
        }
        tokio::select! {
            () = stop.cancelled() => return,
            () = tokio::time::sleep(MIN_INTERVAL) => {}
        }
    }
}
