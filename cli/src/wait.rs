//! Polls a condition until it holds or a timeout expires.
//!
//! A timeout error describes the condition and the last state that was observed.

use crate::client::ClientError;
use anyhow::{Result, bail};
use std::time::Duration;

/// How often a condition is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The result of polling a condition once.
#[derive(Debug)]
pub enum PollStatus<T> {
    /// The condition is true.
    Ready(T),
    /// The condition doesn't hold yet. The string describes the current state.
    Pending(String),
}

/// Calls `poll` until it returns `Ready`. Any error aborts the wait, so `poll` should return
/// `Pending` for transient problems such as a restarting process.
pub async fn poll_until<T>(
    description: &str,
    timeout: Duration,
    mut poll: impl AsyncFnMut() -> Result<PollStatus<T>>,
) -> Result<T> {
    let mut last_state = "nothing yet".to_owned();
    let poll_loop = async {
        loop {
            match poll().await? {
                PollStatus::Ready(value) => return Ok(value),
                PollStatus::Pending(state) => last_state = state,
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };

    match tokio::time::timeout(timeout, poll_loop).await {
        Ok(result) => result,
        Err(_) => {
            bail!("timed out after {} s: {description}; last seen: {last_state}", timeout.as_secs())
        }
    }
}

/// Calls `fetch` until `evaluate` accepts the response, retrying if the control plane is
/// temporarily unavailable.
pub async fn poll_api_until<A, T>(
    description: &str,
    timeout: Duration,
    mut fetch: impl AsyncFnMut() -> Result<A, ClientError>,
    mut evaluate: impl FnMut(A) -> Result<PollStatus<T>>,
) -> Result<T> {
    poll_until(description, timeout, async || match fetch().await {
        Ok(response) => evaluate(response),
        Err(error) if error.is_transient() => Ok(PollStatus::Pending(error.to_string())),
        Err(error) => Err(error.into()),
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn poll_returns_value_when_ready() {
        let mut polls = 0;
        let value = poll_until("three looks", Duration::from_secs(5), async || {
            polls += 1;
            Ok(if polls == 3 {
                PollStatus::Ready(polls)
            } else {
                PollStatus::Pending(polls.to_string())
            })
        });
        assert_eq!(value.await.expect("in time"), 3);
    }

    #[tokio::test(start_paused = true)]
    async fn timeout_error_includes_last_state() {
        let wait = poll_until::<()>("the verdict is up", Duration::from_secs(5), async || {
            Ok(PollStatus::Pending("verdict down".into()))
        });
        let error = wait.await.expect_err("never").to_string();
        assert!(error.contains("the verdict is up") && error.contains("verdict down"), "{error}");
    }
}
