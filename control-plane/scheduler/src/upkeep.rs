//! Removes what deleted rows left in a SQLite file, once after an upgrade.
//!
//! Version 0.1.0 stored credentials in plain text. [`begin`] runs before the API answers, so a
//! small database is clean from then on. A large one takes minutes, in the background. Processes
//! that share a file may do the same work twice, which does no harm.

use crate::task::{Backlog, Outcome, Process, Worker};
use async_trait::async_trait;
use hyperverge_control_base::clock;
use hyperverge_control_store::{Overwritten, Store};
use hyperverge_logging::info;
use std::time::Duration;

/// How long a start waits for this.
const BEGIN: Duration = Duration::from_secs(3);
/// The longest piece of work between two checks of the stop signal.
const PIECE: Duration = Duration::from_millis(500);

/// Works for a few seconds at most. The task does the rest, and repeats what fails.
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

/// The pages of all rounds so far.
#[derive(Debug, Default)]
pub(crate) struct Progress(Overwritten);

#[async_trait]
impl Worker for Progress {
    async fn round(&mut self, process: &Process) -> Outcome {
        let done = process.shared.store.overwrite_unused(PIECE).await?;
        self.0.pages_read += done.pages_read;
        self.0.pages_overwritten += done.pages_overwritten;
        if done.is_done && self.0.pages_read > 0 {
            let Overwritten { pages_read, pages_overwritten, .. } = std::mem::take(&mut self.0);
            info!(
                pages_read,
                pages_overwritten, "removed what deleted rows left in the database file"
            );
        }
        Ok(Backlog::from(!done.is_done))
    }
}
