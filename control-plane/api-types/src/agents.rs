//! Agents, regions and enrolment tokens.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{OpenEnum, Timestamp};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use uuid::Uuid;

/// An agent, which runs checks from one region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Agent {
    /// The fingerprint of the agent's first key, as 64 hexadecimal digits.
    pub id: String,
    pub region: String,
    /// `enrolled`, `quarantined` or `revoked`. An agent is quarantined, and its results are
    /// rejected, when two hosts appear to be using its key.
    #[cfg_attr(feature = "openapi", schema(value_type = AgentState))]
    pub state: OpenEnum<AgentState>,
    /// Why the agent can't connect: the reason that it was quarantined or revoked or, for an enrolled
    /// agent, that its version is no longer supported.
    pub state_reason: Option<String>,
    pub host_name: String,
    /// The IP address that the agent last connected from. Its checks may use another address. Null
    /// if unknown.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub address: Option<IpAddr>,
    pub version: String,
    pub capabilities: Vec<String>,
    pub enrolled_at: Timestamp,
    pub last_heartbeat_at: Option<Timestamp>,
    /// When the agent went offline. Null while it is online.
    pub lost_at: Option<Timestamp>,
    /// How far the agent's clock is ahead of the control plane's, in milliseconds. This does not
    /// affect result timestamps.
    pub wall_skew_ms: Option<i64>,
    /// All of the agent's check results up to this time have been received.
    pub complete_through: Option<Timestamp>,
    /// The number of monitors assigned to the agent.
    pub monitors: i64,
    /// Whether the agent is handing its monitors over to other agents in its region.
    pub draining: bool,
    /// Whether the agent can go offline without raising an alert, provided that its region has
    /// another agent.
    pub ephemeral: bool,
    /// The fingerprint of the agent's current key. Differs from `id` after
    /// `hyperverge-agent rotate-key`.
    pub key_id: String,
    /// Whether the agent trusts only outdated control plane keys. Unless it is upgraded or
    /// re-enrolled, it will stop working when those keys are retired.
    pub old_keys: bool,
    /// `online`, `draining`, `offline`, `quarantined` or `revoked`. An agent is offline if it has
    /// stopped, lost its connection or never connected, even if it is drained.
    pub status: String,
    /// Whether the agent needs an upgrade, because it is older than the control plane. Always false
    /// for quarantined and revoked agents, and for ephemeral agents that are offline.
    pub outdated: bool,
    /// Set if draining or revoking the agent has left its region without an available agent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// The agents to drain or resume.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct AgentSelection {
    #[cfg_attr(feature = "openapi", schema(max_items = 500))]
    pub ids: Vec<String>,
}

/// The agents that were drained or resumed.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct UpdatedAgents {
    pub agents: Vec<Agent>,
    /// Lists the regions that are left without an available agent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// A summary of the agent versions in use.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AgentVersions {
    /// The version of the control plane.
    pub control_plane: String,
    /// Agents grouped by version, latest first.
    pub items: Vec<AgentVersion>,
    /// Reasons not to roll out the latest version. Empty if there are none, or if all agents run the
    /// same version.
    pub canary_problems: Vec<String>,
    /// A shell command that upgrades the agent on a host. It contains no secret. Null if the control
    /// plane has no agent packages.
    #[serde(default)]
    pub upgrade_command: Option<String>,
}

/// A group of agents that run the same version and support the same features.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AgentVersion {
    pub version: String,
    /// The IDs of the agents in this group.
    pub agents: Vec<String>,
    /// Features that these agents do not support, but would if they ran the same version as the
    /// control plane.
    pub lacks: Vec<String>,
    /// Monitors in these agents' regions that require a feature the agents do not support.
    pub cannot_run: MonitorSample,
    /// Monitors whose latest check failed on these agents but passed on others. Failures that began
    /// before an agent's upgrade are excluded.
    pub fails_alone: MonitorSample,
}

/// A count of monitors, with a sample of their names.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(as = SomeMonitors))]
pub struct MonitorSample {
    pub count: usize,
    /// The names of the first 20 monitors.
    pub monitors: Vec<String>,
}

/// A location from which checks are run.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Region {
    pub id: Uuid,
    pub name: String,
    /// Incremented on every update.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// When the region's first agent enrolled. From then on, monitors set to run in all regions
    /// (`*`) also run here, unless the region is private.
    pub first_agent_at: Option<Timestamp>,
    /// Whether the region is private. A private region only runs monitors that list it by name, not
    /// monitors set to run in all regions (`*`).
    pub private: bool,
    /// The number of agents in the region, excluding revoked agents.
    pub agents: i64,
    /// The team that may use the region if it is private, or `*` for all teams.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub team: Option<String>,
}

/// A partial update to a region.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct RegionPatch {
    /// The new name. Monitors that reference the region are updated, and its history is preserved.
    #[serde(default, deserialize_with = "slugs", skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<inputs::Slug>, example = "eu-west"))]
    pub name: Option<String>,
    /// Whether to exclude the region from the `*` wildcard in a monitor's `regions`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub private: Option<bool>,
}

/// A request to create an enrolment token.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewEnrollmentToken {
    /// The region to enrol agents in. It is created if it does not exist.
    #[serde(deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Slug, example = "eu-west"))]
    pub region: String,
    /// How long the token is valid, from 1m to 366d. Defaults to 1h.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_in: Option<Span>,
    /// Maximum number of agents that can enrol with the token. Defaults to 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(minimum = 1, maximum = 1_000_000))]
    pub uses: Option<i64>,
    /// Whether enrolled agents can go offline without raising an alert, provided that their region
    /// has another agent. Useful for autoscaling.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ephemeral: Option<bool>,
    /// Whether to create the region as private. The request is rejected if the region already
    /// exists with a different setting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub private: Option<bool>,
}

/// A newly created enrolment token. The token is shown only once.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = MadeEnrollmentToken))]
pub struct CreatedEnrollmentToken {
    pub id: Uuid,
    /// The token to pass to `hyperverge-agent enroll`.
    pub token: String,
    pub region: String,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
    /// Maximum number of agents that can enrol with the token.
    pub uses: i64,
    pub ephemeral: bool,
    /// A shell command that installs, enrols and starts the agent on a new host. It contains the
    /// token. Null if the control plane has no agent packages.
    #[serde(default)]
    pub install_line: Option<String>,
    /// Explains why the install command is unavailable or will not work from other hosts.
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
    /// The ID of the user who created the token.
    pub created_by: Uuid,
    pub expires_at: Timestamp,
    /// When the token was last used.
    pub used_at: Option<Timestamp>,
    /// Maximum number of agents that can enrol with the token.
    pub uses: i64,
    pub ephemeral: bool,
    /// The number of agents that have enrolled with the token.
    pub used: i64,
    /// The ID of the agent that most recently enrolled with the token.
    pub used_by: Option<String>,
}

/// An agent's enrolment state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum AgentState {
    Enrolled,
    Quarantined,
    Revoked,
}
