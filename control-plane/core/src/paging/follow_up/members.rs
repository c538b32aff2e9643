//! Keeps each channel of a group informed about its own monitors.
//!
//! A group ends with its last member. But a team must not hold an alert for monitors that are up,
//! only because another team's are still down.

use super::Follower;
use super::thread::Thread;
use crate::correlation::{Scope, Verdict};
use crate::incident::Incident;
use crate::notification::route::matching;
use crate::notification::{Notice, NoticeKind};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// How long the last members of a group get to recover, besides an interval, ms.
const LAST_MEMBER_MS: i64 = 10_000;
/// The longest interval that counts for that, ms.
const LAST_MEMBER_INTERVAL_MS: i64 = 60_000;

impl Follower<'_> {
    pub(super) fn update_channels(&mut self, thread: &Thread<'_>) {
        let Some(group) = thread.group else { return };
        let recipients = &self.snapshot.recipients;
        let notified = recipients.notified.get(&thread.carrier.id).cloned().unwrap_or_default();
        let mut missed: BTreeMap<Uuid, Vec<&Incident>> = BTreeMap::new();
        for member in thread.open() {
            for channel in recipients.now(&self.snapshot.paging, member) {
                if recipients.is_per_incident(channel) || notified.ended.contains(&channel) {
                    missed.entry(channel).or_default().push(member);
                }
            }
        }
        for (channel, members) in missed {
            self.notify(thread, &members, channel, (None, "opened"));
        }

        let over = || thread.members.iter().copied().filter(|it| it.resolved_at.is_some());
        if notified.all.len() < 2 || over().next().is_none() {
            return;
        }
        let waiting: BTreeSet<Uuid> = thread.open().flat_map(|it| self.may_wait_for(it)).collect();
        let wait = group.interval_ms.min(LAST_MEMBER_INTERVAL_MS) + LAST_MEMBER_MS;
        for channel in notified.all.difference(&waiting) {
            let own: Vec<&Incident> =
                over().filter(|it| self.may_notify(it).contains(channel)).collect();
            let last = own.iter().max_by_key(|it| it.resolved_at);
            let Some(last) = last.filter(|it| it.resolved_at <= Some(self.now - wait)) else {
                continue;
            };
            if recipients.is_per_incident(*channel) {
                continue;
            }
            let notice = self.notice(last, NoticeKind::Resolved);
            let (incident_id, group) = (thread.carrier.id, thread.describe(&own));
            let notice = Notice { incident_id, group, is_partial: true, ..notice };
            self.send(notice, *channel, "resolved for its monitors");
        }
    }

    /// Ends the alerts of members that were sent alone. The end of their group does not.
    pub(super) fn end_single_alerts(&mut self) {
        let recipients = &self.snapshot.recipients;
        let incidents = self.snapshot.paging.incidents.values();
        for incident in incidents.filter(|it| it.resolved_at.is_some() && it.group_id.is_some()) {
            let notified = recipients.notified.get(&incident.id).into_iter().flat_map(|it| &it.all);
            for channel in notified.filter(|channel| recipients.is_per_incident(**channel)) {
                self.send(self.notice(incident, NoticeKind::Resolved), *channel, "resolved");
            }
        }
    }

    /// The channels that may wait for the end of an open member. An outage narrows before it ends.
    fn may_wait_for(&self, member: &Incident) -> BTreeSet<Uuid> {
        let mut found = self.may_notify(member);
        if member.paged && member.verdict != Verdict::Down {
            let severity = self.snapshot.paging.severity(member, true);
            let (verdict, scope) = (Verdict::Down, Scope::Global);
            found.extend(self.may_notify(&Incident { verdict, scope, severity, ..member.clone() }));
        }
        found
    }

    /// The channels that may have been notified because of the incident, at any hour and step.
    pub(super) fn may_notify(&self, incident: &Incident) -> BTreeSet<Uuid> {
        let recipients = &self.snapshot.recipients;
        let mut found: BTreeSet<Uuid> =
            recipients.now(&self.snapshot.paging, incident).into_iter().collect();
        for route in matching(&recipients.routes, &self.facts(incident)) {
            let steps = route.escalate.iter().map(|step| &step.channels);
            found.extend(steps.chain([&route.channels]).flat_map(|names| recipients.named(names)));
            found.extend(recipients.defaults().filter(|_| !route.hours.is_empty()));
        }
        found
    }
}
