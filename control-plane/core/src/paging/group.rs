//! A group as it is stored, and as notifications describe it.

use super::cause::shared_verdict;
use super::{Cause, CauseKind, Group};
use crate::correlation::Verdict;
use crate::incident::Incident;
use crate::notification::limits::NOTICE_MEMBERS;
use crate::notification::{NoticeGroup, NoticeMember};
use crate::recovery::EndFacts;
use crate::words::words;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Incidents of one cause, as they are stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredGroup {
    pub id: Uuid,
    pub cause: Cause,
    /// One sentence for people.
    pub summary: String,
    pub lead_incident_id: Uuid,
    pub opened_at: i64,
    pub resolved_at: Option<i64>,
    /// A notification of it was written to the outbox.
    pub paged: bool,
    /// Low priority: its members are not down by their quorum.
    pub quiet: bool,
    /// People were notified that it fails everywhere.
    pub notified_global: bool,
    /// When its newest member began to fail.
    pub newest_started_at: i64,
    /// The longest interval of a member, ms.
    pub interval_ms: i64,
}

/// A group is open until its last member resolves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupState {
    Open,
    Resolved,
}
words!(
    /// A group is open until its last member resolves.
    GroupState,
    "state of a group",
    Open = "open",
    Resolved = "resolved"
);

impl StoredGroup {
    /// Whether it is open.
    pub fn state(&self) -> GroupState {
        if self.resolved_at.is_some() { GroupState::Resolved } else { GroupState::Open }
    }

    /// The group as the planner needs it.
    pub fn known(&self, unresolved: u32) -> Group {
        Group {
            id: self.id,
            cause: self.cause.clone(),
            lead: self.lead_incident_id,
            newest_started_at: self.newest_started_at,
            interval_ms: self.interval_ms,
            quiet: self.quiet,
            notified_global: self.notified_global,
            unresolved,
            notified_at: None,
            severity: None,
            is_lead_open: false,
        }
    }
}

/// An incident in a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupMember {
    pub name: String,
    pub started_at: i64,
    pub resolved_at: Option<i64>,
    /// Somebody was notified of it. The others are only listed.
    pub notified: bool,
    pub is_degraded: bool,
    pub end: Option<EndFacts>,
    /// What was seen, in a few words.
    pub seen: Option<String>,
}

impl From<&Incident> for GroupMember {
    fn from(incident: &Incident) -> Self {
        Self {
            name: incident.subject_name.clone(),
            started_at: incident.started_at,
            resolved_at: incident.ended_at(),
            notified: incident.is_notified(),
            is_degraded: incident.verdict == Verdict::Degraded,
            end: incident.details.end,
            seen: incident.seen(),
        }
    }
}

impl GroupMember {
    fn is_stopped(&self) -> bool {
        self.end.is_some_and(EndFacts::is_stopped)
    }

    fn detail(&self) -> NoticeMember {
        NoticeMember {
            name: self.name.clone(),
            seen: self.seen.clone(),
            started_at_ms: self.started_at,
            resolved_at_ms: self.resolved_at,
            is_stopped: self.is_stopped(),
            end: self.end.map(Into::into),
        }
    }
}

/// Members of the groups that a plan changes. They change while the plan is applied.
#[derive(Debug, Clone, Default)]
pub struct GroupMembers(BTreeMap<Uuid, BTreeMap<Uuid, GroupMember>>);

impl GroupMembers {
    /// Adds a member that is stored.
    pub fn add(&mut self, group: Uuid, incident_id: Uuid, member: GroupMember) {
        self.0.entry(group).or_default().insert(incident_id, member);
    }

    /// Moves an incident into a group, and out of every other.
    pub(super) fn enter(&mut self, group: Uuid, incident: &Incident, notified: bool) {
        let known = self.leave(incident.id);
        let mut member = known.unwrap_or_else(|| GroupMember::from(incident));
        member.notified |= notified;
        self.add(group, incident.id, member);
    }

    pub(super) fn leave(&mut self, incident_id: Uuid) -> Option<GroupMember> {
        self.0.values_mut().find_map(|members| members.remove(&incident_id))
    }

    /// Describes a group for a notification. If the members depend on the lead, the title names the
    /// lead. `None` if fewer than two members are left.
    pub(super) fn describe(&self, group: &StoredGroup, lead: Option<&str>) -> Option<NoticeGroup> {
        let all = self.0.get(&group.id).filter(|members| members.len() > 1)?;
        // A monitor that failed again counts once, with its newest incident.
        let newest: BTreeMap<&str, (&Uuid, &GroupMember)> =
            all.iter().map(|(id, member)| (member.name.as_str(), (id, member))).collect();
        let members: BTreeMap<&Uuid, &GroupMember> = newest.into_values().collect();
        let notified: Vec<&GroupMember> =
            members.values().copied().filter(|member| member.notified).collect();
        let lead =
            lead.filter(|lead| group.cause.kind == CauseKind::Parent && *lead == group.cause.value);
        let (title, summary) = match lead {
            Some(lead) => {
                let others = members.len() - 1;
                let title = match others {
                    1 => format!("{lead} and 1 monitor that depends on it"),
                    _ => format!("{lead} and {others} monitors that depend on it"),
                };
                (title, group.summary.clone())
            }
            None => {
                let count = notified.len();
                let are_degraded = notified.iter().all(|member| member.is_degraded);
                let mut sentence =
                    group.cause.sentence(count, shared_verdict(group.quiet, are_degraded));
                let recovered = notified.iter().filter(|it| it.resolved_at.is_some()).count();
                if (1..count).contains(&recovered) {
                    sentence = format!("{} of {sentence}", count - recovered);
                }
                (group.cause.phrase(count), sentence)
            }
        };
        let mut order: Vec<(i64, &Uuid, &GroupMember)> =
            members.iter().map(|(id, member)| (member.started_at, *id, *member)).collect();
        order.sort_unstable_by_key(|(started_at, id, _)| (*started_at, **id));
        let over = notified.iter().all(|member| member.resolved_at.is_some());
        Some(NoticeGroup {
            id: group.id,
            cause: format!("{} {}", group.cause.kind, group.cause.value),
            title,
            summary,
            members: order.iter().take(NOTICE_MEMBERS).map(|(_, _, it)| it.name.clone()).collect(),
            count: members.len(),
            details: order.iter().take(NOTICE_MEMBERS).map(|(_, _, it)| it.detail()).collect(),
            news: Vec::new(),
            news_count: 0,
            stopped_count: members.values().filter(|member| member.is_stopped()).count(),
            unrecovered: notified
                .iter()
                .find_map(|it| it.end.filter(|end| end.reason.is_some()))
                .map(Into::into),
            started_at_ms: all.values().filter(|it| it.notified).map(|it| it.started_at).min(),
            resolved_at_ms: notified.iter().filter_map(|it| it.resolved_at).max().filter(|_| over),
        })
    }
}
