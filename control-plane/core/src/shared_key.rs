//! Notices that two hosts use one agent's key.
//!
//! Each new session ends the older one, so two processes with one key take turns. A restart looks
//! different: the replaced process never returns.

use uuid::Uuid;

/// After this many returns in a row, the key is shared. One late Hello of a process that has ended
/// causes two.
const SHARED_AFTER_RETURNS: i64 = 4;

/// The processes of an agent's newest sessions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Processes {
    pub newest: Option<Uuid>,
    /// The one that `newest` has replaced.
    pub replaced: Option<Uuid>,
    /// How often in a row the replaced process has returned.
    pub returns: i64,
}

impl Processes {
    /// The processes after `process` has begun a session.
    #[must_use]
    pub fn after_hello(self, process: Uuid) -> Self {
        let newest = Some(process);
        if newest == self.newest {
            return self;
        }
        let returns = if newest == self.replaced { self.returns + 1 } else { 0 };
        Self { newest, replaced: self.newest, returns }
    }

    /// Whether two processes run with the agent's key.
    pub fn is_key_shared(self) -> bool {
        self.returns >= SHARED_AFTER_RETURNS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is the Hello of a process.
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
