//! Builds a notification from the current state of an alert's members.

use super::difference::{Alert, Member};
use super::{Comparison, HeldMember};
use crate::correlation::Verdict;
use crate::ids::IncidentId;
use crate::incident::Incident;
use crate::notification::limits::NOTICE_MEMBERS;
use crate::notification::{Notice, NoticeGroup, NoticeKind, NoticeMember};
use crate::paging::cause::{dependants, shared_verdict};
use crate::paging::{CauseKind, StoredGroup};
use crate::recovery::EndFacts;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of new members that a notification highlights, in addition to the full member
/// list.
const NEWS_NAMED: usize = 5;

impl<'a> Comparison<'a> {
    pub(super) fn notice(&self, alert: &Alert<'a>, kind: NoticeKind) -> Notice {
        let is_end = kind == NoticeKind::Resolved;
        let is_first = alert.members.iter().all(Member::is_new);
        let speaker = speaker(alert, is_end);
        let mut notice = self.snapshot.paging.notice(speaker, kind, self.public_url);

        let known =
            alert.members.iter().filter(|it| !it.is_new()).map(|it| it.held.level.severity).max();
        notice.is_raised = !is_end && known.is_some_and(|known| speaker.severity > known);
        (notice.incident_id, notice.opening_included) = (alert.key.lead, is_end && is_first);
        if let Some((address, _)) = notice.incident_url.rsplit_once('#') {
            notice.incident_url = format!("{address}#incident-{}", alert.key.lead);
        }

        let Some(group) = alert.group else { return notice };
        let own = || alert.members.iter().map(|member| member.incident);
        let whole = self.by_group.get(&group.id).into_iter().flatten().copied();
        let all: Vec<&Incident> = own().chain(whole).collect();

        // A recovery notification lists only resolved incidents, so include the members routed to
        // other channels only once the whole group is resolved.
        notice.is_partial = is_end && all.iter().any(|it| it.resolved_at.is_none());
        let all = if notice.is_partial { own().collect() } else { all };
        let started_at_ms =
            all.iter().filter(|it| !is_listed(group, it)).map(|it| it.started_at).min();
        let described = newest(all);

        let new = alert.members.iter().filter(|member| member.is_new() && !is_first && !is_end);
        let news = new.map(|member| member.incident.id).collect();
        notice.group = (described.len() > 1).then(|| {
            let context = if is_end { BTreeSet::new() } else { self.context(alert, &described) };
            NoticeGroup { started_at_ms, ..describe(group, described, (&news, &context), is_end) }
        });
        notice
    }

    /// Returns the IDs of failing group members that have no alert on this channel, and so are
    /// shown only for context.
    fn context(&self, alert: &Alert<'a>, members: &[&Incident]) -> BTreeSet<IncidentId> {
        let is_own =
            |row: &&HeldMember| row.key.channel_id == alert.key.channel_id && !row.is_ended;
        let held = self.snapshot.held.iter().filter(is_own).map(|row| row.incident_id);
        let own: BTreeSet<IncidentId> =
            held.chain(alert.members.iter().map(|it| it.incident.id)).collect();
        let failing = members.iter().filter(|it| it.resolved_at.is_none());
        let named = failing.filter(|it| alert.group.is_some_and(|group| !is_listed(group, it)));
        named.map(|it| it.id).filter(|id| !own.contains(id)).collect()
    }

    /// Returns a one-sentence summary of the group. A flapping monitor that is currently up is not
    /// counted as failing.
    pub(super) fn summary(&self, group: &StoredGroup, incidents: &[&Incident]) -> String {
        let all = newest(incidents.to_vec());
        let is_up = |it: &Incident| {
            self.snapshot.paging.monitor(it).is_some_and(|monitor| monitor.verdict == Verdict::Up)
        };
        let settles = |it: &Incident| is_open(it) && it.flaps && is_up(it);
        let (_, summary) = words(group, &all, |it| is_open(it) && !settles(it));
        match all.iter().filter(|it| settles(it)).count() {
            0 => summary,
            1 => format!("{summary}; 1 is flapping"),
            count => format!("{summary}; {count} are flapping"),
        }
    }
}

/// Returns the incident that provides the message's subject, labels and runbook.
///
/// This is the most severe failing member. Ties go to the lead, and then to a new member.
fn speaker<'a>(alert: &Alert<'a>, is_end: bool) -> &'a Incident {
    let rank = |member: &&Member<'a>| {
        let incident = member.incident;
        let is_news = member.is_new() || member.worse.is_some();
        let state = (member.fails(), member.is_audible, incident.severity, incident.finding());
        (!is_end).then_some(Reverse((state, incident.id == alert.key.lead, is_news)))
    };
    alert.members.iter().min_by_key(rank).map_or(alert.lead, |member| member.incident)
}

