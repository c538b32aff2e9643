//! Records request metrics for the health and metrics routes, which bypass the API's middleware.
//! Paths aren't used as labels, because clients can send arbitrary paths.

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{self, Next};
use axum::response::Response;
use hyperverge_control_base::clock;
use hyperverge_control_services::shared::Shared;
use std::sync::Arc;

/// Wraps `router` in the request metrics middleware.
pub(super) fn with_request_metrics(router: Router, shared: &Arc<Shared>) -> Router {
    router.layer(middleware::from_fn_with_state(shared.clone(), record_request))
}

async fn record_request(
    State(shared): State<Arc<Shared>>,
    request: Request,
    next: Next,
) -> Response {
    let start = clock::monotonic();
    let response = next.run(request).await;
    let metrics = &shared.metrics;
    metrics.http_requests_total.with_label_values(&[response.status().as_str()]).inc();
    metrics.http_request_duration_seconds.observe(start.elapsed().as_secs_f64());
    response
}
