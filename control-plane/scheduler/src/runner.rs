//! The loop that runs each task in [`crate::table`] and waits between its runs.

use crate::task::{Backlog, OnStop, Pause, Task, TaskContext, TaskError};
use futures_util::future::BoxFuture;
use hyperverge_control_base::clock;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_services::fault_log::FaultLog;
use hyperverge_control_store::{Store, StoreError, states};
use std::time::Duration;
use tokio::time::sleep;

/// Minimum time between two runs, regardless of how often the task is signalled.
const MIN_INTERVAL: Duration = Duration::from_millis(50);
/// How long a task may work continuously before [`Pause::InLongBacklog`] takes effect.
const THROTTLE_AFTER: Duration = Duration::from_secs(60);
/// While ingest is catching up, a throttled task takes its maximum pause once it has worked for
/// this long.
const YIELD_TO_INGEST_AFTER: Duration = Duration::from_secs(2);

/// The delay between two runs of a task.
#[derive(Debug, PartialEq, Eq)]
struct RunDelay {
    /// A mandatory delay that signals can't interrupt.
    pause: Duration,
    /// An additional delay after `pause`, which ends early if the task is signalled.
    idle: Duration,
}

/// The outcome and duration of a run.
#[derive(Debug, Clone, Copy)]
struct RunSummary {
    /// The remaining work, or `None` if the run failed.
    backlog: Option<Backlog>,
    elapsed: Duration,
    is_ingest_behind: bool,
}

