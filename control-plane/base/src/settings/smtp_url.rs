//! Parses `[mail] smtp_url` into a server address, TLS mode and credentials.
//!
//! | URL | Encryption |
//! |---|---|
//! | `smtps://host` | Implicit TLS (port 465) |
//! | `smtp://host` | Opportunistic for another host, and none on loopback (port 25) |
//! | `smtp://host?tls=required` | STARTTLS, without which no email is sent |
//! | `smtp://host?tls=opportunistic` | STARTTLS if the server offers it, with any certificate |
//! | `smtp://host?tls=none` | None |
//!
//! Credentials are only sent over TLS or to a loopback address.

use super::url_password::encode_delimiters;
use lettre::transport::smtp::authentication::Credentials;
use std::net::IpAddr;
use url::{Host, Url};

/// An error from parsing an SMTP URL. Each message continues a sentence that starts with the
/// setting's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SmtpUrlError {
    #[error("must be smtp://host:port or smtps://host:port")]
    InvalidUrl,
    #[error("only supports the query parameters tls=required, tls=opportunistic and tls=none")]
    InvalidQuery,
    #[error("must not include a password without TLS: use smtps:// or ?tls=required")]
    PasswordWithoutTls,
    #[error("must use percent-encoded UTF-8 for the username and password; write % as %25")]
    InvalidEncoding,
}

/// How an SMTP connection is encrypted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SmtpTlsMode {
    Disabled,
    Opportunistic,
    StartTls,
    Implicit,
}

#[derive(Clone)]
pub struct SmtpServer {
    pub url: Url,
    pub port: u16,
    pub tls: SmtpTlsMode,
    pub user: Option<String>,
    pub credentials: Option<Credentials>,
}

impl std::fmt::Debug for SmtpServer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SmtpServer({}:{}, {:?})", self.host(), self.port, self.tls)
    }
}

impl SmtpServer {
    pub fn parse(text: &str) -> Result<Self, SmtpUrlError> {
        let url = Url::parse(&encode_delimiters(text)).map_err(|_| SmtpUrlError::InvalidUrl)?;
        if !matches!(url.scheme(), "smtp" | "smtps") || url.host().is_none() {
            return Err(SmtpUrlError::InvalidUrl);
        }

        let tls = parse_tls_mode(&url)?;
        let credentials = parse_credentials(&url)?;
        let user = percent_decode(url.username()).ok().filter(|user| !user.is_empty());
        let port = url.port().unwrap_or(if url.scheme() == "smtps" { 465 } else { 25 });
        let server = Self { url, port, tls, user, credentials };
        if server.credentials.is_some() && !server.is_secure() {
            Err(SmtpUrlError::PasswordWithoutTls)
        } else {
            Ok(server)
        }
    }

    /// Returns `true` if credentials can be sent without risk of eavesdropping.
    pub(super) fn is_secure(&self) -> bool {
        matches!(self.tls, SmtpTlsMode::StartTls | SmtpTlsMode::Implicit) || is_loopback(&self.url)
    }

    pub fn host(&self) -> &str {
        self.url.host_str().unwrap_or_default()
    }
}

fn parse_tls_mode(url: &Url) -> Result<SmtpTlsMode, SmtpUrlError> {
    let mut pairs = url.query_pairs();
    let first_param = pairs.next();
    if pairs.next().is_some() {
        return Err(SmtpUrlError::InvalidQuery);
    }
    match (url.scheme(), first_param.as_ref().map(|(key, value)| (&**key, &**value))) {
        ("smtps", None | Some(("tls", "required"))) => Ok(SmtpTlsMode::Implicit),
        ("smtp", None) if is_loopback(url) => Ok(SmtpTlsMode::Disabled),
        ("smtp", Some(("tls", "none"))) => Ok(SmtpTlsMode::Disabled),
        ("smtp", Some(("tls", "required"))) => Ok(SmtpTlsMode::StartTls),
        ("smtp", None | Some(("tls", "opportunistic"))) => Ok(SmtpTlsMode::Opportunistic),
        _ => Err(SmtpUrlError::InvalidQuery),
    }
}

