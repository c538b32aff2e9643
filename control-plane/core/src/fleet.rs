//! An agent's status as users see it, and the order of host names and versions.

use crate::words::string_enum;

/// Combines an agent's enrolment state, connection and draining. Problems sort first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AgentStatus {
    Quarantined,
    /// The agent has stopped, lost its connection or never connected, whether or not it is drained.
    Offline,
    Draining,
    Online,
    Revoked,
}

string_enum!(
    AgentStatus,
    "status of an agent",
    Quarantined = "quarantined",
    Offline = "offline",
    Draining = "draining",
    Online = "online",
    Revoked = "revoked",
);

impl AgentStatus {
    /// The statuses that an agent in the state `enrolled` can have.
    pub const ENROLLED: [Self; 3] = [Self::Offline, Self::Draining, Self::Online];

    pub fn for_enrolled_agent(is_connected: bool, is_draining: bool) -> Self {
        match (is_connected, is_draining) {
            (false, _) => Self::Offline,
            (true, true) => Self::Draining,
            (true, false) => Self::Online,
        }
    }

    pub fn is_connected(self) -> bool {
        matches!(self, Self::Online | Self::Draining)
    }

    /// Returns `true` if the agent is connected or expected to reconnect.
    pub fn is_in_service(self, is_ephemeral: bool) -> bool {
        self.is_connected() || (self == Self::Offline && !is_ephemeral)
    }
}

/// Returns a key that ignores case and sorts numbers by value: `probe-2` precedes `probe-10`.
pub fn natural_sort_key(text: &str) -> String {
    let characters: Vec<char> = text.to_lowercase().chars().collect();
    let mut key = String::new();
    for run in characters.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()) {
        if run[0].is_ascii_digit() {
            // A number with more digits is larger.
            key += &format!("{:02}", run.len());
        }
        key.extend(run);
    }
    key
}

/// Returns a key that sorts versions from oldest to latest. A pre-release precedes its release, and
/// build metadata is ignored.
pub fn version_sort_key(version: &str) -> String {
    let version = version.split_once('+').map_or(version, |(version, _)| version);
    // In ASCII, `!` precedes `#`, which precedes dots and digits.
    natural_sort_key(&match version.split_once('-') {
        Some((release, pre_release)) => format!("{release}!{pre_release}"),
        None => format!("{version}#"),
    })
}

/// Returns `true` if `agent_version` is older than this control plane.
pub fn is_outdated(agent_version: &str) -> bool {
    version_sort_key(agent_version) < version_sort_key(env!("CARGO_PKG_VERSION"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_sort_by_precedence() {
        let versions = ["0.9.0", "0.10.0-rc.2", "0.10.0-rc.10", "0.10.0", "0.10.1", "1.0.0"];
        assert!(versions.map(version_sort_key).is_sorted_by(|a, b| a < b));
        assert_eq!(version_sort_key("1.0.0+build-7"), version_sort_key("1.0.0"));
    }
}
