//! The evidence stored with each decision: the planner's input and its plan.

use super::decide::Decision;
use super::{GroupRef, Input, Join, Plan, Reach};
use crate::ids::IncidentId;
use serde_json::{Value, json};

/// Maximum number of candidates in the evidence for one decision. Any others are only counted.
pub const EVIDENCE_CANDIDATES: usize = 100;
/// Maximum number of candidates, per plan, to visit while building evidence for incidents that are
/// waiting to be grouped.
const WAITING_CANDIDATES: usize = 1_000;

impl Decision<'_> {
    /// Builds evidence from `subplan` and the subset of the planner's input that concerns the
    /// incident.
    pub(super) fn evidence(&self, incident_id: IncidentId, reach: Reach, part: &Plan) -> Value {
        if !self.surroundings.with_evidence {
            return json!({});
        }
        let (input, left_out) = self.selector.of(incident_id, reach, EVIDENCE_CANDIDATES);
        self.stored(&input, left_out, part)
    }

    /// Builds the evidence for an incident that is waiting to be grouped. When thousands are
    /// waiting, only the first few include the related incidents.
    pub(super) fn waiting_evidence(&mut self, incident_id: IncidentId, part: &Plan) -> Value {
        if !self.surroundings.with_evidence {
            return json!({});
        }
        let (input, left_out) = if self.waiting_candidates < WAITING_CANDIDATES {
            self.selector.of(incident_id, Reach::Causes, EVIDENCE_CANDIDATES)
        } else {
            self.selector.alone(incident_id, EVIDENCE_CANDIDATES)
        };
        self.waiting_candidates += input.candidates.len() + left_out;
        self.stored(&input, left_out, part)
    }

    /// Builds the evidence for an announced incident. If the incident leads a group, the evidence
    /// covers that group.
    pub(super) fn lead_evidence(&self, lead: IncidentId) -> Value {
        if !self.surroundings.with_evidence {
            return json!({});
        }
        let (mut input, mut left_out) = self.selector.of(lead, Reach::Causes, EVIDENCE_CANDIDATES);
        if let Some(company) = self.company.get(&lead).filter(|_| left_out > 0) {
            (input, left_out) = self.selector.of_member(lead, company, EVIDENCE_CANDIDATES);
        }
        self.stored(&input, left_out, &self.plan.about(lead))
    }

    /// Builds the evidence for an incident that joins a group.
    pub(super) fn join_evidence(&self, join: &Join) -> Value {
        if !self.surroundings.with_evidence {
            return json!({});
        }

        let company = match join.group {
            GroupRef::LedBy(lead) => self.company.get(&lead),
            GroupRef::Known(_) => None,
        };
        let part = Plan { joins: vec![join.clone()], ..Plan::default() };
        let mut evidence = match company {
            Some(company) => {
                let (input, left_out) = self.selector.of_member(join.incident_id, company, 0);
                self.stored(&input, left_out, &part)
            }
            None => self.evidence(join.incident_id, Reach::Parents, &part),
        };

        if let Some(known) = self.id_of(join.group).and_then(|id| self.groups.get(&id)) {
            evidence["group"] = json!({ "id": known.id, "lead": known.lead_incident_id });
        }
        evidence
    }

    fn stored(&self, input: &Input, left_out: usize, part: &Plan) -> Value {
        json!({ "now": self.now, "input": input, "left_out": left_out, "plan": part })
    }
}
