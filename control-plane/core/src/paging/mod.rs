//! Step 7: decides who is notified, for all incidents of an organisation together.
//!
//! It has two steps:
//!
//! 1. **Announce.** A change of an incident leaves an intent ([`Waiting`]). When one is due, [`plan`]
//!    decides from a [`PagingSnapshot`] which incidents are announced, which share a cause, and which
//!    wait. [`decide()`] turns that into changes. This step sends nothing.
//! 2. **Compare.** [`compare`] finds what each channel should hold of the announced incidents. A message
//!    is the difference to what it holds.
//!
//! | file | decides |
//! |---|---|
//! | `stage.rs` | what one incident needs now, and what delays its announcement |
//! | `parents.rs` | how long a monitor waits for those in its `depends_on` |
//! | `cause.rs`, `groups/` | which incidents have one cause, and so share an alert |
//! | `decide.rs`, `membership.rs` | what is written |
//! | `parts.rs` | what a large plan leaves to later transactions |
//! | `concern.rs`, `evidence.rs` | what is stored as evidence |
//! | `recipients.rs` | which channels are responsible for an incident |
//! | `alerts/` | which messages they get |

mod affected;
mod alerts;
mod cause;
mod changes;
mod concern;
mod decide;
mod evidence;
mod group;
mod groups;
mod membership;
mod network;
mod notice;
mod parents;
mod parts;
mod recipients;
mod snapshot;
mod stage;
mod warnings;

use crate::correlation::{Scope, Verdict};
use crate::ids::{GroupId, IncidentId};
use crate::notification::NoticeKind;
use crate::notification::suppression::ActiveSuppression;
use crate::severity::Severity;
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub use affected::AffectedMonitors;
pub use alerts::{
    AlertChanges, AlertKey, AlertMessage, AlertSnapshot, FORECAST_MS, FollowUp, Forecast,
    HeldMember, Level, Mark, Outbox, RETURN_MS, Regrade, compare, forecast,
};
pub use cause::{Cause, CauseKind, shared};
pub use changes::{
    Membership, PagingChanges, PostponedIntent, SettledIntent, Settlement, SuppressedNotice,
    TimelineNote,
};
pub use concern::{EvidenceSelector, GroupEvidence, Reach, SuppressionReason};
pub use decide::{Surroundings, decide};
pub use evidence::EVIDENCE_CANDIDATES;
pub use group::{GroupState, StoredGroup};
pub use network::network_of;
pub use parents::{Parent, ParentState};
pub use parts::LaterParts;
pub use recipients::{ChannelTarget, RecipientResolver};
pub use snapshot::{
    INTENT_WAIT_MS, LastDown, MonitorFacts, Neighbours, PagingSnapshot, ParentFacts,
    RECENT_WARNING_MS, Reception, WaitingIntent, causes_to_count, is_about_certificate,
    is_recent_warning, population,
};
pub use stage::QUORUM_ENDED;

/// The shortest time between two notifications of one group, ms.
pub const GROUP_UPDATE_MS: TimeDelta = TimeDelta::from_mins(1);

/// How soon a waiting notification is checked again, ms. A silence may end early, or a parent may
/// recover.
pub const RECHECK_MS: TimeDelta = TimeDelta::from_secs(5);

/// Everything the decision depends on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// Incidents with waiting intents, and all open ones with a quorum.
    pub candidates: Vec<Candidate>,
    /// Open groups.
    pub groups: Vec<Group>,
    /// How many enabled monitors share each cause, if that is known.
    #[serde(default, with = "pairs")]
    pub population: BTreeMap<Cause, u32>,
}

/// An incident, as the planner needs it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Candidate {
    pub incident_id: IncidentId,
    pub subject: SubjectKind,
    /// The subject's name.
    pub name: String,
    /// The monitor's present verdict, not the incident's. `unknown` for other subjects.
    pub verdict: Verdict,
    pub scope: Scope,
    pub started_at: Timestamp,
    /// It is over.
    pub resolved: bool,
    /// It was announced as an outage.
    pub paged: bool,
    /// It was announced, but no receiver has accepted its alert in time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unheard: bool,
    /// A quorum of regions has failed a check that began at this time or later. `None`: it does not matter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_at: Option<Timestamp>,
    /// Its group, while that is open.
    pub group: Option<GroupId>,
    /// In the order of events.
    pub waiting: Vec<Waiting>,
    pub traits: Traits,
    pub parents: Vec<Parent>,
    /// The monitor's interval, ms. Two regions may notice the same failure this far apart.
    pub interval_ms: TimeDelta,
    /// How long after a parent recovers it is known whether this monitor recovered too, ms.
    pub recheck_ms: TimeDelta,
    /// The silence or maintenance window that suppresses it now.
    #[serde(rename = "hold")]
    pub suppression: Option<ActiveSuppression>,
    /// When the only region that checks it last saw any other target healthy. `None`: several
    /// regions check it, or that region checks nothing else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub others_healthy_at: Option<Timestamp>,
    /// It has no data because regions are offline, which have their own incidents.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "told_by_region")]
    pub notified_by_region: bool,
    /// It was degraded or without data before an upgrade. The older version did not notify of that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub before_upgrade: bool,
    /// It was already over when late results revealed it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub found_late: bool,
    /// Its outage was no blip and has just ended. The last regions may still recover.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovers: bool,
    /// It is a warning that has waited for others with its cause.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_collected: bool,
    /// It is over, and a silence or a maintenance window covered all of it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_covered: bool,
    /// The severity of its notification. Only incidents of one severity share a group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub severity: Option<Severity>,
    /// When it has lasted for its monitor's `notify_after`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notify_at: Option<Timestamp>,
    /// When its failure ended, if it is over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_at: Option<Timestamp>,
}

