//! Builds the HTTP requests that a check sends.
//!
//! Checks identify themselves with the `User-Agent` and `X-Hyperverge-Check` headers. A monitor can
//! override either header, or remove it by setting an empty value.

use super::cookies::CookieJar;
use super::decode::ACCEPTED_ENCODINGS;
use super::proxy::Proxy;
use super::redirect::Hop;
use crate::probe::{CheckId, auth};
use ::http::header::{
    ACCEPT, ACCEPT_CHARSET, ACCEPT_ENCODING, ACCEPT_LANGUAGE, AUTHORIZATION, CACHE_CONTROL,
    CONNECTION, CONTENT_ENCODING, CONTENT_LANGUAGE, CONTENT_LENGTH, CONTENT_LOCATION, CONTENT_TYPE,
    COOKIE, HOST, HeaderName, HeaderValue, LAST_MODIFIED, PRAGMA, PROXY_AUTHORIZATION, USER_AGENT,
};
use ::http::{HeaderMap, Method, Request};
use bytes::Bytes;
use hyperverge_protocol::monitor::HttpOptions;
use hyperverge_protocol::sigv4;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Methods for which servers expect a body, even an empty one.
const METHODS_WITH_BODY: [Method; 3] = [Method::POST, Method::PUT, Method::PATCH];
const CHECK_HEADER: HeaderName = HeaderName::from_static("x-hyperverge-check");
/// Headers that contain no secrets, and so can be sent to other origins.
const CROSS_ORIGIN_HEADERS: [HeaderName; 10] = [
    ACCEPT,
    ACCEPT_CHARSET,
    ACCEPT_ENCODING,
    ACCEPT_LANGUAGE,
    CACHE_CONTROL,
    CONTENT_ENCODING,
    CONTENT_LANGUAGE,
    CONTENT_TYPE,
    PRAGMA,
    USER_AGENT,
];
/// Headers that describe the body, and are removed when a redirect drops it (RFC 9110, section
/// 15.4).
const BODY_HEADERS: [HeaderName; 8] = [
    CONTENT_ENCODING,
    CONTENT_LANGUAGE,
    CONTENT_LOCATION,
    CONTENT_TYPE,
    LAST_MODIFIED,
    HeaderName::from_static("content-digest"),
    HeaderName::from_static("digest"),
    HeaderName::from_static("repr-digest"),
];

/// Returns the headers sent by a monitor that has no custom headers.
pub(in crate::probe) fn default_headers(user_agent: &HeaderValue) -> HeaderMap {
    let mut headers = HeaderMap::new();
    // Insert a placeholder so that `Host` comes first (RFC 9110, section 7.2). Each request sets
    // the real value.
    headers.insert(HOST, HeaderValue::from_static(""));
    headers.insert(CONNECTION, HeaderValue::from_static("close"));
    headers.insert(ACCEPT, HeaderValue::from_static("*/*"));
    headers.insert(USER_AGENT, user_agent.clone());
    headers
}

/// The headers and body shared by all of a monitor's requests.
#[derive(Debug)]
pub(super) struct RequestTemplate {
    /// Headers for the monitor's origin. Most monitors share a single copy of the defaults.
    headers: Arc<HeaderMap>,
    /// Headers for other origins, with custom headers restricted to [`CROSS_ORIGIN_HEADERS`]. To
    /// save memory, this is `None` if identical to `headers`.
    cross_origin_headers: Option<HeaderMap>,
    /// Whether to send `X-Hyperverge-Check` to the monitor's origin and to other origins,
    /// respectively.
    send_check_header: (bool, bool),
    pub(super) body: Bytes,
}

impl RequestTemplate {
    /// Creates a template by applying `options` to `defaults`, which come from [`default_headers`].
    pub(super) fn new(options: &HttpOptions, defaults: &Arc<HeaderMap>) -> Self {
        let mut headers = HeaderMap::clone(defaults);
        if options.stream {
            // Other types stay acceptable, because a stream can also be NDJSON, audio or video.
            headers.insert(ACCEPT, HeaderValue::from_static("text/event-stream, */*"));
        }
        if options.compression {
            headers.insert(ACCEPT_ENCODING, HeaderValue::from_static(ACCEPTED_ENCODINGS));
        }
        let mut cross_origin_headers = headers.clone();
        if let Some(value) = options.auth.as_ref().and_then(auth::static_header) {
            headers.insert(AUTHORIZATION, value);
        }

        let mut send_check_header = (options.identify, options.identify);
        for (name, value) in parse_headers(&options.headers) {
            let is_removed = value.is_empty();
            if name == CHECK_HEADER {
                send_check_header = (false, !is_removed);
            }
            if is_removed {
                headers.remove(&name);
                cross_origin_headers.remove(&name);
            } else {
                if CROSS_ORIGIN_HEADERS.contains(&name) {
                    cross_origin_headers.insert(name.clone(), value.clone());
                }
                headers.insert(name, value);
            }
        }

        let body = options.body.clone().map_or_else(Bytes::new, Bytes::from);
        let cross_origin_headers =
            (cross_origin_headers != headers).then_some(cross_origin_headers);
        let headers = if headers == **defaults { Arc::clone(defaults) } else { Arc::new(headers) };
        Self { headers, cross_origin_headers, send_check_header, body }
    }

