//! Runs a task that may have minutes of work, and leaves time for results and notifications.

use super::reconcile;
use hyperverge_control_base::clock;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::StoreError;
use std::time::Duration;
use tokio::sync::{Mutex, Notify};
use tokio_util::sync::CancellationToken;

/// After this much work without an end,
const FULL_SPEED: Duration = Duration::from_secs(60);
/// a task pauses this many times as long as each round took,
const PAUSE_FACTOR: u32 = 4;
/// but not so long that it loses its lease.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// The work that a round has left.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Backlog {
    Empty,
    CanWait,
    Urgent,
}

/// Like [`reconcile`], but does not wait for `period` while work is left.
pub(super) async fn catch_up<F: Future<Output = Result<Backlog, StoreError>>>(
    name: &'static str,
    shared: &Shared,
    period: Duration,
    stop: CancellationToken,
    round: impl Fn() -> F,
) {
    let (more, worked) = (Notify::new(), Mutex::new(Duration::ZERO));
    reconcile(name, shared, &more, period, stop.clone(), || async {
        let (began, mut worked) = (clock::monotonic(), worked.lock().await);
        let backlog = round().await?;
        if backlog == Backlog::Empty {
            *worked = Duration::ZERO;
            return Ok(());
        }
        *worked += began.elapsed();
        if backlog == Backlog::CanWait && *worked > FULL_SPEED {
            let pause = (began.elapsed() * PAUSE_FACTOR).min(LONGEST_PAUSE);
            stop.run_until_cancelled(tokio::time::sleep(pause)).await;
        }
        more.notify_one();
        Ok::<_, StoreError>(())
    })
    .await;
}
