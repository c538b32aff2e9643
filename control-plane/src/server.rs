//! The TCP listener. Every process serves health and metrics, and one with the role `api` also the
//! REST API and the console.
//!
//! | file | does |
//! |---|---|
//! | `server/listen.rs` | accepts connections |
//! | `server/connection.rs` | serves one connection |
//! | `server/connection_limit.rs` | limits the number of connections and their idle time |
//! | `server/health.rs` | answers health checks |
//!
//! `app/routes.rs` adds the other routes.

mod connection;
mod connection_limit;
mod health;
mod leftover;
mod listen;
mod observe;
mod probe;
mod stuck;
mod tls;

pub use health::Readiness;
pub use listen::serve;
pub use probe::{ProbeError, probe};
pub use stuck::Stuck;
pub use tls::{Certificate, TlsError};

use axum::Router;
use axum::routing::get;
use hyperverge_control_services::shared::Shared;
use std::sync::Arc;

/// The routes for health and metrics.
pub(crate) fn operations(shared: &Arc<Shared>, readiness: Arc<Readiness>) -> Router {
    let routes = Router::new()
        .route("/health", get(health::alive))
        .route("/live", get(health::alive))
        .route("/ready", get(health::ready))
        .route("/metrics", get(health::metrics))
        .with_state(health::Health { shared: shared.clone(), readiness });
    observe::around(routes, shared)
}
