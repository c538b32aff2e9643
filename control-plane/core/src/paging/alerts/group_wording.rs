//! Describes a group of incidents. Names, errors and times come only from the channel's own
//! monitors, while the counts cover the whole group.

use super::difference::{Alert, Member};
use super::{AlertSnapshot, Reconciler};
use crate::correlation::CHALLENGE_REASON;
use crate::correlation::Verdict;
use crate::ids::IncidentId;
use crate::incident::{Finding, Incident};
use crate::notification::limits::{MAX_NOTICE_ERRORS, MAX_NOTICE_MEMBERS};
use crate::notification::{Notice, NoticeGroup, NoticeKind, NoticeMember};
use crate::paging::grouping::cause::{format_dependants, group_verdict};
use crate::paging::grouping::regions::implicates_regions;
use crate::paging::{CauseKind, StoredGroup};
use crate::recovery::StoredResolution;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of incidents that a notification highlights as new to the group. The full list of
/// incidents is shown separately.
const MAX_NEW_MEMBERS_LISTED: usize = 5;

/// A group as one channel sees it in one message.
struct GroupView<'a> {
    group: StoredGroup,
    /// The latest incident of every monitor that the message counts.
    counted: Vec<&'a Incident>,
    /// The latest incident of every monitor that the message may name.
    own: Vec<&'a Incident>,
    /// The incidents that the channel hears about for the first time in an update.
    new_ids: BTreeSet<IncidentId>,
    /// The channel's own failing incidents for which it has no alert.
    context_ids: BTreeSet<IncidentId>,
}

impl<'a> Reconciler<'a> {
    /// Adds the description of the alert's group to `notice`.
    pub(super) fn describe_group(&self, notice: &mut Notice, alert: &Alert<'a>) {
        let Some(group) = alert.group else { return };
        let channel_id = alert.key.channel_id;
        let is_resolution = notice.kind == NoticeKind::Resolved;

        let member_ids: BTreeSet<IncidentId> =
            alert.members.iter().map(|member| member.incident.id).collect();
        let mut others = self.incidents_by_group.get(&group.id).cloned().unwrap_or_default();
        others.retain(|incident| !member_ids.contains(&incident.id));
        // A recovery notification must cover only resolved incidents. If part of the group is still
        // open, leave out everything that isn't in this alert. A dependant that is up again has no
        // alert of its own to wait for.
        let is_open = |other: &&Incident| {
            other.resolved_at.is_none()
                && (self.is_failing(other) || !is_suppressed_dependant(group, other))
        };
        notice.is_partial = is_resolution && others.iter().any(is_open);
        if notice.is_partial {
            others.clear();
        }

        let members = || alert.members.iter().map(|member| member.incident);
        let counted = latest_per_subject(members().chain(others.iter().copied()).collect());
        if counted.len() <= 1 {
            return;
        }
        others.retain(|incident| self.is_owned_by(incident, channel_id));
        let own: Vec<&Incident> = members().chain(others.iter().copied()).collect();
        let announced = own.iter().filter(|incident| !is_suppressed_dependant(group, incident));
        let started_at = announced.map(|incident| incident.started_at).min();
        let uncertain_starts = &self.snapshot.paging.uncertain_starts;
        notice.is_start_uncertain =
            own.iter().any(|incident| uncertain_starts.contains(&incident.id));

        let is_update = !is_resolution && !alert.members.iter().all(Member::is_new);
        let new_members = alert.members.iter().filter(|member| is_update && member.is_new());
        let view = GroupView {
            group: self.visible_group(group, &own, channel_id),
            counted,
            own: latest_per_subject(own),
            new_ids: new_members.map(|member| member.incident.id).collect(),
            context_ids: self.context_member_ids(alert, group, &others),
        };
        let description = self.build_notice_group(view, is_resolution);
        notice.group = Some(NoticeGroup { started_at, ..description });
    }

    /// Returns the IDs of the incidents that the message lists only for context. These belong to
    /// the group and are failing, but have no alert on this channel.
    fn context_member_ids(
        &self,
        alert: &Alert<'a>,
        group: &StoredGroup,
        others: &[&Incident],
    ) -> BTreeSet<IncidentId> {
        let failing = others
            .iter()
            .filter(|other| self.is_failing(other) && !is_suppressed_dependant(group, other));
        let mut ids: BTreeSet<IncidentId> = failing.map(|incident| incident.id).collect();
        for row in &self.snapshot.sent_alerts {
            if row.key.channel_id == alert.key.channel_id && !row.is_ended {
                ids.remove(&row.incident_id);
            }
        }
        ids
    }

    fn is_failing(&self, incident: &Incident) -> bool {
        self.snapshot.failure_ended_at(incident).is_none()
    }

