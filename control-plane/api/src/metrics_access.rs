//! Decides who may read `/metrics`.
//!
//! The metrics cover every organisation, so only the first organisation's tokens are accepted.

use crate::caller::Viewer;
use crate::plain_http::Unencrypted;
use crate::{Api, Problem, client, exchange};
use axum::Router;
use axum::extract::{FromRequestParts, Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use hyperverge_control_core::client_address::Arrival;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::organisations;
use std::sync::Arc;

/// Makes `routes` require a token, except for direct requests from loopback or
/// `server.metrics_networks`.
pub fn with_metrics_access(routes: Router, shared: &Arc<Shared>) -> Router {
    routes.route_layer(from_fn_with_state(Api::new(shared.clone()), guard))
}

async fn guard(State(api): State<Api>, request: Request, next: Next) -> Response {
    let (mut parts, body) = request.into_parts();
    match authorise(&api, &mut parts).await {
        Ok(()) => next.run(Request::from_parts(parts, body)).await,
        Err(problem) => {
            exchange::render_problem(problem.into_response(), &exchange::request_id(&parts.headers))
        }
    }
}

async fn authorise(api: &Api, parts: &mut Parts) -> Result<(), Problem> {
    let networks = client::parse_networks(&api.shared.settings().server.metrics_networks);
    if let Some(arrival) = parts.extensions.get::<Arrival>()
        && (arrival.is_direct_from_loopback() || arrival.is_direct_from(&networks))
    {
        return Ok(());
    }
    if !parts.headers.contains_key(http::header::AUTHORIZATION) {
        return Err(Problem::unauthenticated(
            "send an API token in the `Authorization: Bearer` header, or add the scraper's \
             network to `[server] metrics_networks`",
        ));
    }
    if let Some(unencrypted) = parts.extensions.get::<Unencrypted>() {
        return Err(unencrypted.problem());
    }

    let Viewer(caller) = Viewer::from_request_parts(parts, api).await?;
    let operator = organisations::primary_id(&mut api.shared.store.read().await?).await?;
    if operator != Some(caller.organisation) {
        return Err(Problem::forbidden(
            "only the installation's first organisation may read these metrics; for your own \
             checks, use /api/v1/metrics/probes",
        ));
    }
    Ok(())
}