/// Keeps only each subject's latest incident, so that a monitor that failed again is counted once.
fn newest(mut incidents: Vec<&Incident>) -> Vec<&Incident> {
    incidents.sort_by_key(|incident| incident.id);
    let by_subject: BTreeMap<&str, &Incident> =
        incidents.into_iter().map(|it| (&*it.subject_id, it)).collect();
    by_subject.into_values().collect()
}

fn is_open(incident: &Incident) -> bool {
    incident.resolved_at.is_none()
}

/// Returns `true` if the incident is in the group only because it depends on a member, and was not
/// announced itself.
fn is_listed(group: &StoredGroup, incident: &Incident) -> bool {
    incident.group_id == Some(group.id) && !group.has_member(incident)
}

/// Returns the group's title and summary. Both count the failing members, or all members once the
/// whole group is resolved.
fn words(
    group: &StoredGroup,
    all: &[&Incident],
    is_failing: impl Fn(&Incident) -> bool,
) -> (String, String) {
    let (cause, fails) = (&group.cause, |it: &&&Incident| is_failing(it));
    let is_parent =
        |it: &&&Incident| cause.kind == CauseKind::Parent && it.subject_name == cause.value;
    if let Some(parent) = all.iter().find(is_parent) {
        let (name, failing) = (&parent.subject_name, all.iter().filter(fails).count());
        return match (is_failing(parent), failing) {
            (true, 1) => (name.clone(), format!("{name} is down")),
            (true, _) => (
                format!("{name} and {}", dependants(failing - 1)),
                cause.with_dependants(failing - 1),
            ),
            (false, _) => {
                let others = dependants(all.len() - 1);
                (format!("{name} and {others}"), format!("{name} was down, and with it {others}"))
            }
        };
    }

    let members: Vec<&Incident> = all.iter().copied().filter(|it| !is_listed(group, it)).collect();
    let (count, failing) = (members.len(), members.iter().filter(fails).count());
    let is_outage = members.iter().any(|it| it.paged);
    let verdict =
        shared_verdict(!is_outage, members.iter().all(|it| it.verdict == Verdict::Degraded));
    match failing {
        0 => (cause.phrase(count), cause.past_sentence(count, verdict)),
        _ if failing == count => (cause.phrase(count), cause.sentence(count, verdict)),
        _ => (
            format!("{failing} of {}", cause.phrase(count)),
            format!("{failing} of {}", cause.sentence(count, verdict)),
        ),
    }
}

fn describe(
    group: &StoredGroup,
    mut all: Vec<&Incident>,
    (news, context): (&BTreeSet<IncidentId>, &BTreeSet<IncidentId>),
    is_end: bool,
) -> NoticeGroup {
    let (title, summary) = words(group, &all, is_open);

    // If the list will be truncated, sort new and failing members first so that they remain
    // visible.
    let is_cut = all.len() > NOTICE_MEMBERS;
    all.sort_by_key(|it| {
        let rank = (!news.contains(&it.id), it.resolved_at.is_some(), context.contains(&it.id));
        (is_cut.then_some(rank), it.started_at, it.id)
    });

    let members = || all.iter().filter(|it| !is_listed(group, it));
    let mut new: Vec<_> = all.iter().filter(|it| news.contains(&it.id)).collect();
    new.sort_by_key(|it| it.resolved_at.is_some());

    NoticeGroup {
        id: group.id,
        cause: format!("{} {}", group.cause.kind, group.cause.value),
        title,
        summary,
        members: all.iter().take(NOTICE_MEMBERS).map(|it| it.subject_name.clone()).collect(),
        count: all.len(),
        details: all.iter().take(NOTICE_MEMBERS).map(|it| detail(it, context)).collect(),
        news: new.iter().take(NEWS_NAMED).map(|it| it.subject_name.clone()).collect(),
        news_count: new.len(),
        failing_count: Some(all.iter().filter(|it| it.resolved_at.is_none()).count()),
        stopped_count: all
            .iter()
            .filter(|it| it.details.end.is_some_and(EndFacts::is_stopped))
            .count(),
        unrecovered: members()
            .find_map(|it| it.details.end.filter(|end| end.reason.is_some()))
            .map(Into::into),
        started_at_ms: None,
        resolved_at_ms: members().filter_map(|it| it.ended_at()).max().filter(|_| is_end),
    }
}

fn detail(incident: &Incident, context: &BTreeSet<IncidentId>) -> NoticeMember {
    NoticeMember {
        name: incident.subject_name.clone(),
        seen: incident.seen(),
        started_at_ms: incident.started_at,
        resolved_at_ms: incident.ended_at(),
        is_stopped: incident.details.end.is_some_and(EndFacts::is_stopped),
        end: incident.details.end.map(Into::into),
        is_context: context.contains(&incident.id),
    }
}
