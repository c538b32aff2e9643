//! UDP monitors, which send one datagram and wait for a response.

use super::{PortRequirement, ProbeKind, ReasonInfo, TargetFormat};
use crate::limits::{MAX_PATTERN_BYTES, MAX_SEND_BYTES};
use crate::monitor::{MonitorSpec, Problems, is_default};
use serde::{Deserialize, Serialize};

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::Host(PortRequirement::Required),
    has_options: |spec| spec.udp != UdpOptions::default(),
    uses_tls: |_| false,
    login: None,
    validate,
    facts: &[],
    reasons: &[&UNEXPECTED_RESPONSE],
};

pub static UNEXPECTED_RESPONSE: ReasonInfo =
    ReasonInfo { word: "udp_answer", meaning: "unexpected UDP response" };

/// Options for UDP monitors.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct UdpOptions {
    /// The string to send.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub send: Option<String>,
    /// Hex-encoded bytes to send, as an alternative to `send`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub send_hex: Option<String>,
    /// A string that the response must contain. By default, any response is accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect: Option<String>,
    /// Hex-encoded bytes that the response must contain, as an alternative to `expect`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect_hex: Option<String>,
    /// Whether to send the datagram again if no response arrives. Enable this only if the server can
    /// safely receive the payload more than once.
    #[serde(skip_serializing_if = "is_default")]
    pub retransmit: bool,
}

fn validate(spec: &MonitorSpec, problems: &mut Problems) {
    let udp = &spec.udp;
    problems.require(
        udp.send.is_some() != udp.send_hex.is_some(),
        "udp.send",
        "is required unless udp.send_hex is set",
    );
    problems.require(
        udp.expect.is_none() || udp.expect_hex.is_none(),
        "udp.expect",
        "cannot be combined with udp.expect_hex",
    );

    for (field, text, max_bytes) in
        [("udp.send", &udp.send, MAX_SEND_BYTES), ("udp.expect", &udp.expect, MAX_PATTERN_BYTES)]
    {
        let has_valid_length =
            text.as_ref().is_none_or(|text| (1..=max_bytes).contains(&text.len()));
        problems.require(has_valid_length, field, format!("must be 1 to {max_bytes} bytes"));
    }

    for (field, digits, max_bytes) in [
        ("udp.send_hex", &udp.send_hex, MAX_SEND_BYTES),
        ("udp.expect_hex", &udp.expect_hex, MAX_PATTERN_BYTES),
    ] {
        let Some(digits) = digits else { continue };
        let len = hex::decode(digits).unwrap_or_default().len();
        let message = format!("must be 1 to {max_bytes} hex-encoded bytes");
        problems.require((1..=max_bytes).contains(&len), field, message);
    }
}
