//! Assembles the HTTP routes for health checks, metrics, the REST API, the console and public
//! pages.

use crate::server::{self, Readiness};
use axum::Router;
use hyperverge_control_api::{self as api, ConsoleFiles};
use hyperverge_control_base::roles::{Role, Roles};
use hyperverge_control_gateway::link::WebSocketAcceptor;
use hyperverge_control_services::shared::Shared;
use std::sync::Arc;

/// The console's static files, embedded by `build.rs`.
pub const CONSOLE_FILES: ConsoleFiles = include!(concat!(env!("OUT_DIR"), "/console.rs"));

/// Builds the router for all HTTP endpoints served by this process.
pub(super) fn router(
    shared: &Arc<Shared>,
    roles: &Roles,
    readiness: Arc<Readiness>,
    websocket_acceptor: Option<WebSocketAcceptor>,
) -> Router {
    let bulk_writes = readiness.bulk_writes.clone();
    let base_routes = server::health_routes(shared, readiness)
        .merge(super::link::router(shared.clone(), websocket_acceptor));
    let router = if roles.contains(Role::Api) {
        base_routes.merge(api::routes(shared.clone(), bulk_writes, CONSOLE_FILES))
    } else {
        base_routes
    };
    api::with_outer_middleware(router, shared)
}
