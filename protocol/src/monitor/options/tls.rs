//! The `tls` section, which configures trust and handshake parameters for all checks that use TLS.

use super::is_default;
use crate::json::trimmed;
use serde::{Deserialize, Deserializer, Serialize};

/// Options for TLS connections to the target.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TlsOptions {
    /// Whether to verify TLS certificates. Equivalent to `http.verify`.
    #[serde(skip_serializing_if = "is_true")]
    pub verify: bool,
    /// The server name to use for SNI and certificate verification. Defaults to the target host.
    #[serde(deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub server_name: Option<String>,
    /// PEM-encoded CA certificates to trust instead of the public roots and those configured on the
    /// agent.
    #[serde(deserialize_with = "deserialize_pem", skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// The PEM-encoded client certificate chain for mTLS, starting with the leaf.
    #[serde(deserialize_with = "deserialize_pem", skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
    /// The private key of `certificate` (PEM: PKCS#8, PKCS#1 or SEC1).
    #[serde(deserialize_with = "deserialize_pem", skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// SHA-256 fingerprints (64 hex digits) of accepted leaf certificates.
    #[serde(deserialize_with = "deserialize_pins", skip_serializing_if = "Vec::is_empty")]
    pub pins: Vec<String>,
    /// The minimum TLS version to accept.
    #[serde(skip_serializing_if = "is_default")]
    pub min_version: TlsVersion,
    /// ALPN protocols to offer, for `tls` and `tcp` monitors.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub alpn: Vec<String>,
    /// The protocol used to upgrade a plain-text connection to TLS, for `tls` and `tcp` monitors.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub starttls: Option<StartTls>,
}

/// A supported TLS version. Checks fail with `tls_weak` if the server only offers older versions.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum TlsVersion {
    #[default]
    #[serde(rename = "1.2")]
    Tls12,
    #[serde(rename = "1.3")]
    Tls13,
}

/// A protocol that upgrades a plain-text connection to TLS.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum StartTls {
    /// SMTP `STARTTLS` (RFC 3207).
    Smtp,
    /// IMAP `STARTTLS` (RFC 9051).
    Imap,
    /// POP3 `STLS` (RFC 2595).
    Pop3,
    /// FTP `AUTH TLS` (RFC 4217).
    Ftp,
    /// The LDAP StartTLS operation (RFC 4511, section 4.14).
    Ldap,
    /// PostgreSQL's `SSLRequest` message.
    Postgres,
    /// MySQL's capability exchange.
    Mysql,
}

impl Default for TlsOptions {
    fn default() -> Self {
        Self {
            verify: true,
            server_name: None,
            ca: None,
            certificate: None,
            key: None,
            pins: Vec::new(),
            min_version: TlsVersion::default(),
            alpn: Vec::new(),
            starttls: None,
        }
    }
}

fn is_true(value: &bool) -> bool {
    *value
}

/// Removes the colons and spaces with which OpenSSL and browsers print a fingerprint.
fn deserialize_pins<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    let mut pins = Vec::<String>::deserialize(deserializer)?;
    pins.iter_mut().for_each(|pin| pin.retain(|c| c != ':' && !c.is_whitespace()));
    Ok(pins)
}

/// Repairs PEM that was indented or concatenated, because the PEM parser skips a block that doesn't
/// start at the beginning of a line.
fn deserialize_pem<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let repair = |pem: String| {
        // The previous file may lack its final line ending.
        let pem = pem.replace('\u{feff}', "").replace("----------BEGIN", "-----\n-----BEGIN");
        pem.split_inclusive('\n')
            .map(|line| line.trim_start_matches([' ', '\t', '\u{a0}']))
            .collect()
    };
    Ok(Option::<String>::deserialize(deserializer)?.map(repair))
}
