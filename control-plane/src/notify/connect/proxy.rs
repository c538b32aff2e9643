//! Connects through `[egress] proxy`.
//!
//! The proxy resolves the name itself, because most proxies allow destinations by name. So its own
//! rules must keep it from private networks.

use super::{ConnectError, Connector, Stream};
use crate::limits::{DELIVERY_CONNECT, RECEIVER_ANSWER_BYTES};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_protocol::egress::{Proxy, ProxyScheme};
use std::io;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use url::Url;

/// The value of `Proxy-Authorization`, or an empty text.
pub(super) fn login(proxy: &Proxy) -> String {
    let encoded = |(user, password): &(String, String)| {
        format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))
    };
    proxy.credentials.as_ref().map(encoded).unwrap_or_default()
}

impl Connector {
    pub(super) async fn to_proxy(&self, proxy: &Proxy) -> Result<Box<dyn Stream>, ConnectError> {
        let unreachable = |error| ConnectError::Proxy(format!("cannot be reached: {error}"));
        let tcp = self
            .for_operators_server()
            .plainly(&proxy.url, proxy.port)
            .await
            .map_err(unreachable)?;
        if proxy.scheme != ProxyScheme::Https {
            return Ok(Box::new(tcp));
        }
        let tls = self.encrypt(proxy.url.host_str().unwrap_or_default(), tcp).await;
        Ok(Box::new(tls.map_err(unreachable)?))
    }

    /// A tunnel to the host of `url` (RFC 9110, CONNECT).
    pub(super) async fn tunnel(
        &self,
        proxy: &Proxy,
        url: &Url,
    ) -> Result<Box<dyn Stream>, ConnectError> {
        let mut stream = self.to_proxy(proxy).await?;
        let target = format!(
            "{}:{}",
            url.host_str().unwrap_or_default(),
            url.port_or_known_default().unwrap_or(443)
        );
        let login = Some(login(proxy)).filter(|login| !login.is_empty());
        let login =
            login.map(|login| format!("Proxy-Authorization: {login}\r\n")).unwrap_or_default();
        let request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n{login}\r\n");
        let status = tokio::time::timeout(DELIVERY_CONNECT, ask(&mut stream, &request)).await;
        let why = match status.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok(200..=299) => return Ok(stream),
            Ok(407) => "answered 407: check the user and password in [egress] proxy".to_owned(),
            Ok(status) => format!("answered {status} for {target}"),
            Err(error) => format!("gave no tunnel to {target}: {error}"),
        };
        Err(ConnectError::Proxy(why))
    }
}

/// Sends `request` and returns the status. Reads no byte beyond the head, because the tunnel follows.
async fn ask(stream: &mut Box<dyn Stream>, request: &str) -> io::Result<u16> {
    stream.write_all(request.as_bytes()).await?;
    stream.flush().await?;
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        if head.len() >= RECEIVER_ANSWER_BYTES {
            return Err(io::Error::other("its answer is too long"));
        }
        head.push(stream.read_u8().await?);
    }
    let status =
        String::from_utf8_lossy(&head).split_whitespace().nth(1).and_then(|it| it.parse().ok());
    status.ok_or_else(|| io::Error::other("its answer is not HTTP"))
}
