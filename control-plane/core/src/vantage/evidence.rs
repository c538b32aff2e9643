//! Selects the data to store as evidence when an agent or region gets an incident.
//!
//! If the input exceeds the size limit, targets are kept in this order:
//!
//! 1. Targets that the agent or region finds failing.
//! 2. Targets that it finds healthy.
//! 3. Other agents' targets.
//!
//! The most recent come first in each category. The truncated input gives the same decision, with
//! smaller counts.

use super::{Agent, AgentObservation, ObservedTarget, TrustInput};
use crate::subject::SubjectKind;
use crate::time::Timestamp;
use std::cmp::Reverse;
use std::collections::BTreeSet;

impl TrustInput {
    /// Returns `true` if `id` identifies an enrolled agent, or a region with an enrolled agent.
    pub fn is_enrolled(&self, subject: SubjectKind, id: &str) -> bool {
        self.agents.iter().any(|agent| belongs_to_subject(agent, subject, id))
    }

    /// Returns the data relevant to one agent or region, truncated to `limit` targets, and the
    /// number of targets omitted.
    pub fn evidence_for(&self, subject: SubjectKind, id: &str, limit: usize) -> (Self, usize) {
        let is_subject = |agent: &&Agent| belongs_to_subject(agent, subject, id);
        let subject_agents: BTreeSet<&str> =
            self.agents.iter().filter(is_subject).map(|agent| agent.id.as_str()).collect();
        let regions: BTreeSet<&str> =
            self.agents.iter().filter(is_subject).map(|agent| agent.region_id.as_str()).collect();

        let mut targets: Vec<&ObservedTarget> = self.targets.iter().collect();
        // Drop targets without observations, which provide no evidence about any agent.
        targets.retain(|target| !target.observations.is_empty());
        if targets.len() > limit {
            targets.sort_by_key(|target| relevance_key(target, &subject_agents));
        }
        let omitted_count = targets.len().saturating_sub(limit);
        targets.truncate(limit);

        let observations = targets
            .iter()
            .flat_map(|target| target.observations.iter().chain(&target.stale_failures));
        let observers: BTreeSet<&str> =
            observations.map(|observation| observation.agent.as_str()).collect();
        let is_relevant = |agent: &&Agent| {
            regions.contains(agent.region_id.as_str()) || observers.contains(agent.id.as_str())
        };
        let subset = Self {
            agents: self.agents.iter().filter(is_relevant).cloned().collect(),
            targets: targets.into_iter().cloned().collect(),
            open_incidents: self.open_incidents.clone(),
        };
        (subset, omitted_count)
    }
}

pub(super) fn belongs_to_subject(agent: &Agent, subject: SubjectKind, id: &str) -> bool {
    match subject {
        SubjectKind::Region => agent.region_id == id,
        _ => agent.id == id,
    }
}

/// Returns a sort key that ranks the targets failing for `subject_agents` first, then their healthy
/// targets, then the rest. Recent observations come first within each rank.
fn relevance_key(
    target: &ObservedTarget,
    subject_agents: &BTreeSet<&str>,
) -> (u8, Reverse<Option<Timestamp>>) {
    let observations = || {
        target.observations.iter().filter(|observation: &&AgentObservation| {
            subject_agents.contains(observation.agent.as_str())
        })
    };
    let rank = match observations().next() {
        Some(_) if observations().any(|observation| observation.failing_since.is_some()) => 0,
        Some(_) => 1,
        None => 2,
    };
    (rank, Reverse(observations().map(|observation| observation.observed_at).max()))
}