impl Candidate {
    /// Whether it fails in every region that has data.
    fn is_global(&self) -> bool {
        self.scope == Scope::Global
    }
}

/// An intent that waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiting {
    pub event_number: i64,
    pub kind: NoticeKind,
    pub due_at: Timestamp,
    /// Low priority: the incident is not down by its quorum.
    pub quiet: bool,
}

/// What an incident may have in common with others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traits {
    /// Host and port of its token server, only if that is why it has no data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_server: Option<String>,
    /// The target's host, lower case.
    pub host: Option<String>,
    /// Addresses it resolved to.
    pub addresses: BTreeSet<String>,
    /// Their networks: /24 and /48.
    pub networks: BTreeSet<String>,
    /// SHA-256 of the certificate, only if the failure is about it.
    pub certificate: Option<String>,
    /// Regions that see it down, if others see it healthy or there are no others.
    pub regions: BTreeSet<String>,
}

/// An open group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    pub id: GroupId,
    pub cause: Cause,
    /// The incident whose id the alerts of the group have.
    pub lead: IncidentId,
    /// When its newest member began to fail.
    pub newest_started_at: Timestamp,
    /// The longest interval of a member, ms.
    pub interval_ms: TimeDelta,
    /// Low priority: its members are not down by their quorum.
    pub quiet: bool,
    /// Its open members. Those that are only listed, because they depend on others, do not count.
    pub unresolved: u32,
    /// The severity of its members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub severity: Option<Severity>,
}

/// The decisions, to apply in one transaction.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    pub forms: Vec<Form>,
    pub joins: Vec<Join>,
    pub sends: Vec<Send>,
    /// Intents that need no notification of their own.
    pub folds: Vec<Fold>,
    /// Intents that wait longer.
    #[serde(rename = "holds")]
    pub suppressions: Vec<SuppressedIntents>,
    /// Incidents that leave their group, because they need a notification of their own.
    pub leaves: Vec<IncidentId>,
    /// Groups that are over.
    pub closes: Vec<GroupId>,
}

impl Plan {
    pub fn is_empty(&self) -> bool {
        self == &Self::default()
    }
}

/// A new group. Its lead is in [`Plan::sends`], unless that was announced alone before.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Form {
    pub cause: Cause,
    pub lead: IncidentId,
    /// Without the lead.
    pub members: Vec<IncidentId>,
    /// Incidents that are only listed: their notification waits, because they depend on a member.
    #[serde(rename = "held")]
    pub suppressed: Vec<IncidentId>,
    pub quiet: bool,
    /// One sentence for people.
    pub summary: String,
}

/// An incident that joins a group. That announces it, unless it is only listed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Join {
    pub incident_id: IncidentId,
    pub group: GroupRef,
    /// Its intents, which this settles.
    pub events: Vec<i64>,
    /// It is only listed: its notification waits, because it depends on a member.
    #[serde(rename = "held")]
    pub suppressed: bool,
}

/// An existing group by its id, or one of [`Plan::forms`] by its lead.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GroupRef {
    Known(GroupId),
    LedBy(IncidentId),
}

/// A change that is announced now: a beginning, a widening or an end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Send {
    pub incident_id: IncidentId,
    pub event_number: i64,
    pub kind: NoticeKind,
    /// It is over, and its beginning is announced with its end.
    pub opening_included: bool,
    pub quiet: bool,
    /// The new group that it leads.
    pub group: Option<GroupRef>,
    /// Other intents of the incident that it settles.
    pub folded: Vec<i64>,
}

/// Intents of an incident that need no notification, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fold {
    pub incident_id: IncidentId,
    pub events: Vec<i64>,
    pub why: String,
}

/// Intents of an incident that wait until `until`, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredSuppressedIntents")]
pub struct SuppressedIntents {
    pub incident_id: IncidentId,
    pub events: Vec<i64>,
    pub until: Timestamp,
    pub reason: SuppressionReason,
    /// The reason in words.
    pub why: String,
}

/// A [`SuppressedIntents`] in stored evidence. Older evidence has no `reason`.
#[derive(Deserialize)]
struct StoredSuppressedIntents {
    incident_id: IncidentId,
    events: Vec<i64>,
    until: Timestamp,
    reason: Option<SuppressionReason>,
    why: String,
}

impl From<StoredSuppressedIntents> for SuppressedIntents {
    fn from(stored: StoredSuppressedIntents) -> Self {
        let StoredSuppressedIntents { incident_id, events, until, reason, why } = stored;
        let reason = reason.unwrap_or_else(|| SuppressionReason::of_older(&why));
        Self { incident_id, events, until, reason, why }
    }
}

/// Plans at `now`. Once the plan is applied, planning again returns an empty plan until something
/// else is due.
pub fn plan(input: &Input, now: Timestamp) -> Plan {
    groups::Planner::new(input, now).run()
}

/// Stores a map as a list of pairs, because its keys are not strings.
mod pairs {
    use super::Cause;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use std::collections::BTreeMap;

    pub(super) fn serialize<S: Serializer>(
        map: &BTreeMap<Cause, u32>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        map.iter().collect::<Vec<_>>().serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<BTreeMap<Cause, u32>, D::Error> {
        Ok(Vec::<(Cause, u32)>::deserialize(deserializer)?.into_iter().collect())
    }
}
