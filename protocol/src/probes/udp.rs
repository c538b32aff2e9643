//! UDP monitors, which send one datagram and wait for a response.

use super::{Port, ProbeKind, ReasonInfo, Target};
use crate::limits::{PATTERN_BYTES, SEND_BYTES};
use crate::monitor::{MonitorSpec, Problems};
use serde::{Deserialize, Serialize};

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: Target::Host(Port::Required),
    has_options: |spec| spec.udp != UdpOptions::default(),
    speaks_tls: |_| false,
    login: None,
    check,
    facts: &[],
    reasons: &[&OTHER_ANSWER],
};

pub static OTHER_ANSWER: ReasonInfo =
    ReasonInfo { word: "udp_answer", meaning: "its answer is not the expected one" };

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
}

fn check(spec: &MonitorSpec, found: &mut Problems) {
    let udp = &spec.udp;
    found.unless(
        udp.send.is_some() != udp.send_hex.is_some(),
        "udp.send",
        "must be there, or udp.send_hex: a server answers only what it is asked",
    );
    found.unless(
        udp.expect.is_none() || udp.expect_hex.is_none(),
        "udp.expect",
        "must be absent when udp.expect_hex is there",
    );

    for (field, text, most) in
        [("udp.send", &udp.send, SEND_BYTES), ("udp.expect", &udp.expect, PATTERN_BYTES)]
    {
        let fits = text.as_ref().is_none_or(|text| (1..=most).contains(&text.len()));
        found.unless(fits, field, format!("must be 1 to {most} bytes"));
    }

    for (field, digits, most) in [
        ("udp.send_hex", &udp.send_hex, SEND_BYTES),
        ("udp.expect_hex", &udp.expect_hex, PATTERN_BYTES),
    ] {
        let Some(digits) = digits else { continue };
        let bytes = hex::decode(digits).unwrap_or_default().len();
        let rule = format!("must be pairs of hexadecimal digits, for 1 to {most} bytes");
        found.unless((1..=most).contains(&bytes), field, rule);
    }
}
