//! The ways in which an incident can be resolved.

use super::Proof;
use crate::words::words;
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};

/// How an incident was resolved: with or without a recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    Recovered(Proof),
    /// The incident was closed even though the subject may still be failing.
    Unrecovered(Ending),
}

/// The category of an incident's resolution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EndKind {
    Recovered,
    NoLongerWatched,
    Superseded,
}
words!(
    /// How the incident was resolved. `recovered`: a healthy observation confirmed the recovery. `no_longer_watched`: the subject is no longer monitored. `superseded`: the condition no longer counts as this failure.
    EndKind,
    "kind of end",
    Recovered = "recovered",
    NoLongerWatched = "no_longer_watched",
    Superseded = "superseded"
);

/// The reason that an incident was closed without a recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// The subject was deleted, removed or revoked.
    Deleted,
    Disabled,
    /// The rule that detected the failure was disabled or no longer applies.
    RuleOff,
    /// Every region that reported the failure was removed or revoked.
    Rescoped,
    /// The incident was restored from a backup taken before anyone was notified. If the target is
    /// still failing, the next checks open a new incident.
    Restored,
    /// There is no remaining source of data about the subject.
    Unobserved,
    /// The quorum now exceeds the number of failing regions.
    Quorum,
    /// Only distrusted agents reported the failure.
    Distrusted,
    /// A slowdown lasted so long that it became the new baseline.
    Usual,
    /// The subject was edited, so the failure no longer applies.
    Changed,
}
words!(
    /// The reason that an incident was resolved without a recovery.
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
    /// Returns the reason that editing a monitor closes its incident, or `None` if the incident
    /// stays open.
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

/// The stored form of a [`ResolutionOutcome`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndFacts {
    pub kind: EndKind,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<Ending>,
}

impl EndFacts {
    /// Returns `true` if the incident was closed because its subject was deleted or disabled.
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
