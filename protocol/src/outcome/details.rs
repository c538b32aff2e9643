//! Kind-specific details of a check result, beyond its outcome and timings.
//!
//! They are transmitted and stored as encoded `wire::Details`, and returned by the API as JSON.

use super::{Measurements, Reason, ResponseHeader, StepResult};
use crate::limits::{MAX_ADDRESSES, MAX_OTHER_TLS_HOSTS, MAX_STORED_DNS_ANSWERS};
use crate::probes::{KindFacts, sanitise_detail};
use crate::wire;
use serde::Serialize;
use std::collections::BTreeMap;

/// Protocol-specific details of a check. Sections that do not apply are omitted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Details {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http: Option<HttpFacts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsFacts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dns: Option<DnsFacts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub icmp: Option<IcmpFacts>,
    /// IP addresses that failed before one responded. With `network.each_address`, every address
    /// that failed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub failed_addresses: Vec<FailedAddress>,
    /// The values of the custom metrics defined in the monitor's `measure` field.
    #[serde(skip_serializing_if = "Measurements::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub measurements: Measurements,
    /// The flow steps that ran, in order. Results stored by early versions contain only `flow.times`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub steps: Vec<StepResult>,
    /// How many times a DNS, NTP or UDP query was sent again because no response had arrived.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retransmissions: Option<u32>,
    // Details reported by the other monitor kinds. This must not be a doc comment, because the
    // generated OpenAPI schema could then not be flattened.
    #[serde(flatten)]
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub facts: KindFacts,
}

/// A target IP address that failed during a check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FailedAddress {
    pub address: String,
    /// The failure reason. Uses the same values as a result's `reason`.
    pub reason: String,
}

impl FailedAddress {
    pub fn new(address: std::net::IpAddr, reason: Option<Reason>) -> Self {
        let reason = reason.map(Reason::as_str).unwrap_or_default();
        Self { address: address.to_string(), reason }
    }
}

/// Details of the final HTTP response.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HttpFacts {
    /// The HTTP version: `1.0`, `1.1`, `2` or `3`.
    pub version: String,
    /// SHA-256 hash of the body, as 64 hex digits. Present only for monitors that compare bodies
    /// across regions.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub body_sha256: String,
    /// Time from the start of the check to the first byte of the body, in microseconds. Present
    /// only for streams and monitors with a `first_byte` threshold.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_byte_us: Option<u64>,
    /// The response headers of a failed check. Other checks keep only those that identify a backend
    /// or version. Cookies are omitted, and secrets are replaced with `***`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub headers: Vec<ResponseHeader>,
}

/// Details of the TLS handshake. If there were several, this is the one whose certificate expires
/// first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TlsFacts {
    /// The TLS version: `1.2` or `1.3`.
    pub version: String,
    /// The IANA name of the cipher suite, such as `TLS_AES_128_GCM_SHA256`.
    pub cipher: String,
    /// SHA-256 fingerprint of the leaf certificate, as 64 hex digits.
    pub fingerprint: String,
    /// The leaf certificate's expiry time, in seconds since the Unix epoch.
    pub leaf_expires_s: i64,
    /// The leaf certificate's total validity period in seconds, or 0 in results stored by early
    /// versions.
    pub lifetime_s: i64,
    /// The earliest expiry time of any certificate in the chain, including the leaf, in seconds
    /// since the Unix epoch.
    pub chain_expires_s: i64,
    /// Subject of the certificate that expires first, if that is not the leaf. It is only used in
    /// the agent's messages, so it is not transmitted.
    #[serde(skip)]
    pub chain_subject: String,
    /// The leaf certificate's common name or first subject alternative name.
    pub subject: String,
    /// Common name of the leaf's issuer.
    pub issuer: String,
    /// The host that presented the certificate, with its port unless that is 443. After a redirect
    /// or in a flow, this may not be the target. Omitted by agents up to 0.6.0.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub host: String,
    /// The leaf certificate's expiry time on each other host that the check connected to, in
    /// seconds since the Unix epoch. Contains the 16 hosts whose certificates expire first.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub other_hosts: BTreeMap<String, i64>,
}

/// Details of the DNS response.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DnsFacts {
    /// The IANA name of the response code, such as `NXDOMAIN`.
    pub rcode: String,
    /// The data of up to 32 records of the requested type, in sorted order.
    pub answers: Vec<String>,
    /// The lowest TTL of the answers, in seconds.
    pub ttl_s: Option<u32>,
    pub authoritative: bool,
    /// Whether the UDP response was truncated and the query was retried over TCP.
    pub truncated: bool,
}

/// Statistics for a check's ICMP echo requests. Round-trip times are in microseconds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IcmpFacts {
    pub sent: u32,
    pub received: u32,
    pub min_us: Option<u64>,
    pub mean_us: Option<u64>,
    pub max_us: Option<u64>,
    /// Mean absolute difference between consecutive round-trip times (see RFC 3393).
    pub jitter_us: Option<u64>,
}

impl IcmpFacts {
    /// Returns the packet loss in percent, rounded up.
    pub fn loss_percent(&self) -> u32 {
        match self.sent {
            0 => 0,
            sent => (sent.saturating_sub(self.received) * 100).div_ceil(sent),
        }
    }
}

