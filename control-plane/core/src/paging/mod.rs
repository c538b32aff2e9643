//! Decides who to notify, considering all of an organisation's incidents together (step 7).
//!
//! This happens in two phases:
//!
//! 1. **Announce.** Each incident change leaves a [`PendingNotification`]. When a notification is
//!    due, [`plan`] uses a [`PagingSnapshot`] to decide which incidents to announce, group or
//!    delay, and [`changes_from_plan`] converts the plan into changes to store. No messages are
//!    sent yet.
//! 2. **Reconcile.** [`reconcile_alerts`] computes the desired alerts for each channel from the
//!    announced incidents, and sends a message wherever they differ from the alerts already sent.
//!
//! | File | Responsibility |
//! |---|---|
//! | `stage.rs` | The next action for one incident, and what delays its announcement |
//! | `fresh_check.rs` | The new check that an alert needs after a suppression |
//! | `parents.rs` | How long a monitor waits for the monitors in its `depends_on` |
//! | `cause.rs`, `population.rs`, `groups/` | Grouping incidents with a common cause into one alert |
//! | `audience.rs`, `passed_checks.rs` | Which incidents a guess about their cause may merge |
//! | `past_outage.rs`, `decision.rs` | Whether an outage that ended without an alert needs one |
//! | `coverage.rs` | The periods in which that alert was suppressed |
//! | `late.rs` | Waiting to group such alerts |
//! | `queue.rs` | Delaying and releasing notifications that wait for the verdict history |
//! | `start.rs` | Waiting for late results to show when an outage started |
//! | `decide.rs`, `membership.rs` | The changes to store |
//! | `job_grace.rs` | Waiting for a job's next run after a maintenance window |
//! | `parts.rs` | Splitting a large plan across transactions |
//! | `concern.rs`, `evidence.rs` | The evidence stored with each decision |
//! | `recipients.rs` | The channels responsible for an incident |
//! | `alerts/` | The messages that each channel receives |

mod affected;
mod alerts;
mod audience;
mod cause;
mod changes;
mod concern;
mod coverage;
mod decide;
mod decision;
mod evidence;
mod fresh_check;
mod group;
mod groups;
mod job_grace;
mod late;
mod membership;
mod network;
mod notice;
mod parents;
mod parts;
mod passed_checks;
mod past_outage;
mod population;
mod queue;
mod recipients;
mod regions;
mod snapshot;
mod stage;
mod start;
mod stored_reason;
mod warnings;

use crate::correlation::{LatestResults, Scope, Verdict};
use crate::ids::{GroupId, IncidentId};
use crate::notification::NoticeKind;
use crate::notification::suppression::ActiveSuppression;
use crate::severity::Severity;
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub use crate::ids::Audience;
pub use affected::AffectedMonitors;
pub use alerts::{
    AlertChanges, AlertKey, AlertLevel, AlertMembership, AlertMessage, AlertSnapshot,
    FORECAST_HORIZON, FollowUp, Forecast, InheritedAcknowledgement, LinkCoverage, Outbox,
    RESUME_GRACE_PERIOD, ReconcileRequest, SeverityChange, forecast, link_coverage,
    reconcile_alerts,
};
pub use cause::{Cause, CauseKind, shared_causes};
pub use changes::{
    Membership, PagingChanges, PostponedNotification, ProcessedNotification, Settlement,
    SuppressedNotice, TimelineNote,
};
pub use concern::{EvidenceScope, EvidenceSelector, GroupEvidence, SuppressionReason};
pub use coverage::{Dependency, SuppressionHistory};
pub use decide::{DecisionContext, changes_from_plan};
pub use decision::{AlertDecision, AwaitedResults};
pub use evidence::MAX_EVIDENCE_CANDIDATES;
pub use fresh_check::{
    FRESH_CHECK_LOOKBACK, FRESH_CHECK_TIMEOUT, SuppressionPhase, has_just_ended,
};
pub use group::{GroupState, StoredGroup};
pub use job_grace::JobMaintenance;
pub use network::{is_proxy_address, network_prefix};
pub use parents::{Parent, ParentState, outage_suppresses};
pub use parts::{BatchedPlan, DeferredBatches, PlanBatch};
pub use passed_checks::PassedCheck;
pub use past_outage::PastOutage;
pub use population::{MonitorPopulation, causes_to_count, count_population};
pub use queue::{
    DeferredNotification, MAX_RESOLUTION_DELAY, StoredNotification, last_alert, requeue_alert,
};
pub use recipients::{ChannelTarget, MonitorRouting, RecipientResolver};
pub use regions::regions_to_cross_check;
pub use snapshot::{
    AlertDeliveryStatus, LastOutage, MAX_NOTIFICATION_DELAY, MonitorFacts, PagingSnapshot,
    ParentFacts, QueuedNotification, RECENT_WARNING_WINDOW, is_certificate_related,
    is_recent_warning,
};
pub use stored_reason::StoredReason;

