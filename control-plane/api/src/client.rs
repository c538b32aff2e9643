//! Finds the address of the client, for the rate limit and the limits on sign-ins.

use super::Api;
use axum::extract::{ConnectInfo, FromRequestParts};
use http::HeaderMap;
use http::header::{AsHeaderName, FORWARDED};
use http::request::Parts;
use hyperverge_control_base::settings::ServerSettings;
use hyperverge_control_core::client_address::{Network, ProxyHeaders, client_address};
use hyperverge_logging::warn;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Once;

const X_FORWARDED_FOR: &str = "x-forwarded-for";

/// The network of the client. Behind a trusted proxy, it is the network that the proxy names.
#[derive(Debug, Clone, Copy)]
pub struct ClientNetwork(pub Network);

/// The client's address. `None` behind a proxy that is not trusted, because all clients would share its address.
#[derive(Debug, Clone, Copy)]
pub struct ClientAddress(pub Option<IpAddr>);

impl FromRequestParts<Api> for ClientNetwork {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Self::Rejection> {
        let (_, client) = addresses(parts, api).await;
        Ok(Self(client.into()))
    }
}

impl FromRequestParts<Api> for ClientAddress {
    type Rejection = std::convert::Infallible;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Self::Rejection> {
        let (peer, client) = addresses(parts, api).await;
        let is_hidden = client == peer.to_canonical() && names_client(&parts.headers);
        Ok(Self((!is_hidden).then_some(client)))
    }
}

/// The address of the connection, and the address of the client behind it.
async fn addresses(parts: &mut Parts, api: &Api) -> (IpAddr, IpAddr) {
    let peer = ConnectInfo::<SocketAddr>::from_request_parts(parts, api).await.ok();
    let peer = peer.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |info| info.0.ip());
    (peer, client_behind(peer, &parts.headers, &api.shared.settings().server))
}

/// The address of the client whose request came from `peer`.
pub fn client_behind(peer: IpAddr, headers: &HeaderMap, settings: &ServerSettings) -> IpAddr {
    let headers = ProxyHeaders {
        forwarded: lines(headers, FORWARDED),
        x_forwarded_for: lines(headers, X_FORWARDED_FOR),
    };
    // The check of the settings has refused entries that cannot be parsed.
    let proxies = settings.trusted_proxies.iter().filter_map(|entry| entry.parse().ok());
    client_address(peer, &headers, &proxies.collect::<Vec<_>>())
}

/// Whether a proxy has passed the request on.
pub(super) fn names_client(headers: &HeaderMap) -> bool {
    headers.contains_key(FORWARDED) || headers.contains_key(X_FORWARDED_FOR)
}

/// Logs once that the headers of a proxy are ignored, because the settings name no proxy.
pub(super) fn warn_of_ignored_headers(settings: &ServerSettings, headers: &HeaderMap) {
    static WARNED: Once = Once::new();
    if settings.trusted_proxies.is_empty() && names_client(headers) {
        WARNED.call_once(|| {
            warn!(
                "Forwarded and X-Forwarded-For are ignored: to use them, name your reverse proxy \
                 in server.trusted_proxies"
            );
        });
    }
}

/// Invalid UTF-8 affects only its own entry.
fn lines(headers: &HeaderMap, name: impl AsHeaderName) -> Vec<String> {
    let lines = headers.get_all(name).iter();
    lines.map(|line| String::from_utf8_lossy(line.as_bytes()).into_owned()).collect()
}
