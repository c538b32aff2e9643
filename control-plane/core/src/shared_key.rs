//! Detects when two hosts are using the same agent key.
//!
//! Each new session ends the previous session, so two processes that share a key keep replacing
//! each other. After an ordinary restart, the replaced process never reconnects.

use uuid::Uuid;

/// Number of consecutive reconnections by a replaced process that indicates a shared key. A single
/// delayed `Hello` from an exited process already causes two.
const SHARED_AFTER_RETURNS: i64 = 4;

/// Tracks which processes opened an agent's most recent sessions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Processes {
    pub newest: Option<Uuid>,
    /// The process that `newest` replaced.
    pub replaced: Option<Uuid>,
    /// Number of consecutive times that a replaced process has reconnected.
    pub returns: i64,
}

impl Processes {
    /// Returns the updated state after `process` starts a session.
    #[must_use]
    pub fn after_hello(self, process: Uuid) -> Self {
        let newest = Some(process);
        if newest == self.newest {
            return self;
        }
        let returns = if newest == self.replaced { self.returns + 1 } else { 0 };
        Self { newest, replaced: self.newest, returns }
    }

    /// Returns `true` if two running processes are using the agent's key.
    pub fn is_key_shared(self) -> bool {
        self.returns >= SHARED_AFTER_RETURNS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Replays a sequence of `Hello` messages, in which each letter identifies the sending process.
    fn is_shared(hellos: &str) -> bool {
        let processes = hellos.bytes().map(|letter| Uuid::from_u128(letter.into()));
        processes.fold(Processes::default(), Processes::after_hello).is_key_shared()
    }

    #[test]
    fn processes_that_take_turns_share_the_key() {
        for hellos in ["ababab", "aabbabbaab", "xyzababab"] {
            assert!(is_shared(hellos), "{hellos}");
        }
    }

    #[test]
    fn reconnections_restarts_and_late_hellos_share_no_key() {
        for hellos in ["aaaaaaaa", "abcdefgh", "ababbbbb", "ababcbcdcdede"] {
            assert!(!is_shared(hellos), "{hellos}");
        }
    }
}
