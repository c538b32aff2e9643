//! Removes what deleted rows left in a SQLite file, once after an upgrade.
//!
//! Version 0.1.0 stored credentials in plain text. [`begin`] runs before the API answers, so a
//! small database is clean from then on. A large one takes minutes, in the background. Processes
//! that share a file may do the same work twice, which does no harm.

use super::reconcile;
use hyperverge_control_base::clock;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{Overwritten, Store, StoreError};
use hyperverge_logging::info;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

/// How long a start waits for this.
const BEGIN: Duration = Duration::from_secs(3);
/// The longest piece of work between two checks of the stop signal.
const PIECE: Duration = Duration::from_millis(500);
const PERIOD: Duration = Duration::from_secs(60);

/// Works for a few seconds at most. [`run`] does the rest, and repeats what fails.
pub async fn begin(store: &Store) {
    let began = clock::monotonic();
    while began.elapsed() < BEGIN {
        match store.overwrite_unused(PIECE).await {
            Ok(done) if done.is_done => return,
            Ok(_) => {}
            // The background task tries again, and logs the error.
            Err(_) => break,
        }
    }
    info!("removing what deleted rows left in the database file, in the background");
}

/// Runs until stopped.
pub async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let (more, total) = (Notify::new(), Mutex::default());
    reconcile("upkeep", &shared, &more, PERIOD, stop, || round(&shared.store, &more, &total)).await;
}

/// Does one piece of work. `more` asks for the next one, and `total` counts all pages.
async fn round(store: &Store, more: &Notify, total: &Mutex<Overwritten>) -> Result<(), StoreError> {
    let done = store.overwrite_unused(PIECE).await?;
    let mut total = total.lock().unwrap_or_else(PoisonError::into_inner);
    total.pages_read += done.pages_read;
    total.pages_overwritten += done.pages_overwritten;
    if !done.is_done {
        more.notify_one();
    } else if total.pages_read > 0 {
        let Overwritten { pages_read, pages_overwritten, .. } = std::mem::take(&mut *total);
        info!(pages_read, pages_overwritten, "removed what deleted rows left in the database file");
    }
    Ok(())
}
