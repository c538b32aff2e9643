//! The route at which agents without UDP reach the gateway.

use crate::api::client::client_behind;
use crate::link::Entrance;
use crate::shared::Shared;
use axum::Router;
use axum::extract::{ConnectInfo, Request};
use axum::response::IntoResponse;
use axum::routing::get;
use http::StatusCode;
use hyperverge_protocol::LINK_PATH;
use std::net::SocketAddr;
use std::sync::Arc;

/// `entrance` is `None` in a process without the role `gateway`.
pub(super) fn router(shared: Arc<Shared>, entrance: Option<Entrance>) -> Router {
    let answer = async move |ConnectInfo(peer): ConnectInfo<SocketAddr>, request: Request| {
        let Some(entrance) = entrance else {
            let text = "Send this path to a process with the role gateway.\n";
            return (StatusCode::MISDIRECTED_REQUEST, text).into_response();
        };
        let client = client_behind(peer.ip(), request.headers(), &shared.settings().server);
        entrance.answer(request, client)
    };
    Router::new().route(LINK_PATH, get(answer))
}
