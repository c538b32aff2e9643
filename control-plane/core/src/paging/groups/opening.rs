//! Decides whether each incident that is due for announcement forms a new group or joins an open
//! group.

use super::Planner;
use crate::paging::cause::{self, CauseKind, clusters, together};
use crate::paging::stage::Stage;
use crate::paging::warnings::{GATHERS, Warnings};
use crate::paging::{Candidate, Group, GroupRef, SuppressionReason};
use crate::severity::Severity;
use std::collections::{BTreeMap, BTreeSet};

impl<'a> Planner<'a> {
    /// Delays warnings that related warnings may soon follow, and returns the indices of the
    /// remaining warnings.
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

    /// Announces each severity separately. A group can't mix severities, because an alert keeps the
    /// severity that it opened with.
    pub(super) fn open_by_severity(&mut self, ready: Vec<usize>, quiet: bool) {
        let mut by_severity: BTreeMap<Option<Severity>, Vec<usize>> = BTreeMap::new();
        for position in ready {
            by_severity.entry(self.input.candidates[position].severity).or_default().push(position);
        }
        for (severity, ready) in by_severity {
            self.open(&ready, severity, quiet);
        }
    }

    /// Announces the candidates indexed by `ready`, grouping those that share a cause.
    fn open(&mut self, ready: &[usize], severity: Option<Severity>, quiet: bool) {
        let mut pool = Vec::new();
        for position in ready {
            let candidate = &self.input.candidates[*position];
            let group = self.open_group_for(candidate, quiet);
            let group = group.filter(|group| candidate.group != Some(group.id));
            let is_over = matches!(self.stages[*position], Stage::Opens { over: true, .. });
            // The candidate needs its own notification, so remove it from its current group. That
            // group was either low-priority or only listed the candidate as a dependant.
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

    /// Announces outages that were detected late. They are grouped only with each other, because
    /// the notification for an ongoing group couldn't report them as resolved.
    pub(super) fn open_late(&mut self, mut late: Vec<usize>) {
        for cluster in clusters(self.input, &late) {
            self.form(&cluster.cause, &cluster.members, false);
            let members: BTreeSet<&usize> = cluster.members.iter().collect();
            late.retain(|position| !members.contains(position));
        }
        late.into_iter().for_each(|position| self.alone(position, false));
    }

    /// Returns an open group that shares a cause with `candidate` and started at about the same
    /// time.
    pub(super) fn open_group_for(&self, candidate: &Candidate, quiet: bool) -> Option<&'a Group> {
        let causes = cause::causes(candidate);
        let start = (candidate.started_at, candidate.interval_ms);
        let mut groups = self.input.groups.iter().filter(|group| {
            // Don't mix priorities in a group, because they notify different users and resolve at
            // different times.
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

    /// Returns `true` if the group consists of a parent monitor as lead and its suppressed
    /// dependants. A dependant that is still failing after the parent recovers is announced
    /// separately.
    fn is_led_by_its_cause(&self, group: &Group) -> bool {
        let mut lead = self.input.candidates.iter().filter(|one| one.incident_id == group.lead);
        group.cause.kind == CauseKind::Parent
            && lead.next().is_none_or(|lead| lead.name == group.cause.value)
    }

    /// Returns the indices of other failing incidents that could join a new group, because they
    /// were announced individually or are due to be announced soon.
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
