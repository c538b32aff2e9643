//! The explanation of the state of a monitor at a time.

use crate::{
    ConfirmationRound, Embedded, ExplainedCheck, ExplainedDelivery, ExplainedGroup, Incident,
    PlannedNotification, SkippedConfirmation, Timestamp, VoteCount, Word,
};
use hyperverge_protocol::monitor::Policy;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The state of a monitor at a time, and why people were notified or not.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MomentExplanation {
    /// Why people were notified or not, in one sentence.
    pub summary: String,
    pub at: Timestamp,
    /// Where the answer comes from. `stored`: an incident was open, and this is its newest decision
    /// at that time. `rebuilt`: no incident was open, so the state is counted from the results that
    /// had arrived. `forgotten`: the results are deleted, or the monitor is a job, which has none.
    #[cfg_attr(feature = "openapi", schema(value_type = ExplanationSource))]
    pub source: Word<ExplanationSource>,
    /// When the stored decision was made.
    pub decided_at: Option<Timestamp>,
    /// What a rebuilt answer is based on, in sentences.
    pub rebuilt_from: Vec<String>,
    /// Says how the history of that time was corrected later. Null if it was not.
    #[serde(default)]
    pub corrected: Option<String>,
    /// What is not known about that time, in sentences.
    pub unknown: Vec<String>,
    pub monitor: MomentMonitor,
    /// The state of the regions. Null if the monitor was disabled or did not exist, or if `source`
    /// is `forgotten`.
    pub vote: Option<VoteCount>,
    /// The agent of each region, and its latest checks. Rebuilt from the results.
    pub seats: Vec<MomentRegion>,
    /// The silence or maintenance window that suppressed notifications. If there were several, the
    /// one that ends last.
    pub hold: Option<MomentSuppression>,
    /// The newest checks of each region that had arrived by then.
    pub checks: Vec<ExplainedCheck>,
    /// The confirmation checks of the ten minutes before, with all answers until now.
    pub bursts: Vec<ConfirmationRound>,
    /// Failures of the ten minutes before without confirmation checks, with the reason.
    pub not_asked: Vec<SkippedConfirmation>,
    /// The present state of the incident that was open.
    pub incident: Option<Incident>,
    /// The present state of the group that the incident was in.
    pub group: Option<ExplainedGroup>,
    /// The notifications that were planned by then, and what happened to them later.
    pub intents: Vec<PlannedNotification>,
    /// The notifications to each recipient by then, and what happened to them later.
    pub deliveries: Vec<ExplainedDelivery>,
}

/// The monitor at that time.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MomentMonitor {
    pub id: Uuid,
    pub name: String,
    /// The revision at that time. Null if there was none.
    pub revision: Option<i64>,
    pub enabled: bool,
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Policy>))]
    pub policy: Option<Embedded<Policy>>,
}

/// A region with its agent.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = MomentSeat))]
pub struct MomentRegion {
    pub region: String,
    /// The agent that checked the monitor. Null if there was none.
    pub agent_id: Option<String>,
    /// All results of the agent up to this time had arrived.
    pub complete_through: Option<Timestamp>,
    /// The number of failures in a row, or of checks in a row that say nothing about the target.
    pub failures: u32,
    /// The number of successful checks in a row.
    pub successes: u32,
    /// When the present row of equal results began.
    pub streak_began: Option<Timestamp>,
}

/// A silence or maintenance window that suppressed notifications.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = MomentHold))]
pub struct MomentSuppression {
    /// `silence` or `maintenance`.
    pub kind: String,
    pub id: Uuid,
    /// The name of the maintenance window, or the comment of the silence.
    pub name: String,
    pub until: Timestamp,
}

/// What an explanation is based on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum ExplanationSource {
    Stored,
    Rebuilt,
    Forgotten,
}
