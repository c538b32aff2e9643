//! Joins the HTTP routes: health and metrics, the REST API, the console and the public pages.

use crate::link::Entrance;
use crate::roles::{Role, Roles};
use crate::server::{self, Readiness};
use crate::shared::Shared;
use crate::store::BulkWrites;
use crate::{api, console, pages};
use axum::Router;
use std::sync::Arc;

/// Everything that this process serves over TCP.
pub(super) fn router(
    shared: &Arc<Shared>,
    roles: &Roles,
    readiness: Arc<Readiness>,
    entrance: Option<Entrance>,
) -> Router {
    let bulk_writes = readiness.bulk_writes.clone();
    let operations =
        server::operations(shared, readiness).merge(super::link::router(shared.clone(), entrance));
    let router = match roles.has(Role::Api) {
        true => operations.merge(api_routes(shared, bulk_writes)),
        false => operations,
    };
    api::around(router, shared)
}

/// All HTTP routes except health and metrics. Serve it with
/// `into_make_service_with_connect_info::<SocketAddr>()`, because the limits on sign-ins need the
/// client's address.
pub fn api_router(shared: &Arc<Shared>) -> Router {
    api::around(api_routes(shared, Arc::default()), shared)
}

fn api_routes(shared: &Arc<Shared>, bulk_writes: Arc<BulkWrites>) -> Router {
    api::routes(shared.clone(), bulk_writes, console::router().merge(pages::router()))
}
