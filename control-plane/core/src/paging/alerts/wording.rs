//! Builds a notification from the current state of the incidents that an alert covers.

use super::difference::{Alert, Member};
use super::{AlertMembership, Reconciler};
use crate::correlation::Verdict;
use crate::ids::IncidentId;
use crate::incident::Incident;
use crate::notification::limits::MAX_NOTICE_MEMBERS;
use crate::notification::{Notice, NoticeGroup, NoticeKind, NoticeMember};
use crate::paging::cause::{format_dependants, group_verdict};
use crate::paging::{CauseKind, StoredGroup};
use crate::recovery::StoredResolution;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of incidents that a notification highlights as new to the group. The full list of
/// incidents is shown separately.
const MAX_NEW_MEMBERS_LISTED: usize = 5;

impl<'a> Reconciler<'a> {
    pub(super) fn build_notice(&self, alert: &Alert<'a>, kind: NoticeKind) -> Notice {
        let is_resolution = kind == NoticeKind::Resolved;
        let is_first_message = alert.members.iter().all(Member::is_new);
        let primary = primary_incident(alert, is_resolution);
        let mut notice = self.snapshot.paging.build_notice(primary, kind, self.public_url);

        let notified_severity = alert
            .members
            .iter()
            .filter(|member| !member.is_new())
            .map(|member| member.sent.level.severity)
            .max();
        notice.severity_increased = !is_resolution
            && notified_severity
                .is_some_and(|previous_severity| primary.severity > previous_severity);
        (notice.incident_id, notice.opening_included) =
            (alert.key.lead, is_resolution && is_first_message);
        if let Some((base_url, _)) = notice.incident_url.rsplit_once('#') {
            notice.incident_url = format!("{base_url}#incident-{}", alert.key.lead);
        }

        let Some(group) = alert.group else { return notice };
        let alert_incidents = || alert.members.iter().map(|member| member.incident);
        let group_incidents = self.incidents_by_group.get(&group.id).into_iter().flatten().copied();
        let incidents: Vec<&Incident> = alert_incidents().chain(group_incidents).collect();

        // A recovery notification must list only resolved incidents. If part of the group is still
        // open, leave out the incidents that were routed to other channels.
        notice.is_partial =
            is_resolution && incidents.iter().any(|incident| incident.resolved_at.is_none());
        let incidents = if notice.is_partial { alert_incidents().collect() } else { incidents };
        let started_at = incidents
            .iter()
            .filter(|incident| !is_suppressed_dependant(group, incident))
            .map(|incident| incident.started_at)
            .min();
        let latest_incidents = latest_per_subject(incidents);

        let new_members = alert
            .members
            .iter()
            .filter(|member| member.is_new() && !is_first_message && !is_resolution);
        let new_ids = new_members.map(|member| member.incident.id).collect();
        notice.group = (latest_incidents.len() > 1).then(|| {
            let context_ids = if is_resolution {
                BTreeSet::new()
            } else {
                self.context_member_ids(alert, &latest_incidents)
            };
            NoticeGroup {
                started_at,
                ..build_notice_group(group, latest_incidents, &new_ids, &context_ids, is_resolution)
            }
        });
        notice
    }

    /// Returns the IDs of the incidents that the message lists only for context. These belong to
    /// the group and are failing, but have no alert on this channel.
    fn context_member_ids(&self, alert: &Alert<'a>, members: &[&Incident]) -> BTreeSet<IncidentId> {
        let is_open_on_channel =
            |row: &&AlertMembership| row.key.channel_id == alert.key.channel_id && !row.is_ended;
        let sent_ids =
            self.snapshot.sent_alerts.iter().filter(is_open_on_channel).map(|row| row.incident_id);
        let alerted_ids: BTreeSet<IncidentId> =
            sent_ids.chain(alert.members.iter().map(|member| member.incident.id)).collect();
        let failing_incidents = members.iter().filter(|incident| incident.resolved_at.is_none());
        let announced_incidents = failing_incidents.filter(|incident| {
            alert.group.is_some_and(|group| !is_suppressed_dependant(group, incident))
        });
        announced_incidents
            .map(|incident| incident.id)
            .filter(|id| !alerted_ids.contains(id))
            .collect()
    }

    /// Returns a one-sentence summary of the group. A flapping monitor that is currently up is not
    /// counted as failing.
    pub(super) fn group_summary(&self, group: &StoredGroup, incidents: &[&Incident]) -> String {
        let latest_incidents = latest_per_subject(incidents.to_vec());
        let is_up = |incident: &Incident| {
            self.snapshot
                .paging
                .monitor(incident)
                .is_some_and(|monitor| monitor.verdict == Verdict::Up)
        };
        let is_flapping_but_up =
            |incident: &Incident| is_open(incident) && incident.flaps && is_up(incident);
        let (_, summary) = title_and_summary(group, &latest_incidents, |incident| {
            is_open(incident) && !is_flapping_but_up(incident)
        });
        match latest_incidents.iter().filter(|incident| is_flapping_but_up(incident)).count() {
            0 => summary,
            1 => format!("{summary}; 1 is flapping"),
            count => format!("{summary}; {count} are flapping"),
        }
    }
}

