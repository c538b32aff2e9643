//! The incidents that share their notifications: a group, or one incident alone.

use crate::incident::Incident;
use crate::notification::NoticeGroup;
use crate::paging::{GroupMember, GroupMembers, PagingSnapshot, StoredGroup};
use std::collections::BTreeMap;
use uuid::Uuid;

pub(super) struct Thread<'a> {
    /// The incident whose key the notifications have.
    pub(super) carrier: &'a Incident,
    pub(super) group: Option<&'a StoredGroup>,
    /// The first to fail first. Those of a group may be over.
    pub(super) members: Vec<&'a Incident>,
}

impl<'a> Thread<'a> {
    /// The threads with an open incident.
    pub(super) fn all(snapshot: &'a PagingSnapshot) -> Vec<Self> {
        let mut threads = Vec::new();
        let mut groups: BTreeMap<Uuid, Self> = BTreeMap::new();
        for incident in snapshot.incidents.values() {
            let group = incident.group_id.and_then(|id| snapshot.groups.get(&id));
            let Some((group, _)) = group.filter(|_| incident.is_notified()) else {
                threads.push(Self { carrier: incident, group: None, members: vec![incident] });
                continue;
            };
            let Some(carrier) = snapshot.incidents.get(&group.lead_incident_id) else { continue };
            let new = || Self { carrier, group: Some(group), members: Vec::new() };
            groups.entry(group.id).or_insert_with(new).members.push(incident);
        }
        threads.extend(groups.into_values());
        threads.retain(|thread| thread.open().next().is_some());
        for thread in &mut threads {
            thread.members.sort_by_key(|member| (member.started_at, member.id));
        }
        threads
    }

    pub(super) fn open(&self) -> impl Iterator<Item = &'a Incident> + use<'a, '_> {
        self.members.iter().copied().filter(|member| member.resolved_at.is_none())
    }

    /// The group with these of its members, for a notification.
    pub(super) fn describe(&self, members: &[&Incident]) -> Option<NoticeGroup> {
        let (group, mut described) = (self.group?, GroupMembers::default());
        for member in members {
            described.add(group.id, member.id, GroupMember::from(*member));
        }
        let has_lead = members.iter().any(|member| member.id == self.carrier.id);
        described.describe(group, has_lead.then_some(&self.carrier.subject_name))
    }
}
