//! Detects when two hosts are using the same agent key.
//!
//! Each new session ends the previous session, so two processes that share a key keep replacing
//! each other. After an ordinary restart, the replaced process never reconnects.

use uuid::Uuid;

/// Two processes are assumed to share an agent key once they have taken the session back from each
/// other this many times in a row. Two isn't enough, because one delayed `Hello` from an exited
/// process already counts twice.
const SHARED_KEY_THRESHOLD: i64 = 4;

/// Tracks which processes opened an agent's most recent sessions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RecentProcesses {
    pub newest: Option<Uuid>,
    /// The process that `newest` replaced.
    pub replaced: Option<Uuid>,
    /// Number of consecutive times that a replaced process has reconnected.
    pub returns: i64,
}

impl RecentProcesses {
    /// Returns the updated state after `process` starts a session.
    #[must_use]
    pub fn after_hello(self, process: Uuid) -> Self {
        let latest = Some(process);
        if latest == self.newest {
            return self;
        }
        let reconnect_count = if latest == self.replaced { self.returns + 1 } else { 0 };
        Self { newest: latest, replaced: self.newest, returns: reconnect_count }
    }

    /// Returns `true` if two running processes are using the agent's key.
    pub fn is_key_shared(self) -> bool {
        self.returns >= SHARED_KEY_THRESHOLD
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Replays a sequence of `Hello` messages, in which each letter identifies the sending process.
    fn detects_shared_key(hellos: &str) -> bool {
        let processes = hellos.bytes().map(|letter| Uuid::from_u128(letter.into()));
        processes.fold(RecentProcesses::default(), RecentProcesses::after_hello).is_key_shared()
    }

    #[test]
    fn alternating_processes_are_detected_as_sharing_agent_key() {
        for hellos in ["ababab", "aabbabbaab", "xyzababab"] {
            assert!(detects_shared_key(hellos), "{hellos}");
        }
    }

    #[test]
    fn agent_reconnects_and_restarts_are_not_flagged_as_key_sharing() {
        for hellos in ["aaaaaaaa", "abcdefgh", "ababbbbb", "ababcbcdcdede"] {
            assert!(!detects_shared_key(hellos), "{hellos}");
        }
    }
}
