//! Builds the HTTP requests that a check sends.
//!
//! Checks identify themselves with the `User-Agent` and `X-Hyperverge-Check` headers. A monitor can
//! override either header, or remove it by setting an empty value.

use super::cookies::Jar;
use super::decode::ACCEPTED;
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
const AWAITING_BODY: [Method; 3] = [Method::POST, Method::PUT, Method::PATCH];
const CHECK: HeaderName = HeaderName::from_static("x-hyperverge-check");
/// Headers that contain no secrets, and so can be sent to other origins.
const HARMLESS: [HeaderName; 10] = [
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
const OF_BODY: [HeaderName; 8] = [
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
pub(in crate::probe) fn plain(user_agent: &HeaderValue) -> HeaderMap {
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
pub(super) struct Template {
    /// Headers for the monitor's origin. Most monitors share a single copy of the defaults.
    own: Arc<HeaderMap>,
    /// Headers for other origins, with custom headers restricted to [`CROSS_ORIGIN_HEADERS`]. To
    /// save memory, this is `None` if identical to `headers`.
    foreign: Option<HeaderMap>,
    /// Whether to send `X-Hyperverge-Check` to the monitor's origin and to other origins,
    /// respectively.
    check: (bool, bool),
    pub(super) body: Bytes,
}

impl Template {
    /// Creates a template by applying `options` to `defaults`, which come from [`default_headers`].
    pub(super) fn new(options: &HttpOptions, plain: &Arc<HeaderMap>) -> Self {
        let mut own = HeaderMap::clone(plain);
        if options.compression {
            own.insert(ACCEPT_ENCODING, HeaderValue::from_static(ACCEPTED));
        }
        let mut foreign = own.clone();
        if let Some(value) = options.auth.as_ref().and_then(auth::fixed) {
            own.insert(AUTHORIZATION, value);
        }

        let mut check = (options.identify, options.identify);
        for (name, value) in lawful(&options.headers) {
            let dropped = value.is_empty();
            if name == CHECK {
                check = (false, !dropped);
            }
            if dropped {
                own.remove(&name);
                foreign.remove(&name);
            } else {
                if HARMLESS.contains(&name) {
                    foreign.insert(name.clone(), value.clone());
                }
                own.insert(name, value);
            }
        }

        let body = options.body.clone().map_or_else(Bytes::new, Bytes::from);
        let foreign = (foreign != own).then_some(foreign);
        let own = if own == **plain { Arc::clone(plain) } else { Arc::new(own) };
        Self { own, foreign, check, body }
    }

    /// Copies the `Authorization` header from `other`, unless this template already has one.
    pub(super) fn with_authorization_of(mut self, other: &Self) -> Self {
        if let Some(value) = other.own.get(AUTHORIZATION)
            && !self.own.contains_key(AUTHORIZATION)
        {
            self.foreign.get_or_insert_with(|| HeaderMap::clone(&self.own));
            Arc::make_mut(&mut self.own).insert(AUTHORIZATION, value.clone());
        }
        self
    }

    /// Returns the parts of the request to sign.
    ///
    /// Only the monitor's custom headers (those marked as sensitive) are signed, because proxies
    /// may modify the others.
    pub(super) fn signed_parts<'a>(&'a self, hop: &'a Hop) -> sigv4::Request<'a> {
        let is_sent =
            |name: &HeaderName| name != COOKIE && (hop.with_body || !OF_BODY.contains(name));
        let own = self.own.iter().filter(|(name, value)| value.is_sensitive() && is_sent(name));
        sigv4::Request {
            method: hop.method.as_str(),
            url: &hop.target.url,
            headers: own
                .filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?)))
                .collect(),
            body: if hop.with_body { &self.body } else { &[] },
        }
    }

    /// Builds the request for `hop` in HTTP/1.1 form.
    pub(super) fn request(
        &self,
        hop: &Hop,
        check: &CheckId<'_>,
        jar: &Jar,
        proxy: Option<&Proxy>,
    ) -> Request<Bytes> {
        let (shared, ours) = if hop.foreign {
            (self.foreign.as_ref().unwrap_or(&self.own), self.check.1)
        } else {
            (&*self.own, self.check.0)
        };
        let mut headers = HeaderMap::clone(shared);
        if !hop.with_body {
            for name in &OF_BODY {
                headers.remove(name);
            }
        }
        headers.insert(HOST, hop.target.host_header.clone());
        if let Some(login) = &hop.login {
            headers.insert(AUTHORIZATION, login.clone());
        }
        if ours && let Some(value) = check_value(check) {
            headers.insert(CHECK, value);
        }
        if let Some((name, value)) = check.traceparent() {
            headers.insert(name, value);
        }
        if let Some(cookies) = jar.header(&hop.target.url, headers.get(COOKIE)) {
            headers.insert(COOKIE, cookies);
        }

        let mut uri = hop.target.uri.clone();
        if let Some(proxy) = proxy.filter(|proxy| proxy.reads(&hop.target)) {
            uri = hop.target.absolute_uri();
            if let Some(value) = proxy.authorization() {
                headers.insert(PROXY_AUTHORIZATION, value.clone());
            }
        }

        let body = if hop.with_body { self.body.clone() } else { Bytes::new() };
        // `Content-Length` is optional in HTTP/2 and HTTP/3, but many servers require it (RFC 9110,
        // section 8.6).
        let has_body = !body.is_empty() || AWAITING_BODY.contains(&hop.method);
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
fn lawful(headers: &BTreeMap<String, String>) -> impl Iterator<Item = (HeaderName, HeaderValue)> {
    headers.iter().filter_map(|(name, value)| {
        let name = HeaderName::from_bytes(name.as_bytes()).ok()?;
        let mut value = HeaderValue::from_bytes(value.as_bytes()).ok()?;
        value.set_sensitive(true);
        Some((name, value))
    })
}

fn check_value(check: &CheckId<'_>) -> Option<HeaderValue> {
    HeaderValue::try_from(format!("{}/{}/{}", check.monitor_name, check.region, check.slot)).ok()
}
