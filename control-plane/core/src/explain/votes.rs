//! Explains the state of each region, or why it has no data.

use crate::correlation::{CrossCheck, DISTRUSTED, Evaluation, RegionState, RegionView};
use crate::notification::{explain_reason, reason_label};
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// One region's contribution to a verdict, with an explanation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vote {
    pub region: String,
    pub state: RegionState,
    pub since: Option<Timestamp>,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// Whether the region has data. Regions without data still count towards the quorum.
    #[serde(rename = "cast")]
    pub has_data: bool,
    /// A clause describing what the region observed, or why it has no data.
    #[serde(rename = "why")]
    pub explanation: String,
}

/// Explains the state of each region, preserving their order.
pub fn explain_votes(evaluation: &Evaluation) -> Vec<Vote> {
    let cross_check =
        |region: &RegionView| evaluation.unverified_regions.get(&region.region).copied();
    evaluation.regions.iter().map(|region| explain_vote(region, cross_check(region))).collect()
}

fn explain_vote(region: &RegionView, cross_check: Option<CrossCheck>) -> Vote {
    let reason = region.reason.as_deref();
    let explanation = match region.state {
        RegionState::Up => describe_up(cross_check).to_owned(),
        RegionState::Degraded => format!("it sees the target degraded{}", reason_suffix(reason)),
        RegionState::Down => format!("it sees the target down{}", reason_suffix(reason)),
        RegionState::Unknown => describe_no_data(reason.unwrap_or("pending")),
    };
    Vote {
        region: region.region.clone(),
        state: region.state,
        since: region.since,
        reason: region.reason.clone(),
        message: region.message.clone(),
        has_data: region.state != RegionState::Unknown,
        explanation,
    }
}

fn describe_up(cross_check: Option<CrossCheck>) -> &'static str {
    match cross_check {
        None | Some(CrossCheck::Passed) => "it sees the target healthy",
        Some(CrossCheck::Failed) => "its latest check failed, but the failure is not yet confirmed",
        // An evaluation doesn't record confirmation checks that passed.
        Some(CrossCheck::Pending) => {
            "it has seen no failure, but has had no scheduled check since this failure started"
        }
    }
}

fn reason_suffix(reason: Option<&str>) -> String {
    reason.map(|reason| format!(": {}", reason_label(reason))).unwrap_or_default()
}

/// Describes why a region has no data.
fn describe_no_data(reason: &str) -> String {
    let description = match reason {
        "unassigned" => "no agent can make this check",
        "pending" => "no result yet",
        "silent" => "no agent online",
        "missed" => "its newest check is too old",
        "missed_overload" => "its agent was overloaded and missed checks",
        "missed_suspend" => "its agent's host was suspended and missed checks",
        "missed_stopped" => "its agent was stopped and missed checks",
        "agent_fault" => "its agent has trouble of its own",
        DISTRUSTED => "its agent is distrusted, because it fails what others see healthy",
        _ if reason.starts_with("policy") || reason.starts_with("unsupported") => {
            explain_reason(reason)
        }
        // Any other reason comes from a failed check, in a region that has too few consecutive
        // failures to be marked as down.
        _ => {
            return format!(
                "too few checks so far, and the newest failed: {}",
                reason_label(reason)
            );
        }
    };
    description.to_owned()
}
