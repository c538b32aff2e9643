//! Connects through the proxy configured in `[egress] proxy`.
//!
//! Host names are passed to the proxy unresolved, because most proxies filter destinations by name.
//! The proxy's own rules must therefore block access to private networks.

use super::{ConnectError, Connector, Stream};
use crate::limits::DELIVERY_CONNECT_TIMEOUT;
use hyperverge_protocol::egress::{Proxy, ProxyScheme};
use std::io;
use url::Url;

impl Connector {
    pub(super) async fn connect_to_proxy(
        &self,
        proxy: &Proxy,
    ) -> Result<Box<dyn Stream>, ConnectError> {
        let proxy_error = |error| ConnectError::Proxy(format!("cannot be reached: {error}"));
        let tcp =
            self.for_operator().connect_tcp(&proxy.url, proxy.port).await.map_err(proxy_error)?;
        if proxy.scheme != ProxyScheme::Https {
            return Ok(Box::new(tcp));
        }
        let tls = self.start_tls(proxy.url.host_str().unwrap_or_default(), tcp).await;
        Ok(Box::new(tls.map_err(proxy_error)?))
    }

    /// Opens a tunnel to the host of `url` with an HTTP `CONNECT` request (RFC 9110).
    pub(super) async fn open_tunnel(
        &self,
        proxy: &Proxy,
        url: &Url,
    ) -> Result<Box<dyn Stream>, ConnectError> {
        let mut stream = self.connect_to_proxy(proxy).await?;
        let target = format!(
            "{}:{}",
            url.host_str().unwrap_or_default(),
            url.port_or_known_default().unwrap_or(443)
        );

        let request = hyperverge_tunnel::proxy::connect(&mut stream, proxy, &target);
        let status = tokio::time::timeout(DELIVERY_CONNECT_TIMEOUT, request).await;
        let reason = match status.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok(200..=299) => return Ok(stream),
            Ok(status @ (401 | 407)) => {
                format!("returned HTTP {status}: check the username and password in [egress] proxy")
            }
            Ok(status) => format!("returned HTTP {status} for {target}"),
            Err(error) => format!("could not open a tunnel to {target}: {error}"),
        };
        Err(ConnectError::Proxy(reason))
    }
}
