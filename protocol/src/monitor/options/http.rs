//! Section `http`.

use super::{Auth, Graphql, is_default};
use crate::json::trimmed;
use crate::limits::RESPONSE_BODY_BYTES;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Options of `kind: http`. `auth`, `proxy` and `verify` also apply to `flow`, `websocket` and `grpc`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HttpOptions {
    pub method: Method,
    pub headers: BTreeMap<String, String>,
    pub body: Option<String>,
    /// Sends a GraphQL query as a POST. The check fails if the answer has `errors`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub graphql: Option<Box<Graphql>>,
    /// Redirects to follow; 0 checks the first answer.
    pub redirects: u8,
    /// A redirect fails the check unless it leads to this URL or below its path. Also for `flow`.
    #[serde(deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub redirects_within: Option<String>,
    /// Whether certificates must be valid.
    pub verify: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub version: HttpVersion,
    /// Credentials. They are sent only to the target's own origin, never to where it redirects.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth: Option<Auth>,
    /// `http://`, `https://` or `socks5://` with host and port, and with user and password if the
    /// proxy needs them.
    #[serde(deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub proxy: Option<String>,
    /// Ask for a compressed answer (gzip, br, zstd). Compressed answers are always decoded.
    #[serde(skip_serializing_if = "is_default")]
    pub compression: bool,
    /// Bytes of the decoded body to read; the rest is cut off. The default is 1 MiB, and the most 16 MiB.
    #[serde(skip_serializing_if = "is_whole")]
    pub body_limit: u32,
    /// The answer does not end, as with server-sent events. The check ends when its expectations hold.
    #[serde(skip_serializing_if = "is_default")]
    pub stream: bool,
    /// Whether to name the check in the header `X-Hyperverge-Check`.
    #[serde(skip_serializing_if = "is_true")]
    pub identify: bool,
    /// A header that names the server behind a load balancer, such as `X-Served-By`. Failed checks
    /// show its value.
    #[serde(deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub node_header: Option<String>,
    /// Whether `{{uuid}}` and times such as `{{now}}` are filled in, in target, headers and body.
    #[serde(skip_serializing_if = "is_default")]
    pub placeholders: bool,
}

/// Methods a check may use.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum Method {
    #[default]
    Get,
    Head,
    Post,
    Put,
    Patch,
    Delete,
    Options,
}

impl Method {
    /// The word in the request line.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Get => "GET",
            Self::Head => "HEAD",
            Self::Post => "POST",
            Self::Put => "PUT",
            Self::Patch => "PATCH",
            Self::Delete => "DELETE",
            Self::Options => "OPTIONS",
        }
    }
}

/// The version of HTTP to use.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum HttpVersion {
    /// The version that TLS negotiates, 2 or 1.1. Without TLS: 1.1.
    #[default]
    #[serde(rename = "auto")]
    Auto,
    #[serde(rename = "1.1")]
    Http11,
    /// Without TLS: with prior knowledge (RFC 9113, section 3.3).
    #[serde(rename = "2")]
    Http2,
    /// Over QUIC; `https` only.
    #[serde(rename = "3")]
    Http3,
}

impl HttpOptions {
    /// Only the options that every kind has which speaks HTTP.
    #[must_use]
    pub fn shared(&self) -> Self {
        let (auth, proxy) = (self.auth.clone(), self.proxy.clone());
        let redirects_within = self.redirects_within.clone();
        Self { auth, proxy, redirects_within, verify: self.verify, ..Self::default() }
    }

    /// The names between double braces in a request with these options to `url`.
    pub fn placeholders_in<'a>(&'a self, url: &'a str) -> impl Iterator<Item = &'a str> {
        let texts = self.headers.values().chain(&self.body).map(String::as_str).chain([url]);
        let variables = self.graphql.iter().flat_map(|it| it.variable_texts());
        texts.chain(variables).flat_map(crate::placeholders::names)
    }

    /// Whether the monitor reads more of a body than the default.
    pub fn takes_large_body(&self) -> bool {
        self.body_limit as usize > RESPONSE_BODY_BYTES
    }
}

impl Default for HttpOptions {
    fn default() -> Self {
        Self {
            method: Method::default(),
            headers: BTreeMap::new(),
            body: None,
            graphql: None,
            redirects: 5,
            redirects_within: None,
            verify: true,
            version: HttpVersion::Auto,
            auth: None,
            proxy: None,
            compression: false,
            body_limit: RESPONSE_BODY_BYTES as u32,
            stream: false,
            identify: true,
            node_header: None,
            placeholders: false,
        }
    }
}

fn is_whole(bytes: &u32) -> bool {
    *bytes as usize == RESPONSE_BODY_BYTES
}

fn is_true(value: &bool) -> bool {
    *value
}
