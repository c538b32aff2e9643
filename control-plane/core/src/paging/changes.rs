//! The changes that follow from a plan.

use super::{Plan, StoredGroup, SuppressionReason};
use crate::ids::{GroupId, IncidentId};
use crate::incident::Announcement;
use crate::notification::NoticeKind;
use crate::time::Timestamp;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The changes to write in one transaction, in the order of the fields.
#[derive(Debug, Default)]
pub struct PagingChanges {
    /// The plan that leads to these changes.
    pub plan: Plan,
    /// New groups by their lead. If the lead had such a group before, that is opened again.
    pub formed: BTreeMap<IncidentId, StoredGroup>,
    /// Incidents that leave their group. They may enter another one.
    pub leaves: Vec<IncidentId>,
    pub memberships: Vec<Membership>,
    /// The incidents that are announced now.
    pub announced: BTreeMap<IncidentId, Announcement>,
    /// Open groups that changed.
    pub groups: BTreeMap<GroupId, StoredGroup>,
    pub notes: Vec<TimelineNote>,
    pub settled: Vec<SettledIntent>,
    pub postponed: Vec<PostponedIntent>,
    /// Notifications that are suppressed for a new reason.
    pub suppressed: Vec<SuppressedNotice>,
    /// The incidents whose alerts must be compared, by the group that they were in or join.
    pub compared: BTreeMap<Option<GroupId>, BTreeSet<IncidentId>>,
    /// The evidence for the next message about each incident.
    pub evidence: BTreeMap<IncidentId, Value>,
}

/// Incidents that enter a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Membership {
    pub group: GroupId,
    pub incidents: Vec<IncidentId>,
}

/// An event for an incident's timeline.
#[derive(Debug, Clone, PartialEq)]
pub struct TimelineNote {
    pub incident_id: IncidentId,
    /// `paged`, `held` or `grouped`.
    pub kind: &'static str,
    pub summary: String,
    /// JSON. As text it takes a tenth of the memory.
    pub evidence: String,
}

impl TimelineNote {
    pub(super) fn new(
        incident_id: IncidentId,
        kind: &'static str,
        summary: String,
        evidence: Value,
    ) -> Self {
        Self { incident_id, kind, summary, evidence: evidence.to_string() }
    }
}

/// An intent that is done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettledIntent {
    pub incident_id: IncidentId,
    pub event_number: i64,
    /// Why, in words.
    pub outcome: String,
    pub by: Settlement,
}

/// How an intent was settled.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    strum::VariantArray,
    strum::AsRefStr,
    strum::IntoStaticStr,
)]
#[strum(serialize_all = "snake_case")]
pub enum Settlement {
    Sent,
    /// There was no channel to notify.
    Nobody,
    /// A notification of its group includes it.
    Joined,
    /// Another notification includes it.
    Folded,
}

/// An intent that waits longer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PostponedIntent {
    pub incident_id: IncidentId,
    pub event_number: i64,
    pub due_at: Timestamp,
    /// Why, in words.
    pub reason: String,
}

/// A notification that is suppressed or delayed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SuppressedNotice {
    pub incident_id: IncidentId,
    pub kind: NoticeKind,
    pub why: String,
    /// Why it waits, and how many intents wait. `None`: nobody will be notified.
    pub waits: Option<(SuppressionReason, u64)>,
}
