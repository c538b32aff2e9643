//! The request of a check.
//!
//! Checks identify themselves with `User-Agent` and `X-Hyperverge-Check`. A monitor may replace
//! either, or remove it with an empty value.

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
/// A monitor's headers that may go to other origins, because they hold no secret.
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
/// Headers that describe a body. They are removed with it (RFC 9110, section 15.4).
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

/// The headers of a monitor without headers of its own.
pub(in crate::probe) fn plain(user_agent: &HeaderValue) -> HeaderMap {
    let mut headers = HeaderMap::new();
    // Each request replaces the value. It should be the first header (RFC 9110, section 7.2).
    headers.insert(HOST, HeaderValue::from_static(""));
    headers.insert(CONNECTION, HeaderValue::from_static("close"));
    headers.insert(ACCEPT, HeaderValue::from_static("*/*"));
    headers.insert(USER_AGENT, user_agent.clone());
    headers
}

/// What the requests of a monitor share.
#[derive(Debug)]
pub(super) struct Template {
    /// Headers for the target's own origin. Most monitors share the plain ones.
    own: Arc<HeaderMap>,
    /// Headers for other origins: of the monitor's own only [`HARMLESS`] ones. `None` if they are
    /// the same, to save memory.
    foreign: Option<HeaderMap>,
    /// Whether to add `X-Hyperverge-Check`, for the own origin and for others.
    check: (bool, bool),
    pub(super) body: Bytes,
}

impl Template {
    /// `plain` is the result of [`plain`].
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

    /// Takes the credentials of `other`, unless it has its own.
    pub(super) fn with_authorization_of(mut self, other: &Self) -> Self {
        if let Some(value) =
            other.own.get(AUTHORIZATION).filter(|_| !self.own.contains_key(AUTHORIZATION))
        {
            self.foreign.get_or_insert_with(|| HeaderMap::clone(&self.own));
            Arc::make_mut(&mut self.own).insert(AUTHORIZATION, value.clone());
        }
        self
    }

    /// What a signature covers. Of the headers, those are the monitor's own, which are marked as
    /// sensitive. Proxies may change the others.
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

    /// Makes a request in the form for HTTP/1.1.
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
            OF_BODY.iter().for_each(|name| _ = headers.remove(name));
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
        // HTTP/2 and HTTP/3 do not need the length, but many servers do (RFC 9110, section 8.6).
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

/// The monitor's headers. `MonitorSpec::check` has refused invalid ones.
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