    /// Returns `true` if the monitor recovered from this outage, but is now in another one.
    pub(super) fn is_down_again(&self, incident: &Incident) -> bool {
        incident.finding().is_outage()
            && incident.resolved_at.is_some()
            && unrecovered_end(incident).is_none()
            && incident.monitor_id().is_some_and(|id| self.snapshot.is_in_outage(id))
    }

    /// Returns a one-sentence summary of the whole group, for the API and the console.
    pub(super) fn group_summary(&self, group: &StoredGroup, incidents: &[&Incident]) -> String {
        let latest_incidents = latest_per_subject(incidents.to_vec());
        if let ([only_incident], CauseKind::Failure) = (&latest_incidents[..], group.cause.kind) {
            return only_incident.summary.clone();
        }
        let (_, summary) = title_and_summary(group, &latest_incidents, self.snapshot);
        let settling_incidents = latest_incidents.iter().filter(|incident| {
            incident.resolved_at.is_none() && incident.flaps && !self.is_failing(incident)
        });
        match settling_incidents.count() {
            0 => summary,
            1 => format!("{summary}; 1 is flapping"),
            count => format!("{summary}; {count} are flapping"),
        }
    }

    fn build_notice_group(&self, view: GroupView<'a>, is_resolution: bool) -> NoticeGroup {
        let GroupView { group, counted, mut own, new_ids, context_ids } = view;
        let (mut title, summary) = title_and_summary(&group, &counted, self.snapshot);
        let relapse_count = own.iter().filter(|incident| self.is_down_again(incident)).count();
        if is_resolution && relapse_count > 0 {
            title += &format!(" ({relapse_count} down again)");
        }

        // If the list will be truncated, sort new, failing and unrecovered members first so that
        // they remain visible. The latest new members lead, because they are the most likely to
        // have another cause.
        let is_truncated = own.len() > MAX_NOTICE_MEMBERS;
        own.sort_by_cached_key(|incident| {
            let rank = (
                !new_ids.contains(&incident.id),
                !self.is_failing(incident),
                unrecovered_end(incident).is_none() && !self.is_down_again(incident),
                context_ids.contains(&incident.id),
                Reverse(new_ids.contains(&incident.id).then_some(incident.started_at)),
            );
            (is_truncated.then_some(rank), incident.started_at, incident.id)
        });

        let listed = || own.iter().take(MAX_NOTICE_MEMBERS);
        let members = || own.iter().filter(|incident| !is_suppressed_dependant(&group, incident));
        let mut new_members: Vec<_> =
            own.iter().filter(|incident| new_ids.contains(&incident.id)).collect();
        new_members.sort_by_key(|incident| !self.is_failing(incident));
        let reported = members().filter(|incident| is_resolution || self.is_failing(incident));
        let recovered = own
            .iter()
            .filter(|member| !self.is_failing(member) && unrecovered_end(member).is_none());

        NoticeGroup {
            id: group.id,
            cause: format!("{} {}", group.cause.kind, group.cause.value),
            title,
            summary,
            errors: most_common(reported.filter_map(|incident| self.describe_error(incident))),
            members: listed().map(|incident| incident.subject_name.clone()).collect(),
            count: counted.len(),
            details: listed()
                .map(|incident| self.build_notice_member(incident, &context_ids))
                .collect(),
            new_members: new_members
                .iter()
                .take(MAX_NEW_MEMBERS_LISTED)
                .map(|incident| incident.subject_name.clone())
                .collect(),
            new_member_count: new_members.len(),
            failing_count: Some(counted.iter().filter(|member| self.is_failing(member)).count()),
            recovered_count: recovered.count(),
            stopped_count: own
                .iter()
                .filter(|incident| incident.details.end.is_some_and(StoredResolution::is_stopped))
                .count(),
            unrecovered: members().find_map(|incident| unrecovered_end(incident)).map(Into::into),
            started_at: None,
            resolved_at: members()
                .filter_map(|incident| incident.ended_at())
                .max()
                .filter(|_| is_resolution),
        }
    }

    fn build_notice_member(
        &self,
        incident: &Incident,
        context_ids: &BTreeSet<IncidentId>,
    ) -> NoticeMember {
        NoticeMember {
            name: incident.subject_name.clone(),
            error: self.describe_error(incident),
            started_at: incident.started_at,
            resolved_at: self.snapshot.failure_ended_at(incident),
            is_stopped: incident.details.end.is_some_and(StoredResolution::is_stopped),
            end: incident.details.end.map(Into::into),
            is_context_only: context_ids.contains(&incident.id),
            is_down_again: self.is_down_again(incident),
        }
    }

