//! Redirect handling.
//!
//! Redirected requests are subject to the same rules as the first request. Potential secrets are
//! dropped once a redirect leaves the monitor's origin, even if a later redirect returns to it. The
//! exception is a detour through plain HTTP on the same host, as applications behind a TLS proxy
//! often send. A body is only resent to the same host, including on an upgrade from HTTP to HTTPS. A
//! redirect from HTTPS to HTTP is followed only if the request then carries no body, key or earlier cookie.

use super::target::Target;
use crate::probe::failure::Failure;
use ::http::header::LOCATION;
use ::http::response::Parts;
use ::http::{HeaderValue, Method, StatusCode};
use hyperverge_protocol::egress::{EgressPolicy, UrlPrefix, parse_url};
use hyperverge_protocol::monitor;
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::redaction::fields::{keys::is_path_key, request::url_spans};
use percent_encoding::{AsciiSet, percent_encode};
use std::borrow::Cow;
use std::net::SocketAddr;
use std::sync::Arc;
use url::Url;

/// One request in a redirect chain.
#[derive(Debug, Clone)]
pub(super) struct Hop {
    pub(super) target: Arc<Target>,
    pub(super) method: Method,
    pub(super) include_body: bool,
    /// Whether a redirect has left the monitor's origin, so that the request carries no secrets.
    pub(super) is_cross_origin: bool,
    /// The monitor's own target, as long as returning to its origin would restore the secrets.
    home: Option<Arc<Target>>,
    /// Whether any redirect so far has led from HTTPS to HTTP.
    pub(super) is_downgraded: bool,
    /// The `Authorization` value to send in response to an authentication challenge.
    pub(super) authorization: Option<HeaderValue>,
}

impl Hop {
    pub(super) fn first(target: Arc<Target>, method: monitor::Method) -> Self {
        let method = match method {
            monitor::Method::Get => Method::GET,
            monitor::Method::Head => Method::HEAD,
            monitor::Method::Post => Method::POST,
            monitor::Method::Put => Method::PUT,
            monitor::Method::Patch => Method::PATCH,
            monitor::Method::Delete => Method::DELETE,
            monitor::Method::Options => Method::OPTIONS,
        };
        Self {
            home: Some(Arc::clone(&target)),
            target,
            method,
            include_body: true,
            is_cross_origin: false,
            is_downgraded: false,
            authorization: None,
        }
    }
}

/// A redirect whose target has not yet been checked against the egress policy.
#[derive(Debug)]
pub(super) struct Redirect<'a> {
    previous_hop: &'a Hop,
    url: Url,
    method: Method,
    include_body: bool,
    has_body: bool,
}

/// Parses the redirect in `head`. Returns `None` if the response isn't a redirect or has no
/// `Location`.
pub(super) fn parse<'a>(
    previous_hop: &'a Hop,
    head: &Parts,
    has_body: bool,
) -> Result<Option<Redirect<'a>>, Failure> {
    let (method, include_body) = match (head.status, &previous_hop.method) {
        (StatusCode::SEE_OTHER, method) if method != Method::HEAD => (Method::GET, false),
        // Change POST to GET on a 301 or 302, as all browsers do, although RFC 9110 advises against
        // it.
        (StatusCode::MOVED_PERMANENTLY | StatusCode::FOUND, method) if method == Method::POST => {
            (Method::GET, false)
        }
        (
            StatusCode::MOVED_PERMANENTLY
            | StatusCode::FOUND
            | StatusCode::SEE_OTHER
            | StatusCode::TEMPORARY_REDIRECT
            | StatusCode::PERMANENT_REDIRECT,
            method,
        ) => (method.clone(), previous_hop.include_body),
        _ => return Ok(None),
    };

    let Some(location) = head.headers.get(LOCATION) else { return Ok(None) };
    let display_name = &previous_hop.target.display_name;
    let invalid_location = |problem: &str| {
        let message = format!("{display_name} sent an invalid redirect: the location {problem}");
        Failure::target(Reason::RedirectInvalid, message)
    };
    let decoded_location = decode_location(location.as_bytes());
    let absolute_url = previous_hop
        .target
        .url
        .join(&decoded_location)
        .map_err(|_| invalid_location("must be a URL"))?;
    let url =
        parse_url(absolute_url.as_str()).map_err(|error| invalid_location(&error.to_string()))?;
    Ok(Some(Redirect { previous_hop, url, method, include_body, has_body }))
}

