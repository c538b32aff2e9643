//! The oldest release that this one works with.
//!
//! The same minimum applies to agents, to the other replicas of a control plane, and to the CLI's
//! control plane. When you raise it, also raise the schema version in the store's `older.rs`, and
//! delete the capabilities that the new minimum no longer checks.

/// The oldest supported version of an agent or control plane.
pub const MINIMUM_VERSION: &str = "0.6.0";

/// Capabilities that every supported agent has. Agents list them in their `Hello`, because a 0.6.0
/// replica would otherwise withhold monitors and orders during a rolling upgrade.
pub const BASELINE_AGENT_CAPABILITIES: [&str; 22] = [
    "addresses:1",
    "apis:1",
    "apis:2",
    "assert:facts-2",
    "burst:1",
    "certificate:share",
    "dns:services",
    "fallback:1",
    "first-check:1",
    "grpc:metadata",
    "http:body-hash",
    "http:digest",
    "http:graphql-operation",
    "http:node-header",
    "http:proxy-authorization",
    "http:redirects-within",
    "network:each-address",
    "redaction:1",
    "trace:1",
    "trial:1",
    "udp:retransmit",
    "warn:assert",
];

/// Capabilities that every supported control plane has. It lists them in its `Welcome`, because a
/// 0.6.0 agent would otherwise turn off fallback reports, key reports and handovers.
pub const BASELINE_CONTROL_PLANE_CAPABILITIES: [&str; 3] = ["fallback:1", "keys:1", "leaving:1"];

/// Returns `true` if `version` precedes [`MINIMUM_VERSION`].
///
/// Pre-release and build suffixes are ignored. Every release reports three numbers, so any other
/// string belongs to a custom build, which is accepted.
pub fn is_unsupported(version: &str) -> bool {
    parse(version).is_some_and(|version| Some(version) < parse(MINIMUM_VERSION))
}

/// Explains why an agent of an unsupported `version` can't connect, and how to fix it.
pub fn describe_unsupported_agent(version: &str) -> String {
    format!(
        "agent {version} is too old; upgrade it to {MINIMUM_VERSION} or later. Its key and buffered \
         results are kept"
    )
}

/// Explains that a control plane of an unsupported `version` needs an upgrade.
pub fn describe_unsupported_control_plane(version: &str) -> String {
    format!("control plane {version} is too old; upgrade it to {MINIMUM_VERSION} or later")
}

fn parse(version: &str) -> Option<[u64; 3]> {
    let mut numbers = version.split(['-', '+']).next()?.split('.').map(|part| part.parse().ok());
    Some([numbers.next()??, numbers.next()??, numbers.next()??])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_releases_before_the_minimum_are_unsupported() {
        for version in ["0.1.0", "0.5.0", "0.5.12", "0.5.0-1", "0.5.0+build.7"] {
            assert!(is_unsupported(version), "{version}");
        }
        for version in [MINIMUM_VERSION, env!("CARGO_PKG_VERSION"), "0.10.0", "1.0.0", "custom"] {
            assert!(!is_unsupported(version), "{version}");
        }
    }
}