/// Returns the incident that provides the message's subject, labels and runbook.
///
/// This is the alert's most severe open incident. Ties go to the incident that identifies the
/// alert, and then to a newly added incident.
fn primary_incident<'a>(alert: &Alert<'a>, is_resolution: bool) -> &'a Incident {
    let rank = |member: &&Member<'a>| {
        let incident = member.incident;
        let is_new_or_worse = member.is_new() || member.raised_level.is_some();
        let state =
            (member.is_failing(), member.is_notifiable, incident.severity, incident.finding());
        (!is_resolution).then_some(Reverse((state, incident.id == alert.key.lead, is_new_or_worse)))
    };
    alert.members.iter().min_by_key(rank).map_or(alert.lead_incident, |member| member.incident)
}

/// Keeps only the latest incident of each monitor or other resource, so that a monitor that failed
/// twice is counted once.
fn latest_per_subject(mut incidents: Vec<&Incident>) -> Vec<&Incident> {
    incidents.sort_by_key(|incident| incident.id);
    let by_subject: BTreeMap<&str, &Incident> =
        incidents.into_iter().map(|incident| (&*incident.subject_id, incident)).collect();
    by_subject.into_values().collect()
}

fn is_open(incident: &Incident) -> bool {
    incident.resolved_at.is_none()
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
    is_failing: impl Fn(&Incident) -> bool,
) -> (String, String) {
    let cause = &group.cause;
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
                    format!("{name} was down, and with it {dependants_text}"),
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
    );
    match failing_count {
        0 => (cause.describe_members(count), cause.resolved_summary(count, verdict)),
        _ if failing_count == count => {
            (cause.describe_members(count), cause.summary(count, verdict))
        }
        _ => (
            format!("{failing_count} of {}", cause.describe_members(count)),
            format!("{failing_count} of {}", cause.summary(count, verdict)),
        ),
    }
}

fn build_notice_group(
    group: &StoredGroup,
    mut incidents: Vec<&Incident>,
    new_ids: &BTreeSet<IncidentId>,
    context_ids: &BTreeSet<IncidentId>,
    is_resolution: bool,
) -> NoticeGroup {
    let (title, summary) = title_and_summary(group, &incidents, is_open);

    // If the list will be truncated, sort new and failing members first so that they remain
    // visible.
    let is_truncated = incidents.len() > MAX_NOTICE_MEMBERS;
    incidents.sort_by_key(|incident| {
        let rank = (
            !new_ids.contains(&incident.id),
            incident.resolved_at.is_some(),
            context_ids.contains(&incident.id),
        );
        (is_truncated.then_some(rank), incident.started_at, incident.id)
    });

    let members = || incidents.iter().filter(|incident| !is_suppressed_dependant(group, incident));
    let mut new_members: Vec<_> =
        incidents.iter().filter(|incident| new_ids.contains(&incident.id)).collect();
    new_members.sort_by_key(|incident| incident.resolved_at.is_some());

    NoticeGroup {
        id: group.id,
        cause: format!("{} {}", group.cause.kind, group.cause.value),
        title,
        summary,
        members: incidents
            .iter()
            .take(MAX_NOTICE_MEMBERS)
            .map(|incident| incident.subject_name.clone())
            .collect(),
        count: incidents.len(),
        details: incidents
            .iter()
            .take(MAX_NOTICE_MEMBERS)
            .map(|incident| build_notice_member(incident, context_ids))
            .collect(),
        new_members: new_members
            .iter()
            .take(MAX_NEW_MEMBERS_LISTED)
            .map(|incident| incident.subject_name.clone())
            .collect(),
        new_member_count: new_members.len(),
        failing_count: Some(
            incidents.iter().filter(|incident| incident.resolved_at.is_none()).count(),
        ),
        stopped_count: incidents
            .iter()
            .filter(|incident| incident.details.end.is_some_and(StoredResolution::is_stopped))
            .count(),
        unrecovered: members()
            .find_map(|incident| incident.details.end.filter(|end| end.reason.is_some()))
            .map(Into::into),
        started_at: None,
        resolved_at: members()
            .filter_map(|incident| incident.ended_at())
            .max()
            .filter(|_| is_resolution),
    }
}

fn build_notice_member(incident: &Incident, context_ids: &BTreeSet<IncidentId>) -> NoticeMember {
    NoticeMember {
        name: incident.subject_name.clone(),
        error: incident.describe_cause(),
        started_at: incident.started_at,
        resolved_at: incident.ended_at(),
        is_stopped: incident.details.end.is_some_and(StoredResolution::is_stopped),
        end: incident.details.end.map(Into::into),
        is_context_only: context_ids.contains(&incident.id),
    }
}