/// Minimum time between two notifications about the same group.
pub const MIN_GROUP_UPDATE_INTERVAL: TimeDelta = TimeDelta::from_mins(1);

/// How often a suppressed notification is reconsidered, since a silence may end early or a
/// dependency may recover.
pub const RECHECK_INTERVAL: TimeDelta = TimeDelta::from_secs(5);

/// The state needed to decide which incidents to notify users about.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// Incidents with pending notifications, plus all open incidents that have enough failing
    /// regions to meet the monitor's quorum.
    pub candidates: Vec<Candidate>,
    /// The groups that are currently open.
    pub groups: Vec<Group>,
    /// Number of enabled monitors that share each cause, where known.
    #[serde(default, with = "pairs")]
    pub population: BTreeMap<Cause, u32>,
    /// How long a new outage's alert waits for related outages.
    #[serde(default, rename = "group_wait_ms")]
    pub group_wait: TimeDelta,
}

/// An incident that may need a notification, or may be grouped with others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Candidate {
    pub incident_id: IncidentId,
    pub subject: SubjectKind,
    /// The name of the monitor or other resource that the incident is about.
    pub name: String,
    /// The monitor's current status, which may differ from the status stored on the incident.
    /// `unknown` if the incident isn't about a monitor.
    pub verdict: Verdict,
    pub scope: Scope,
    pub started_at: Timestamp,
    /// Whether the incident has been resolved.
    pub resolved: bool,
    /// Whether an outage notification has been issued for the incident.
    pub paged: bool,
    /// Whether an alert was issued for the incident, but no receiver accepted it in time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "is_unheard")]
    pub is_undelivered: bool,
    /// When the monitor was last known to be failing in enough regions to be down. Each of those
    /// regions started a failed check at or after this time. `None` if not applicable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "failed_at")]
    pub quorum_failed_at: Option<Timestamp>,
    /// The ID of the open group that the incident belongs to, if any.
    pub group: Option<GroupId>,
    /// The incident's pending notifications, in event order.
    #[serde(rename = "waiting")]
    pub pending: Vec<PendingNotification>,
    #[serde(rename = "traits")]
    pub attributes: GroupingAttributes,
    pub parents: Vec<Parent>,
    /// The monitor's check interval. Two regions may detect the same failure up to this far apart.
    #[serde(rename = "interval_ms")]
    pub interval: TimeDelta,
    /// How long it takes, after a dependency recovers, to find out whether this monitor has
    /// recovered too.
    #[serde(rename = "recheck_ms")]
    pub recovery_window: TimeDelta,
    /// The silence or maintenance window that currently applies to the incident.
    #[serde(rename = "hold")]
    pub suppression: Option<ActiveSuppression>,
    /// Whether the monitor has no data only because its regions are offline. Offline regions are
    /// already reported by separate incidents.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "told_by_region")]
    pub notified_by_region: bool,
    /// Whether the monitor was already degraded or had no data when an upgrade introduced
    /// notifications for those states.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "before_upgrade")]
    pub predates_upgrade: bool,
    /// Whether the outage had already ended by the time that late results revealed it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "found_late")]
    pub detected_late: bool,
    #[serde(flatten)]
    pub decision: AlertDecision,
    /// Whether this is a warning that has already waited to be grouped with others that share its
    /// cause.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "is_collected")]
    pub has_waited_for_group: bool,
    /// The notification's severity. Incidents are only grouped if their severities match.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub severity: Option<Severity>,
    /// When the monitor's `notify_after` delay elapses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notify_at: Option<Timestamp>,
    /// When the failure ended, if the incident is resolved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_at: Option<Timestamp>,
    /// The stored state of the suppression of the pending notifications.
    #[serde(default, skip_serializing_if = "SuppressionPhase::is_none")]
    pub suppression_phase: SuppressionPhase,
    /// The monitor's latest results, or `None` if a check can't confirm this kind of incident.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latest_results: Option<LatestResults>,
    /// Whether one of the monitor's regions is about to have data again, because it is reconnecting
    /// after control plane downtime or confirming its first failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_region: bool,
}

