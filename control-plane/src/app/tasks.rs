//! Tracks the process's background tasks and detects unexpected exits.

use futures_util::FutureExt;
use hyperverge_control_base::roles::Role;
use hyperverge_control_scheduler::TaskContext;
use hyperverge_control_scheduler::table::tasks_for_role;
use std::panic::AssertUnwindSafe;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::error;

/// A set of named background tasks.
pub(super) struct Tasks {
    join_set: JoinSet<&'static str>,
    pub(super) stop: CancellationToken,
}

impl Tasks {
    pub(super) fn new(stop: CancellationToken) -> Self {
        Self { join_set: JoinSet::new(), stop }
    }

    pub(super) fn spawn(
        &mut self,
        name: &'static str,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        let stop = self.stop.clone();
        self.join_set.spawn(async move {
            let result = AssertUnwindSafe(task).catch_unwind().await;
            if result.is_err() || !stop.is_cancelled() {
                error!(task = name, panicked = result.is_err(), "a task stopped unexpectedly");
            }
            name
        });
    }

    pub(super) fn spawn_periodic(&mut self, context: &TaskContext, role: Option<Role>) {
        for task in tasks_for_role(context, role) {
            self.spawn(task.name, task.run(context.clone()));
        }
    }

    /// Returns the name of the first task to exit unexpectedly, or `None` once `stop` is cancelled.
    pub(super) async fn wait_for_failure_or_stop(&mut self) -> Option<&'static str> {
        tokio::select! {
            biased;
            () = self.stop.cancelled() => None,
            Some(ended) = self.join_set.join_next() => Some(ended.unwrap_or("cancelled")),
        }
    }

    pub(super) async fn join_all(&mut self) {
        while self.join_set.join_next().await.is_some() {}
    }
}
