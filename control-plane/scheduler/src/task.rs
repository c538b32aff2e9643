//! What describes a periodic task: the columns of [`crate::table`].

use async_trait::async_trait;
use futures_util::future::BoxFuture;
use hyperverge_control_base::roles::{Role, Roles};
use hyperverge_control_core::ids::{OrganisationId, ProcessId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::shared::{Shared, Wake};
use hyperverge_control_store::leases::{self, Lease};
use hyperverge_control_store::{StoreError, Tx};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

/// The process that runs a task.
#[derive(Debug, Clone)]
pub struct Process {
    pub shared: Arc<Shared>,
    pub roles: Roles,
    /// Whether this build can overwrite the unused bytes of its database.
    pub has_upkeep: bool,
    pub stop: CancellationToken,
}

/// A periodic task.
#[derive(Debug)]
pub struct Task {
    /// Its name in logs and metrics, and the name of its lease.
    pub name: &'static str,
    /// The role that runs it. `None` means every process.
    pub(crate) role: Option<Role>,
    pub(crate) is_needed: fn(&Process) -> bool,
    pub(crate) period: Duration,
    /// Starts a round before the period is over.
    pub(crate) signal: Option<fn(&Wake) -> &Notify>,
    /// How long its lease lasts, and so how long the task rests after a crash. 0 without a fixed lease.
    pub(crate) lease_ms: TimeDelta,
    pub(crate) pause: Pause,
    pub(crate) on_stop: OnStop,
    pub(crate) work: Work,
}

impl Task {
    /// Takes or renews the lease for the whole installation. `None` while another process holds it.
    pub(crate) async fn lease(
        &self,
        tx: &mut Tx,
        holder: ProcessId,
    ) -> Result<Option<Lease>, StoreError> {
        self.lease_of(tx, OrganisationId::nil(), holder).await
    }

    /// The same for one organisation.
    pub(crate) async fn lease_of(
        &self,
        tx: &mut Tx,
        organisation_id: OrganisationId,
        holder: ProcessId,
    ) -> Result<Option<Lease>, StoreError> {
        leases::acquire(tx, organisation_id, self.name, holder, self.lease_ms).await
    }
}

/// How a task leaves time for results and notifications.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Pause {
    Never,
    /// The rest replaces the period if it is longer. A signal ends it.
    AfterRound(Rest),
    /// The task rests between the rounds of a long backlog that can wait, and longest while results wait.
    InLongBacklog(Rest),
}

/// A rest that is `factor` times as long as the last round.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Rest {
    pub(crate) factor: u32,
    pub(crate) longest: Duration,
}

impl Rest {
    pub(crate) fn after(self, took: Duration) -> Duration {
        (took * self.factor).min(self.longest)
    }
}

/// What happens to a round that is under way when the process stops.
#[derive(Debug, Clone, Copy)]
pub(crate) enum OnStop {
    Finish,
    Abandon,
}

/// The work that a round has left. Unless it is empty, the next round does not wait for the period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Backlog {
    Empty,
    CanWait,
    Urgent,
}

impl From<()> for Backlog {
    fn from((): ()) -> Self {
        Self::Empty
    }
}

impl From<bool> for Backlog {
    fn from(has_more: bool) -> Self {
        if has_more { Self::CanWait } else { Self::Empty }
    }
}

pub(crate) type TaskError = Box<dyn std::error::Error + Send + Sync>;
pub(crate) type Outcome = Result<Backlog, TaskError>;

/// What a task does.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Work {
    /// Its rounds share nothing.
    Rounds(Round),
    /// It remembers something between its rounds.
    Worker(fn(&Process) -> Box<dyn Worker>),
}

type Round = fn(&Process) -> BoxFuture<'_, Outcome>;

impl Work {
    pub(crate) fn start(self, process: &Process) -> Box<dyn Worker> {
        match self {
            Self::Rounds(round) => Box::new(round),
            Self::Worker(new) => new(process),
        }
    }
}

/// A task with what it remembers between rounds.
#[async_trait]
pub(crate) trait Worker: Send {
    async fn round(&mut self, process: &Process) -> Outcome;

    /// A pause that the last round has asked for. No signal ends it.
    fn take_pause(&mut self) -> Duration {
        Duration::ZERO
    }

    /// Runs once, after the last round.
    async fn finish(&mut self, _: &Process) {}
}

#[async_trait]
impl Worker for Round {
    async fn round(&mut self, process: &Process) -> Outcome {
        self(process).await
    }
}
