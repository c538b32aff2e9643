//! Connects through the proxy configured in `[egress] proxy`.
//!
//! Host names are passed to the proxy unresolved, because most proxies filter destinations by name.
//! The proxy's own rules must therefore block access to private networks.

use super::{ConnectError, Connector, Stream};
use crate::limits::DELIVERY_CONNECT;
use hyperverge_protocol::egress::{Proxy, ProxyScheme};
use std::io;
use url::Url;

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

    /// Opens a tunnel to the host of `url` with an HTTP `CONNECT` request (RFC 9110).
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

        let asking = hyperverge_tunnel::proxy::connect(&mut stream, proxy, &target);
        let status = tokio::time::timeout(DELIVERY_CONNECT, asking).await;
        let why = match status.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok(200..=299) => return Ok(stream),
            Ok(407) => "answered 407: check the user and password in [egress] proxy".to_owned(),
            Ok(status) => format!("answered {status} for {target}"),
            Err(error) => format!("gave no tunnel to {target}: {error}"),
        };
        Err(ConnectError::Proxy(why))
    }
}
