//! Conditional GET support.
//!
//! Each response gets an `ETag`, which is a hash of the body unless the handler has set one. If it
//! matches the client's `If-None-Match`, the response becomes HTTP 304 with no body.

use super::precondition::matches_any_etag;
use axum::body::Body;
use axum::response::Response;
use http::header::{ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_TYPE, ETAG, IF_NONE_MATCH, VARY};
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use http_body_util::{BodyExt, Collected};
use sha2::{Digest, Sha256};

/// Number of hash bytes used in a generated `ETag`.
const HASH_BYTES: usize = 16;

/// The entity tags of the responses that the client has cached, from `If-None-Match`.
pub(super) struct ConditionalRequest {
    is_get: bool,
    tags: Vec<HeaderValue>,
}

impl ConditionalRequest {
    pub(super) fn new(method: &Method, headers: &HeaderMap) -> Self {
        let tags = headers.get_all(IF_NONE_MATCH).iter().cloned().collect();
        Self { is_get: *method == Method::GET, tags }
    }

    /// Adds an `ETag` to the response, and converts it to HTTP 304 if the client's copy is current.
    pub(super) async fn apply(self, response: Response) -> Response {
        let is_cacheable =
            response.headers().get(CACHE_CONTROL).is_none_or(|directive| directive != "no-store");
        if !self.is_get || response.status() != StatusCode::OK || !is_cacheable {
            return response;
        }

        let (mut parts, mut body) = response.into_parts();
        let tag = match parts.headers.get(ETAG) {
            // Use the handler's tag without buffering the body, which may be a long stream.
            Some(tag) => tag.clone(),
            None => {
                let Ok(bytes) = body.collect().await.map(Collected::to_bytes) else {
                    return Response::from_parts(parts, Body::empty());
                };
                body = Body::from(bytes.clone());
                compute_etag(&bytes)
            }
        };

        let headers = &mut parts.headers;
        headers.insert(ETAG, tag.clone());
        headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("private, no-cache"));
        headers.append(VARY, ACCEPT_ENCODING.into());

        if !matches_any_etag(&self.tags, &tag) {
            return Response::from_parts(parts, body);
        }
        parts.status = StatusCode::NOT_MODIFIED;
        parts.headers.remove(CONTENT_TYPE);
        Response::from_parts(parts, Body::empty())
    }
}

fn compute_etag(body: &[u8]) -> HeaderValue {
    let digest = hex::encode(&Sha256::digest(body)[..HASH_BYTES]);
    HeaderValue::from_str(&format!("\"{digest}\"")).unwrap_or(HeaderValue::from_static("\"\""))
}
