//! Notifies channels that become responsible for an outage while it goes on.
//!
//! That follows from an edit of the monitor, a route or a channel, and from the end of a route's
//! hours.

use super::Follower;
use super::thread::Thread;
use crate::correlation::{Scope, Verdict};
use crate::incident::{Incident, IncidentState};
use crate::notification::route::matching;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

impl Follower<'_> {
    pub(super) fn hand_over(&mut self, thread: &Thread<'_>) {
        let recipients = &self.snapshot.recipients;
        // The channels of a member are known only through its group.
        if thread.group.is_none() && thread.carrier.group_id.is_some() {
            return;
        }
        let has_alert = !recipients.notified_of(thread.carrier.id, false).is_empty();
        let mut missed: BTreeMap<Uuid, Vec<&Incident>> = BTreeMap::new();
        for outage in thread.open().filter(|it| it.paged && it.verdict == Verdict::Down) {
            let is_taken = outage.state != IncidentState::Open && has_alert;
            if is_taken || outage.monitor_id().is_none() || !self.is_audible(outage) {
                continue;
            }
            // Fewer regions fail while it recovers. That is no reason to notify another route.
            let [now, everywhere] = self.channels_by_scope(outage);
            for channel in now.intersection(&everywhere) {
                if !self.has_heard(thread.carrier, *channel) && !self.has_heard(outage, *channel) {
                    missed.entry(*channel).or_default().push(outage);
                }
            }
        }
        for (channel, outages) in missed {
            self.notify(thread, &outages, channel, (None, "it is responsible now"));
        }
    }

    /// The channels that are responsible for an incident now, with those of later steps.
    pub(super) fn on_duty(&self, incident: &Incident) -> BTreeSet<Uuid> {
        let recipients = &self.snapshot.recipients;
        let routes = matching(recipients.present_routes(), &self.facts(incident));
        let steps = routes.into_iter().flat_map(|route| &route.escalate);
        let escalated = steps.flat_map(|step| recipients.named(&step.channels));
        self.channels_by_scope(incident).into_iter().flatten().chain(escalated).collect()
    }

    /// The channels of the incident as it is, and if it failed everywhere.
    fn channels_by_scope(&self, incident: &Incident) -> [BTreeSet<Uuid>; 2] {
        let everywhere = Incident { scope: Scope::Global, ..incident.clone() };
        let (recipients, paging) = (&self.snapshot.recipients, &self.snapshot.paging);
        [incident, &everywhere].map(|it| recipients.now(paging, it).into_iter().collect())
    }
}
