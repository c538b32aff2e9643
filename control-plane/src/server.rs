//! The HTTP server. Every process serves health checks and metrics, and processes with the `api`
//! role also serve the REST API and the console.
//!
//! | File | Purpose |
//! |---|---|
//! | `server/listen.rs` | Accepts connections |
//! | `server/connection.rs` | Serves one connection |
//! | `server/connection_limit.rs` | Enforces the connection limit and idle timeouts |
//! | `server/self_signed.rs` | Provides a certificate until there is a real one |
//! | `server/health.rs` | Handles health checks |
//!
//! The remaining routes are added in `app/routes.rs`.

mod connection;
mod connection_limit;
mod drain;
mod health;
mod listen;
mod observe;
mod probe;
mod self_signed;
mod stuck;
mod tls;

pub use health::Readiness;
pub(crate) use listen::{Listener, serve};
pub use probe::{ProbeError, probe};
pub use self_signed::SelfSigned;
pub use stuck::StuckDetector;
pub(crate) use tls::validity;
pub use tls::{Certificate, TlsError};

use axum::Router;
use axum::routing::get;
use hyperverge_control_api::with_metrics_access;
use hyperverge_control_services::shared::Shared;
use std::sync::Arc;

/// Builds the health check and metrics routes.
pub(crate) fn health_routes(shared: &Arc<Shared>, readiness: Arc<Readiness>) -> Router {
    let metrics = Router::new().route("/metrics", get(health::metrics)).with_state(shared.clone());
    let routes = Router::new()
        .route("/health", get(health::live))
        .route("/live", get(health::live))
        .route("/ready", get(health::ready))
        .with_state(health::HealthState { shared: shared.clone(), readiness })
        .merge(with_metrics_access(metrics, shared));
    observe::with_request_metrics(routes, shared)
}
