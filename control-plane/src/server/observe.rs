//! Counts requests for health and metrics, which the API's own layer does not see. Paths are not
//! labels, because anybody can invent paths.

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{self, Next};
use axum::response::Response;
use hyperverge_control_base::clock;
use hyperverge_control_services::shared::Shared;
use std::sync::Arc;

/// Adds the layer to `router`.
pub(super) fn around(router: Router, shared: &Arc<Shared>) -> Router {
    router.layer(middleware::from_fn_with_state(shared.clone(), count))
}

async fn count(State(shared): State<Arc<Shared>>, request: Request, next: Next) -> Response {
    let began = clock::monotonic();
    let response = next.run(request).await;
    let metrics = &shared.metrics;
    metrics.http_requests_total.with_label_values(&[response.status().as_str()]).inc();
    metrics.http_request_duration_seconds.observe(began.elapsed().as_secs_f64());
    response
}