/// A notification request that hasn't been acted on yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingNotification {
    pub event_number: i64,
    pub kind: NoticeKind,
    pub due_at: Timestamp,
    /// Whether the notification is low priority, because too few regions are failing for the
    /// monitor to count as down.
    #[serde(rename = "quiet")]
    pub is_low_priority: bool,
}

/// The attributes that may reveal a common cause between incidents.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupingAttributes {
    /// The token server's host and port. Only set if the token server is the reason for missing
    /// data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_server: Option<String>,
    /// Whether a firewall answers the monitor's checks with a challenge page.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_challenged: bool,
    /// Whether only regions without data keep the failure from its quorum. It is then announced with
    /// low priority, but pages like any outage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unconfirmed: bool,
    /// The target's hostname, in lowercase.
    pub host: Option<String>,
    /// The IP addresses that the hostname resolved to.
    pub addresses: BTreeSet<String>,
    /// The /24 (IPv4) and /48 (IPv6) networks that contain `addresses`.
    pub networks: BTreeSet<String>,
    /// The certificate's SHA-256 fingerprint. Only set for certificate failures.
    pub certificate: Option<String>,
    /// The regions that are down. Only set if no other region failed its latest check.
    pub regions: BTreeSet<String>,
    /// Whether no other region has been checked since the failure started. The incident is then no
    /// evidence against `regions`, and only starts a group for them if its monitor is down.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub are_regions_unverified: bool,
    /// The reason for an outage, including any HTTP status, such as `HTTP 500`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    #[serde(default, skip_serializing_if = "Audience::is_unset")]
    pub audience: Audience,
    /// When the monitor last passed a check before its outage. Only set until the outage alerts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_passed_at: Option<Timestamp>,
}

/// An open group of incidents with a common cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    pub id: GroupId,
    pub cause: Cause,
    /// The group's primary incident, whose ID identifies the group's alerts.
    pub lead: IncidentId,
    /// When the first of the failures that formed the group started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_at: Option<Timestamp>,
    /// When the most recent member started failing.
    #[serde(rename = "newest_started_at")]
    pub latest_started_at: Timestamp,
    /// The longest check interval among the members.
    #[serde(rename = "interval_ms")]
    pub interval: TimeDelta,
    /// Whether the group is low priority, because its monitors fail in too few regions to count as
    /// down.
    #[serde(rename = "quiet")]
    pub is_low_priority: bool,
    /// Number of open incidents in the group. Incidents that are only listed because of a failing
    /// dependency aren't counted.
    #[serde(rename = "unresolved")]
    pub unresolved_count: u32,
    /// The severity shared by the group's members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub severity: Option<Severity>,
}

/// Decisions about which incidents to group and notify users about, to be applied in one
/// transaction.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    #[serde(rename = "forms")]
    pub new_groups: Vec<PlannedGroup>,
    pub joins: Vec<GroupJoin>,
    #[serde(rename = "sends")]
    pub announcements: Vec<PlannedAnnouncement>,
    /// Pending notifications to drop without sending a separate message.
    #[serde(rename = "folds")]
    pub dismissals: Vec<DismissedNotifications>,
    /// Pending notifications to postpone.
    #[serde(rename = "holds")]
    pub suppressions: Vec<SuppressedNotifications>,
    /// Incidents that leave their group, because they need a notification of their own.
    #[serde(rename = "leaves")]
    pub ungrouped: Vec<IncidentId>,
    /// Groups to close.
    #[serde(rename = "closes")]
    pub closed_groups: Vec<GroupId>,
}

