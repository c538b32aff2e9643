//! The changes that follow from a plan.

use super::{Plan, StoredGroup, SuppressionReason};
use crate::notification::{Notice, NoticeKind};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The changes to write in one transaction, in the order of the fields.
#[derive(Debug, Default)]
pub struct PagingChanges {
    /// The plan that leads to these changes.
    pub plan: Plan,
    /// New groups by their lead. If the lead had such a group before, that is opened again.
    pub formed: BTreeMap<Uuid, StoredGroup>,
    pub memberships: Vec<Membership>,
    pub notices: Vec<NewNotice>,
    /// Open groups that changed.
    pub groups: BTreeMap<Uuid, StoredGroup>,
    pub notes: Vec<TimelineNote>,
    pub settled: Vec<SettledIntent>,
    pub postponed: Vec<PostponedIntent>,
    /// Notifications that are suppressed for a new reason.
    pub suppressed: Vec<SuppressedNotice>,
}

/// Incidents that enter a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Membership {
    pub group: Uuid,
    pub incidents: Vec<Uuid>,
    /// Whether the notification of the group, which includes them, has low priority. `None`: they
    /// are only listed.
    pub notified: Option<bool>,
}

/// A notification for the outbox.
#[derive(Debug, Clone, PartialEq)]
pub struct NewNotice {
    pub notice: Notice,
    pub channels: BTreeSet<Uuid>,
    pub quiet: bool,
    /// Incidents whose beginning it reports.
    pub begins: Vec<Uuid>,
    /// The event that the notification reports. It is written first, because the notification needs
    /// its number.
    pub event: Option<TimelineNote>,
    /// For each channel of a group that the lead does not notify, its own first member.
    pub own_members: BTreeMap<Uuid, Notice>,
}

/// An event for an incident's timeline, and how it changes the incident.
#[derive(Debug, Clone, PartialEq)]
pub struct TimelineNote {
    pub incident_id: Uuid,
    /// `paged`, `held` or `grouped`.
    pub kind: &'static str,
    pub summary: String,
    /// JSON. As text it takes a tenth of the memory.
    pub evidence: String,
    /// Channels are notified that its quorum was reached.
    pub paged: bool,
    /// Channels are notified of its beginning below the quorum.
    pub notified_quietly: bool,
}

impl TimelineNote {
    /// An event that does not change the incident.
    pub(super) fn new(
        incident_id: Uuid,
        kind: &'static str,
        summary: String,
        evidence: Value,
    ) -> Self {
        let evidence = evidence.to_string();
        Self { incident_id, kind, summary, evidence, paged: false, notified_quietly: false }
    }
}

/// An intent that is done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettledIntent {
    pub incident_id: Uuid,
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
    pub incident_id: Uuid,
    pub event_number: i64,
    pub due_at: i64,
    /// Why, in words.
    pub reason: String,
}

/// A notification that is suppressed or delayed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SuppressedNotice {
    pub incident_id: Uuid,
    pub kind: NoticeKind,
    pub why: String,
    /// Why it waits, and how many intents wait. `None`: nobody will be notified.
    pub waits: Option<(SuppressionReason, u64)>,
}