impl Task {
    /// Runs the task immediately, and then on every signal or period until the process stops.
    pub fn run(&'static self, context: TaskContext) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut worker = self.work.into_worker(&context);
            let mut faults = FaultLog::new(self.name, "background task failed; will retry");
            let mut busy_time = Duration::ZERO;
            loop {
                let started_at = clock::monotonic();
                let run = worker.run_once(&context);
                let outcome = match self.on_stop {
                    OnStop::Finish => Some(run.await),
                    OnStop::Abandon => context.stop.run_until_cancelled(run).await,
                };
                let Some(outcome) = outcome else { break };

                let backlog = self.record_outcome(&context, outcome, &mut faults);
                let elapsed = started_at.elapsed();
                let is_ingest_behind = self.yields_to_ingest(backlog)
                    && is_catching_up(&context.shared.store).await.unwrap_or(false);
                let mut delay = self
                    .next_delay(RunSummary { backlog, elapsed, is_ingest_behind }, &mut busy_time);
                delay.pause += worker.take_pause();
                if context.stop.run_until_cancelled(self.sleep(&context, delay)).await.is_none() {
                    break;
                }
            }
            worker.finish(&context).await;
        })
    }

    /// Records a successful run in the metrics, or logs the error and returns `None`.
    fn record_outcome(
        &self,
        context: &TaskContext,
        outcome: Result<Backlog, TaskError>,
        faults: &mut FaultLog,
    ) -> Option<Backlog> {
        match &outcome {
            Ok(_) => {
                faults.record_success();
                let last_success = &context.shared.metrics.task_last_success_timestamp_seconds;
                last_success
                    .with_label_values(&[self.name])
                    .set(clock::wall().as_millis() as f64 / 1_000.0);
            }
            Err(error) => faults.record_failure(&error_chain(&**error)),
        }
        outcome.ok()
    }

    fn yields_to_ingest(&self, backlog: Option<Backlog>) -> bool {
        matches!((backlog, self.pause), (Some(Backlog::Deferrable), Pause::InLongBacklog(_)))
    }

    /// Returns the delay before the next run. `busy_time` accumulates the time spent running since
    /// the backlog was last empty.
    fn next_delay(
        &self,
        RunSummary { backlog, elapsed, is_ingest_behind }: RunSummary,
        busy_time: &mut Duration,
    ) -> RunDelay {
        let idle = |idle| RunDelay { pause: Duration::ZERO, idle };
        let Some(backlog) = backlog else { return idle(self.period) };
        *busy_time = if backlog == Backlog::Empty { Duration::ZERO } else { *busy_time + elapsed };

        match (backlog, self.pause) {
            (Backlog::Empty, Pause::AfterRound(backoff)) => {
                idle(backoff.delay_for(elapsed).max(self.period))
            }
            (Backlog::Empty, Pause::BeforeSignal(backoff)) => {
                let pause = backoff.delay_for(elapsed);
                RunDelay { pause, idle: self.period.saturating_sub(pause) }
            }
            (Backlog::Empty, _) => idle(self.period),
            (Backlog::Deferrable, Pause::InLongBacklog(backoff))
                if is_ingest_behind && *busy_time > YIELD_TO_INGEST_AFTER =>
            {
                RunDelay { pause: backoff.max, idle: Duration::ZERO }
            }
            (Backlog::Deferrable, Pause::InLongBacklog(backoff)) if *busy_time > THROTTLE_AFTER => {
                RunDelay { pause: backoff.delay_for(elapsed), idle: Duration::ZERO }
            }
            (Backlog::Deferrable | Backlog::Urgent, _) => idle(Duration::ZERO),
        }
    }

    async fn sleep(&self, context: &TaskContext, delay: RunDelay) {
        if !delay.pause.is_zero() {
            sleep(delay.pause).await;
        }
        let idle_mode = &context.shared.idle;
        // A task with a backlog continues at once, even in idle mode.
        let idle_period = if delay.idle.is_zero() { Duration::ZERO } else { self.idle_period };
        let Some(signal) = self.signal else {
            return idle_mode.sleep(delay.idle + MIN_INTERVAL, idle_period).await;
        };
        tokio::select! {
            biased;
            () = idle_mode.wait_for_signal(signal(&context.shared.wake_signals)) => {}
            () = idle_mode.sleep(delay.idle, idle_period) => {}
        }
        sleep(MIN_INTERVAL).await;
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
    use crate::table::{COMPACTION, CORRELATOR, OBJECTIVES, RECORD};

    /// Returns the pause and the idle time that follow a run, in seconds.
    fn delay_secs(
        task: &Task,
        backlog: Option<Backlog>,
        elapsed_secs: u64,
        busy_time: &mut Duration,
    ) -> (u64, u64) {
        let delay = task.next_delay(
            RunSummary {
                backlog,
                elapsed: Duration::from_secs(elapsed_secs),
                is_ingest_behind: false,
            },
            busy_time,
        );
        (delay.pause.as_secs(), delay.idle.as_secs())
    }

    #[test]
    fn slow_task_run_delays_next_run_up_to_limit() {
        let delay_after =
            |backlog, elapsed| delay_secs(&OBJECTIVES, backlog, elapsed, &mut Duration::default());
        assert_eq!(
            [0, 1, 60].map(|elapsed| delay_after(Some(Backlog::Empty), elapsed).1),
            [10, 19, 120]
        );
        assert_eq!(delay_after(None, 60), (0, 10), "a failed round is repeated after the period");
    }

    #[test]
    fn costly_run_defers_signals_without_extending_period() {
        let delay_after = |millis| {
            let summary = RunSummary {
                backlog: Some(Backlog::Empty),
                elapsed: Duration::from_millis(millis),
                is_ingest_behind: false,
            };
            let delay = CORRELATOR.next_delay(summary, &mut Duration::default());
            (delay.pause.as_millis(), delay.idle.as_millis())
        };
        assert_eq!([0, 10, 200].map(delay_after), [(0, 500), (90, 410), (500, 0)]);
    }

    #[test]
    fn long_backlog_is_throttled_unless_urgent() {
        let mut busy_time = Duration::ZERO;
        let mut delay_after =
            |backlog, elapsed| delay_secs(&RECORD, Some(backlog), elapsed, &mut busy_time);
        assert_eq!(delay_after(Backlog::Deferrable, 60), (0, 0));
        assert_eq!(delay_after(Backlog::Deferrable, 1), (4, 0));
        assert_eq!(delay_after(Backlog::Deferrable, 5), (10, 0));
        assert_eq!(delay_after(Backlog::Urgent, 5), (0, 0));
        assert_eq!(delay_after(Backlog::Empty, 5), (0, 1));
        assert_eq!(
            delay_after(Backlog::Deferrable, 5),
            (0, 0),
            "a new backlog starts at full speed"
        );
    }

    #[test]
    fn non_urgent_work_pauses_while_ingest_is_behind() {
        let mut busy_time = Duration::ZERO;
        let mut pause_after = |backlog| {
            let summary = RunSummary {
                backlog: Some(backlog),
                elapsed: YIELD_TO_INGEST_AFTER,
                is_ingest_behind: true,
            };
            RECORD.next_delay(summary, &mut busy_time).pause.as_secs()
        };
        let backlogs = [Backlog::Deferrable, Backlog::Deferrable, Backlog::Urgent, Backlog::Empty];
        assert_eq!(backlogs.map(&mut pause_after), [0, 10, 0, 0]);
    }

    #[test]
    fn unthrottled_task_drains_backlog_without_delay() {
        assert_eq!(
            delay_secs(&COMPACTION, Some(Backlog::Deferrable), 99, &mut Duration::default()),
            (0, 0)
        );
    }
}
