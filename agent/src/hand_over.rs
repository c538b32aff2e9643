//! Hands monitors over to another agent in the region before shutdown, so that no checks are
//! missed.

use crate::limits;
use crate::status::Status;
use hyperverge_protocol::limits::ASSIGNMENT_LEAD_TIME;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{sleep, timeout};
use tracing::info;

const POLL: Duration = Duration::from_millis(100);

/// Announces the shutdown through `link`, and waits until this agent has no slots left. Returns
/// immediately if no other agent can take over.
pub(crate) async fn hand_over(link: &mpsc::Sender<oneshot::Sender<bool>>, status: &Status) {
    let (asker, answer) = oneshot::channel();
    if status.link().session.is_none() || link.try_send(asker).is_err() {
        return;
    }
    if timeout(limits::STOP_ASK, answer).await != Ok(Ok(true)) {
        return;
    }

    let moved = async {
        while status.monitors.load(Relaxed) > 0 {
            sleep(POLL).await;
        }
    };
    let _some_stay = timeout(limits::STOP_HAND_OVER, moved).await;

    // Keep running briefly, because slots that are due just after the new set still belong to this
    // agent.
    sleep(ASSIGNMENT_LEAD_TIME + POLL).await;
    info!(left = status.monitors.load(Relaxed), "monitors are handed over");
}
