//! Incidents, with their groups, timelines and comments.

use crate::{Flapping, RegionPath, Timestamp, Word};
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::paging::GroupState;
use hyperverge_control_core::recovery::{EndFacts, EndKind, Ending};
use hyperverge_control_core::severity::Severity;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// An incident.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Incident {
    pub id: Uuid,
    /// `open`, `acknowledged` or `resolved`.
    #[cfg_attr(feature = "openapi", schema(value_type = IncidentState))]
    pub state: Word<IncidentState>,
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: Word<Verdict>,
    /// `local`, `regional` or `global`.
    #[cfg_attr(feature = "openapi", schema(value_type = Scope))]
    pub scope: Word<Scope>,
    /// `critical`, `warning` or `info`.
    #[cfg_attr(feature = "openapi", schema(value_type = Severity))]
    pub severity: Word<Severity>,
    pub subject: IncidentSubject,
    /// The incident in one sentence.
    pub summary: String,
    /// The state in each region at the last change of the incident.
    pub regions: Vec<IncidentRegion>,
    /// When the quorum was reached. Below the quorum, when the first region failed.
    pub started_at: Timestamp,
    /// When HyperVerge opened the incident.
    pub opened_at: Timestamp,
    /// When HyperVerge closed the incident.
    pub resolved_at: Option<Timestamp>,
    /// When the failure ended, by the checks. Its duration is this minus `started_at`. Null while
    /// the incident is open.
    #[serde(default)]
    pub recovered_at: Option<Timestamp>,
    /// How it ended. Null while the incident is open.
    #[serde(default)]
    pub end: Option<IncidentEnd>,
    /// Set while the incident is open and its monitor flaps.
    #[serde(default)]
    pub flapping: Option<Flapping>,
    pub acknowledged_at: Option<Timestamp>,
    pub acknowledged_by: Option<Person>,
    /// The reason that most regions give, as a code.
    pub cause: Option<String>,
    /// The delivery error, if the subject is a failing channel.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery_error: Option<String>,
    /// The group, if the incident shares a cause with others.
    pub group: Option<GroupReference>,
    /// Whether a receiver has accepted a notification that the quorum was reached.
    pub paged: bool,
    /// Whether a receiver has accepted a notification of the incident, also as a warning.
    #[serde(default)]
    pub notified: bool,
    /// The routes from the regions, if connecting failed. Only `GET /incidents/{id}` has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub paths: Vec<RegionPath>,
}

/// How an incident ended.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentEnd {
    #[cfg_attr(feature = "openapi", schema(value_type = EndKind))]
    pub kind: Word<EndKind>,
    /// Why, unless it recovered.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Ending>))]
    pub reason: Option<Word<Ending>>,
}

impl From<EndFacts> for IncidentEnd {
    fn from(end: EndFacts) -> Self {
        Self { kind: end.kind.into(), reason: end.reason.map(Into::into) }
    }
}

/// What an incident is about.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentSubject {
    /// `monitor`, `agent`, `region`, `database`, `channel`, `secret` or `latency`.
    pub kind: String,
    pub id: String,
    pub name: String,
}

/// The state in one region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentRegion {
    pub region: String,
    pub state: String,
    pub since: Option<Timestamp>,
    pub reason: Option<String>,
    pub message: Option<String>,
}

/// The likeliest common cause of a group.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct GroupCause {
    /// `parent` (a monitor that the members depend on), `certificate`, `host`, `address`, `network`
    /// or `region`.
    pub kind: String,
    pub value: String,
}

/// The group of an incident.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct GroupReference {
    pub id: Uuid,
    pub cause: GroupCause,
    /// The cause in one sentence.
    pub summary: String,
    /// `open` or `resolved`.
    #[cfg_attr(feature = "openapi", schema(value_type = GroupState))]
    pub state: Word<GroupState>,
}

/// An incident of a group.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct GroupMember {
    pub id: Uuid,
    /// `open`, `acknowledged` or `resolved`.
    #[cfg_attr(feature = "openapi", schema(value_type = IncidentState))]
    pub state: Word<IncidentState>,
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: Word<Verdict>,
    #[cfg_attr(feature = "openapi", schema(value_type = Scope))]
    pub scope: Word<Scope>,
    #[cfg_attr(feature = "openapi", schema(value_type = Severity))]
    pub severity: Word<Severity>,
    pub subject: IncidentSubject,
    pub started_at: Timestamp,
    /// When HyperVerge closed the incident.
    pub resolved_at: Option<Timestamp>,
    /// When the failure ended, by the checks. Its duration is this minus `started_at`. Null while
    /// the incident is open.
    #[serde(default)]
    pub recovered_at: Option<Timestamp>,
    /// How it ended. Null while the incident is open.
    #[serde(default)]
    pub end: Option<IncidentEnd>,
}

/// A person of the organisation.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Person {
    pub id: Uuid,
    /// Null if the person was removed.
    pub email: Option<String>,
    /// The name that somebody without an account gave on the page of a notification's link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// An event in the timeline of an incident.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentEvent {
    /// Its number, from 1 without gaps.
    pub number: i64,
    pub at: Timestamp,
    /// `opened`, `widened` (it got worse), `narrowed`, `changed`, `held` (a notification or the end
    /// waits), `grouped`, `paged` (notifications were queued), `acknowledged`, `unacknowledged`,
    /// `comment`, `resolved` or `corrected` (late results moved its start or its end).
    pub kind: String,
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: Word<Verdict>,
    #[cfg_attr(feature = "openapi", schema(value_type = Scope))]
    pub scope: Word<Scope>,
    /// The event in one sentence.
    pub summary: String,
    /// The input of the decision, and its reasons.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub evidence: serde_json::Value,
}

/// A new comment.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewComment {
    /// Plain text of 1 to 4000 characters. It can have several lines.
    #[cfg_attr(feature = "openapi", schema(min_length = 1, max_length = 4000))]
    pub text: String,
}
