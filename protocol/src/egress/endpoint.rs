//! Parses non-URL targets: `host`, `host:port` and `[address]:port`.
//!
//! The host is wrapped in a URL and passed to [`parse_url`], so it is interpreted and validated
//! exactly like a URL host. Numbers in any base, full-width digits and internationalised names are
//! canonicalised.

use super::target_url::{UrlError, parse_url};
use url::{Host, Url};

/// A syntactically valid host and optional port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endpoint {
    /// The host, wrapped in an `http` URL so that it can be passed to
    /// [`super::EgressPolicy::check_url_host`].
    pub url: Url,
    /// The port, if one was specified.
    pub port: Option<u16>,
}

/// An error parsing an endpoint. The error message is meant to be appended to the name of the
/// invalid field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum EndpointError {
    #[error(
        "must be a host or host:port, such as db.example.com:5432 or [2001:db8::1]:443, not a URL"
    )]
    NotEndpoint,
    #[error(transparent)]
    Url(#[from] UrlError),
}

/// Parses `host` or `host:port`. Brackets are optional for an IPv6 address without a port.
pub fn parse_endpoint(text: &str) -> Result<Endpoint, EndpointError> {
    if text.contains(['/', '?', '#', '\\', '@']) {
        return Err(EndpointError::NotEndpoint);
    }

    let is_unbracketed_ipv6 = !text.starts_with('[') && text.matches(':').count() > 1;
    let (host, port) = match text.rsplit_once(':') {
        _ if is_unbracketed_ipv6 => (format!("[{text}]"), None),
        Some((host, port)) if !text.ends_with(']') => (host.to_owned(), Some(port)),
        _ => (text.to_owned(), None),
    };

    let port = port.map(parse_port).transpose()?;
    let url = parse_url(&format!("http://{host}/"))?;
    Ok(Endpoint { url, port })
}

/// Returns `true` if a TLS certificate can be valid for `host`. It must be an IP address, or a name
/// consisting of letters, digits, underscores and interior hyphens.
pub fn is_tls_host(host: &Host<&str>) -> bool {
    let Host::Domain(name) = host else { return true };
    let name = name.strip_suffix('.').unwrap_or(name);
    let is_valid_byte = |b: u8| b.is_ascii_alphanumeric() || b == b'_' || b == b'-';
    name.split('.').all(|label| {
        !label.starts_with('-') && !label.ends_with('-') && label.bytes().all(is_valid_byte)
    })
}

fn parse_port(text: &str) -> Result<u16, UrlError> {
    let is_numeric = !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    match text.parse() {
        Ok(port) if is_numeric && port > 0 => Ok(port),
        _ => Err(UrlError::Port),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_valid_endpoints_and_rejects_invalid() {
        for (text, host, port) in [
            ("db.example.com:5432", "db.example.com", Some(5432)),
            ("Example.com", "example.com", None),
            ("192.0.2.1:80", "192.0.2.1", Some(80)),
            ("2001:db8::1", "[2001:db8::1]", None),
            ("[2001:db8::1]:443", "[2001:db8::1]", Some(443)),
            ("0x7f000001:1", "127.0.0.1", Some(1)),
            ("localhost.", "localhost.", None),
        ] {
            let endpoint = parse_endpoint(text).expect(text);
            assert_eq!(endpoint.url.host_str(), Some(host), "{text}");
            assert_eq!(endpoint.port, port, "{text}");
        }
        for text in [
            "",
            ":80",
            "host:",
            "host:0",
            "host:65536",
            "host:+1",
            "http://host",
            "a@b:1",
            "a/b",
            "[fe80::1%25eth0]:1",
            "a b",
            "host:80:80",
            "a..b",
            "\u{0}",
        ] {
            assert!(parse_endpoint(text).is_err(), "{text:?}");
        }
    }
}
