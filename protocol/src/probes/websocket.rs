//! WebSocket monitors, which open a connection (RFC 6455) and wait for a response.

use super::{ProbeKind, Target};
use crate::limits::{HEADERS, PATTERN_BYTES, SEND_BYTES};
use crate::monitor::{MonitorSpec, Problems};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: Target::Socket,
    has_options: |spec| spec.websocket != WebsocketOptions::default(),
    speaks_tls: |spec| as_http(&spec.target).starts_with("https:"),
    login: None,
    check,
    facts: &[],
    reasons: &[],
};

/// Options for WebSocket monitors. If `send` is omitted, the server must respond to a ping.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct WebsocketOptions {
    /// Headers for the handshake request, such as `Authorization` and `Sec-WebSocket-Protocol`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// A text message to send.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub send: Option<String>,
    /// A string to wait for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect: Option<String>,
}

/// Returns the URL for the handshake request, for example by converting `wss://` to `https://`.
pub fn as_http(target: &str) -> String {
    let (scheme, rest) = target.split_once(':').unwrap_or((target, ""));
    match scheme.to_ascii_lowercase().as_str() {
        "ws" | "http" => format!("http:{rest}"),
        "wss" | "https" => format!("https:{rest}"),
        _ => target.to_owned(),
    }
}

fn check(spec: &MonitorSpec, found: &mut Problems) {
    let options = &spec.websocket;
    for (field, text, most) in [
        ("websocket.send", &options.send, SEND_BYTES),
        ("websocket.expect", &options.expect, PATTERN_BYTES),
    ] {
        let fits = text.as_ref().is_none_or(|text| (1..=most).contains(&text.len()));
        found.unless(fits, field, format!("must be 1 to {most} bytes"));
    }

    found.unless(options.headers.len() <= HEADERS, "websocket.headers", "must be at most 64");
    let is_token = |c: char| c.is_ascii_alphanumeric() || "!#$%&'*+-.^_`|~".contains(c);
    for (name, value) in options.headers.iter().take(HEADERS) {
        let fits = !name.is_empty()
            && name.chars().all(is_token)
            && value.len() <= SEND_BYTES
            && !value.chars().any(char::is_control);
        let rule = "must be a header's name and its value on one line";
        found.unless(fits, &format!("websocket.headers.{name}"), rule);
    }
}
