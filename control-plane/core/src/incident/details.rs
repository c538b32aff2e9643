//! Incident data that has no database column of its own. Summaries are generated from this data.

use super::{CrashLoop, Criteria, DetectionDelay, Realert, Relapse};
use crate::ids::{ChannelId, SuppressionId};
use crate::notification::BudgetMonitor;
use crate::recovery::{FailedRegion, IncidentCloseReason, StoredResolution};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Quorum;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Additional incident data, stored as JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Details {
    /// Breaks ties in severity between failures with the same verdict and regional extent. Higher
    /// is worse.
    #[serde(skip_serializing_if = "is_default")]
    pub stage: i64,
    /// Number of times that the incident got worse again. Each of these counts:
    ///
    /// - Enough regions failed to take the monitor down again.
    /// - Intermittent failures started.
    /// - Intermittent failures became a full outage.
    #[serde(skip_serializing_if = "is_default")]
    pub relapses: u32,
    #[serde(skip_serializing_if = "is_default")]
    pub relapse: Option<Relapse>,
    #[serde(skip_serializing_if = "is_default")]
    pub realert: Option<Realert>,
    /// Set if short outages added up, so that the alert doesn't wait for `notify_after`.
    #[serde(skip_serializing_if = "is_default")]
    pub crash_loop: Option<CrashLoop>,
    /// The check that the monitor last failed. Not stored by older versions.
    #[serde(skip_serializing_if = "is_default")]
    pub criteria: Option<Criteria>,
    /// Whether the outage started while only regions without data kept it from the quorum. Results
    /// that those regions report later never postpone its start.
    #[serde(skip_serializing_if = "is_default")]
    pub was_unconfirmed: bool,
    /// Whether a failure below the quorum lasted long enough to warn the monitor's channels.
    #[serde(skip_serializing_if = "is_default")]
    pub is_lasting: bool,
    /// Channels that aren't notified of an SLO incident, because they already know about the
    /// underlying outages.
    #[serde(skip_serializing_if = "is_default")]
    #[serde(rename = "spared")]
    pub exempt_channels: BTreeSet<ChannelId>,
    /// The monitors that used the most of an SLO's error budget, largest share first.
    #[serde(skip_serializing_if = "is_default")]
    pub budget_monitors: Vec<BudgetMonitor>,
    /// Silences of the group's primary incident that don't cover this later member.
    #[serde(skip_serializing_if = "is_default")]
    pub exempt_silences: BTreeSet<SuppressionId>,
    /// The items listed in the summary. The incident is updated whenever this set changes.
    #[serde(skip_serializing_if = "is_default")]
    pub members: BTreeSet<String>,
    /// The SLO settings that define downtime. Editing them can end the incident, so they are stored
    /// to tell an edit apart from a real recovery.
    #[serde(skip_serializing_if = "is_default")]
    pub definition: Option<String>,
    /// Percentage of failed checks, for a failure rate incident.
    #[serde(skip_serializing_if = "is_default")]
    #[serde(rename = "percent")]
    pub failure_percent: Option<u32>,
    /// The monitor's failure as of the last time that it reached the quorum.
    #[serde(skip_serializing_if = "is_default")]
    #[serde(rename = "quorum")]
    pub quorum_failure: Option<QuorumFailure>,
    #[serde(skip_serializing_if = "is_default")]
    pub end: Option<StoredResolution>,
    /// The parts of the recovery summary. Set if the summary includes the failure's duration.
    #[serde(skip_serializing_if = "is_default")]
    pub recovery: Option<RecoveryText>,
    /// The end of a gap in the checks that makes the outage's duration an estimate.
    #[serde(skip_serializing_if = "is_default")]
    pub gap_ended_at: Option<Timestamp>,
    /// Why the incident was reported late.
    #[serde(skip_serializing_if = "is_default")]
    pub delay: Option<DetectionDelay>,
    /// What the verdict history shows about an outage that ended without an alert.
    #[serde(skip_serializing_if = "is_default")]
    pub recorded: Option<RecordedOutage>,
    /// The delivery error of a failing channel.
    #[serde(skip_serializing_if = "is_default")]
    pub delivery_error: Option<String>,
    /// The host whose certificate an expiry warning is about. Empty if the agent didn't report it.
    #[serde(skip_serializing_if = "is_default")]
    pub certificate_host: String,
}

/// The facts from the verdict history that decide whether a past outage alerts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RecordedOutage {
    Confirmed {
        /// Enough regions to reach the quorum each failed a check at or after this time.
        last_failed_at: Timestamp,
        /// The alert delay that applied during the outage.
        #[serde(rename = "notify_after_ms")]
        notify_after: TimeDelta,
    },
    /// There is no outage without the results of an unreliable agent.
    Distrusted,
}

/// A failure that reached the quorum, or only fell short because some regions had no data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuorumFailure {
    /// The regions that failed. Only these regions can prove a recovery.
    pub regions: Vec<FailedRegion>,
    /// A short description of the error that the regions observed.
    #[serde(rename = "seen")]
    pub description: Option<String>,
    pub rule: Option<FailureRule>,
}

/// The policy thresholds that a user could raise so that an ongoing failure no longer qualifies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureRule {
    pub quorum: Quorum,
    /// Percentage of failed checks at which the monitor is degraded.
    pub rate_percent: Option<u32>,
}

/// The parts of a recovery summary that follow the duration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryText {
    /// A clause listing the regions that failed and now have no data.
    #[serde(default, skip_serializing_if = "is_default")]
    #[serde(rename = "unseen")]
    pub no_data_note: Option<String>,
    #[serde(rename = "rest")]
    pub suffix: String,
    /// Whether the monitor failed because a target that should be unreachable responded.
    #[serde(default, skip_serializing_if = "is_default")]
    pub was_inverted: bool,
    /// The regions that were still failing, although they were too few for the quorum.
    #[serde(default, skip_serializing_if = "is_default")]
    pub failing_regions: Vec<String>,
}

impl Details {
    pub fn is_duration_estimated(&self) -> bool {
        self.gap_ended_at.is_some()
    }

    /// Returns `true` if the incident was closed because only unreliable agents saw the failure.
    pub(super) fn was_distrusted(&self) -> bool {
        self.end.is_some_and(|end| end.reason == Some(IncidentCloseReason::Distrusted))
    }

    pub(super) fn is_empty(&self) -> bool {
        is_default(self)
    }
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
