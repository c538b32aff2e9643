//! gRPC monitors, which use the standard health checking protocol (`grpc.health.v1`).

use super::{PortRequirement, ProbeKind, ReasonInfo, TargetFormat};
use crate::limits::{MAX_HEADERS, MAX_SEND_BYTES};
use crate::monitor::{MonitorSpec, Problems};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Maximum length of a service name, chosen so that the length can be encoded in a single byte.
pub const MAX_SERVICE_BYTES: usize = 120;
/// Metadata keys reserved by the protocol.
const RESERVED_METADATA_KEYS: [&str; 7] =
    ["connection", "content-length", "content-type", "host", "te", "transfer-encoding", "upgrade"];

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::Host(PortRequirement::Required),
    has_options: |spec| spec.grpc != GrpcOptions::default(),
    uses_tls: |spec| spec.grpc.tls,
    login: None,
    validate,
    facts: &[],
    reasons: &[&NOT_SERVING, &LOGIN],
};

pub static NOT_SERVING: ReasonInfo =
    ReasonInfo { word: "grpc_not_serving", meaning: "gRPC service is not serving" };
pub static LOGIN: ReasonInfo =
    ReasonInfo { word: "grpc_login", meaning: "gRPC authentication failed" };

/// Options for gRPC monitors.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct GrpcOptions {
    /// Whether to use TLS, as configured in the `tls` section.
    #[serde(skip_serializing_if = "crate::monitor::is_default")]
    pub tls: bool,
    /// The service to check, such as `shop.Checkout`. Defaults to the server's overall health.
    #[serde(deserialize_with = "deserialize_service", skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// Request metadata, such as `authorization`. Values must be base64-encoded for keys that end
    /// in `-bin`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<String, String>,
}

/// Deserialises a service name. An empty name becomes `None`, because gRPC uses it to mean the
/// whole server.
fn deserialize_service<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<String>, D::Error> {
    crate::json::trimmed(deserializer)
        .map(|name: Option<String>| name.filter(|name| !name.is_empty()))
}

fn validate(spec: &MonitorSpec, problems: &mut Problems) {
    let metadata = &spec.grpc.metadata;
    problems.require(
        metadata.len() <= MAX_HEADERS,
        "grpc.metadata",
        "must contain at most 64 entries",
    );
    for (name, value) in metadata.iter().take(MAX_HEADERS) {
        let field = format!("grpc.metadata.{name}");
        let name = name.to_ascii_lowercase();
        let is_valid_name = !name.is_empty()
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
        problems.require(
            is_valid_name,
            &field,
            "must have a name of letters, digits, `-`, `_` and `.`",
        );

        let is_unreserved =
            !name.starts_with("grpc-") && !RESERVED_METADATA_KEYS.contains(&name.as_str());
        problems.require(is_unreserved, &field, "is reserved by gRPC and cannot be overridden");

        let is_valid_value = (1..=MAX_SEND_BYTES).contains(&value.len())
            && value.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
        problems.require(
            is_valid_value,
            &field,
            format!("must be 1 to {MAX_SEND_BYTES} characters of printable ASCII"),
        );
    }

    let Some(service) = &spec.grpc.service else { return };
    let is_valid = (1..=MAX_SERVICE_BYTES).contains(&service.len())
        && service.bytes().all(|b| b.is_ascii_graphic());
    problems.require(
        is_valid,
        "grpc.service",
        "must be a gRPC service name, such as shop.Checkout",
    );
}
