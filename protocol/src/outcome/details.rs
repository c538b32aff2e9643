//! What a check found besides its outcome and phases, for each kind.
//!
//! The link and the database use the encoded `wire::Details`. The API shows these types as JSON.

use super::{AnswerHeader, Measurements, Reason, StepResult};
use crate::limits::{ADDRESSES, DETAIL_ANSWERS};
use crate::probes::{KindFacts, cut};
use crate::wire;
use serde::Serialize;

/// Facts of one check. A kind without facts omits its part.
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
    /// Addresses that failed before one answered. With `network.each_address`, all that failed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub failed_addresses: Vec<FailedAddress>,
    /// The numbers of the monitor's `measure`.
    #[serde(skip_serializing_if = "Measurements::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub measurements: Measurements,
    /// The steps of a flow that ran, in order. Older agents report only `flow.times`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub steps: Vec<StepResult>,
    // Facts of all later kinds. Not a doc comment: it would make a schema that nobody can flatten.
    #[serde(flatten)]
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub facts: KindFacts,
}

/// An address of the target that failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FailedAddress {
    pub address: String,
    /// The same words as the reason of a result.
    pub reason: String,
}

impl FailedAddress {
    pub fn new(address: std::net::IpAddr, reason: Option<Reason>) -> Self {
        let reason = reason.map(Reason::as_str).unwrap_or_default();
        Self { address: address.to_string(), reason }
    }
}

/// Facts of the last answer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HttpFacts {
    /// `1.0`, `1.1`, `2` or `3`.
    pub version: String,
    /// SHA-256 of the body, 64 hex digits. Only for monitors that compare bodies.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub body_sha256: String,
    /// Microseconds from the start of the check to the first byte of the body. Only for streams,
    /// and for monitors that limit it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_byte_us: Option<u64>,
    /// The headers of a failed answer. Cookies are left out, and `***` replaces secrets.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub headers: Vec<AnswerHeader>,
}

/// Facts of the handshake whose certificate expires first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TlsFacts {
    /// `1.2` or `1.3`.
    pub version: String,
    /// IANA's name, such as `TLS_AES_128_GCM_SHA256`.
    pub cipher: String,
    /// SHA-256 of the leaf certificate, 64 hex digits.
    pub fingerprint: String,
    /// When the leaf expires, Unix seconds.
    pub leaf_expires_s: i64,
    /// How long the leaf is valid in total, seconds. 0 from old agents, which do not report it.
    pub lifetime_s: i64,
    /// When the first certificate of the chain expires, the leaf included, Unix seconds.
    pub chain_expires_s: i64,
    /// Who that certificate belongs to, if not the leaf. Only the agent's messages use it, so it is
    /// not sent.
    #[serde(skip)]
    pub chain_subject: String,
    /// Common name or first alternative name of the leaf.
    pub subject: String,
    /// Common name of the leaf's issuer.
    pub issuer: String,
}

/// Facts of the answer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DnsFacts {
    /// IANA's name, such as `NXDOMAIN`.
    pub rcode: String,
    /// Data of the records of the requested type, sorted. At most 32.
    pub answers: Vec<String>,
    /// The lowest TTL among them, seconds.
    pub ttl_s: Option<u32>,
    pub authoritative: bool,
    /// The answer over UDP was truncated, so the query was repeated over TCP.
    pub truncated: bool,
}

/// Facts of all echo requests of a check. Round trips are in microseconds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IcmpFacts {
    pub sent: u32,
    pub received: u32,
    pub min_us: Option<u64>,
    pub mean_us: Option<u64>,
    pub max_us: Option<u64>,
    /// Mean difference between one round trip and the next (RFC 3393, without its sign).
    pub jitter_us: Option<u64>,
}

impl IcmpFacts {
    /// Percent of the requests without an answer, rounded up.
    pub fn loss_percent(&self) -> u32 {
        match self.sent {
            0 => 0,
            sent => (sent.saturating_sub(self.received) * 100).div_ceil(sent),
        }
    }
}

impl Details {
    /// Encodes the facts for the link. Texts and lists are cut to their limits.
    pub fn to_wire(&self) -> wire::Details {
        wire::Details {
            http_version: self.http.as_ref().map(|http| cut(&http.version)).unwrap_or_default(),
            body_sha256: self
                .http
                .as_ref()
                .map(|http| bytes(&http.body_sha256))
                .unwrap_or_default(),
            first_byte_us: self.http.as_ref().and_then(|http| http.first_byte_us),
            headers: AnswerHeader::to_wire(self.http.as_ref().map_or(&[], |http| &http.headers)),
            tls: self.tls.as_ref().map(|tls| wire::TlsDetails {
                version: cut(&tls.version),
                cipher: cut(&tls.cipher),
                fingerprint: bytes(&tls.fingerprint),
                leaf_expires_s: tls.leaf_expires_s,
                lifetime_s: tls.lifetime_s,
                chain_expires_s: tls.chain_expires_s,
                subject: cut(&tls.subject),
                issuer: cut(&tls.issuer),
            }),
            dns: self.dns.as_ref().map(|dns| wire::DnsDetails {
                rcode: cut(&dns.rcode),
                answers: dns.answers.iter().take(DETAIL_ANSWERS).map(|data| cut(data)).collect(),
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
            failed_addresses: (self.failed_addresses.iter().take(ADDRESSES).cloned())
                .map(|FailedAddress { address, reason }| wire::FailedAddress { address, reason })
                .collect(),
        }
    }

    /// Decodes facts from the link. Parts beyond the limits are cut.
    pub fn from_wire(details: &wire::Details) -> Self {
        Self {
            http: (!details.http_version.is_empty()).then(|| HttpFacts {
                version: cut(&details.http_version),
                body_sha256: digits(&details.body_sha256),
                first_byte_us: details.first_byte_us,
                headers: AnswerHeader::from_wire(&details.headers),
            }),
            tls: details.tls.as_ref().map(|tls| TlsFacts {
                version: cut(&tls.version),
                cipher: cut(&tls.cipher),
                fingerprint: digits(&tls.fingerprint),
                leaf_expires_s: tls.leaf_expires_s,
                lifetime_s: tls.lifetime_s,
                chain_expires_s: tls.chain_expires_s,
                chain_subject: String::new(),
                subject: cut(&tls.subject),
                issuer: cut(&tls.issuer),
            }),
            dns: details.dns.as_ref().map(|dns| DnsFacts {
                rcode: cut(&dns.rcode),
                answers: dns.answers.iter().take(DETAIL_ANSWERS).map(|data| cut(data)).collect(),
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
            facts: KindFacts::from_wire(&details.facts),
            measurements: Measurements::from_wire(&details.measurements),
            steps: StepResult::from_wire(&details.steps),
            failed_addresses: (details.failed_addresses.iter().take(ADDRESSES))
                .map(|one| FailedAddress { address: cut(&one.address), reason: cut(&one.reason) })
                .collect(),
        }
    }
}

/// Reads the hex digits of a SHA-256.
fn bytes(digits: &str) -> bytes::Bytes {
    hex::decode(digits).unwrap_or_default().into()
}

/// Writes a SHA-256 as hex digits. Bytes beyond its length are cut.
fn digits(bytes: &[u8]) -> String {
    hex::encode(&bytes[..bytes.len().min(32)])
}
