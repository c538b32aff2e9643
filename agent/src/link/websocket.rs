//! The WebSocket transport, which connects to the control plane's `public_url` on networks that
//! block UDP.
//!
//! The link's own mutually authenticated TLS runs inside the WebSocket. The outer certificate
//! therefore doesn't need to be verified, and a TLS-terminating proxy can neither read nor modify
//! the traffic.

use super::connect::{ConnectError, Connector, LinkTransport, race};
use super::quic::resolve;
use super::tls::{self, PinMismatchFlag, SERVER_NAME};
use crate::control_time::ControlTime;
use crate::limits;
use crate::probe::endpoint::server_name;
use crate::probe::tls::{TlsClients, alpn};
use hyperverge_protocol::LINK_PATH;
use hyperverge_protocol::egress::{Proxy, ProxyScheme};
use hyperverge_protocol::monitor::TlsOptions;
use hyperverge_trust::{Roots, TlsProblem};
use hyperverge_tunnel::websocket::{self, UpgradeError};
use hyperverge_tunnel::{Stream, proxy};
use rustls_pki_types::ServerName;
use std::io;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use url::Url;

/// Connects to the control plane whose `public_url` is `base`.
pub(super) async fn connect(
    connector: &Connector,
    base: &str,
) -> Result<(Box<dyn Stream>, LinkTransport), ConnectError> {
    let url = format!("{}{LINK_PATH}", base.trim_end_matches('/'));
    let attempt = tokio::time::timeout(limits::WEBSOCKET_TIMEOUT, open(connector, &url));
    attempt.await.unwrap_or_else(|_| Err(websocket_error(&url, "connection timed out")))
}

async fn open(
    connector: &Connector,
    raw_url: &str,
) -> Result<(Box<dyn Stream>, LinkTransport), ConnectError> {
    let url = Url::parse(raw_url).map_err(|error| websocket_error(raw_url, error))?;
    let host = url.host_str().unwrap_or_default();
    let target = format!("{host}:{}", url.port_or_known_default().unwrap_or(443));
    let mut stream = match connector.settings.proxy_for(host).map_err(ConnectError::Proxy)? {
        Some(proxy) => open_tunnel(&proxy, &target, &connector.ca_file).await?,
        None => dial(&target, |error| websocket_error(raw_url, error)).await?,
    };
    if url.scheme() == "https" {
        stream =
            wrap_tls(&url, stream, None).await.map_err(|error| websocket_error(raw_url, error))?;
    }

    let upgrade_result = websocket::connect(&url.as_str().replacen("http", "ws", 1), stream).await;
    let (stream, relay) = upgrade_result.map_err(|error| match &error {
        UpgradeError::Status(status) if status.as_u16() == 426 => websocket_error(
            raw_url,
            format!("{error}; check that the reverse proxy forwards the Upgrade header"),
        ),
        UpgradeError::Status(status) if matches!(status.as_u16(), 200..=403 | 405 | 406) => {
            websocket_error(
                raw_url,
                format!("{error}; check that no firewall or sign-in proxy intercepts this URL"),
            )
        }
        _ => websocket_error(raw_url, error),
    })?;

    let pin_mismatch = PinMismatchFlag::default();
    let config = tls::client_config(&connector.key, &connector.pinned_keys, pin_mismatch.clone())?;
    let name =
        ServerName::try_from(SERVER_NAME).map_err(|error| websocket_error(raw_url, error))?;
    let peer = raw_url.to_owned();
    match TlsConnector::from(Arc::new(config)).connect(name, stream).await {
        Ok(stream) => Ok((Box::new(stream), LinkTransport::WebSocket(relay))),
        Err(_) if pin_mismatch.is_set() => Err(ConnectError::PinMismatch { peer }),
        Err(error) => Err(ConnectError::Handshake { peer, rule: error.to_string() }),
    }
}

async fn dial(
    target: &str,
    map_error: impl Fn(io::Error) -> ConnectError,
) -> Result<Box<dyn Stream>, ConnectError> {
    let map_error = &map_error;
    let attempt = |(index, peer)| {
        let connecting = async move { TcpStream::connect(peer).await.map_err(map_error) };
        (limits::CONNECTION_ATTEMPT_DELAY * index, connecting)
    };
    let stream = race((0u32..).zip(resolve(target).await?).map(attempt).collect()).await?;
    stream.set_nodelay(true).map_err(map_error)?;
    Ok(Box::new(stream))
}

/// Opens a tunnel to `target` through `proxy`, which resolves the hostname.
async fn open_tunnel(
    proxy: &Proxy,
    target: &str,
    ca_file: &str,
) -> Result<Box<dyn Stream>, ConnectError> {
    let address = format!("{}:{}", proxy.url.host_str().unwrap_or_default(), proxy.port);
    let proxy_error = |message: String| ConnectError::Proxy(format!("{address} {message}"));
    let unreachable_error = |error| proxy_error(format!("is unreachable: {error}"));
    let mut stream = dial(&address, unreachable_error).await?;
    if proxy.scheme == ProxyScheme::Https {
        // Verify the proxy's certificate, because this connection carries the proxy password.
        let roots = Roots::default()
            .with_file(ca_file)
            .map_err(|error| proxy_error(format!("cannot be verified: {error}")))?;
        let handshake = wrap_tls(&proxy.url, stream, Some(roots.with_host_store()));
        stream = handshake.await.map_err(unreachable_error)?;
    }

    match proxy::connect(&mut stream, proxy, target).await {
        Ok(200..=299) => Ok(stream),
        Ok(status @ (401 | 407)) => {
            Err(proxy_error(format!("requires valid credentials (HTTP {status})")))
        }
        Ok(status) => Err(proxy_error(format!("returned HTTP {status} for {target}"))),
        Err(error) => Err(proxy_error(format!("failed to open a tunnel to {target}: {error}"))),
    }
}

/// Starts TLS. The server's certificate is only verified if `roots` is set.
async fn wrap_tls(
    url: &Url,
    stream: Box<dyn Stream>,
    roots: Option<Roots>,
) -> io::Result<Box<dyn Stream>> {
    let verify = roots.is_some();
    let clients =
        TlsClients::new(&roots.unwrap_or_default(), &ControlTime::default(), Default::default());
    let client = clients.client(&TlsOptions::default(), verify, alpn::HTTP_1);
    let name = url.host().and_then(|host| server_name(&host));
    let name = name.ok_or_else(|| io::Error::other("invalid TLS host name"))?;
    let client = client.map_err(io::Error::other)?;
    let result = client.new_handshake(&name).connect(stream).await;
    Ok(Box::new(result.map_err(|error| io::Error::other(TlsProblem::explain(&error)))?))
}

fn websocket_error(url: &str, cause: impl ToString) -> ConnectError {
    ConnectError::WebSocket { url: url.to_owned(), cause: cause.to_string() }
}
