//! Agents, their regions, and the tokens that enrol them.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Timestamp, Word};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// An agent.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Agent {
    /// The fingerprint of its key, 64 hexadecimal digits.
    pub id: String,
    pub region: String,
    /// `enrolled`, `quarantined` (it sent contradictory results, so they are refused) or `revoked`.
    #[cfg_attr(feature = "openapi", schema(value_type = AgentState))]
    pub state: Word<AgentState>,
    /// Why the agent is quarantined or revoked.
    pub state_reason: Option<String>,
    pub host_name: String,
    pub version: String,
    pub capabilities: Vec<String>,
    pub enrolled_at: Timestamp,
    pub last_heartbeat_at: Option<Timestamp>,
    /// When the agent went offline. Null while it is online.
    pub lost_at: Option<Timestamp>,
    /// How far the agent's clock is ahead of the control plane's, in milliseconds. The times of its
    /// results do not depend on it.
    pub wall_skew_ms: Option<i64>,
    /// All results of the agent up to this time have arrived.
    pub complete_through: Option<Timestamp>,
}

/// A region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Region {
    pub id: Uuid,
    pub name: String,
    pub created_at: Timestamp,
    /// When its first agent enrolled. Since then, monitors with the regions `*` are checked from
    /// it.
    pub first_agent_at: Option<Timestamp>,
    /// The number of agents that are not revoked.
    pub agents: i64,
}

/// A new enrolment token.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewEnrollmentToken {
    /// The region of the agent. If it is new, it is created.
    #[serde(deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Slug, example = "eu-west"))]
    pub region: String,
    /// How long the token is valid, 1m to 7d. The default is 1h.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_in: Option<Span>,
}

/// The new token. It is shown only once.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = MadeEnrollmentToken))]
pub struct CreatedEnrollmentToken {
    pub id: Uuid,
    /// The token for `hyperverge-agent enroll`. It works for one agent.
    pub token: String,
    pub region: String,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
}
debug_without_fields!(CreatedEnrollmentToken);

/// An enrolment token, without its secret.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct EnrollmentToken {
    pub id: Uuid,
    pub region: String,
    pub created_at: Timestamp,
    /// The id of the person who created it.
    pub created_by: Uuid,
    pub expires_at: Timestamp,
    pub used_at: Option<Timestamp>,
    /// The id of the agent that enrolled with it.
    pub used_by: Option<String>,
}

/// Whether an agent may take part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum AgentState {
    Enrolled,
    Quarantined,
    Revoked,
}
