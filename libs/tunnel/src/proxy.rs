//! Opens a tunnel through an HTTP proxy using CONNECT (RFC 9110).

use crate::USER_AGENT;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::header::{PROXY_AUTHENTICATE, WWW_AUTHENTICATE};
use http::{HeaderMap, StatusCode};
use hyperverge_protocol::egress::Proxy;
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Maximum size of the proxy's response headers.
const MAX_HEADER_BYTES: usize = 64 * 1024;

/// Returns the value of the `Proxy-Authorization` header, if the proxy has credentials.
pub fn authorization(proxy: &Proxy) -> Option<String> {
    let (user, password) = proxy.credentials.as_ref()?;
    Some(format!("Basic {}", STANDARD.encode(format!("{user}:{password}"))))
}

/// Returns `true` if a proxy rejected a forwarded request's credentials. A 401 response without
/// `Proxy-Authenticate` may be the target's, but Tinyproxy only identifies itself in the realm.
pub fn is_auth_challenge(status: StatusCode, headers: &HeaderMap) -> bool {
    let is_tinyproxy =
        headers.get(WWW_AUTHENTICATE).is_some_and(|value| value == r#"Basic realm="Tinyproxy""#);
    status == StatusCode::PROXY_AUTHENTICATION_REQUIRED
        || (status == StatusCode::UNAUTHORIZED
            && (is_tinyproxy || headers.contains_key(PROXY_AUTHENTICATE)))
}

/// Requests a tunnel to `target` (`host:port`) and returns the response status.
///
/// Reading stops at the end of the headers, because any further bytes belong to the tunnel.
pub async fn connect<S>(stream: &mut S, proxy: &Proxy, target: &str) -> io::Result<u16>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let auth_header =
        authorization(proxy).map(|auth_header| format!("Proxy-Authorization: {auth_header}\r\n"));
    let auth_header = auth_header.unwrap_or_default();
    let request = format!(
        "CONNECT {target} HTTP/1.1\r\nHost: {target}\r\nUser-Agent: {USER_AGENT}\r\n{auth_header}\r\n"
    );
    stream.write_all(request.as_bytes()).await?;
    stream.flush().await?;

    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        if head.len() >= MAX_HEADER_BYTES {
            return Err(io::Error::other("the proxy's response is too large"));
        }
        head.push(stream.read_u8().await?);
    }

    let status =
        String::from_utf8_lossy(&head).split_whitespace().nth(1).and_then(|code| code.parse().ok());
    status.ok_or_else(|| io::Error::other("the proxy's response is not valid HTTP"))
}
