//! The types that describe the periodic tasks in [`crate::table`].

use async_trait::async_trait;
use futures_util::future::BoxFuture;
use hyperverge_control_base::roles::{Role, Roles};
use hyperverge_control_core::ids::{OrganisationId, ProcessId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::shared::{Shared, WakeSignals};
use hyperverge_control_store::leases::{self, Lease};
use hyperverge_control_store::{StoreError, Tx};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

/// The state of the current process that is available to tasks.
#[derive(Debug, Clone)]
pub struct TaskContext {
    pub shared: Arc<Shared>,
    pub roles: Roles,
    pub stop: CancellationToken,
}

/// A periodic task.
#[derive(Debug)]
pub struct Task {
    /// Identifies the task in logs and metrics, and is also the name of its lease.
    pub name: &'static str,
    /// The role that runs the task, or `None` to run it in every process.
    pub(crate) role: Option<Role>,
    pub(crate) is_enabled: fn(&TaskContext) -> bool,
    pub(crate) period: Duration,
    /// The period in idle mode. Zero for a task with deadlines that `pending_work` doesn't see,
    /// which then keeps its normal period.
    pub(crate) idle_period: Duration,
    /// Selects the signal that triggers a run before the period has elapsed.
    pub(crate) signal: Option<fn(&WakeSignals) -> &Notify>,
    /// Duration of the lease, which is also how long failover takes after a crash. Zero if the task
    /// has no fixed lease.
    pub(crate) lease: TimeDelta,
    pub(crate) pause: Pause,
    pub(crate) on_stop: OnStop,
    pub(crate) work: TaskBody,
}

impl Task {
    /// Acquires or renews the task's installation-wide lease. Returns `None` if another process
    /// holds it.
    pub(crate) async fn acquire_lease(
        &self,
        tx: &mut Tx,
        process_id: ProcessId,
    ) -> Result<Option<Lease>, StoreError> {
        self.acquire_organisation_lease(tx, OrganisationId::nil(), process_id).await
    }

    /// Acquires or renews the task's lease for one organisation. Returns `None` if another process
    /// holds it.
    pub(crate) async fn acquire_organisation_lease(
        &self,
        tx: &mut Tx,
        organisation_id: OrganisationId,
        process_id: ProcessId,
    ) -> Result<Option<Lease>, StoreError> {
        let duration = self.lease * 2 / 3..=self.lease;
        leases::acquire_for_at_least(tx, organisation_id, self.name, process_id, duration).await
    }
}

/// How a task is throttled to leave capacity for ingest and notifications.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Pause {
    Never,
    /// After each run, wait for the cooldown or the period, whichever is longer. A signal ends the
    /// wait early.
    AfterRound(Cooldown),
    /// Signals can't start the next run until the cooldown has passed. A costly run then handles
    /// several signals at once, and is still no later than it would be without them.
    BeforeSignal(Cooldown),
    /// Pause between runs while working through a long, non-urgent backlog. The longest pause is
    /// used while the server is catching up on incoming results.
    InLongBacklog(Cooldown),
}

/// A delay of `factor` times the duration of the last run, capped at `max`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cooldown {
    pub(crate) factor: u32,
    pub(crate) max: Duration,
}

impl Cooldown {
    pub(crate) fn delay_for(self, elapsed: Duration) -> Duration {
        (elapsed * self.factor).min(self.max)
    }
}

/// Whether a run in progress is completed or cancelled when the process stops.
#[derive(Debug, Clone, Copy)]
pub(crate) enum OnStop {
    Finish,
    Abandon,
}

/// The work remaining after a run. If there is any, the next run starts without waiting for the
/// period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Backlog {
    Empty,
    Deferrable,
    Urgent,
}

impl From<()> for Backlog {
    fn from((): ()) -> Self {
        Self::Empty
    }
}

impl From<bool> for Backlog {
    fn from(has_more: bool) -> Self {
        if has_more { Self::Deferrable } else { Self::Empty }
    }
}

pub(crate) type TaskError = Box<dyn std::error::Error + Send + Sync>;
pub(crate) type TaskResult = Result<Backlog, TaskError>;

/// The implementation of a task.
#[derive(Debug, Clone, Copy)]
pub(crate) enum TaskBody {
    /// A function that keeps no state between runs.
    Rounds(RunFn),
    /// A constructor for a worker that keeps state between runs.
    Worker(fn(&TaskContext) -> Box<dyn Worker>),
}

type RunFn = fn(&TaskContext) -> BoxFuture<'_, TaskResult>;

impl TaskBody {
    pub(crate) fn into_worker(self, context: &TaskContext) -> Box<dyn Worker> {
        match self {
            Self::Rounds(run) => Box::new(run),
            Self::Worker(new_worker) => new_worker(context),
        }
    }
}

/// A task that keeps state between runs.
#[async_trait]
pub(crate) trait Worker: Send {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult;

    /// Returns and clears any extra pause requested by the last run. Signals don't interrupt this
    /// pause.
    fn take_pause(&mut self) -> Duration {
        Duration::ZERO
    }

    /// Called once at shutdown, after the final run.
    async fn finish(&mut self, _: &TaskContext) {}
}

#[async_trait]
impl Worker for RunFn {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        self(context).await
    }
}
