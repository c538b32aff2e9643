//! Trailing slash normalisation and response compression for every path on the HTTP listener,
//! including health and metrics.
//!
//! Only responses to GET are compressed. Other responses may contain a secret alongside
//! attacker-controlled text, in which case the compressed size would leak information about the
//! secret.

use super::base_path::handle_base_path;
use super::client::requested_hosts;
use crate::limits::MIN_COMPRESSION_BYTES;
use axum::Router;
use axum::body::Body;
use axum::extract::{OriginalUri, Request};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::Response;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, ETAG};
use http::{HeaderValue, Method, StatusCode};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_services::status::rewrite_for_custom_domain;
use std::sync::Arc;
use tower::{Layer, ServiceExt};
use tower_http::compression::CompressionLayer;
use tower_http::compression::predicate::{NotForContentType, Predicate, SizeAbove};
use tower_http::normalize_path::NormalizePath;

/// Wraps `router` with path normalisation, compression, the `public_url` path prefix and custom
/// domains for status pages.
pub fn with_outer_middleware(router: Router, shared: &Arc<Shared>) -> Router {
    let state = shared.clone();
    let shared = shared.clone();
    let router = router.map_request(move |request: Request| {
        let settings = shared.settings();
        let hosts = requested_hosts(&request, &settings.server);
        let request = remove_original_uri(request);
        rewrite_for_custom_domain(&shared.status_pages, &settings.server, &hosts, request)
    });
    Router::new()
        .fallback_service(NormalizePath::trim_trailing_slash(router))
        .layer(from_fn(compress))
        .layer(from_fn_with_state(state.clone(), handle_base_path))
        .layer(from_fn_with_state(state, crate::plain_http::inspect))
}

/// Discards the original URI, which may have a trailing slash. `Location` headers and idempotency
/// keys need the normalised path.
fn remove_original_uri(mut request: Request) -> Request {
    request.extensions_mut().remove::<OriginalUri>();
    request
}

async fn compress(mut request: Request, next: Next) -> Response {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return next.run(request).await;
    }

    // Handle HEAD as GET, because it must return the same headers.
    let is_head = std::mem::replace(request.method_mut(), Method::GET) == Method::HEAD;
    let predicate = SizeAbove::new(MIN_COMPRESSION_BYTES).and(NotForContentType::IMAGES);
    let service = CompressionLayer::new().compress_when(predicate).layer(next);
    let mut response = match service.oneshot(request).await {
        Ok(response) => response.map(Body::new),
        Err(never) => match never {},
    };

    if response.headers().contains_key(CONTENT_ENCODING) {
        weaken_etag(&mut response);
    }
    if response.status() == StatusCode::NOT_MODIFIED {
        // On a 304, `Content-Length` would have to describe the full response, which is not being
        // sent.
        response.headers_mut().remove(CONTENT_LENGTH);
    }
    if is_head {
        *response.body_mut() = Body::empty();
    }
    response
}

/// Marks the `ETag` as weak, because a strong tag identifies the exact bytes and compression
/// changes them.
fn weaken_etag(response: &mut Response) {
    let tag = response.headers().get(ETAG).and_then(|tag| tag.to_str().ok());
    let strong_etag = tag.filter(|tag| !tag.starts_with("W/"));
    if let Some(weak_etag) =
        strong_etag.and_then(|tag| HeaderValue::from_str(&format!("W/{tag}")).ok())
    {
        response.headers_mut().insert(ETAG, weak_etag);
    }
}
