//! Limits how long a request may take.

use crate::limits::{BULK_UPDATE_TIMEOUT, MAX_PACING_DELAY};
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::{Method, StatusCode};
use std::time::Duration;

/// Returns the timeout for `request`. An on-demand check also gets time to wait for its turn.
pub(crate) fn for_request(request: &Request, default: Duration) -> Duration {
    match request.extensions().get::<MatchedPath>().map(MatchedPath::as_str) {
        Some("/api/v1/checks" | "/api/v1/tests" | "/api/v1/monitors/{id}/check") => {
            default + MAX_PACING_DELAY
        }
        Some("/api/v1/monitors") if request.method() == Method::PATCH => BULK_UPDATE_TIMEOUT,
        _ => default,
    }
}

/// Responds with HTTP 503 if the handler doesn't finish in time.
pub(crate) async fn enforce(
    State(default): State<Duration>,
    request: Request,
    next: Next,
) -> Response {
    let result = tokio::time::timeout(for_request(&request, default), next.run(request)).await;
    result.unwrap_or_else(|_| StatusCode::SERVICE_UNAVAILABLE.into_response())
}
