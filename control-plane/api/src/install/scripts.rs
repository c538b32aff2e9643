//! The shell scripts that run on agent hosts.

/// Verifies and runs a [`Script`]. Saved commands contain its checksum, so it never changes.
pub(super) const BOOTSTRAP: &str = include_str!("bootstrap-v1.sh");

/// A script that may change with every release or package. Saved commands refer to it by name.
#[derive(Debug, Clone, Copy)]
pub(super) enum Script {
    Install,
    Upgrade,
}

impl Script {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        [Self::Install, Self::Upgrade].into_iter().find(|script| script.name() == name)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Install => "agent.sh",
            Self::Upgrade => "upgrade.sh",
        }
    }

    /// Returns the script with the files that it sources inlined.
    pub(super) fn template(self) -> String {
        let source = match self {
            Self::Install => include_str!("agent.sh"),
            Self::Upgrade => include_str!("upgrade.sh"),
        };
        source
            .replace(". ./common.sh", include_str!("common.sh"))
            .replace(". ./snapshot.sh", include_str!("snapshot.sh"))
    }
}
