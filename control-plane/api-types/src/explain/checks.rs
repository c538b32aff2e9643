//! The states of regions and the checks in an explanation.

use crate::{Timestamp, Word};
use hyperverge_control_core::correlation::{RegionState as RegionHealth, Scope, Verdict};
use hyperverge_protocol::outcome::Outcome;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The state of the regions, and the verdict that follows from it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct VoteCount {
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: Word<Verdict>,
    /// `local`, `regional` or `global`. Null if no region fails.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Scope>))]
    pub scope: Option<Word<Scope>>,
    /// When the region that decided the verdict got its state. Null if that was before the stored
    /// results.
    pub since: Option<Timestamp>,
    /// The number of regions, including those without data.
    pub seats: u32,
    /// The quorum: how many regions must be down, so that the monitor is down.
    pub needed: u32,
    pub down: u32,
    pub degraded: u32,
    pub up: u32,
    /// The number of regions without data.
    pub silent: u32,
    /// The same in words.
    pub arithmetic: String,
    pub votes: Vec<Vote>,
}

/// The state of one region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Vote {
    pub region: String,
    /// `up`, `degraded`, `down` or `unknown`.
    #[cfg_attr(feature = "openapi", schema(value_type = RegionHealth))]
    pub state: Word<RegionHealth>,
    pub since: Option<Timestamp>,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// Whether the region has data. Regions without data count for the quorum too.
    pub cast: bool,
    /// What the region sees, or why it has no data.
    pub why: String,
}

/// A check.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ExplainedCheck {
    pub region: String,
    pub agent_id: String,
    pub revision: i64,
    pub slot: i64,
    /// Above 0 for a confirmation check.
    pub burst_index: i64,
    pub due_at: Timestamp,
    pub started_at: Timestamp,
    pub ended_at: Timestamp,
    /// When the result was stored. Results that arrive too late change no decision.
    pub received_at: Timestamp,
    #[cfg_attr(feature = "openapi", schema(value_type = Outcome))]
    pub outcome: Word<Outcome>,
    pub reason: Option<String>,
    pub message: Option<String>,
}

/// A round of confirmation checks. Every region checked at once.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ExplainedBurst))]
pub struct ConfirmationRound {
    pub id: Uuid,
    /// The region whose failure started it. For a recheck, one of the regions.
    pub region: String,
    /// No new failure started it: the monitor was down, or its failures were scattered.
    #[serde(default)]
    pub is_recheck: bool,
    pub asked_at: Timestamp,
    pub expires_at: Timestamp,
    pub settled_at: Option<Timestamp>,
    /// `answered`, `expired` or `ended`. Null until all answers have arrived.
    pub outcome: Option<String>,
    /// The number of failures in a row after which a region stops.
    pub failures: u32,
    pub orders: Vec<RegionConfirmation>,
}

/// The confirmation checks of one region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ExplainedOrder))]
pub struct RegionConfirmation {
    pub region: String,
    pub agent_id: String,
    /// When the agent got the request. Null if it did not arrive.
    pub sent_at: Option<Timestamp>,
    /// When all answers had arrived. Null if some are missing.
    pub answered_at: Option<Timestamp>,
    pub failures: u32,
    pub successes: u32,
}

/// A failure without confirmation checks.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = ExplainedNotAsked))]
pub struct SkippedConfirmation {
    pub at: Timestamp,
    /// The region that failed.
    pub region: String,
    /// The reason as a code: `active`, `rested`, `discredited`, `origin_cap`, `host_cap`,
    /// `organisation_cap` or `nobody_to_ask`.
    pub reason: String,
    /// The reason in words.
    pub why: String,
}
