//! The loop that runs each task in [`crate::table`] and waits between its runs.

use crate::task::{Backlog, OnStop, Pause, Process, Task, TaskError};
use futures_util::future::BoxFuture;
use hyperverge_control_base::clock;
use hyperverge_control_store::{Store, StoreError, states};
use hyperverge_logging::error;
use std::time::Duration;
use tokio::time::sleep;

/// Minimum time between two runs, regardless of how often the task is signalled.
const MIN_INTERVAL: Duration = Duration::from_millis(50);
/// How long a task may work continuously before [`Pause::InLongBacklog`] takes effect.
const FULL_SPEED: Duration = Duration::from_secs(60);
/// While ingest is catching up, a throttled task takes its maximum pause once it has worked for
/// this long.
const BESIDE_RESULTS: Duration = Duration::from_secs(2);

/// The delay between two runs of a task.
#[derive(Debug, PartialEq, Eq)]
struct Wait {
    /// A mandatory delay that signals can't interrupt.
    pause: Duration,
    /// An additional delay after `pause`, which ends early if the task is signalled.
    idle: Duration,
}

/// The outcome and duration of a run.
#[derive(Debug, Clone, Copy)]
struct Round {
    /// The remaining work, or `None` if the run failed.
    backlog: Option<Backlog>,
    took: Duration,
    results_wait: bool,
}

impl Task {
    /// Runs the task immediately, and then on every signal or period until the process stops.
    pub fn run(&'static self, process: Process) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut worker = self.work.start(&process);
            let mut worked = Duration::ZERO;
            loop {
                let began = clock::monotonic();
                let round = worker.round(&process);
                let outcome = match self.on_stop {
                    OnStop::Finish => Some(round.await),
                    OnStop::Abandon => process.stop.run_until_cancelled(round).await,
                };
                let Some(outcome) = outcome else { break };

                let backlog = self.report(&process, outcome);
                let took = began.elapsed();
                let results_wait = self.yields_to_results(backlog)
                    && is_catching_up(&process.shared.store).await.unwrap_or(false);
                let mut wait = self.wait(Round { backlog, took, results_wait }, &mut worked);
                wait.pause += worker.take_pause();
                if process.stop.run_until_cancelled(self.sleep(&process, wait)).await.is_none() {
                    break;
                }
            }
            worker.finish(&process).await;
        })
    }

    /// Records a successful run in the metrics, or logs the error and returns `None`.
    fn report(&self, process: &Process, outcome: Result<Backlog, TaskError>) -> Option<Backlog> {
        match &outcome {
            Ok(_) => {
                let last_success = &process.shared.metrics.task_last_success_timestamp_seconds;
                last_success
                    .with_label_values(&[self.name])
                    .set(clock::wall().as_millis() as f64 / 1_000.0);
            }
            Err(error) => {
                let cause = error.source().map(ToString::to_string);
                error!(task = self.name, %error, cause, "task failed; the next round tries again");
            }
        }
        outcome.ok()
    }

    fn yields_to_results(&self, backlog: Option<Backlog>) -> bool {
        matches!((backlog, self.pause), (Some(Backlog::CanWait), Pause::InLongBacklog(_)))
    }

    /// Returns the delay before the next run. `busy_time` accumulates the time spent running since
    /// the backlog was last empty.
    fn wait(&self, Round { backlog, took, results_wait }: Round, worked: &mut Duration) -> Wait {
        let idle = |idle| Wait { pause: Duration::ZERO, idle };
        let Some(backlog) = backlog else { return idle(self.period) };
        *worked = if backlog == Backlog::Empty { Duration::ZERO } else { *worked + took };

        match (backlog, self.pause) {
            (Backlog::Empty, Pause::AfterRound(rest)) => idle(rest.after(took).max(self.period)),
            (Backlog::Empty, _) => idle(self.period),
            (Backlog::CanWait, Pause::InLongBacklog(rest))
                if results_wait && *worked > BESIDE_RESULTS =>
            {
                Wait { pause: rest.longest, idle: Duration::ZERO }
            }
            (Backlog::CanWait, Pause::InLongBacklog(rest)) if *worked > FULL_SPEED => {
                Wait { pause: rest.after(took), idle: Duration::ZERO }
            }
            (Backlog::CanWait | Backlog::Urgent, _) => idle(Duration::ZERO),
        }
    }

    async fn sleep(&self, process: &Process, wait: Wait) {
        if !wait.pause.is_zero() {
            sleep(wait.pause).await;
        }
        match self.signal {
            Some(signal) => {
                tokio::time::timeout(wait.idle, signal(&process.shared.wake).notified()).await.ok();
                sleep(MIN_INTERVAL).await;
            }
            None => sleep(wait.idle + MIN_INTERVAL).await,
        }
    }
}

async fn is_catching_up(store: &Store) -> Result<bool, StoreError> {
    let mut tx = store.read().await?;
    let now = tx.now().await?;
    states::is_catching_up(&mut tx, now).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::{COMPACTION, OBJECTIVES, RECORD};

    /// Returns the pause and the idle time that follow a run, in seconds.
    fn wait(task: &Task, backlog: Option<Backlog>, took: u64, worked: &mut Duration) -> (u64, u64) {
        let wait = task
            .wait(Round { backlog, took: Duration::from_secs(took), results_wait: false }, worked);
        (wait.pause.as_secs(), wait.idle.as_secs())
    }

    #[test]
    fn slow_round_lengthens_the_period_up_to_a_limit() {
        let after = |backlog, took| wait(&OBJECTIVES, backlog, took, &mut Duration::default());
        assert_eq!([0, 1, 60].map(|took| after(Some(Backlog::Empty), took).1), [10, 19, 120]);
        assert_eq!(after(None, 60), (0, 10), "a failed round is repeated after the period");
    }

    #[test]
    fn long_backlog_pauses_unless_it_is_urgent() {
        let mut worked = Duration::ZERO;
        let mut after = |backlog, took| wait(&RECORD, Some(backlog), took, &mut worked);
        assert_eq!(after(Backlog::CanWait, 60), (0, 0));
        assert_eq!(after(Backlog::CanWait, 1), (4, 0));
        assert_eq!(after(Backlog::CanWait, 5), (10, 0));
        assert_eq!(after(Backlog::Urgent, 5), (0, 0));
        assert_eq!(after(Backlog::Empty, 5), (0, 1));
        assert_eq!(after(Backlog::CanWait, 5), (0, 0), "a new backlog starts at full speed");
    }

    #[test]
    fn backlog_that_can_wait_leaves_its_time_to_results() {
        let mut worked = Duration::ZERO;
        let mut pause_after = |backlog| {
            let round = Round { backlog: Some(backlog), took: BESIDE_RESULTS, results_wait: true };
            RECORD.wait(round, &mut worked).pause.as_secs()
        };
        let backlogs = [Backlog::CanWait, Backlog::CanWait, Backlog::Urgent, Backlog::Empty];
        assert_eq!(backlogs.map(&mut pause_after), [0, 10, 0, 0]);
    }

    #[test]
    fn task_without_pause_works_off_its_backlog() {
        assert_eq!(wait(&COMPACTION, Some(Backlog::CanWait), 99, &mut Duration::default()), (0, 0));
    }
}
