//! CORS support for the origins listed in `server.cors_origins`.
//!
//! Cookies are not allowed in cross-origin requests. Only the console needs them, and other
//! applications send `Authorization` instead.

use super::Api;
use crate::limits::CORS_REMEMBERED;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::header::{
    AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, ETAG, HeaderName, IF_MATCH, IF_NONE_MATCH, LINK,
    LOCATION, ORIGIN, RETRY_AFTER,
};
use http::{HeaderMap, HeaderValue, Method};
use hyperverge_control_base::settings::{ServerSettings, parse_origin};
use tower::{Layer, ServiceExt};
use tower_http::cors::{AllowOrigin, CorsLayer};

const METHODS: [Method; 5] =
    [Method::GET, Method::POST, Method::PUT, Method::PATCH, Method::DELETE];
const SENT: [HeaderName; 7] = [
    AUTHORIZATION,
    CONTENT_TYPE,
    CONTENT_ENCODING,
    IF_MATCH,
    IF_NONE_MATCH,
    HeaderName::from_static("idempotency-key"),
    HeaderName::from_static("x-request-id"),
];
const EXPOSED: [HeaderName; 6] = [
    ETAG,
    LOCATION,
    LINK,
    RETRY_AFTER,
    HeaderName::from_static("x-request-id"),
    HeaderName::from_static("idempotent-replayed"),
];

/// The origins that may call the API from a browser.
pub(super) enum Origins {
    Any,
    These(Vec<HeaderValue>),
}

impl Origins {
    pub(super) fn of(settings: &ServerSettings) -> Self {
        if settings.cors_origins.iter().any(|entry| entry == "*") {
            return Self::Any;
        }
        // Parse errors can be ignored, because the entries were validated when the settings were
        // loaded.
        let origins = settings.cors_origins.iter().filter_map(|entry| parse_origin(entry).ok());
        Self::These(origins.filter_map(|origin| HeaderValue::try_from(origin).ok()).collect())
    }

    /// Returns `true` if the request's `Origin` header is allowed.
    pub(super) fn allow(&self, headers: &HeaderMap) -> bool {
        match self {
            Self::Any => true,
            Self::These(origins) => {
                headers.get(ORIGIN).is_some_and(|origin| origins.contains(origin))
            }
        }
    }
}

/// Middleware that handles preflight requests and adds CORS headers to responses.
pub(super) async fn cors(State(api): State<Api>, request: Request, next: Next) -> Response {
    let allowed = match Origins::of(&api.shared.settings().server) {
        Origins::Any => AllowOrigin::any(),
        Origins::These(origins) if origins.is_empty() => return next.run(request).await,
        Origins::These(origins) => AllowOrigin::list(origins),
    };

    let layer = CorsLayer::new()
        .allow_origin(allowed)
        .allow_methods(METHODS)
        .allow_headers(SENT)
        .expose_headers(EXPOSED)
        .max_age(CORS_REMEMBERED);
    match layer.layer(next).oneshot(request).await {
        Ok(response) => response,
        Err(never) => match never {},
    }
}
