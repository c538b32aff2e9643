//! Keeps credentials off plain HTTP, unless [`Arrival::may_carry_credentials`] allows them.
//!
//! [`inspect`] runs before a request's path is rewritten, so that it knows the URL to redirect to.
//! [`enforce`] runs afterwards, so that it knows the route. Every route requires HTTPS unless
//! [`is_anonymous`] lists it.

use crate::{Problem, client};
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use http::header::{ACCEPT, AUTHORIZATION, COOKIE, ORIGIN, SET_COOKIE};
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use hyperverge_api_types::HTTPS_URL_HEADER;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::client_address::{Arrival, PlainHttpPolicy};
use hyperverge_control_services::shared::Shared;
use std::net::IpAddr;
use std::sync::{Arc, LazyLock};
use url::Url;

/// Marks a request that must not carry credentials.
#[derive(Debug, Clone)]
pub(crate) struct Unencrypted {
    /// The control plane's HTTPS URL.
    base_url: String,
    /// The request's own URL with HTTPS. `None` behind a proxy, where a redirect could loop.
    redirect_url: Option<String>,
}

impl Unencrypted {
    fn new(arrival: &Arrival, request: &Request, settings: &Settings) -> Self {
        let origin = arrival.https_origin();
        let server = &settings.server;
        let base_url = if server.has_trusted_https() {
            server.public_url.clone()
        } else {
            let public_url = Url::parse(&server.public_url);
            format!("{origin}{}", public_url.as_ref().map_or("", Url::path))
        };
        let path = request.uri().path_and_query().map_or("/", |path| path.as_str());
        Self {
            base_url: base_url.trim_end_matches('/').to_owned(),
            redirect_url: (!arrival.is_forwarded).then(|| format!("{origin}{path}")),
        }
    }

    pub(crate) fn problem(&self) -> Problem {
        Problem::forbidden(format!(
            "this control plane does not accept credentials over plain HTTP from other hosts; use \
             {} instead. If this request came through your reverse proxy, add the proxy to \
             `[server] trusted_proxies`",
            self.base_url
        ))
    }

    fn reject(&self, is_navigation: bool) -> Response {
        match &self.redirect_url {
            Some(url) if is_navigation => Redirect::temporary(url).into_response(),
            _ => self.problem().into_response(),
        }
    }
}

fn policy(settings: &Settings) -> PlainHttpPolicy {
    static GATEWAY: LazyLock<Option<IpAddr>> =
        LazyLock::new(|| hyperverge_platform::os::default_gateway().map(IpAddr::V4));
    let server = &settings.server;
    let mut networks = client::parse_networks(&server.trusted_proxies);
    networks.extend(client::parse_networks(&server.plain_http_networks));
    let has_tls_proxy = server.has_trusted_https() && !settings.has_real_certificate();
    let proxy_url = if has_tls_proxy { server.public_url.parse().ok() } else { None };
    PlainHttpPolicy { networks, proxy_url, gateway: *GATEWAY }
}

/// Middleware that adds the [`Arrival`] and [`Unencrypted`] extensions.
pub(super) async fn inspect(
    State(shared): State<Arc<Shared>>,
    mut request: Request,
    next: Next,
) -> Response {
    let Some(arrival) = client::arrival(&request) else { return next.run(request).await };
    let settings = shared.settings();
    let is_tls = arrival.is_tls || is_browser_on_https(request.headers(), &arrival);
    let mut https_url = None;
    if !arrival.may_carry_credentials(&policy(&settings)) {
        let unencrypted = Unencrypted::new(&arrival, &request, &settings);
        https_url = HeaderValue::from_str(&unencrypted.base_url).ok();
        request.extensions_mut().insert(unencrypted);
    }
    request.extensions_mut().insert(arrival);

    let mut response = next.run(request).await;
    if let Some(url) = https_url {
        response.headers_mut().insert(HTTPS_URL_HEADER, url);
    }
    if is_tls {
        mark_cookies_secure(response.headers_mut());
    }
    response
}

/// A proxy may terminate TLS without saying so, but browsers send the page's origin. A page that hides
/// its origin still sends `Sec-Fetch-Site`, which browsers omit over plain HTTP, except to loopback.
fn is_browser_on_https(headers: &HeaderMap, arrival: &Arrival) -> bool {
    headers.get(ORIGIN).is_some_and(|url| url.as_bytes().starts_with(b"https:"))
        || (headers.contains_key("sec-fetch-site") && !arrival.is_for_loopback())
}

/// Stops browsers from sending cookies to the plain HTTP side of the same port.
fn mark_cookies_secure(headers: &mut HeaderMap) {
    for (_, value) in headers.iter_mut().filter(|(name, _)| **name == SET_COOKIE) {
        if let Ok(cookie) = value.to_str()
            && !cookie.contains("; Secure")
            && let Ok(secure_cookie) = HeaderValue::try_from(format!("{cookie}; Secure"))
        {
            *value = secure_cookie;
        }
    }
}

/// Middleware that redirects or rejects [`Unencrypted`] requests for routes that take credentials.
pub(super) async fn enforce(mut request: Request, next: Next) -> Response {
    let Some(unencrypted) = request.extensions_mut().remove::<Unencrypted>() else {
        return next.run(request).await;
    };
    let route = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
    let accept = request.headers().get(ACCEPT);
    let is_page = matches!(route, "/" | "/ui" | "/ui/" | "/ui/{*page}")
        || accept.is_some_and(|accept| accept.as_bytes().starts_with(b"text/html"));
    let is_navigation = is_read && is_page && !request.headers().contains_key(AUTHORIZATION);
    if !is_anonymous(route, is_read) {
        return unencrypted.reject(is_navigation);
    }

    // Without these headers, a status page that has a password responds with HTTP 401.
    request.headers_mut().remove(AUTHORIZATION);
    request.headers_mut().remove(COOKIE);
    let response = next.run(request).await;
    if response.status() == StatusCode::UNAUTHORIZED {
        return unencrypted.reject(is_navigation);
    }
    response
}

/// Returns `true` if the route needs no password, token or session.
fn is_anonymous(route: &str, is_read: bool) -> bool {
    match route {
        // A POST submits the page's password.
        "/status/{file}" => is_read,
        "/pages.css" => true,
        _ => ["/ping/", "/status/", "/install/"].iter().any(|prefix| route.starts_with(prefix)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn browser_that_hides_its_origin_is_recognised_behind_a_tls_proxy() {
        for (host, has_fetch_metadata, expected) in
            [("mon.test", true, true), ("mon.test", false, false), ("localhost", true, false)]
        {
            let mut headers = HeaderMap::from_iter([(ORIGIN, HeaderValue::from_static("null"))]);
            if has_fetch_metadata {
                headers.insert("sec-fetch-site", HeaderValue::from_static("same-origin"));
            }
            let arrival = Arrival {
                peer: [127, 0, 0, 1].into(),
                peer_port: None,
                local: ([127, 0, 0, 1], 4000).into(),
                is_tls: false,
                host: Url::parse(&format!("http://{host}")).ok(),
                is_forwarded: true,
                is_http_1_0: false,
            };
            assert_eq!(is_browser_on_https(&headers, &arrival), expected, "{host}");
        }
    }
}
