//! Reruns the planners on the inputs stored with their decisions.
//!
//! The planner is identified by the shape of its input. To support another planner, store its
//! serialised input with each decision, then deserialise it here and return the planner's current
//! decision.

use super::StoredDecision;
use crate::ids::RegionId;
use crate::incident::{
    Change, ClosureReason, Input, OpenIncident, close_unrecovered, fleet, plan, reconcile,
};
use crate::liveness::{self, OfflineRegion};
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use crate::vantage::{self, AgentFault, distrusted_condition, trusted_condition};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;

/// The result of rerunning a planner on stored evidence.
#[derive(Debug)]
pub(super) enum PlannerOutput {
    Same,
    /// The planner produced a change, which the caller must compare with the stored event.
    Change(Box<Change>),
    Different(&'static str),
    /// The planner produced no change.
    NoChange,
    /// The result is inconclusive, because the evidence omits this many related incidents or
    /// agents.
    Truncated(usize),
    /// This version cannot read the evidence.
    Unreadable,
}

pub(super) fn parse_evidence<T: DeserializeOwned>(evidence: &Value) -> Option<T> {
    serde_json::from_value(evidence.clone()).ok()
}

/// The evidence stored with a notification decision.
#[derive(Debug, Deserialize)]
struct PagingEvidence {
    input: crate::paging::Input,
    plan: crate::paging::Plan,
    #[serde(default)]
    #[serde(rename = "left_out")]
    omitted: usize,
}

/// Replays a notification decision.
pub(super) fn replay_paging(evidence: &Value, at: Timestamp) -> PlannerOutput {
    let Some(PagingEvidence { input, plan: stored_plan, omitted }) = parse_evidence(evidence)
    else {
        return PlannerOutput::Unreadable;
    };
    if stored_plan.is_empty() {
        return PlannerOutput::Unreadable;
    }
    match crate::paging::plan(&input, at).includes(&stored_plan, omitted > 0) {
        true => PlannerOutput::Same,
        false if omitted > 0 => PlannerOutput::Truncated(omitted),
        false => {
            PlannerOutput::Different("this version would notify, group or suppress differently")
        }
    }
}

/// Replays the decision behind an incident change.
pub(super) fn replay_change(input: &Value, stored: &StoredDecision<'_>) -> PlannerOutput {
    let StoredDecision { subject, at, .. } = *stored;
    if let Some(input) = parse_evidence::<Input>(input) {
        return plan(&input, at).change.map_or(PlannerOutput::NoChange, change_output);
    }
    if let Some(ClosureEvidence { name, labels, open, ending }) = parse_evidence(input) {
        let name = name.as_deref().unwrap_or(subject);
        return to_output(close_unrecovered(name, &labels, &open, ending, at), 0);
    }
    if let Some(evidence) = parse_evidence::<TrustEvidence>(input) {
        return evidence.replay(stored);
    }
    parse_evidence::<LivenessEvidence>(input)
        .map_or(PlannerOutput::Unreadable, |evidence| evidence.replay(stored))
}

fn change_output(change: Change) -> PlannerOutput {
    PlannerOutput::Change(Box::new(change))
}

/// The evidence stored when a monitor's incident is closed without a recovery.
#[derive(Debug, Deserialize)]
struct ClosureEvidence {
    name: Option<String>,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    ending: ClosureReason,
    open: OpenIncident,
}

/// The evidence stored when an agent loses or regains trust.
#[derive(Debug, Deserialize)]
struct TrustEvidence {
    vantage: vantage::TrustInput,
    #[serde(rename = "left_out")]
    omitted: usize,
    #[serde(flatten)]
    decision: TrustDecision,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum TrustDecision {
    Lost(AgentFault),
    Regained { subject: SubjectKind, id: String },
}

impl TrustEvidence {
    fn replay(self, stored: &StoredDecision<'_>) -> PlannerOutput {
        let Self { vantage, omitted, decision } = self;
        let replayed = vantage::plan_trust(&vantage, stored.at);
        // Notifications aren't compared, so their settings can be placeholders.
        let change = match decision {
            TrustDecision::Lost(original) => {
                let is_same_subject = |fault: &&AgentFault| {
                    (fault.subject, &fault.id) == (original.subject, &original.id)
                };
                replayed.incidents_to_open.iter().find(is_same_subject).and_then(|current| {
                    // Prefer the stored counts if the evidence was truncated, because they include
                    // the omitted entries.
                    let fault = if omitted > 0 { &original } else { current };
                    reconcile(
                        None,
                        distrusted_condition(stored.subject, fault, TimeDelta::ZERO, stored.at),
                        stored.at,
                    )
                })
            }
            TrustDecision::Regained { subject, id } => {
                let name = stored.subject;
                let started_at = stored.started_at;
                let condition =
                    trusted_condition(&vantage, (subject, &id), name, started_at, stored.at);
                let resolution =
                    reconcile(Some(&reconstruct_incident(stored)), condition, stored.at);
                resolution.filter(|_| replayed.incidents_to_resolve.contains(&(subject, id)))
            }
        };
        to_output(change, omitted)
    }
}

/// The evidence stored when a region goes offline or comes back online.
#[derive(Debug, Deserialize)]
struct LivenessEvidence {
    liveness: liveness::Input,
    settings: liveness::Settings,
    #[serde(rename = "left_out")]
    omitted: usize,
    #[serde(flatten)]
    decision: LivenessDecision,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum LivenessDecision {
    #[serde(rename = "silent")]
    Offline(OfflineRegion),
    #[serde(rename = "heard")]
    Online(RegionId),
}

impl LivenessEvidence {
    fn replay(self, stored: &StoredDecision<'_>) -> PlannerOutput {
        let Self { liveness, settings, omitted, decision } = self;
        let replayed = liveness::plan(&liveness, settings, stored.at);
        let change = match decision {
            LivenessDecision::Offline(original) => {
                let offline = replayed
                    .offline_regions
                    .iter()
                    .find(|region| region.region_id == original.region_id);
                offline.and_then(|current| {
                    let region = if omitted > 0 { &original } else { current };
                    reconcile(
                        None,
                        fleet::region_offline(stored.subject, region, TimeDelta::ZERO, stored.at),
                        stored.at,
                    )
                })
            }
            LivenessDecision::Online(id) => {
                let open = reconstruct_incident(stored);
                let condition = fleet::resolve_offline_region(
                    &liveness,
                    (id, stored.subject),
                    &open,
                    stored.at,
                );
                reconcile(Some(&open), condition, stored.at)
                    .filter(|_| replayed.recovered_regions.contains(&id))
            }
        };
        to_output(change, omitted)
    }
}

/// Reconstructs as much of the open incident as possible from the event that resolved it.
fn reconstruct_incident(stored: &StoredDecision<'_>) -> OpenIncident {
    OpenIncident::new(stored.verdict, stored.scope, stored.started_at, stored.started_at)
}

fn to_output(change: Option<Change>, omitted: usize) -> PlannerOutput {
    match change {
        Some(change) => change_output(change),
        None if omitted > 0 => PlannerOutput::Truncated(omitted),
        None => PlannerOutput::NoChange,
    }
}
