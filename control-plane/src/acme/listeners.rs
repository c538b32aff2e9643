//! Adds the HTTPS listener, and the HTTP listener for challenges and redirects.
//!
//! `server.listen` keeps serving, so existing ping URLs and agents keep working.
//!
//! Every port accepts both TLS and plain HTTP. HSTS applies to all ports of a host, so a browser that
//! has seen the header opens an old link to `http://host:4000` as `https://host:4000`.

use super::Renewals;
use super::resolver::{CHALLENGE_PROTOCOL, Resolver};
use crate::server::{Listener, SelfSigned};
use anyhow::anyhow;
use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Redirect, Response};
use http::header::{ACCEPT, FORWARDED, HOST};
use http::uri::Authority;
use http::{Method, StatusCode};
use hyperverge_control_services::shared::Shared;
use hyperverge_protocol::LINK_PATH;
use std::io::ErrorKind;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tracing::{info, warn};
use url::Url;

const CHALLENGE_PATH: &str = "/.well-known/acme-challenge/";

/// Returns `main`, which listens on `server.listen`, and the listeners for automatic HTTPS.
pub(crate) async fn add_listeners(
    main: Listener,
    renewals: &Renewals,
    self_signed: &Arc<SelfSigned>,
) -> anyhow::Result<Vec<Listener>> {
    let settings = renewals.shared.settings();
    let acme = &settings.acme;
    let plain = PlainHttp { shared: renewals.shared.clone(), resolver: renewals.resolver.clone() };
    let public_router = main.router.clone();
    let acceptor = self_signed.acceptor(Some(renewals.resolver.clone()), &[CHALLENGE_PROTOCOL]);
    let (_, tls) = watch::channel(acceptor);
    let challenges = from_fn_with_state(renewals.resolver.clone(), respond_to_challenge);
    let listener = |socket, router: Router, plain_router: Router| Listener {
        socket,
        tls: tls.clone(),
        router: router.layer(challenges.clone()),
        plain_router: plain_router.layer(challenges.clone()),
    };
    let redirects = public_router.clone().layer(from_fn_with_state(plain.clone(), require_https));

    let mut listeners = Vec::new();
    if settings.is_server_port(&acme.https_listen) {
        listeners.push(listener(main.socket, main.router, redirects.clone()));
    } else {
        let socket = bind("acme.https_listen", &acme.https_listen).await?;
        listeners.push(listener(socket, public_router.clone(), redirects.clone()));
        let router = main.router.layer(from_fn_with_state(plain, redirect_browsers));
        listeners.push(listener(main.socket, router.clone(), router));
    }

    if !acme.http_listen.is_empty() && !settings.is_server_port(&acme.http_listen) {
        match bind("acme.http_listen", &acme.http_listen).await {
            Ok(socket) => listeners.push(listener(socket, public_router, redirects)),
            Err(error) => warn!(%error, "continuing without redirects from HTTP"),
        }
    }
    info!(domain = acme.domain, address = acme.https_listen, "automatic HTTPS is enabled");
    Ok(listeners)
}

async fn bind(key: &str, address: &str) -> anyhow::Result<TcpListener> {
    let mut result = TcpListener::bind(address).await;
    let lacks_ipv6 = result.as_ref().is_err_and(|error| {
        matches!(error.raw_os_error(), Some(libc::EAFNOSUPPORT | libc::EADDRNOTAVAIL))
    });
    if lacks_ipv6 && let Some(port) = address.strip_prefix("[::]:") {
        result = TcpListener::bind(format!("0.0.0.0:{port}")).await;
    }

    result.map_err(|error| match error.kind() {
        ErrorKind::PermissionDenied => anyhow!(
            "{key}: not allowed to listen on {address}; grant CAP_NET_BIND_SERVICE, or run the \
             container with --sysctl net.ipv4.ip_unprivileged_port_start=0"
        ),
        ErrorKind::AddrInUse => anyhow!(
            "{key}: another process is listening on {address}; stop it, or remove acme.domain if \
             it is a reverse proxy that provides HTTPS"
        ),
        _ => anyhow!("{key}: cannot listen on {address}: {error}"),
    })
}

/// Handles requests that arrive without TLS.
#[derive(Clone)]
struct PlainHttp {
    shared: Arc<Shared>,
    resolver: Arc<Resolver>,
}

impl PlainHttp {
    /// Redirects to the same path on `domain`, if the domain has a certificate. The redirect is
    /// temporary, so that browsers forget it if automatic HTTPS is turned off.
    fn redirect(&self, request: &Request, domain: &str) -> Option<Response> {
        if !self.resolver.has_certificate(domain) {
            return None;
        }
        // The public URL has the external port, which may differ from the listener's.
        let mut url = Url::parse(&self.shared.settings().final_public_url()).ok()?;
        url.set_host(Some(domain)).ok()?;
        url.set_path(request.uri().path());
        url.set_query(request.uri().query());
        Some(Redirect::temporary(url.as_str()).into_response())
    }

    /// Returns the request's path without the path prefix of the public URL.
    fn route<'a>(&self, request: &'a Request) -> &'a str {
        let path = request.uri().path();
        let url = Url::parse(&self.shared.settings().server.public_url).ok();
        url.and_then(|url| path.strip_prefix(url.path().trim_end_matches('/'))).unwrap_or(path)
    }
}

fn host(request: &Request) -> String {
    let header = request.headers().get(HOST);
    let authority = header.and_then(|host| Authority::try_from(host.as_bytes()).ok());
    authority.map(|host| host.host().trim_end_matches('.').to_lowercase()).unwrap_or_default()
}

/// Middleware for HTTP-01 challenges. They also arrive over TLS if a CDN redirects the CA to HTTPS.
async fn respond_to_challenge(
    State(resolver): State<Arc<Resolver>>,
    request: Request,
    next: Next,
) -> Response {
    let Some(token) = request.uri().path().strip_prefix(CHALLENGE_PATH) else {
        return next.run(request).await;
    };
    resolver.key_authorization(token).ok_or(StatusCode::NOT_FOUND).into_response()
}

/// Middleware that redirects to HTTPS. Pings and agents are served, because they don't follow
/// redirects and may have used this port through a reverse proxy.
async fn require_https(State(plain): State<PlainHttp>, request: Request, next: Next) -> Response {
    const NO_CERTIFICATE: &str = "There is no HTTPS certificate for this hostname yet.\n";
    let route = plain.route(&request);
    if route.starts_with("/ping/") || route == LINK_PATH {
        return next.run(request).await;
    }
    plain
        .redirect(&request, &host(&request))
        .unwrap_or_else(|| (StatusCode::SERVICE_UNAVAILABLE, NO_CERTIFICATE).into_response())
}

/// Middleware for `server.listen`. Only the console is redirected, because browsers reject its
/// secure cookie over HTTP. They accept it on loopback, which keeps an SSH tunnel usable.
async fn redirect_browsers(
    State(plain): State<PlainHttp>,
    request: Request,
    next: Next,
) -> Response {
    let headers = request.headers();
    let should_redirect = request.method() == Method::GET
        && headers.get(ACCEPT).is_some_and(|accept| accept.as_bytes().starts_with(b"text/html"))
        && plain.route(&request).split('/').nth(1) == Some("ui")
        && !headers.contains_key(FORWARDED)
        && !headers.contains_key("x-forwarded-for")
        && !matches!(host(&request).as_str(), "localhost" | "127.0.0.1" | "[::1]");
    if should_redirect
        && let Some(response) = plain.redirect(&request, &plain.resolver.default_domain)
    {
        return response;
    }
    next.run(request).await
}
