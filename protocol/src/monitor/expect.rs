//! Sections `expect` and `warn`: hard limits and soft limits for what a check sees.
//!
//! Each field applies to the kinds in its comment, or to all kinds, and is refused for others.

use super::options::is_default;
use super::share::Share;
use super::status::{self, StatusRange};
use crate::duration::Span;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a check must see. Otherwise it fails.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Expect {
    /// http: `"204"`, `"200-299"` or `"2xx"`; one of them, or a list.
    #[serde(deserialize_with = "status::ranges")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>, example = json!(["200-299"])))]
    pub status: Vec<StatusRange>,
    /// The longest time that all phases together may take (icmp: the lookup and the mean round
    /// trip).
    pub latency: Option<Span>,
    /// http: the longest time from the start of the check to the first byte of the body.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_byte: Option<Span>,
    /// http: a substring of the answer's body.
    pub body: Option<String>,
    /// The leaf certificate must be good for at least this many days. A share such as `"25%"` is kept in
    /// `certificate_share`.
    pub certificate_days: Option<u32>,
    /// The leaf certificate must be good for at least this share of its lifetime.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_share: Option<Share>,
    /// http: a text that the body must not contain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_without: Option<String>,
    /// http: a regular expression that the body must match somewhere.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_regex: Option<String>,
    /// http: headers by name, each with a regular expression for its value.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// http: a JSON Schema that the body must satisfy.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Object>))]
    pub schema: Option<serde_json::Value>,
    /// The certificate, and every one that it depends on, must be good for at least this many days.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain_days: Option<u32>,
    /// The same as `chain_days`, as a share of the certificate's lifetime.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain_share: Option<Share>,
    /// icmp: percent of requests that may get no answer, 0 to 99. By default one answer is enough.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<u8>,
    /// icmp: how much round trips may vary, as the mean difference from one to the next.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jitter: Option<Span>,
    /// dns: accepted response codes, such as `NOERROR` (the default) or `NXDOMAIN`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rcode: Vec<String>,
    /// dns: data of records, as in a zone file, that must be among the answers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub answers: Vec<String>,
    /// dns: whether other answers are a failure.
    #[serde(skip_serializing_if = "is_default")]
    pub answers_only: bool,
    /// dns: the shortest time to live that an answer may have.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<Span>,
    /// dns: whether the server must be authoritative (AA), or must not be.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub authoritative: Option<bool>,
    /// dns: data of records that must be in the authority section.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub authority: Vec<String>,
}

/// Soft limits. A check that exceeds one is `degraded`. Fields as in [`Expect`].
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
    pub certificate_share: Option<Share>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain_days: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chain_share: Option<Share>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jitter: Option<Span>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<Span>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Object>))]
    pub schema: Option<serde_json::Value>,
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
