//! Determines the client's IP address, for rate limiting and sign-in throttling, and the host
//! that the client requested.

use super::Api;
use axum::extract::{ConnectInfo, FromRequestParts, Request};
use http::header::{AsHeaderName, FORWARDED, HOST};
use http::request::Parts;
use http::{HeaderMap, Version};
use hyperverge_control_base::settings::ServerSettings;
use hyperverge_control_core::client_address::{
    Arrival, Network, ProxyHeaders, client_address, forwarded_hosts,
};
use hyperverge_protocol::egress::Cidr;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Once;
use tracing::warn;

const X_FORWARDED_FOR: &str = "x-forwarded-for";
const X_FORWARDED_HOST: &str = "x-forwarded-host";
/// Further headers that reveal a proxy. Their values are not used.
const OTHER_PROXY_HEADERS: [&str; 4] = [X_FORWARDED_HOST, "x-forwarded-proto", "x-real-ip", "via"];

/// The server's side of a request's connection, which the server adds as a request extension.
#[derive(Debug, Clone, Copy)]
pub struct Connection {
    pub local: SocketAddr,
    pub is_tls: bool,
}

/// Describes how `request` arrived. Returns `None` if it didn't come from a socket.
pub(super) fn arrival(request: &Request) -> Option<Arrival> {
    let ConnectInfo(peer) = request.extensions().get::<ConnectInfo<SocketAddr>>()?;
    let Connection { local, is_tls } = *request.extensions().get()?;
    let headers = request.headers();
    let host = headers.get(HOST).and_then(|host| host.to_str().ok());
    let host = host.or(request.uri().authority().map(|authority| authority.as_str()));
    Some(Arrival {
        peer: peer.ip().to_canonical(),
        peer_port: Some(peer.port()),
        local: SocketAddr::new(local.ip().to_canonical(), local.port()),
        is_tls,
        host: host.and_then(|host| format!("http://{host}").parse().ok()),
        is_forwarded: has_forwarding_headers(headers)
            || OTHER_PROXY_HEADERS.iter().any(|name| headers.contains_key(*name)),
        is_http_1_0: request.version() == Version::HTTP_10,
    })
}

/// Extractor for the client's network. Behind a trusted proxy, it is taken from the forwarding
/// headers.
#[derive(Debug, Clone, Copy)]
pub struct ClientNetwork(pub Network);

/// Extractor for the client's IP address. It is `None` behind an untrusted proxy, where all clients
/// would appear to have the proxy's address.
#[derive(Debug, Clone, Copy)]
pub struct ClientAddress(pub Option<IpAddr>);

impl FromRequestParts<Api> for ClientNetwork {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Self::Rejection> {
        let (_, client) = peer_and_client_ips(parts, api).await;
        Ok(Self(client.into()))
    }
}

impl FromRequestParts<Api> for ClientAddress {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Self::Rejection> {
        let (peer, client) = peer_and_client_ips(parts, api).await;
        let is_behind_untrusted_proxy =
            client == peer.to_canonical() && has_forwarding_headers(&parts.headers);
        Ok(Self((!is_behind_untrusted_proxy).then_some(client)))
    }
}

/// Returns the IP addresses of the connection's peer and of the originating client.
async fn peer_and_client_ips(parts: &mut Parts, api: &Api) -> (IpAddr, IpAddr) {
    let peer = ConnectInfo::<SocketAddr>::from_request_parts(parts, api).await.ok();
    let peer = peer.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |info| info.0.ip());
    (peer, resolve_client_ip(peer, &parts.headers, &api.shared.settings().server))
}

/// Returns the IP address of the originating client for a request received from `peer`.
pub fn resolve_client_ip(peer: IpAddr, headers: &HeaderMap, settings: &ServerSettings) -> IpAddr {
    let headers = ProxyHeaders {
        forwarded: header_values(headers, FORWARDED),
        x_forwarded_for: header_values(headers, X_FORWARDED_FOR),
    };
    client_address(peer, &headers, &parse_networks(&settings.trusted_proxies))
}

/// Returns the request's own host, followed by the hosts that a trusted proxy reports.
pub(super) fn requested_hosts(request: &Request, settings: &ServerSettings) -> Vec<String> {
    let headers = request.headers();
    let mut hosts = header_values(headers, HOST);
    hosts.extend(request.uri().host().map(str::to_owned));

    if let Some(ConnectInfo(peer)) = request.extensions().get::<ConnectInfo<SocketAddr>>()
        && parse_networks(&settings.trusted_proxies)
            .iter()
            .any(|network| network.contains(peer.ip().to_canonical()))
    {
        let forwarded = header_values(headers, FORWARDED);
        hosts.extend(forwarded_hosts(&forwarded, &header_values(headers, X_FORWARDED_HOST)));
    }
    hosts
}

/// Ignores parse errors, because the entries were validated when the settings were loaded.
pub(super) fn parse_networks(entries: &[String]) -> Vec<Cidr> {
    entries.iter().filter_map(|entry| entry.parse().ok()).collect()
}

/// Returns `true` if the request has been forwarded by a proxy.
pub(super) fn has_forwarding_headers(headers: &HeaderMap) -> bool {
    headers.contains_key(FORWARDED) || headers.contains_key(X_FORWARDED_FOR)
}

/// Logs a one-time warning if forwarding headers are being ignored because no trusted proxies are
/// configured.
pub(super) fn warn_if_forwarding_headers_ignored(settings: &ServerSettings, headers: &HeaderMap) {
    static WARNED: Once = Once::new();
    if settings.trusted_proxies.is_empty() && has_forwarding_headers(headers) {
        WARNED.call_once(|| {
            warn!(
                "ignoring the Forwarded and X-Forwarded-For headers; to use them, add your \
                 reverse proxy to server.trusted_proxies"
            );
        });
    }
}

/// Returns all values of a header. Decoding is lossy, so that invalid UTF-8 in one entry does not
/// affect the others.
fn header_values(headers: &HeaderMap, name: impl AsHeaderName) -> Vec<String> {
    let values = headers.get_all(name).iter();
    values.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned()).collect()
}
