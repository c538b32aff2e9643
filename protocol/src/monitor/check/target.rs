//! Validates the target, whose format depends on the monitor's kind.

use super::Problems;
use crate::egress::{self, AddressRule};
use crate::limits;
use crate::monitor::{Kind, MonitorSpec};
use crate::probes::{Port, Target, websocket};
use url::Url;

pub(super) fn check(spec: &MonitorSpec, found: &mut Problems) {
    if spec.target.len() > limits::TARGET_BYTES {
        return found.unless(false, "target", "must be at most 2048 bytes");
    }
    match spec.kind.info().target {
        Target::Socket if !is_socket(&spec.target) => {
            found.unless(false, "target", "must be a URL such as wss://example.com/socket");
        }
        Target::Url | Target::Socket => judge_url(&as_http(spec), "target", found),
        Target::Host(port) => endpoint(spec, port, found),
        // The name is only looked up and never connected to, so the egress rules do not apply.
        Target::Question => {}
    }
}

/// Validates a request URL.
pub(crate) fn judge_url(text: &str, field: &str, found: &mut Problems) {
    if text.len() > limits::TARGET_BYTES {
        return found.unless(false, field, "must be at most 2048 bytes");
    }
    match egress::parse_url(text) {
        Err(rule) => found.unless(false, field, rule.to_string()),
        Ok(url) => {
            judge_host(&url, field, found);
            if url.scheme() == "https" {
                judge_tls_host(&url, field, found);
            }
        }
    }
}

fn is_socket(target: &str) -> bool {
    let scheme = target.split_once("://").map(|(scheme, _)| scheme.to_ascii_lowercase());
    scheme.is_some_and(|scheme| ["ws", "wss", "http", "https"].contains(&scheme.as_str()))
}

/// Returns the target as an HTTP URL. Only WebSocket monitors may use other schemes, which are
/// converted.
fn as_http(spec: &MonitorSpec) -> String {
    match spec.kind {
        Kind::Websocket => websocket::as_http(&spec.target),
        _ => spec.target.clone(),
    }
}

fn endpoint(spec: &MonitorSpec, port: Port, found: &mut Problems) {
    if spec.target.contains("://") {
        let rule = match port {
            Port::Required => "must be a host and a port, such as example.com:443, not a URL",
            Port::Optional | Port::None => "must be a host, such as example.com, not a URL",
        };
        return found.unless(false, "target", rule);
    }

    let endpoint = match egress::parse_endpoint(&spec.target) {
        Ok(endpoint) => endpoint,
        Err(rule) => return found.unless(false, "target", rule.to_string()),
    };
    found.unless(
        port != Port::Required || endpoint.port.is_some(),
        "target",
        "must name a port, such as db.example.com:5432",
    );
    found.unless(
        port != Port::None || endpoint.port.is_none(),
        "target",
        "must be a host without a port",
    );

    judge_host(&endpoint.url, "target", found);
    if super::tls::speaks_tls(spec) {
        judge_tls_host(&endpoint.url, "target", found);
    }
}

/// Checks that the host can appear in a certificate, as TLS verification requires.
pub(super) fn judge_tls_host(url: &Url, field: &str, found: &mut Problems) {
    found.unless(
        url.host().is_some_and(|host| egress::is_tls_host(&host)),
        field,
        "must name a host that a certificate can be for: letters, digits, underscores and inner hyphens between dots",
    );
}

/// Rejects cloud metadata services. Private addresses are left to each agent's own egress policy.
pub(super) fn judge_host(url: &Url, field: &str, found: &mut Problems) {
    let reachable = match egress::EgressPolicy::default().judge_url_host(url) {
        Err(AddressRule::Metadata(_) | AddressRule::MetadataName(_)) => false,
        Err(AddressRule::NotPublic(_)) | Ok(_) => true,
    };
    found.unless(reachable, field, "must not be a cloud metadata service");
}
