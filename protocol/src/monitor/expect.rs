//! The `expect` and `warn` sections, which set failure and warning thresholds for check results.
//!
//! A field applies to all monitor kinds unless its description says otherwise, in which case it is
//! rejected for other kinds.

use super::options::is_default;
use super::percentage::Percentage;
use super::status::{self, StatusRange};
use crate::duration::Span;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Conditions that a check must meet in order to pass.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Expect {
    /// Accepted HTTP status codes, such as `"204"`, `"200-299"` or `"2xx"`. Specify a single value
    /// or a list. HTTP only.
    #[serde(deserialize_with = "status::deserialize_ranges")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>, example = json!(["200-299"])))]
    pub status: Vec<StatusRange>,
    /// Maximum response time, summed over all phases. For ICMP, this is the DNS lookup plus the
    /// mean round-trip time.
    pub latency: Option<Span>,
    /// Maximum time from the start of the check to the first byte of the body. HTTP only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_byte: Option<Span>,
    /// A string that the response body must contain. HTTP only.
    pub body: Option<String>,
    /// Minimum number of days until the leaf certificate expires. A percentage such as `"25%"` is
    /// also accepted, and is stored in `certificate_share`.
    pub certificate_days: Option<u32>,
    /// Minimum percentage of the leaf certificate's lifetime that must remain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_share: Option<Percentage>,
    /// A string that the response body must not contain. HTTP only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_without: Option<String>,
    /// A regular expression that must match part of the response body. HTTP only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_regex: Option<String>,
    /// Required response headers, mapping each name to a regular expression for its value. HTTP
    /// only.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// A JSON Schema that the response body must satisfy. HTTP only.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Object>))]
    pub schema: Option<serde_json::Value>,
    /// Minimum number of days until any certificate in the chain expires.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain_days: Option<u32>,
    /// Minimum time until any certificate in the chain expires, as a percentage of the
    /// certificate's lifetime.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain_share: Option<Percentage>,
    /// Maximum packet loss in percent, from 0 to 99. By default, a single reply is enough. ICMP
    /// only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<u8>,
    /// Maximum jitter, measured as the mean difference between consecutive round-trip times. ICMP
    /// only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jitter: Option<Span>,
    /// Accepted response codes, such as `NOERROR` (the default) or `NXDOMAIN`. DNS only.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rcode: Vec<String>,
    /// Record data, in zone file format, that must appear in the answer section. DNS only.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub answers: Vec<String>,
    /// Whether the check fails if the response contains records not listed in `answers`. DNS only.
    #[serde(skip_serializing_if = "is_default")]
    pub answers_only: bool,
    /// Minimum TTL of each answer. DNS only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<Span>,
    /// The required value of the authoritative answer (AA) flag. DNS only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub authoritative: Option<bool>,
    /// Record data that must appear in the authority section. DNS only.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub authority: Vec<String>,
}

/// Warning thresholds. A check that exceeds any of them is `degraded`. The fields have the same
/// meaning as in `expect`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Warn {
    pub latency: Option<Span>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_byte: Option<Span>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    pub certificate_days: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_share: Option<Percentage>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain_days: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain_share: Option<Percentage>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jitter: Option<Span>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<Span>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Object>))]
    pub schema: Option<serde_json::Value>,
    /// CEL expressions, written like those in the monitor's `assert`. A check is `degraded` if any of
    /// them is false or can't be evaluated.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub assert: Vec<String>,
}

impl Default for Expect {
    fn default() -> Self {
        Self {
            status: vec![StatusRange { first: 200, last: 299 }],
            latency: None,
            first_byte: None,
            body: None,
            certificate_days: None,
            certificate_share: None,
            body_without: None,
            body_regex: None,
            headers: BTreeMap::new(),
            schema: None,
            chain_days: None,
            chain_share: None,
            loss: None,
            jitter: None,
            rcode: Vec::new(),
            answers: Vec::new(),
            answers_only: false,
            ttl: None,
            authoritative: None,
            authority: Vec::new(),
        }
    }
}
