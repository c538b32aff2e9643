//! Creates the groups in a plan and adds incidents to groups.

use super::changes::{Membership, Settlement};
use super::decide::Decision;
use super::{Candidate, Form, Join, StoredGroup};
use crate::ids::{GroupId, IncidentId};
use crate::time::TimeDelta;
use std::collections::BTreeMap;

impl Decision<'_> {
    pub(super) fn form(&mut self, form: &Form, new_id: &mut dyn FnMut() -> GroupId) {
        let members: Vec<&Candidate> =
            form.all().filter_map(|id| self.candidates.get(&id)).copied().collect();
        let former = self.surroundings.former.get(&(form.lead, form.quiet)).copied();
        let group = StoredGroup {
            // Reopen the group that this incident led before, if there is one.
            id: former.unwrap_or_else(new_id),
            cause: form.cause.clone(),
            summary: form.summary.clone(),
            lead_incident_id: form.lead,
            opened_at: self.now,
            resolved_at: None,
            paged: false,
            quiet: form.quiet,
            newest_started_at: members.iter().map(|it| it.started_at).max().unwrap_or(self.now),
            interval_ms: members.iter().map(|one| one.interval_ms).max().unwrap_or(TimeDelta::ZERO),
        };

        self.changes.formed.insert(form.lead, group.clone());
        let incidents = form.suppressed.iter().copied().chain([form.lead]).collect();
        self.changes.memberships.push(Membership { group: group.id, incidents });
        self.company.insert(form.lead, self.selector.company(form, self.now));
        self.groups.insert(group.id, group);

        if self.plan.sends.iter().all(|send| send.incident_id != form.lead) {
            let summary = format!("Leads a group: {}", form.summary);
            let evidence = self.lead_evidence(form.lead);
            self.note(form.lead, "grouped", summary, evidence);
            self.compare(form.lead, None);
        }
        for listed in form.lists() {
            self.enter(&listed);
        }
    }

    /// Adds incidents to existing and new groups.
    pub(super) fn join(&mut self) {
        let mut joined: BTreeMap<GroupId, Vec<IncidentId>> = BTreeMap::new();
        for join in &self.plan.joins {
            let Some(group) = self.enter(join) else { continue };
            joined.entry(group).or_default().push(join.incident_id);
        }
        let memberships =
            joined.into_iter().map(|(group, incidents)| Membership { group, incidents });
        self.changes.memberships.extend(memberships);
    }

    /// Adds an incident to a group and returns the group's ID.
    fn enter(&mut self, join: &Join) -> Option<GroupId> {
        let (id, evidence) = (self.id_of(join.group)?, self.join_evidence(join));
        let (group, one) = (self.groups.get_mut(&id)?, self.candidates.get(&join.incident_id)?);
        let (quiet, summary) = (group.quiet, group.summary.clone());
        if !join.suppressed {
            group.newest_started_at = group.newest_started_at.max(one.started_at);
            group.interval_ms = group.interval_ms.max(one.interval_ms);
            self.changes.groups.insert(id, group.clone());
        }

        let known = self.snapshot.groups.contains_key(&id).then_some(id);
        let (how, why, by) = if join.suppressed {
            self.compare(join.incident_id, known);
            ("Listed without a notification in", "", Settlement::Joined)
        } else {
            match self.announce(join.incident_id, quiet, known) {
                None => ("Joined", "queued with its group", Settlement::Joined),
                Some(why) => ("Nobody was notified of", why, Settlement::Nobody),
            }
        };

        self.note(join.incident_id, "grouped", format!("{how} a group: {summary}"), evidence);
        self.settle(join.incident_id, &join.events, why, by);
        Some(id)
    }
}