    /// Describes the incident's error. After a recovery the regions no longer show it, so the
    /// description from the time of the failure is used.
    fn describe_error(&self, incident: &Incident) -> Option<String> {
        let past_failure =
            incident.details.quorum_failure.as_ref().filter(|_| !self.is_failing(incident));
        let past_error = past_failure.and_then(|failure| failure.description.clone());
        past_error.or_else(|| incident.describe_cause())
    }
}

/// Returns how the incident ended, if it was closed without a recovery.
fn unrecovered_end(incident: &Incident) -> Option<StoredResolution> {
    incident.details.end.filter(|end| end.reason.is_some())
}

/// Returns the first [`MAX_NOTICE_ERRORS`] distinct errors, the most frequent first.
fn most_common(errors: impl Iterator<Item = String>) -> Vec<String> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for error in errors {
        *counts.entry(error).or_default() += 1;
    }
    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, count)| Reverse(*count));
    counts.into_iter().take(MAX_NOTICE_ERRORS).map(|(error, _)| error).collect()
}

/// Keeps only the latest incident of each monitor or other resource, so that a monitor that failed
/// twice is counted once.
fn latest_per_subject(mut incidents: Vec<&Incident>) -> Vec<&Incident> {
    incidents.sort_by_key(|incident| incident.id);
    let by_subject: BTreeMap<&str, &Incident> =
        incidents.into_iter().map(|incident| (&*incident.subject_id, incident)).collect();
    by_subject.into_values().collect()
}

/// Returns `true` if the group lists the incident only because its monitor depends on another
/// monitor in the group. Such an incident triggered no notification itself.
fn is_suppressed_dependant(group: &StoredGroup, incident: &Incident) -> bool {
    incident.group_id == Some(group.id) && !group.has_member(incident)
}

/// Returns the group's title and summary, which both state how many incidents are still failing.
/// Once the whole group is resolved, they state the total instead.
fn title_and_summary(
    group: &StoredGroup,
    incidents: &[&Incident],
    snapshot: &AlertSnapshot,
) -> (String, String) {
    let cause = &group.cause;
    let is_failing = |incident: &Incident| snapshot.failure_ended_at(incident).is_none();
    let still_failing = |incident: &&&Incident| is_failing(incident);
    let is_parent = |incident: &&&Incident| {
        cause.kind == CauseKind::Parent && incident.subject_name == cause.value
    };
    if let Some(parent) = incidents.iter().find(is_parent) {
        let name = &parent.subject_name;
        let failing_count = incidents.iter().filter(still_failing).count();
        return match (is_failing(parent), failing_count) {
            (true, 1) => (name.clone(), format!("{name} is down")),
            (true, _) => (
                format!("{name} and {}", format_dependants(failing_count - 1)),
                cause.describe_parent_outage(failing_count - 1),
            ),
            (false, _) => {
                let dependants_text = format_dependants(incidents.len() - 1);
                (
                    format!("{name} and {dependants_text}"),
                    format!("{name} was down, affecting {dependants_text}"),
                )
            }
        };
    }

    let members: Vec<&Incident> = incidents
        .iter()
        .copied()
        .filter(|incident| !is_suppressed_dependant(group, incident))
        .collect();
    let count = members.len();
    let failing_count = members.iter().filter(still_failing).count();
    let is_outage = members.iter().any(|incident| incident.paged);
    let verdict = group_verdict(
        !is_outage,
        members.iter().all(|incident| incident.verdict == Verdict::Degraded),
        members.iter().all(|incident| {
            incident.finding() == Finding::NoData
                || incident.cause.as_deref() == Some(CHALLENGE_REASON)
        }),
    );
    let is_region_implicated = members.iter().any(|incident| {
        snapshot
            .paging
            .monitor(incident)
            .is_some_and(|monitor| implicates_regions(monitor, incident))
    });
    if failing_count == 0 {
        return (cause.describe_members(count), cause.resolved_summary(count, verdict));
    }

    // In "5 of 14 monitors on the host", 14 must be all of the host's monitors, not just the
    // group's members.
    let host_size = snapshot.host_sizes.get(&group.id).filter(|_| failing_count < count);
    let total = host_size.map_or(count, |size| count.max(*size));
    let summary = cause.summary(total, verdict, is_region_implicated);
    // The headline lists failing dependants too, so the title must count them.
    let title = match incidents.iter().filter(still_failing).count() - failing_count {
        0 => cause.describe_members(total),
        dependants => {
            format!("{} and {}", cause.describe_members(total), format_dependants(dependants))
        }
    };
    if failing_count == total {
        return (title, summary);
    }
    let noun = if cause.kind == CauseKind::Host { " monitors" } else { " affected monitors" };
    let as_share =
        |text: &str| format!("{failing_count} of {}", text.replacen(" monitors", noun, 1));
    (as_share(&title), as_share(&summary))
}
