//! Reasons for delaying or dropping a notification.
//!
//! The database identifies these reasons by the sentences that released versions stored, which
//! older replicas still compare during an upgrade. Users see a separate description.

use serde::{Deserialize, Serialize};
use std::fmt;

/// Why a notification is waiting, or what happened to it. Evidence contains the description.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum StoredReason {
    QuorumLost,
    ResolvedEarly,
    EndedWhileSuppressed,
    ShorterThanDelay,
    UnreliableAgent,
    StaleResults,
    Recovering,
    AwaitingRelatedOutages,
    AwaitingRelatedWarnings,
    AwaitingRecoveryTime,
    /// A reason that no later decision depends on.
    Other(String),
}

impl StoredReason {
    const NAMED: [Self; 10] = [
        Self::QuorumLost,
        Self::ResolvedEarly,
        Self::EndedWhileSuppressed,
        Self::ShorterThanDelay,
        Self::UnreliableAgent,
        Self::StaleResults,
        Self::Recovering,
        Self::AwaitingRelatedOutages,
        Self::AwaitingRelatedWarnings,
        Self::AwaitingRecoveryTime,
    ];

    /// Returns the value stored in the database, which must never change.
    pub fn key(&self) -> &str {
        match self {
            Self::QuorumLost => "it fell below its quorum before the notification was due",
            Self::ResolvedEarly => "the incident was resolved before the alert was due",
            Self::EndedWhileSuppressed => "the incident ended while alerts were suppressed",
            Self::ShorterThanDelay => {
                "the outage was shorter than the alert delay (`notify_after`)"
            }
            Self::UnreliableAgent => "the failures came from an unreliable agent",
            Self::StaleResults => "the results of its regions are too old",
            Self::Recovering => "its regions are recovering",
            Self::AwaitingRelatedOutages => "late results may reveal related outages",
            Self::AwaitingRelatedWarnings => "other warnings with its cause may follow",
            Self::AwaitingRecoveryTime => "late results may change when it ended",
            Self::Other(text) => text,
        }
    }

    /// Returns the text shown to users, which can be reworded freely.
    pub fn description(&self) -> &str {
        match self {
            Self::QuorumLost => "too few regions were still failing when the alert was due",
            Self::StaleResults => "waiting for up-to-date check results",
            Self::Recovering => "the failing regions are recovering",
            Self::AwaitingRelatedOutages => "waiting for delayed results from related monitors",
            Self::AwaitingRelatedWarnings => "waiting to group related warnings",
            Self::AwaitingRecoveryTime => {
                "waiting for delayed results to confirm the recovery time"
            }
            _ => self.key(),
        }
    }

    /// Parses a value from the database.
    pub fn from_key(key: String) -> Self {
        // Version 0.5.0 used a separate key if a suppression started after the alert was due.
        if key == "ended while overdue" {
            return Self::QuorumLost;
        }
        Self::NAMED.into_iter().find(|reason| reason.key() == key).unwrap_or(Self::Other(key))
    }

    /// Converts a value from the database to the text shown to users.
    pub fn describe(key: String) -> String {
        Self::from_key(key).to_string()
    }

    /// Returns `true` if an alert with this outcome may still be due once all results have arrived.
    pub fn depends_on_results(&self) -> bool {
        matches!(
            self,
            Self::QuorumLost
                | Self::ResolvedEarly
                | Self::EndedWhileSuppressed
                | Self::ShorterThanDelay
                | Self::UnreliableAgent
        )
    }
}

impl fmt::Display for StoredReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.description())
    }
}

impl From<String> for StoredReason {
    fn from(text: String) -> Self {
        Self::Other(text)
    }
}

impl From<&str> for StoredReason {
    fn from(text: &str) -> Self {
        Self::Other(text.to_owned())
    }
}

impl From<StoredReason> for String {
    fn from(reason: StoredReason) -> Self {
        reason.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_round_trip() {
        for reason in StoredReason::NAMED.into_iter().chain(["dependency db is down".into()]) {
            assert_eq!(StoredReason::from_key(reason.key().to_owned()), reason);
        }
    }

    #[test]
    fn outcomes_of_released_versions_can_be_reconsidered() {
        for key in [
            "it fell below its quorum before the notification was due",
            "the incident was resolved before the alert was due",
            "ended while overdue",
        ] {
            assert!(StoredReason::from_key(key.to_owned()).depends_on_results(), "{key}");
        }
        assert!(!StoredReason::from_key("queued for delivery".to_owned()).depends_on_results());
    }
}
