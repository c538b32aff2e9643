//! Incidents, with their groups, timelines and comments.

use crate::{Flapping, OpenEnum, RegionPath, Timestamp};
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::paging::GroupState;
use hyperverge_control_core::recovery::{EndKind, IncidentCloseReason, StoredResolution};
use hyperverge_control_core::severity::Severity;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// An incident.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Incident {
    /// The incident's ID.
    pub id: Uuid,
    /// The incident's state: `open`, `acknowledged` or `resolved`.
    #[cfg_attr(feature = "openapi", schema(value_type = IncidentState))]
    pub state: OpenEnum<IncidentState>,
    /// `down`, `degraded`, `up` (a failure below the quorum) or `unknown`.
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: OpenEnum<Verdict>,
    /// How widespread the failure is: `local` (too few regions to count as down), `regional` or
    /// `global` (all regions with data).
    #[cfg_attr(feature = "openapi", schema(value_type = Scope))]
    pub scope: OpenEnum<Scope>,
    /// The incident's severity: `critical`, `warning` or `info`.
    #[cfg_attr(feature = "openapi", schema(value_type = Severity))]
    pub severity: OpenEnum<Severity>,
    /// The monitor or other resource that the incident is about.
    pub subject: IncidentSubject,
    /// A one-sentence description of the incident.
    pub summary: String,
    /// The state of each region when the incident last changed.
    pub regions: Vec<IncidentRegion>,
    /// When enough regions were failing for the monitor to count as down. If that never happened,
    /// this is when the first region failed.
    pub started_at: Timestamp,
    /// When HyperVerge opened the incident.
    pub opened_at: Timestamp,
    /// When HyperVerge closed the incident.
    pub resolved_at: Option<Timestamp>,
    /// When the failure ended according to the check results. Subtract `started_at` to get its
    /// duration. Null while the incident is open.
    #[serde(default)]
    pub recovered_at: Option<Timestamp>,
    /// How the incident was resolved. Null while it is open.
    #[serde(default)]
    pub end: Option<IncidentEnd>,
    /// Present while the incident is open and its monitor is flapping.
    #[serde(default)]
    pub flapping: Option<Flapping>,
    /// When the incident was acknowledged.
    pub acknowledged_at: Option<Timestamp>,
    /// Who acknowledged the incident.
    pub acknowledged_by: Option<Person>,
    /// The machine-readable failure reason reported by the most regions.
    pub cause: Option<String>,
    /// The delivery error, if the incident is about a failing notification channel.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery_error: Option<String>,
    /// The incident's group, if it shares a cause with other incidents.
    pub group: Option<GroupReference>,
    /// Whether users have been alerted that the monitor is failing in enough regions to count as
    /// down.
    pub paged: bool,
    /// Whether any notification about the incident has been delivered, including warnings.
    pub notified: bool,
    /// Whether the incident is unresolved, and its alerts reached nobody and are no longer queued.
    #[serde(default)]
    pub undelivered: bool,
    /// Traceroutes from each region, for connection failures. Returned only by
    /// `GET /incidents/{id}`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub paths: Vec<RegionPath>,
    /// The team that currently owns the incident's monitor, SLO or channel, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub team: Option<String>,
}

/// Describes how an incident was resolved.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentEnd {
    #[cfg_attr(feature = "openapi", schema(value_type = EndKind))]
    pub kind: OpenEnum<EndKind>,
    /// The reason that the incident was closed, if the affected resource did not recover.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<IncidentCloseReason>))]
    pub reason: Option<OpenEnum<IncidentCloseReason>>,
}

impl From<StoredResolution> for IncidentEnd {
    fn from(resolution: StoredResolution) -> Self {
        Self { kind: resolution.kind.into(), reason: resolution.reason.map(Into::into) }
    }
}

/// The monitor, agent or other resource that an incident concerns.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentSubject {
    /// What the incident is about: `monitor`, `agent`, `region`, `database`, `channel`, `secret`,
    /// `latency` or `objective`.
    pub kind: String,
    pub id: String,
    pub name: String,
}

