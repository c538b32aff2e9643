//! Region states and checks, as shown in explanations.

use crate::{OpenEnum, Timestamp};
use hyperverge_control_core::correlation::{RegionState as RegionHealth, Scope, Verdict};
use hyperverge_protocol::outcome::Outcome;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The state of each region and the resulting monitor status.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct VoteCount {
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: OpenEnum<Verdict>,
    /// How widespread the failure is: `local` (too few regions to count as down), `regional` or
    /// `global` (all regions with data). Null if no region is failing.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Scope>))]
    pub scope: Option<OpenEnum<Scope>>,
    /// When the region that determined the monitor's status entered its current state. Null if that
    /// was before the oldest stored check result.
    pub since: Option<Timestamp>,
    /// The number of regions, including those without data.
    pub seats: u32,
    /// The quorum, which is the number of regions that must be down for the monitor to be down.
    pub needed: u32,
    pub down: u32,
    pub degraded: u32,
    pub up: u32,
    /// The number of regions without data.
    pub silent: u32,
    /// A human-readable explanation of how the number of failing regions determines the monitor's
    /// status.
    pub arithmetic: String,
    pub votes: Vec<Vote>,
}

/// The state of one region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Vote {
    pub region: String,
    /// The monitor's state in this region: `up`, `degraded`, `down` or `unknown`.
    #[cfg_attr(feature = "openapi", schema(value_type = RegionHealth))]
    pub state: OpenEnum<RegionHealth>,
    pub since: Option<Timestamp>,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// Whether the region has data. Regions without data still count towards the total when
    /// calculating how many regions must fail.
    pub cast: bool,
    /// A description of what the region observed, or of why it has no data.
    pub why: String,
}

/// A check result cited in an explanation.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ExplainedCheck {
    pub region: String,
    pub agent_id: String,
    pub revision: i64,
    pub slot: i64,
    /// Greater than 0 if this was an extra check run to confirm a failure, or 0 for a scheduled
    /// check.
    pub burst_index: i64,
    pub due_at: Timestamp,
    pub started_at: Timestamp,
    pub ended_at: Timestamp,
    /// When the result was stored. Results that arrive too late do not affect alerting decisions.
    pub received_at: Timestamp,
    #[cfg_attr(feature = "openapi", schema(value_type = Outcome))]
    pub outcome: OpenEnum<Outcome>,
    pub reason: Option<String>,
    pub message: Option<String>,
}

/// A round of confirmation checks, run in all regions simultaneously.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ExplainedBurst))]
pub struct ConfirmationRound {
    pub id: Uuid,
    /// The region whose failure triggered the confirmation checks. If `is_recheck` is set, no
    /// failure triggered them, and this is an arbitrary region of the monitor.
    pub region: String,
    /// True if the checks were requested to refresh the monitor's status rather than to confirm a
    /// new failure. `trigger` gives the reason.
    pub is_recheck: bool,
    /// Why the checks were requested: `recheck` (the monitor is failing), `host_outage` (other
    /// monitors on its host are failing), `dependency` (a monitor that depends on it is failing) or
    /// `suppression_ended` (notifications are no longer suppressed).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trigger: Option<String>,
    pub asked_at: Timestamp,
    pub expires_at: Timestamp,
    pub settled_at: Option<Timestamp>,
    /// How the confirmation checks finished: `answered` (completed), `expired` (timed out) or
    /// `ended` (cancelled). Null while results are pending.
    pub outcome: Option<String>,
    /// The number of consecutive failures after which a region stops checking.
    pub failures: u32,
    pub orders: Vec<RegionConfirmation>,
}

/// The confirmation checks run by one region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ExplainedOrder))]
pub struct RegionConfirmation {
    pub region: String,
    pub agent_id: String,
    /// When the request was delivered to the agent. Null if it was not delivered.
    pub sent_at: Option<Timestamp>,
    /// When the last result arrived. Null if any results are missing.
    pub answered_at: Option<Timestamp>,
    pub failures: u32,
    pub successes: u32,
}

/// A failure for which no confirmation checks were requested.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ExplainedNotAsked))]
pub struct SkippedConfirmation {
    pub at: Timestamp,
    /// The region that failed.
    pub region: String,
    /// Why confirmation checks were skipped: `active` (already running), `rested` (run too
    /// recently), `discredited` (the reporting agent is unreliable), `nobody_to_ask` (no agent
    /// available), or `origin_cap`, `host_cap` or `organisation_cap` (the agent, target host or
    /// organisation reached its rate limit).
    pub reason: String,
    /// A human-readable reason.
    pub why: String,
}
