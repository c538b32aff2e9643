//! Asks the host's name servers in the listed order, as the C library does.
//!
//! The servers may disagree: often only the first knows internal names, and the others are public
//! spares. So a server is asked only after the previous one has failed or been silent, and its word
//! that a name doesn't exist counts only once the earlier servers have had their full time.

use super::limits::{NAME_SERVER_PATIENCE, NAME_SERVER_TIMEOUT};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use std::cmp::Reverse;
use std::pin::pin;
use tokio::time::{sleep, timeout};

/// What a name server's response is worth.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Worth {
    /// The server can't be reached, or timed out.
    NoResponse,
    /// The server reported a failure, or refused the query.
    Failure,
    /// The name or its records don't exist.
    Negative,
    Records,
}

/// Runs `queries`, one for each server, and returns the response that counts. If every server fails,
/// that is the first failure response. Returns `None` if there are no servers.
pub(super) async fn ask<T>(
    queries: Vec<impl Future<Output = T>>,
    worth: impl Fn(&T) -> Worth,
) -> Option<T> {
    let mut queries = queries.into_iter().enumerate().peekable();
    let mut running = FuturesUnordered::new();
    let mut failures = Vec::new();
    let mut negative = loop {
        running.extend(queries.next().map(|(index, query)| numbered(index, query)));
        let finished = if queries.peek().is_some() {
            let Ok(finished) = timeout(NAME_SERVER_PATIENCE, running.next()).await else {
                continue;
            };
            finished
        } else {
            running.next().await
        };
        let Some((index, response)) = finished else {
            failures.sort_by_key(|(index, response)| (Reverse(worth(response)), *index));
            return failures.into_iter().next().map(|(_, response)| response);
        };
        match worth(&response) {
            Worth::Records => return Some(response),
            Worth::Negative => break (index, response),
            Worth::Failure | Worth::NoResponse => failures.push((index, response)),
        }
    };

    let mut time_limit = pin!(sleep(NAME_SERVER_TIMEOUT - NAME_SERVER_PATIENCE));
    while failures.iter().filter(|(index, _)| *index < negative.0).count() < negative.0 {
        let (index, response) = tokio::select! {
            Some(finished) = running.next() => finished,
            () = &mut time_limit => break,
        };
        match worth(&response) {
            Worth::Records if index < negative.0 => return Some(response),
            Worth::Negative if index < negative.0 => negative = (index, response),
            _ => failures.push((index, response)),
        }
    }
    Some(negative.1)
}

async fn numbered<T>(index: usize, query: impl Future<Output = T>) -> (usize, T) {
    (index, query.await)
}

#[cfg(test)]
mod tests {
    use super::*;
    use Worth::{Failure, Negative, Records};
    use std::time::Duration;

    const SILENT: (u64, Worth) = (60_000, Worth::NoResponse);

    #[tokio::test(start_paused = true)]
    async fn later_server_counts_only_after_failure_or_silence() {
        for (servers, winner, elapsed_ms) in [
            (&[(20, Records), (0, Negative)][..], 0, 20),
            (&[(20, Negative), (0, Records)], 0, 20),
            (&[(0, Failure), (20, Records)], 1, 20),
            (&[(0, Failure), (20, Negative), (0, Records)], 1, 20),
            (&[(20, Failure), (20, Failure)], 0, 40),
            (&[SILENT, (20, Records)], 1, 1_020),
            (&[(3_000, Records), (0, Negative)], 0, 3_000),
            (&[(1_500, Negative), (900, Records)], 0, 1_500),
            (&[(2_000, Failure), (0, Negative)], 1, 2_000),
            (&[SILENT, (0, Negative)], 1, 5_000),
        ] {
            let timer = sleep(Duration::ZERO);
            let queries = servers.iter().enumerate().map(async |(index, (delay_ms, worth))| {
                sleep(Duration::from_millis(*delay_ms)).await;
                (index, *worth)
            });
            let (index, _) = ask(queries.collect(), |(_, worth)| *worth).await.expect("a response");
            let elapsed = timer.deadline().elapsed().as_millis();
            assert_eq!((index, elapsed), (winner, elapsed_ms), "{servers:?}");
        }
    }
}