/// Blames a public server for a redirect to a private address, which its visitors can't reach either.
/// An internal server may well redirect to a network that only the agent's policy lacks.
pub(super) fn assign_blame(failure: Failure, redirected_by: Option<SocketAddr>) -> Failure {
    let is_public =
        |address: SocketAddr| EgressPolicy::default().check_address(address.ip()).is_ok();
    if failure.reason != Reason::PolicyAddress || !redirected_by.is_some_and(is_public) {
        return failure;
    }
    let destination = failure.metadata.details.blocked_destination.as_deref();
    let destination = destination.map(|name| format!(" ({name})")).unwrap_or_default();
    let message =
        format!("redirected to a private address{destination}, which visitors cannot reach");
    Failure::target(Reason::RedirectInvalid, message)
}

/// Converts a `Location` header to a string.
///
/// If the header isn't valid UTF-8 (usually because it is Latin-1), non-ASCII bytes are
/// percent-encoded as in browsers, so that the server receives the same bytes it sent.
fn decode_location(location: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = std::str::from_utf8(location) {
        return text.into();
    }
    percent_encode(location, &AsciiSet::EMPTY).to_string().into()
}

impl Redirect<'_> {
    /// Returns `true` if the new URL may contain a credential. A short value such as `key=home` only
    /// counts if the previous request had it too.
    fn has_key(&self) -> bool {
        const MIN_KEY_BYTES: usize = 8;
        let keys = |url: &Url| -> Vec<String> {
            let spans = url_spans(url.as_str(), is_path_key).into_iter();
            spans.map(|span| url.as_str()[span.range].to_owned()).collect()
        };
        let previous_keys = keys(&self.previous_hop.target.url);
        keys(&self.url).iter().any(|key| key.len() >= MIN_KEY_BYTES || previous_keys.contains(key))
    }

    /// Returns the next hop, provided that the monitor and the egress policy allow its target.
    pub(super) fn into_hop(
        self,
        allowed_prefix: Option<&UrlPrefix>,
        egress: &EgressPolicy,
    ) -> Result<Hop, Failure> {
        let display_name = &self.previous_hop.target.display_name;
        if let Some(prefix) = allowed_prefix
            && !prefix.allows_redirect(&self.previous_hop.target.url, &self.url)
        {
            let origin = self.url.origin().ascii_serialization();
            let message =
                format!("{display_name} redirected to a URL at {origin} that is outside {prefix}");
            return Err(Failure::target(Reason::RedirectInvalid, message));
        }

        let is_downgrade =
            self.previous_hop.target.url.scheme() == "https" && self.url.scheme() == "http";
        if is_downgrade && (self.include_body && self.has_body || self.has_key()) {
            let message = format!(
                "{display_name} redirected from https to http, which would expose the request's body or key"
            );
            return Err(Failure::target(Reason::RedirectDowngrade, message));
        }

        let invalid_location = |problem: &str| {
            let message =
                format!("{display_name} sent an invalid redirect: the location {problem}");
            Failure::target(Reason::RedirectInvalid, message)
        };
        let target =
            Target::new(self.url, egress).map_err(|error| error.into_failure(invalid_location))?;
        let previous_target = &self.previous_hop.target;
        let may_resend_body =
            target.is_same_origin(previous_target) || target.is_https_upgrade_of(previous_target);
        if !may_resend_body && self.include_body && self.has_body {
            return Err(invalid_location(
                "must have the same origin, or the same host over HTTPS, when the request has a \
                 body",
            ));
        }

        // Anyone on the path can forge a redirect over plain HTTP, so a detour must not lead to a write.
        let home = self.previous_hop.home.clone().filter(|home| {
            target.is_same_origin(home)
                || (home.is_https_upgrade_of(&target) && self.method.is_safe())
        });
        let is_cross_origin = !home.as_ref().is_some_and(|home| target.is_same_origin(home));
        Ok(Hop {
            home,
            target: Arc::new(target),
            method: self.method,
            include_body: self.include_body,
            is_cross_origin,
            is_downgraded: self.previous_hop.is_downgraded || is_downgrade,
            authorization: None,
        })
    }
}
