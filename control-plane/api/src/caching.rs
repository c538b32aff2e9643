//! Adds an `ETag` to each answer to GET: the tag of the handler, or a hash of the body.
//!
//! A client sends the tag back in `If-None-Match`. If the answer is the same, it gets 304 without
//! a body.

use super::precondition::names_any;
use axum::body::Body;
use axum::response::Response;
use http::header::{ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_TYPE, ETAG, IF_NONE_MATCH, VARY};
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use http_body_util::{BodyExt, Collected};
use sha2::{Digest, Sha256};

/// How many bytes of the hash a tag has.
const HASH_BYTES: usize = 16;

/// The tags of the answers that the client has stored.
pub(super) struct ClientTags {
    reads: bool,
    tags: Vec<HeaderValue>,
}

impl ClientTags {
    pub(super) fn of(method: &Method, headers: &HeaderMap) -> Self {
        let tags = headers.get_all(IF_NONE_MATCH).iter().cloned().collect();
        Self { reads: *method == Method::GET, tags }
    }

    /// Adds the tag to the answer, or returns 304 if the client has the same one.
    pub(super) async fn answer(self, response: Response) -> Response {
        let stored = response.headers().get(CACHE_CONTROL).is_none_or(|how| how != "no-store");
        if !self.reads || response.status() != StatusCode::OK || !stored {
            return response;
        }
        let (mut parts, mut body) = response.into_parts();
        let tag = match parts.headers.get(ETAG) {
            // The body may be a long stream.
            Some(tag) => tag.clone(),
            None => {
                let Ok(whole) = body.collect().await.map(Collected::to_bytes) else {
                    return Response::from_parts(parts, Body::empty());
                };
                body = Body::from(whole.clone());
                hash(&whole)
            }
        };
        let headers = &mut parts.headers;
        headers.insert(ETAG, tag.clone());
        headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("private, no-cache"));
        headers.append(VARY, ACCEPT_ENCODING.into());
        if !names_any(&self.tags, &tag) {
            return Response::from_parts(parts, body);
        }
        parts.status = StatusCode::NOT_MODIFIED;
        parts.headers.remove(CONTENT_TYPE);
        Response::from_parts(parts, Body::empty())
    }
}

fn hash(body: &[u8]) -> HeaderValue {
    let digest = hex::encode(&Sha256::digest(body)[..HASH_BYTES]);
    HeaderValue::from_str(&format!("\"{digest}\"")).unwrap_or(HeaderValue::from_static("\"\""))
}
