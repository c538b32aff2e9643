//! Parses proxy URLs.
//!
//! Unlike a target URL, a proxy URL may contain a user name and password. These are stripped first,
//! and the rest is validated like any other endpoint.

use super::endpoint::{EndpointError, parse_endpoint};
use crate::limits::MAX_PROXY_CREDENTIAL_BYTES;
use url::Url;

/// The protocol of a proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProxyScheme {
    /// An unencrypted HTTP proxy (RFC 9110).
    Http,
    /// An HTTP proxy reached over TLS.
    Https,
    /// A SOCKS5 proxy (RFC 1928).
    Socks5,
}

/// A parsed proxy URL.
#[derive(Clone, PartialEq, Eq)]
pub struct Proxy {
    pub scheme: ProxyScheme,
    /// The host, wrapped in a URL so that it can be passed to
    /// [`super::EgressPolicy::check_url_host`].
    pub url: Url,
    pub port: u16,
    /// The percent-decoded user name and password.
    pub credentials: Option<(String, String)>,
}

impl std::fmt::Debug for Proxy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let host = self.url.host_str().unwrap_or_default();
        write!(f, "Proxy({:?} {host}:{})", self.scheme, self.port)
    }
}

/// An error parsing a proxy URL. The error message is meant to be appended to the name of the
/// invalid field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ProxyUrlError {
    #[error(
        "must be an http://, https:// or socks5:// URL with a host and port, such as \
         http://proxy.example.com:3128"
    )]
    NotProxy,
    #[error(
        "must have a percent-encoded username and password of 1 to 255 bytes each, with no \
         control characters and no colon in the username"
    )]
    Credentials,
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
}

/// Parses `scheme://[user:password@]host:port`.
pub fn parse_proxy(text: &str) -> Result<Proxy, ProxyUrlError> {
    let (scheme, rest) = text.split_once("://").ok_or(ProxyUrlError::NotProxy)?;
    let scheme = match scheme.to_ascii_lowercase().as_str() {
        "http" => ProxyScheme::Http,
        "https" => ProxyScheme::Https,
        "socks5" => ProxyScheme::Socks5,
        _ => return Err(ProxyUrlError::NotProxy),
    };

    let rest = rest.strip_suffix('/').unwrap_or(rest);
    let (credentials, endpoint) = match rest.rsplit_once('@') {
        Some((credentials, endpoint)) => (Some(parse_credentials(credentials)?), endpoint),
        None => (None, rest),
    };

    let endpoint = parse_endpoint(endpoint)?;
    let port = endpoint.port.ok_or(ProxyUrlError::NotProxy)?;
    Ok(Proxy { scheme, url: endpoint.url, port, credentials })
}

fn parse_credentials(text: &str) -> Result<(String, String), ProxyUrlError> {
    let (user, password) = text.split_once(':').ok_or(ProxyUrlError::Credentials)?;
    let decode = |text: &str| {
        let text = percent_decode(text).ok_or(ProxyUrlError::Credentials)?;
        let has_valid_length = (1..=MAX_PROXY_CREDENTIAL_BYTES).contains(&text.len());
        if has_valid_length && !text.chars().any(char::is_control) {
            Ok(text)
        } else {
            Err(ProxyUrlError::Credentials)
        }
    };

    let user = decode(user)?;
    let password = decode(password)?;
    if user.contains(':') { Err(ProxyUrlError::Credentials) } else { Ok((user, password)) }
}

/// Percent-decodes a URL's user name or password. Returns `None` if an escape is incomplete or the
/// result is not UTF-8.
pub fn percent_decode(text: &str) -> Option<String> {
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    let decoded = percent_encoding::percent_decode_str(text).decode_utf8().ok()?;
    text.split('%').skip(1).all(is_escape).then(|| decoded.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_valid_proxy_urls() {
        let credentials = |user: &str, password: &str| Some((user.to_owned(), password.to_owned()));
        for (text, scheme, host, port, expected_credentials) in [
            ("http://proxy.test:3128", ProxyScheme::Http, "proxy.test", 3128, None),
            ("HTTPS://proxy.test:443/", ProxyScheme::Https, "proxy.test", 443, None),
            ("socks5://[2001:db8::1]:1080", ProxyScheme::Socks5, "[2001:db8::1]", 1080, None),
            ("http://u:p@10.0.0.1:1", ProxyScheme::Http, "10.0.0.1", 1, credentials("u", "p")),
            ("socks5://u:a%3a%40:b@h:1", ProxyScheme::Socks5, "h", 1, credentials("u", "a:@:b")),
        ] {
            let proxy = parse_proxy(text).expect(text);
            assert_eq!((proxy.scheme, proxy.port), (scheme, port), "{text}");
            assert_eq!(proxy.url.host_str(), Some(host), "{text}");
            assert_eq!(proxy.credentials, expected_credentials, "{text}");
            assert!(!format!("{proxy:?}").contains("a:@"), "a password is never shown");
        }
    }

    #[test]
    fn rejects_invalid_proxy_urls() {
        let long_password_url = format!("http://u:{}@h:1", "p".repeat(256));
        for text in [
            "",
            "proxy.test:3128",
            "ftp://proxy.test:21",
            "socks4://proxy.test:1080",
            "socks5h://proxy.test:1080",
            "http://proxy.test",
            "http://proxy.test:0",
            "http://:3128",
            "http://proxy.test:3128/path",
            "http://proxy.test:3128?x",
            "http://u@h:1",
            "http://:p@h:1",
            "http://u:@h:1",
            "http://u%3a:p@h:1",
            "http://u:%0d%0aX@h:1",
            "http://u:%zz@h:1",
            "http://u:%f@h:1",
            "http://u:%ff@h:1",
            &long_password_url,
        ] {
            assert!(parse_proxy(text).is_err(), "{text:?}");
        }
        // The last `@` is the separator, so the first is part of the password.
        let proxy = parse_proxy("http://u:p@h:1@i:2").expect("a proxy");
        assert_eq!((proxy.url.host_str(), proxy.port), (Some("i"), 2));
    }
}
