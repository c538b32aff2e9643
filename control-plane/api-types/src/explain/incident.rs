//! The explanation of an incident.

use crate::{
    ConfirmationRound, ExplainedCheck, ExplainedDelivery, GroupCause, GroupMember, Incident,
    PlannedNotification, SkippedConfirmation, Timestamp, VoteCount, Word,
};
use hyperverge_control_core::explain::{Replayed as ReplayResult, Role as GroupRole};
use hyperverge_control_core::paging::GroupState;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Why an incident opened, who was notified, and why it resolved.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IncidentExplanation {
    /// The explanation in one sentence.
    pub summary: String,
    pub incident: Incident,
    /// The decisions of the timeline, in order: the first one and the newest 199.
    pub decisions: Vec<ExplainedDecision>,
    /// What is left out because there is too much of it, in sentences.
    pub left_out: Vec<String>,
    /// The checks of the failing regions around the beginning and the end.
    pub checks: Vec<ExplainedCheck>,
    /// The confirmation checks, with the answer of each region.
    pub bursts: Vec<ConfirmationRound>,
    /// Failures without confirmation checks, with the reason.
    pub not_asked: Vec<SkippedConfirmation>,
    /// The planned notifications, and what happened to them.
    pub intents: Vec<PlannedNotification>,
    /// The group of the incident, if it shares a cause with others.
    pub group: Option<ExplainedGroup>,
    /// The notifications to each recipient, including those of the group that cover this incident.
    pub deliveries: Vec<ExplainedDelivery>,
}

/// A decision about the incident.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ExplainedDecision {
    pub number: i64,
    pub at: Timestamp,
    /// The kind of the event in the timeline.
    pub kind: String,
    pub summary: String,
    /// The reasons for the decision.
    pub reasons: Vec<String>,
    /// The state of the regions that led to the decision.
    pub vote: Option<VoteCount>,
    /// Set if the decision keeps the incident open because it flaps: the end of that wait.
    #[serde(default)]
    pub flapping_until: Option<Timestamp>,
    pub replay: ExplainedReplay,
    /// The stored input of the decision.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub input: serde_json::Value,
}

/// Whether this version decides the same from the stored input.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ExplainedReplay {
    /// `same`, `different`, `unknown` (this version cannot use the stored input), or `nobody` (a
    /// person did it, or it follows from another decision).
    #[cfg_attr(feature = "openapi", schema(value_type = ReplayResult))]
    pub result: Word<ReplayResult>,
    /// What differs, or why the result is not known.
    pub with: Vec<String>,
}

/// The group of the incident. Its members share a cause.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ExplainedGroup {
    pub id: Uuid,
    pub cause: GroupCause,
    /// The cause in one sentence.
    pub summary: String,
    /// `open` or `resolved`.
    #[cfg_attr(feature = "openapi", schema(value_type = GroupState))]
    pub state: Word<GroupState>,
    pub opened_at: Timestamp,
    pub resolved_at: Option<Timestamp>,
    /// `lead`: its notifications cover the group. `member`: people were notified of it with the
    /// group. `listed`: it depends on another monitor, and its own notification waits.
    #[cfg_attr(feature = "openapi", schema(value_type = GroupRole))]
    pub role: Word<GroupRole>,
    /// When the incident joined the group.
    pub joined_at: Timestamp,
    /// How people were notified of the incident, in words.
    pub told: String,
    /// The incident whose notifications cover the group.
    pub lead: ExplainedLead,
    /// Whether people were notified of the group.
    pub paged: bool,
    pub member_count: u32,
    /// The number of members that are not resolved.
    pub unresolved_count: u32,
    /// The first 20 members, by the time of their first failure. `GET /incidents?group=` returns
    /// all.
    pub members: Vec<GroupMember>,
}

/// The incident whose notifications cover the group.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ExplainedLead {
    pub id: Uuid,
    /// The name of the monitor, agent or region that the incident is about.
    pub name: String,
}