    /// Copies the `Authorization` header from `other`, unless this template already has one.
    pub(super) fn inherit_authorization(mut self, other: &Self) -> Self {
        if let Some(value) = other.headers.get(AUTHORIZATION)
            && !self.headers.contains_key(AUTHORIZATION)
        {
            self.cross_origin_headers.get_or_insert_with(|| HeaderMap::clone(&self.headers));
            Arc::make_mut(&mut self.headers).insert(AUTHORIZATION, value.clone());
        }
        self
    }

    /// Returns the parts of the request to sign.
    ///
    /// Only the monitor's custom headers (those marked as sensitive) are signed, because proxies
    /// may modify the others. A proxy also removes `Proxy-Authorization`.
    pub(super) fn signed_parts<'a>(&'a self, hop: &'a Hop) -> sigv4::Request<'a> {
        let is_sent = |name: &HeaderName| {
            name != COOKIE
                && name != PROXY_AUTHORIZATION
                && (hop.include_body || !BODY_HEADERS.contains(name))
        };
        let custom_headers =
            self.headers.iter().filter(|(name, value)| value.is_sensitive() && is_sent(name));
        sigv4::Request {
            method: hop.method.as_str(),
            url: &hop.target.url,
            headers: custom_headers
                .filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?)))
                .collect(),
            body: if hop.include_body { &self.body } else { &[] },
        }
    }

    /// Builds the request for `hop` in HTTP/1.1 form.
    pub(super) fn build_request(
        &self,
        hop: &Hop,
        check: &CheckId<'_>,
        jar: &CookieJar,
        proxy: Option<&Proxy>,
    ) -> Request<Bytes> {
        let (base_headers, send_check_header) = if hop.is_cross_origin {
            (self.cross_origin_headers.as_ref().unwrap_or(&self.headers), self.send_check_header.1)
        } else {
            (&*self.headers, self.send_check_header.0)
        };
        let mut headers = HeaderMap::clone(base_headers);
        if !hop.include_body {
            for name in &BODY_HEADERS {
                headers.remove(name);
            }
        }
        headers.insert(HOST, hop.target.host_header.clone());
        if let Some(authorization) = &hop.authorization {
            headers.insert(AUTHORIZATION, authorization.clone());
        }
        if send_check_header && let Some(value) = check_header_value(check) {
            headers.insert(CHECK_HEADER, value);
        }
        if let Some((name, value)) = check.traceparent() {
            headers.insert(name, value);
        }
        if let Some(cookies) = jar.header(&hop.target.url, headers.get(COOKIE)) {
            headers.insert(COOKIE, cookies);
        }

        let mut uri = hop.target.uri.clone();
        if let Some(proxy) = proxy.filter(|proxy| proxy.forwards_requests(&hop.target)) {
            uri = hop.target.absolute_uri();
            if let Some(value) = proxy.authorization() {
                headers.insert(PROXY_AUTHORIZATION, value.clone());
            }
        }

        let body = if hop.include_body { self.body.clone() } else { Bytes::new() };
        // `Content-Length` is optional in HTTP/2 and HTTP/3, but many servers require it (RFC 9110,
        // section 8.6).
        let has_body = !body.is_empty() || METHODS_WITH_BODY.contains(&hop.method);
        if has_body {
            headers.insert(CONTENT_LENGTH, body.len().into());
        }

        let mut request = Request::new(body);
        *request.method_mut() = hop.method.clone();
        *request.uri_mut() = uri;
        *request.headers_mut() = headers;
        request
    }
}

/// Parses the monitor's custom headers, which `MonitorSpec::check` has already validated.
fn parse_headers(
    headers: &BTreeMap<String, String>,
) -> impl Iterator<Item = (HeaderName, HeaderValue)> {
    headers.iter().filter_map(|(name, value)| {
        let name = HeaderName::from_bytes(name.as_bytes()).ok()?;
        let mut value = HeaderValue::from_bytes(value.as_bytes()).ok()?;
        value.set_sensitive(true);
        Some((name, value))
    })
}

fn check_header_value(check: &CheckId<'_>) -> Option<HeaderValue> {
    HeaderValue::try_from(format!("{}/{}/{}", check.monitor_name, check.region, check.slot)).ok()
}
