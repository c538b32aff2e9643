//! Retries rate-limited requests. This is always safe, because a rate-limited request has no side
//! effects.

use reqwest::header::RETRY_AFTER;
use reqwest::{RequestBuilder, Response, StatusCode};
use std::time::Duration;

/// Limits how long a request waits when it is rate limited.
#[derive(Debug, Clone, Copy)]
pub(super) struct RetryPolicy {
    /// Maximum delay before one retry. The request fails immediately if `Retry-After` is longer.
    max_delay: Duration,
    /// Maximum total delay across all retries.
    max_total_delay: Duration,
}

impl RetryPolicy {
    /// Retries only the short delays of the general API rate limit. Longer delays come from other
    /// limits, such as the limit on failed sign-ins.
    pub(super) const DEFAULT: Self =
        Self { max_delay: Duration::from_secs(10), max_total_delay: Duration::from_secs(60) };
    /// Retries long enough to outlast the per-minute limit on one-off checks, because giving up
    /// would make a deployment pipeline roll back a good release.
    pub(super) const CHECKS: Self =
        Self { max_delay: Duration::from_secs(60), max_total_delay: Duration::from_secs(300) };
}

/// Sends a request, retrying after the `Retry-After` delay if the response is HTTP 429.
pub(super) async fn send(
    request: RequestBuilder,
    policy: RetryPolicy,
) -> reqwest::Result<Response> {
    let mut total_delay = Duration::ZERO;
    while let Some(attempt) = request.try_clone() {
        let response = attempt.send().await?;
        let is_within_limits = |delay: &Duration| {
            *delay <= policy.max_delay && total_delay + *delay <= policy.max_total_delay
        };
        let Some(delay) = retry_delay(&response).filter(is_within_limits) else {
            return Ok(response);
        };
        drop(response);
        if delay > RetryPolicy::DEFAULT.max_delay {
            crate::print::stderr_line(&format!("Rate limited. Retrying in {}s.", delay.as_secs()));
        }
        tokio::time::sleep(delay).await;
        total_delay += delay;
    }
    request.send().await
}

fn retry_delay(response: &Response) -> Option<Duration> {
    let seconds: u64 = response.headers().get(RETRY_AFTER)?.to_str().ok()?.trim().parse().ok()?;
    let delay = Duration::from_secs(seconds.max(1));
    (response.status() == StatusCode::TOO_MANY_REQUESTS).then_some(delay)
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::{Router, routing::post};
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    /// Sends a request to a server that rejects the first `rejections` attempts. Returns the final
    /// status and the number of attempts.
    async fn send_to_mock_server(
        status: u16,
        retry_after: &'static str,
        rejections: usize,
    ) -> (u16, usize) {
        hyperverge_trust::crypto_provider().install_default().ok();
        let requests = Arc::new(AtomicUsize::new(0));
        let counter = requests.clone();
        let handler = async move |body: String| {
            assert_eq!(body, "the body");
            let should_reject = counter.fetch_add(1, Ordering::Relaxed) < rejections;
            let status = StatusCode::from_u16(if should_reject { status } else { 200 }).unwrap();
            (status, [(RETRY_AFTER, retry_after)])
        };

        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(axum::serve(listener, Router::new().route("/", post(handler))).into_future());
        // Don't set a timeout, because the paused clock would advance straight to it.
        let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
        let response = send(client.post(url).body("the body"), RetryPolicy::DEFAULT).await.unwrap();
        (response.status().as_u16(), requests.load(Ordering::Relaxed))
    }

    #[tokio::test(start_paused = true)]
    async fn rate_limited_request_is_retried_for_up_to_one_minute() {
        assert_eq!(send_to_mock_server(429, "1", 3).await, (200, 4));
        assert_eq!(send_to_mock_server(429, "10", usize::MAX).await, (429, 7));
        assert_eq!(send_to_mock_server(429, "0", usize::MAX).await, (429, 61));
    }

    #[tokio::test(start_paused = true)]
    async fn long_retry_after_and_non_429_responses_are_not_retried() {
        for (status, retry_after) in [(429, "900"), (429, "soon"), (503, "1")] {
            assert_eq!(send_to_mock_server(status, retry_after, 1).await, (status, 1));
        }
    }
}