impl Plan {
    pub fn is_empty(&self) -> bool {
        self == &Self::default()
    }
}

/// An incident group to create.
///
/// The notification for its primary incident (`lead`) is in [`Plan::announcements`]. It is omitted
/// if that incident has already had its own notification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedGroup {
    pub cause: Cause,
    pub lead: IncidentId,
    /// The incidents in the group, other than `lead`.
    pub members: Vec<IncidentId>,
    /// Incidents whose monitors depend on a monitor in this group. The group lists them, but they
    /// trigger no notifications of their own.
    #[serde(rename = "held")]
    pub suppressed: Vec<IncidentId>,
    /// For a [`CauseKind::Failure`], one incident from each of the alerts that justify the group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub similar_alerts: Vec<IncidentId>,
    #[serde(rename = "quiet")]
    pub is_low_priority: bool,
    /// One-sentence description shown to users.
    pub summary: String,
}

/// Adds an incident to a group. Users are also notified of the incident, unless `suppressed` is
/// set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupJoin {
    pub incident_id: IncidentId,
    pub group: GroupRef,
    /// Event numbers of the pending notifications that the group's notification replaces.
    pub events: Vec<i64>,
    /// Whether to list the incident without triggering a notification, because it depends on a
    /// monitor in the group.
    #[serde(rename = "held")]
    pub suppressed: bool,
}

/// Refers to an existing group by its ID, or to an entry in [`Plan::new_groups`] by the ID of its
/// primary incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GroupRef {
    #[serde(rename = "known")]
    Existing(GroupId),
    LedBy(IncidentId),
}

/// A decision to notify users now that an incident has opened, escalated or resolved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedAnnouncement {
    pub incident_id: IncidentId,
    pub event_number: i64,
    pub kind: NoticeKind,
    /// Whether to report the incident's start and its resolution together, because it has already
    /// resolved.
    pub opening_included: bool,
    #[serde(rename = "quiet")]
    pub is_low_priority: bool,
    /// The new group of which this is the primary incident, if any.
    pub group: Option<GroupRef>,
    /// Other pending notifications for this incident that are merged into this one, identified by
    /// event number.
    #[serde(rename = "folded")]
    pub merged_events: Vec<i64>,
}

/// An incident's pending notifications that are dropped without being sent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DismissedNotifications {
    pub incident_id: IncidentId,
    pub events: Vec<i64>,
    #[serde(rename = "why")]
    pub explanation: StoredReason,
}

/// An incident's pending notifications that are postponed to a later time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredSuppressedIntents")]
pub struct SuppressedNotifications {
    pub incident_id: IncidentId,
    pub events: Vec<i64>,
    pub until: Timestamp,
    pub reason: SuppressionReason,
    /// The phase to store with the notifications.
    #[serde(skip_serializing_if = "SuppressionPhase::is_none")]
    pub phase: SuppressionPhase,
    /// Human-readable form of `reason`.
    #[serde(rename = "why")]
    pub explanation: StoredReason,
}

/// The form of [`SuppressedNotifications`] in stored evidence. Older versions didn't store `reason`.
#[derive(Deserialize)]
struct StoredSuppressedIntents {
    incident_id: IncidentId,
    events: Vec<i64>,
    until: Timestamp,
    reason: Option<SuppressionReason>,
    #[serde(default)]
    phase: SuppressionPhase,
    #[serde(rename = "why")]
    explanation: String,
}

impl From<StoredSuppressedIntents> for SuppressedNotifications {
    fn from(stored: StoredSuppressedIntents) -> Self {
        let StoredSuppressedIntents { incident_id, events, until, reason, phase, explanation } =
            stored;
        let reason = reason.unwrap_or_else(|| SuppressionReason::from_legacy_text(&explanation));
        Self { incident_id, events, until, reason, phase, explanation: explanation.into() }
    }
}

/// Plans the announcements that are due at `now`. After the plan is applied, planning again returns
/// an empty plan until another notification is due.
pub fn plan(input: &Input, now: Timestamp) -> Plan {
    groups::Planner::new(input, now).run()
}

/// Serialises a map as a list of pairs, because JSON object keys must be strings.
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