/// The state of the affected monitor or other resource in one region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentRegion {
    pub region: String,
    pub state: String,
    pub since: Option<Timestamp>,
    pub reason: Option<String>,
    pub message: Option<String>,
}

/// The most likely common cause of a group's incidents.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct GroupCause {
    /// What the incidents have in common: `parent` (a monitor that the members depend on),
    /// `token_server`, `certificate`, `host`, `address`, `network`, `region`, `upgrade` (of
    /// HyperVerge) or `failure` (only their error).
    pub kind: String,
    /// The shared value, such as the parent monitor's name or the host name.
    pub value: String,
}

/// The group that an incident belongs to.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct GroupReference {
    pub id: Uuid,
    pub cause: GroupCause,
    /// A one-sentence description of the cause.
    pub summary: String,
    /// The state of the incident group: `open` or `resolved`.
    #[cfg_attr(feature = "openapi", schema(value_type = GroupState))]
    pub state: OpenEnum<GroupState>,
    /// The ID of the group's primary incident, which sends the group's notifications.
    pub lead: Uuid,
    /// The number of incidents in the group.
    pub incident_count: u32,
    /// The number of unresolved incidents in the group.
    pub unresolved_count: u32,
    /// The number of unresolved incidents that have been acknowledged.
    pub acknowledged_count: u32,
    /// Whether a notification about the group has been delivered.
    pub notified: bool,
    /// When the group's first incident started.
    pub started_at: Option<Timestamp>,
    /// When the group's last incident ended. Null while any is unresolved.
    pub ended_at: Option<Timestamp>,
}

/// An incident that belongs to a group.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct GroupMember {
    pub id: Uuid,
    /// The incident's state: `open`, `acknowledged` or `resolved`.
    #[cfg_attr(feature = "openapi", schema(value_type = IncidentState))]
    pub state: OpenEnum<IncidentState>,
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: OpenEnum<Verdict>,
    #[cfg_attr(feature = "openapi", schema(value_type = Scope))]
    pub scope: OpenEnum<Scope>,
    #[cfg_attr(feature = "openapi", schema(value_type = Severity))]
    pub severity: OpenEnum<Severity>,
    pub subject: IncidentSubject,
    pub started_at: Timestamp,
    /// When HyperVerge closed the incident.
    pub resolved_at: Option<Timestamp>,
    /// When the failure ended according to the check results. Subtract `started_at` to get its
    /// duration. Null while the incident is open.
    #[serde(default)]
    pub recovered_at: Option<Timestamp>,
    /// How the incident was resolved. Null while it is open.
    #[serde(default)]
    pub end: Option<IncidentEnd>,
}

/// A user in the organisation.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Person {
    pub id: Uuid,
    /// The user's email address. Null if the user has been removed.
    pub email: Option<String>,
    /// The name that the responder entered, if they used a notification link without an account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// An event in an incident's timeline.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentEvent {
    /// The event's sequence number. Numbers start at 1 and have no gaps.
    pub number: i64,
    pub at: Timestamp,
    /// The event type: `opened`, `widened` (the incident got worse), `narrowed` (it improved),
    /// `changed`, `held` (a notification or the resolution was delayed), `grouped`, `paged`
    /// (notifications were queued), `acknowledged`, `unacknowledged`, `comment`, `resolved`,
    /// `fallback` (an agent sent a fallback alert) or
    /// `corrected` (late results changed the start or end time).
    pub kind: String,
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: OpenEnum<Verdict>,
    #[cfg_attr(feature = "openapi", schema(value_type = Scope))]
    pub scope: OpenEnum<Scope>,
    /// A one-sentence description of the event.
    pub summary: String,
    /// The data and reasoning behind the decision.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub evidence: serde_json::Value,
}

/// A request to comment on an incident.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewComment {
    /// Plain text of 1 to 4000 characters. Line breaks are allowed.
    #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 4000))]
    pub text: String,
}
