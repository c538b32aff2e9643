//! How an incident ends.

use super::Proof;
use crate::words::words;
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};

/// The end of an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    Recovered(Proof),
    /// The failure may go on.
    Unrecovered(Ending),
}

/// How an incident ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EndKind {
    Recovered,
    NoLongerWatched,
    Superseded,
}
words!(
    /// `recovered`: a good observation shows it. `no_longer_watched`: nobody observes it any more. `superseded`: it does not count as this failure any more.
    EndKind,
    "kind of end",
    Recovered = "recovered",
    NoLongerWatched = "no_longer_watched",
    Superseded = "superseded"
);

/// Why an incident ends without a recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// The subject was deleted, removed or revoked.
    Deleted,
    Disabled,
    /// The rule that found the failure was turned off, or does not apply any more.
    RuleOff,
    /// Every region that saw the failure was removed or revoked.
    Rescoped,
    /// A backup was restored in which nobody had been notified of the incident. The next
    /// checks open another one if the target still fails.
    Restored,
    /// Nothing is left to observe the subject by.
    Unobserved,
    /// The quorum has become higher than the number of failing regions.
    Quorum,
    /// Only distrusted agents saw the failure.
    Distrusted,
    /// A slowdown has lasted so long that it is the usual duration.
    Usual,
    /// The subject was changed, so the failure says nothing about it.
    Changed,
}
words!(
    /// Why an incident ended without a recovery.
    Ending as EndReason,
    "reason of an end",
    Deleted = "deleted",
    Disabled = "disabled",
    RuleOff = "rule_off",
    Rescoped = "rescoped",
    Restored = "restored",
    Unobserved = "unobserved",
    Quorum = "quorum",
    Distrusted = "distrusted",
    Usual = "usual",
    Changed = "changed"
);

impl Ending {
    /// Why a change of the specification ends the incident. `None`: it does not.
    pub fn of(before: &MonitorSpec, after: &MonitorSpec) -> Option<Self> {
        (before.enabled && !after.enabled).then_some(Self::Disabled)
    }

    pub fn kind(self) -> EndKind {
        match self {
            Self::Quorum | Self::Distrusted | Self::Usual | Self::Changed => EndKind::Superseded,
            _ => EndKind::NoLongerWatched,
        }
    }
}

/// An end as it is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndFacts {
    pub kind: EndKind,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<Ending>,
}

impl EndFacts {
    /// Whether its subject was deleted or disabled.
    pub fn is_stopped(self) -> bool {
        matches!(self.reason, Some(Ending::Deleted | Ending::Disabled))
    }
}

impl From<End> for EndFacts {
    fn from(end: End) -> Self {
        match end {
            End::Recovered(_) => Self { kind: EndKind::Recovered, reason: None },
            End::Unrecovered(ending) => Self { kind: ending.kind(), reason: Some(ending) },
        }
    }
}
