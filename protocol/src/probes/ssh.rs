//! SSH monitors, which check the server's banner and host key.

use super::{FactInfo, FactType, PortRequirement, ProbeKind, ReasonInfo, TargetFormat};
use crate::monitor::{MonitorSpec, Problems};
use serde::{Deserialize, Serialize};

/// The default port.
pub const PORT: u16 = 22;
/// Maximum number of accepted host keys per monitor.
pub const MAX_HOST_KEYS: usize = 16;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::Host(PortRequirement::Optional),
    has_options: |spec| spec.ssh != SshOptions::default(),
    uses_tls: |_| false,
    login: None,
    validate,
    facts: &[&VERSION, &HOST_KEY],
    reasons: &[&UNKNOWN_KEY],
};

pub static VERSION: FactInfo = FactInfo {
    name: "ssh.version",
    value: FactType::Text,
    about: "The software version reported by the server.",
};
pub static HOST_KEY: FactInfo = FactInfo {
    name: "ssh.host_key",
    value: FactType::Text,
    about: "The host key's fingerprint, in `ssh-keygen -l` format.",
};
pub static UNKNOWN_KEY: ReasonInfo =
    ReasonInfo { word: "ssh_host_key", meaning: "SSH host key mismatch" };

/// Options for SSH monitors.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SshOptions {
    /// Fingerprints of the accepted host keys, such as `SHA256:…`. If empty, any key is accepted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub host_keys: Vec<String>,
}

fn validate(spec: &MonitorSpec, problems: &mut Problems) {
    let keys = &spec.ssh.host_keys;
    problems.require(
        keys.len() <= MAX_HOST_KEYS,
        "ssh.host_keys",
        "must contain at most 16 fingerprints",
    );
    for (index, key) in keys.iter().enumerate().take(MAX_HOST_KEYS) {
        let digest = key.strip_prefix("SHA256:").unwrap_or_default();
        let is_valid_digest = digest.len() == 43
            && digest.bytes().all(|b| b.is_ascii_alphanumeric() || b"+/".contains(&b));
        problems.require(
            is_valid_digest,
            &format!("ssh.host_keys[{index}]"),
            "must be a fingerprint in `ssh-keygen -l` format, such as SHA256:…",
        );
    }
}