fn parse_credentials(url: &Url) -> Result<Option<Credentials>, SmtpUrlError> {
    let Some(password) = url.password() else { return Ok(None) };
    Ok(Some(Credentials::new(percent_decode(url.username())?, percent_decode(password)?)))
}

/// Returns `true` if the server is on the local machine, so that traffic can't be intercepted.
///
/// The `url` crate doesn't parse the hosts of `smtp` URLs, so an IP address may appear as a domain.
fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain("localhost")) => true,
        Some(Host::Domain(name)) => name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback()),
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}

fn percent_decode(text: &str) -> Result<String, SmtpUrlError> {
    hyperverge_protocol::egress::percent_decode(text).ok_or(SmtpUrlError::InvalidEncoding)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_port_tls_mode_and_credentials() {
        for (text, port, tls) in [
            ("smtp://127.0.0.1:2525", 2525, SmtpTlsMode::Disabled),
            ("smtp://mail.example.com", 25, SmtpTlsMode::Opportunistic),
            ("smtp://192.0.2.1", 25, SmtpTlsMode::Opportunistic),
            ("smtp://mail.example.com?tls=none", 25, SmtpTlsMode::Disabled),
            ("smtp://mail.example.com:587?tls=required", 587, SmtpTlsMode::StartTls),
            ("smtp://mail.example.com?tls=opportunistic", 25, SmtpTlsMode::Opportunistic),
            ("smtps://mail.example.com", 465, SmtpTlsMode::Implicit),
            ("smtp://u:p@127.0.0.1", 25, SmtpTlsMode::Disabled),
            ("smtp://u:p@[::1]:26", 26, SmtpTlsMode::Disabled),
            ("smtps://u%40example.com:p%25@mail.example.com", 465, SmtpTlsMode::Implicit),
        ] {
            let server = SmtpServer::parse(text).unwrap_or_else(|error| panic!("{text} {error}"));
            assert_eq!((server.port, server.tls), (port, tls), "{text}");
            assert_eq!(server.credentials.is_some(), text.contains('@'), "{text}");
        }
    }

    #[test]
    fn rejects_invalid_urls() {
        for (text, expected) in [
            ("mail.example.com", SmtpUrlError::InvalidUrl),
            ("http://mail.example.com", SmtpUrlError::InvalidUrl),
            ("smtp://", SmtpUrlError::InvalidUrl),
            ("smtp://mail.example.com?tls=maybe", SmtpUrlError::InvalidQuery),
            ("smtps://mail.example.com?tls=none", SmtpUrlError::InvalidQuery),
            ("smtp://mail.example.com?tls=none&x=1", SmtpUrlError::InvalidQuery),
            ("smtp://u:p@mail.example.com", SmtpUrlError::PasswordWithoutTls),
            ("smtp://u:p@mail.example.com?tls=opportunistic", SmtpUrlError::PasswordWithoutTls),
            ("smtps://u:%zz@mail.example.com", SmtpUrlError::InvalidEncoding),
            ("smtps://u:%ff@mail.example.com", SmtpUrlError::InvalidEncoding),
        ] {
            assert_eq!(SmtpServer::parse(text).err(), Some(expected), "{text}");
        }
        assert_eq!(percent_decode("a%40b%25"), Ok("a@b%".to_owned()));
    }

    #[test]
    fn pasted_password_is_not_read_as_host() {
        for password in ["Ab3/x9k+Qz", "123/abc", "12#abc", "a?b=c", "a@b/c:d"] {
            let url = format!("smtp://me@a.test:{password}@mail.test:587?tls=required");
            let server = SmtpServer::parse(&url).unwrap();
            assert_eq!((server.host(), server.port), ("mail.test", 587));
            assert_eq!(
                server.credentials,
                Some(Credentials::new("me@a.test".into(), password.into()))
            );
        }
    }
}
