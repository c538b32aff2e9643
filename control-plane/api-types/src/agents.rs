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
    /// The fingerprint of its first key, 64 hexadecimal digits.
    pub id: String,
    pub region: String,
    /// `enrolled`, `quarantined` (two hosts seem to use its key, so its results are refused) or `revoked`.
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
    /// The number of monitors that it checks.
    #[serde(default)]
    pub monitors: i64,
    /// Whether it gives its monitors to the other agents of its region.
    #[serde(default)]
    pub draining: bool,
    /// Whether it may leave without an alert while its region has another agent.
    #[serde(default)]
    pub ephemeral: bool,
    /// The fingerprint of its present key. It differs from `id` after `hyperverge-agent rotate-key`.
    #[serde(default)]
    pub key_id: String,
    /// Whether it knows only old keys of the control plane. It stops working when they are retired,
    /// unless it is upgraded or enrolled again.
    #[serde(default)]
    pub old_keys: bool,
}

/// The versions of the agents, compared.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AgentVersions {
    /// The version of the control plane.
    pub control_plane: String,
    /// The newest version comes first.
    pub items: Vec<AgentVersion>,
}

/// Agents with the same version and the same missing capabilities.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AgentVersion {
    pub version: String,
    /// The ids of the agents.
    pub agents: Vec<String>,
    /// Capabilities that an agent of the control plane's version has, and these lack.
    pub lacks: Vec<String>,
    /// Monitors of their regions that need such a capability.
    pub cannot_run: SomeMonitors,
    /// Monitors whose newest check fails only at these agents, while other agents pass.
    pub fails_alone: SomeMonitors,
}

/// A number of monitors.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SomeMonitors {
    pub count: usize,
    /// The names of the first 20.
    pub monitors: Vec<String>,
}

/// A region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Region {
    pub id: Uuid,
    pub name: String,
    pub created_at: Timestamp,
    /// When its first agent enrolled. Since then, monitors with the regions `*` are checked from
    /// it, unless it is private.
    pub first_agent_at: Option<Timestamp>,
    /// A private region checks only monitors that name it. `*` leaves it out.
    #[serde(default)]
    pub private: bool,
    /// The number of agents that are not revoked.
    pub agents: i64,
}

/// Changes to a region.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct RegionPatch {
    /// A new name. Monitors that name the region follow, and its history stays.
    #[serde(default, deserialize_with = "slugs", skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<inputs::Slug>, example = "eu-west"))]
    pub name: Option<String>,
    /// Whether `*` leaves the region out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub private: Option<bool>,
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
    /// How long the token is valid, 1m to 366d. The default is 1h.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_in: Option<Span>,
    /// How many agents it enrols. The default is 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(minimum = 1, maximum = 1_000_000))]
    pub uses: Option<i64>,
    /// Its agents leave without an alert while their region has another. Use it with autoscaling.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ephemeral: Option<bool>,
    /// Creates the region as a private one. Refused if the region exists and differs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub private: Option<bool>,
}

/// The new token. It is shown only once.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = MadeEnrollmentToken))]
pub struct CreatedEnrollmentToken {
    pub id: Uuid,
    /// The token for `hyperverge-agent enroll`.
    pub token: String,
    pub region: String,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
    /// How many agents it enrols.
    #[serde(default)]
    pub uses: i64,
    #[serde(default)]
    pub ephemeral: bool,
    /// A line for the shell of a new host. It installs, enrols and starts the agent, and contains
    /// the token. Null if the control plane has no packages of the agent.
    #[serde(default)]
    pub install_line: Option<String>,
    /// Why there is no line, or why other hosts cannot use it.
    #[serde(default)]
    pub install_note: Option<String>,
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
    /// When it was last used.
    pub used_at: Option<Timestamp>,
    /// How many agents it enrols.
    #[serde(default)]
    pub uses: i64,
    #[serde(default)]
    pub ephemeral: bool,
    /// How many agents it has enrolled.
    #[serde(default)]
    pub used: i64,
    /// The id of the last agent that enrolled with it.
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
