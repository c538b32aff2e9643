//! Decides which incidents that are due open together, and which join an open group.

use super::Planner;
use crate::paging::cause::{self, CauseKind, clusters, together};
use crate::paging::stage::Stage;
use crate::paging::warnings::{GATHERS, Warnings};
use crate::paging::{Candidate, Group, GroupRef, SuppressionReason};
use crate::severity::Severity;
use std::collections::{BTreeMap, BTreeSet};

impl<'a> Planner<'a> {
    /// Lets warnings wait that others may follow. Returns the rest.
    pub(super) fn gather(&mut self, mut ready: Vec<usize>) -> Vec<usize> {
        if ready.is_empty() {
            return ready;
        }
        let (input, warnings) = (self.input, Warnings::new(self.input));
        ready.retain(|position| {
            let candidate = &input.candidates[*position];
            let group = self.open_group_for(candidate, true);
            let joins = group.is_some_and(|group| candidate.group != Some(group.id));
            let Some(until) = warnings.wait_of(candidate, self.now).filter(|_| !joins) else {
                return true;
            };
            self.suppress(candidate, until, (SuppressionReason::Group, GATHERS.to_owned()));
            false
        });
        ready
    }

    /// An alert keeps the severity with which it opened, so a group has only one.
    pub(super) fn open_by_severity(&mut self, ready: Vec<usize>, quiet: bool) {
        let mut by_severity: BTreeMap<Option<Severity>, Vec<usize>> = BTreeMap::new();
        for position in ready {
            by_severity.entry(self.input.candidates[position].severity).or_default().push(position);
        }
        for (severity, ready) in by_severity {
            self.open(&ready, severity, quiet);
        }
    }

    /// Announces the candidates at `ready`, in groups if they share a cause.
    fn open(&mut self, ready: &[usize], severity: Option<Severity>, quiet: bool) {
        let mut pool = Vec::new();
        for position in ready {
            let candidate = &self.input.candidates[*position];
            let group = self.open_group_for(candidate, quiet);
            let group = group.filter(|group| candidate.group != Some(group.id));
            let is_over = matches!(self.stages[*position], Stage::Opens { over: true, .. });
            // It was only listed in its group, or the group had low priority. It needs a
            // notification of its own, so it leaves that group.
            if self.group_of(candidate).is_some() {
                self.plan.leaves.push(candidate.incident_id);
            }
            self.grown.extend(group.filter(|_| !is_over).map(|group| group.id));
            match group {
                Some(group) => self.join(candidate, GroupRef::Known(group.id)),
                None => pool.push(*position),
            }
        }
        let ready: BTreeSet<usize> = pool.iter().copied().collect();
        if ready.is_empty() {
            return;
        }
        pool.extend(
            self.company(quiet).filter(|it| self.input.candidates[*it].severity == severity),
        );
        let mut grouped = BTreeSet::new();
        for cluster in clusters(self.input, &pool) {
            if cluster.members.iter().any(|member| ready.contains(member)) {
                grouped.extend(cluster.members.iter().copied());
                self.form(&cluster.cause, &cluster.members, quiet);
            }
        }
        for position in ready.difference(&grouped) {
            self.alone(*position, quiet);
        }
    }

    /// Outages that were found late are grouped only with each other. The notification of a present
    /// group could not say that they are over.
    pub(super) fn open_late(&mut self, mut late: Vec<usize>) {
        for cluster in clusters(self.input, &late) {
            self.form(&cluster.cause, &cluster.members, false);
            let members: BTreeSet<&usize> = cluster.members.iter().collect();
            late.retain(|position| !members.contains(position));
        }
        late.into_iter().for_each(|position| self.alone(position, false));
    }

    /// An open group with a cause of `candidate` that began at about the same time.
    pub(super) fn open_group_for(&self, candidate: &Candidate, quiet: bool) -> Option<&'a Group> {
        let causes = cause::causes(candidate);
        let start = (candidate.started_at, candidate.interval_ms);
        let mut groups = self.input.groups.iter().filter(|group| {
            // A group has either low priority or not, because the two notify different people and
            // end at different times.
            group.quiet == quiet
                && group.severity.is_none_or(|severity| Some(severity) == candidate.severity)
                && causes.contains(&group.cause)
                && (group.unresolved > 0 || candidate.resolved)
                && !self.is_led_by_its_cause(group)
                && (group.cause.kind == CauseKind::Upgrade
                    || together(start, (group.newest_started_at, group.interval_ms)))
        });
        groups.next()
    }

    /// Whether the group has a parent as its lead, and the monitors that wait because of it. If a
    /// monitor still fails when the parent is up again, people are notified of it separately.
    fn is_led_by_its_cause(&self, group: &Group) -> bool {
        let mut lead = self.input.candidates.iter().filter(|one| one.incident_id == group.lead);
        group.cause.kind == CauseKind::Parent
            && lead.next().is_none_or(|lead| lead.name == group.cause.value)
    }

    /// Other failing incidents that may share a cause: those that were announced alone,
    /// and those that open soon.
    fn company(&self, quiet: bool) -> impl Iterator<Item = usize> + use<'_, 'a> {
        let candidates = self.input.candidates.iter().enumerate();
        let alone = candidates.filter(move |(position, candidate)| {
            let notified = candidate.paged && !candidate.resolved && candidate.waiting.is_empty();
            let soon = self.stages[*position] == Stage::OpensSoon;
            let free = self.group_of(candidate).is_none_or(|group| group.quiet);
            match quiet {
                true => self.stages[*position] == Stage::WarnsSoon,
                false => (notified || soon) && free,
            }
        });
        alone.map(|(position, _)| position)
    }
}
