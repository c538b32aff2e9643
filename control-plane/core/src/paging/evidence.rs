//! The evidence stored with each decision: the planner's input and its plan.

use super::decide::Decision;
use super::{GroupRef, Input, Join, Plan, Reach};
use crate::ids::IncidentId;
use serde_json::{Value, json};

/// How many candidates the evidence of one decision has at most. Others are only counted.
pub const EVIDENCE_CANDIDATES: usize = 100;
/// How many candidates the evidence of all incidents that wait for groups reaches in one plan.
const WAITING_CANDIDATES: usize = 1_000;

impl Decision<'_> {
    /// The part of the planner's input that concerns the incident, with `part` of its plan.
    pub(super) fn evidence(&self, incident_id: IncidentId, reach: Reach, part: &Plan) -> Value {
        if !self.surroundings.with_evidence {
            return json!({});
        }
        let (input, left_out) = self.selector.of(incident_id, reach, EVIDENCE_CANDIDATES);
        self.stored(&input, left_out, part)
    }

    /// The evidence of an incident that waits for a group. If thousands wait, only the first ones
    /// store the others.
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

    /// The evidence of an incident that people are notified of. If it leads a group, it is that of
    /// the group.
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

    /// The evidence of an incident that enters a group.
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