impl Details {
    /// Converts to the wire format, truncating strings and lists to their limits.
    pub fn to_wire(&self) -> wire::Details {
        wire::Details {
            http_version: self
                .http
                .as_ref()
                .map(|http| sanitise_detail(&http.version))
                .unwrap_or_default(),
            body_sha256: self
                .http
                .as_ref()
                .map(|http| decode_sha256(&http.body_sha256))
                .unwrap_or_default(),
            first_byte_us: self.http.as_ref().and_then(|http| http.first_byte_us),
            retransmissions: self.retransmissions,
            headers: ResponseHeader::to_wire(self.http.as_ref().map_or(&[], |http| &http.headers)),
            tls: self.tls.as_ref().map(|tls| wire::TlsDetails {
                version: sanitise_detail(&tls.version),
                cipher: sanitise_detail(&tls.cipher),
                fingerprint: decode_sha256(&tls.fingerprint),
                leaf_expires_s: tls.leaf_expires_s,
                lifetime_s: tls.lifetime_s,
                chain_expires_s: tls.chain_expires_s,
                subject: sanitise_detail(&tls.subject),
                issuer: sanitise_detail(&tls.issuer),
                host: sanitise_detail(&tls.host),
                other_hosts: limit_hosts(&tls.other_hosts),
            }),
            dns: self.dns.as_ref().map(|dns| wire::DnsDetails {
                rcode: sanitise_detail(&dns.rcode),
                answers: dns
                    .answers
                    .iter()
                    .take(MAX_STORED_DNS_ANSWERS)
                    .map(|data| sanitise_detail(data))
                    .collect(),
                ttl_s: dns.ttl_s,
                authoritative: dns.authoritative,
                truncated: dns.truncated,
            }),
            icmp: self.icmp.as_ref().map(|icmp| wire::IcmpDetails {
                sent: icmp.sent,
                received: icmp.received,
                min_us: icmp.min_us,
                mean_us: icmp.mean_us,
                max_us: icmp.max_us,
                jitter_us: icmp.jitter_us,
            }),
            facts: self.facts.to_wire(),
            trace_seed: 0,
            failure_json: bytes::Bytes::new(),
            measurements: self.measurements.to_wire(),
            steps: self.steps.iter().map(StepResult::to_wire).collect(),
            failed_addresses: (self.failed_addresses.iter().take(MAX_ADDRESSES).cloned())
                .map(|FailedAddress { address, reason }| wire::FailedAddress { address, reason })
                .collect(),
        }
    }

    /// Converts from the wire format, truncating strings and lists to their limits.
    pub fn from_wire(details: &wire::Details) -> Self {
        Self {
            http: (!details.http_version.is_empty()).then(|| HttpFacts {
                version: sanitise_detail(&details.http_version),
                body_sha256: encode_sha256(&details.body_sha256),
                first_byte_us: details.first_byte_us,
                headers: ResponseHeader::from_wire(&details.headers),
            }),
            tls: details.tls.as_ref().map(|tls| TlsFacts {
                version: sanitise_detail(&tls.version),
                cipher: sanitise_detail(&tls.cipher),
                fingerprint: encode_sha256(&tls.fingerprint),
                leaf_expires_s: tls.leaf_expires_s,
                lifetime_s: tls.lifetime_s,
                chain_expires_s: tls.chain_expires_s,
                chain_subject: String::new(),
                subject: sanitise_detail(&tls.subject),
                issuer: sanitise_detail(&tls.issuer),
                host: sanitise_detail(&tls.host),
                other_hosts: limit_hosts(&tls.other_hosts),
            }),
            dns: details.dns.as_ref().map(|dns| DnsFacts {
                rcode: sanitise_detail(&dns.rcode),
                answers: dns
                    .answers
                    .iter()
                    .take(MAX_STORED_DNS_ANSWERS)
                    .map(|data| sanitise_detail(data))
                    .collect(),
                ttl_s: dns.ttl_s,
                authoritative: dns.authoritative,
                truncated: dns.truncated,
            }),
            icmp: details.icmp.as_ref().map(|icmp| IcmpFacts {
                sent: icmp.sent,
                received: icmp.received,
                min_us: icmp.min_us,
                mean_us: icmp.mean_us,
                max_us: icmp.max_us,
                jitter_us: icmp.jitter_us,
            }),
            retransmissions: details.retransmissions,
            facts: KindFacts::from_wire(&details.facts),
            measurements: Measurements::from_wire(&details.measurements),
            steps: StepResult::from_wire(&details.steps),
            failed_addresses: (details.failed_addresses.iter().take(MAX_ADDRESSES))
                .map(|failure| FailedAddress {
                    address: sanitise_detail(&failure.address),
                    reason: sanitise_detail(&failure.reason),
                })
                .collect(),
        }
    }
}

/// Keeps the hosts whose certificates expire first.
fn limit_hosts(expiries: &BTreeMap<String, i64>) -> BTreeMap<String, i64> {
    let mut hosts = Vec::from_iter(expiries);
    hosts.sort_by_key(|(_, expires_s)| **expires_s);
    hosts.truncate(MAX_OTHER_TLS_HOSTS);
    hosts.into_iter().map(|(host, expires_s)| (sanitise_detail(host), *expires_s)).collect()
}

/// Decodes a hex-encoded SHA-256 hash.
fn decode_sha256(digits: &str) -> bytes::Bytes {
    hex::decode(digits).unwrap_or_default().into()
}

/// Hex-encodes a SHA-256 hash, ignoring anything after the first 32 bytes.
fn encode_sha256(bytes: &[u8]) -> String {
    hex::encode(&bytes[..bytes.len().min(32)])
}
