//! Plans what people hear of an incident that they know: that it got worse, or is over.

use super::{GROUP_RECHECK_MS, Planner, tells_end_quietly};
use crate::correlation::Scope;
use crate::notification::NoticeKind;
use crate::paging::stage::{Stage, is_known_down, widening};
use crate::paging::{Candidate, Group, GroupRef, SuppressionReason};

impl Planner<'_> {
    pub(super) fn widens(&mut self, candidate: &Candidate, event: i64) {
        let group = self.group_of(candidate).filter(|group| !group.quiet);
        if group.is_some_and(|group| !self.is_news_for(candidate, group)) {
            return self.fold(candidate, "people were notified of its group before");
        }
        let group = group.map(|group| GroupRef::Known(group.id));
        self.send(candidate, event, NoticeKind::Widened, false, group);
    }

    /// The members of a group share their certificate, so the lead warns for all of them.
    pub(super) fn warns_again(&mut self, candidate: &Candidate, event: i64) {
        let group = self.group_of(candidate);
        let is_lead = group.is_some_and(|group| group.lead == candidate.incident_id);
        if !is_lead && group.is_some_and(|group| group.is_lead_open) {
            return self.fold(candidate, "people are notified with its group");
        }
        let group = group.filter(|_| is_lead).map(|group| GroupRef::Known(group.id));
        self.send_as(candidate, event, NoticeKind::Widened, (false, true), group);
    }

    /// Whether people are notified that a member of a group widens. They are if it is the lead, if
    /// it is the first member that fails everywhere, or if no other member is known to be down.
    fn is_news_for(&self, candidate: &Candidate, group: &Group) -> bool {
        if group.lead == candidate.incident_id {
            return true;
        }
        let order = |one: &Candidate| (one.incident_id != group.lead, widening(one));
        let says = |one: &Candidate, stage: &Stage<'_>| {
            matches!(stage, Stage::Widens { .. }) && order(one) < order(candidate)
        };
        let others = || {
            let all = self.input.candidates.iter().zip(&self.stages);
            all.filter(|(one, _)| {
                one.group == Some(group.id) && one.incident_id != candidate.incident_id
            })
        };
        let global = |one: &Candidate| one.scope == Scope::Global;
        let first = global(candidate)
            && !group.notified_global
            && !others().any(|(one, stage)| global(one) && says(one, stage));
        first || !others().any(|(one, stage)| is_known_down(one) || says(one, stage))
    }

    pub(super) fn ends(&mut self, candidate: &Candidate, event: i64, quiet: bool) {
        let Some(group) = self.group_of(candidate) else {
            return self.send_as(candidate, event, NoticeKind::Resolved, (false, quiet), None);
        };
        // People who were notified of it outside its low-priority group are notified of its end
        // separately.
        if group.quiet && !quiet {
            return self.send(candidate, event, NoticeKind::Resolved, false, None);
        }
        if group.lead != candidate.incident_id {
            // People who were notified of this incident alone wait for its own end, not for the end
            // of a group that it joined later.
            if candidate.notified_alone {
                return self.send_as(candidate, event, NoticeKind::Resolved, (false, quiet), None);
            }
            if !self.stands_in(candidate, group) {
                return self.fold(candidate, "reported when its whole group is over");
            }
        }
        if self.goes_on(group) {
            let until = self.now.saturating_add(GROUP_RECHECK_MS);
            let why = "others of its group still fail".to_owned();
            return self.suppress(candidate, until, (SuppressionReason::Group, why));
        }
        self.plan.closes.push(group.id);
        let known = Some(GroupRef::Known(group.id));
        self.send_as(candidate, event, NoticeKind::Resolved, (false, quiet), known);
    }

    pub(super) fn goes_on(&self, group: &Group) -> bool {
        group.unresolved > 0 || self.grown.contains(&group.id)
    }

    /// Whether `candidate`, which is over, waits to report the end of its group instead of the
    /// lead. The lead of a low-priority group leaves it when it reaches its quorum. Then the first
    /// other member that is over takes its place.
    fn stands_in(&self, candidate: &Candidate, group: &Group) -> bool {
        let mut others = self.input.candidates.iter().filter(|other| {
            let first = !other.notified_alone && other.incident_id < candidate.incident_id;
            other.group == Some(group.id) && (first || other.incident_id == group.lead)
        });
        group.quiet && !others.any(tells_end_quietly)
    }
}
