//! Escalates and repeats incidents that nobody acknowledges.
//!
//! A step is done when its channel has a notification from the step's time or later. The clock of
//! the steps stands still while a silence or a maintenance window covers the monitor.

use super::Follower;
use super::thread::Thread;
use crate::correlation::Verdict;
use crate::incident::{Finding, Incident, IncidentState, Track};
use crate::notification::NoticeFollowUp;
use crate::notification::route::{Facts, Route};
use crate::notification::suppression::matching_suppression;
use std::ops::Range;

impl Follower<'_> {
    pub(super) fn escalate(&mut self, thread: &Thread<'_>) {
        let snapshot = self.snapshot;
        let mut routes = snapshot.recipients.routes.iter().filter(|it| it.follows_up()).peekable();
        if routes.peek().is_none() {
            return;
        }
        let unattended: Vec<(&Incident, Facts)> = thread
            .open()
            .filter(|it| self.is_unattended(it))
            .map(|it| (it, self.facts(it)))
            .collect();
        for route in routes {
            let Some(since) = route.applies_since(self.now) else { continue };
            let matched =
                unattended.iter().filter(|(_, facts)| route.matches.mismatches(facts).is_empty());
            let matched: Vec<&Incident> = matched.map(|(incident, _)| *incident).collect();
            self.begin_hours(thread, &matched, route, since);
            self.take_steps(thread, &matched, route, since);
        }
    }

    /// Notifies a route's channels of what began before its hours and goes on.
    fn begin_hours(
        &mut self,
        thread: &Thread<'_>,
        matched: &[&Incident],
        route: &Route,
        since: i64,
    ) {
        let earlier = matched.iter().filter(|it| self.announced_at(it) < since);
        let earlier: Vec<&Incident> = earlier.copied().collect();
        let why = format!("the hours of the route {} began", route.name);
        for channel in self.snapshot.recipients.named(&route.channels) {
            if !self.has_heard(thread.carrier, channel) {
                self.notify(thread, &earlier, channel, (None, &why));
            }
        }
    }

    fn take_steps(
        &mut self,
        thread: &Thread<'_>,
        matched: &[&Incident],
        route: &Route,
        since: i64,
    ) {
        let snapshot = self.snapshot;
        let notified = matched.iter().filter(|it| it.is_notified());
        let Some(first) = notified.min_by_key(|it| self.announced_at(it)) else { return };
        let from = self.announced_at(first).max(since);
        let paused = first.monitor_id().and_then(|id| snapshot.paused.get(&id));
        // If several steps are due after an absence, a channel gets the last one.
        for (index, step) in route.escalate.iter().enumerate().rev() {
            let due_at = after_pauses(from, step.after_ms(), paused.map_or(&[], Vec::as_slice));
            if due_at > self.now {
                continue;
            }
            let why = format!("step {} of the route {}", index + 1, route.name);
            let follow_up = NoticeFollowUp {
                unacknowledged_ms: self.now - self.announced_at(first),
                route: Some(route.name.clone()),
                step: Some(index + 1),
            };
            for channel in snapshot.recipients.named(&step.channels) {
                let notified = snapshot.recipients.notified.get(&thread.carrier.id);
                if notified.and_then(|it| it.at.get(&channel)).is_none_or(|at| *at < due_at) {
                    self.notify(thread, matched, channel, (Some(follow_up.clone()), &why));
                }
            }
        }
    }

    pub(super) fn remind(&mut self, thread: &Thread<'_>) {
        let recipients = &self.snapshot.recipients;
        let Some(notified) = recipients.notified.get(&thread.carrier.id) else { return };
        for channel in notified.all.difference(&notified.pending) {
            let every = recipients.channels.get(channel).and_then(|it| it.remind_every_ms);
            let last = every.zip(notified.at.get(channel));
            if last.is_none_or(|(every, at)| self.now - at < every) {
                continue;
            }
            let is_due = |it: &&Incident| {
                it.monitor_id().is_some()
                    && Finding::stored(it.verdict, it.scope).is_outage()
                    && self.is_unattended(it)
                    && self.on_duty(it).contains(channel)
            };
            let outages: Vec<&Incident> = thread.open().filter(is_due).collect();
            let Some(since) = outages.iter().map(|it| self.announced_at(it)).min() else {
                continue;
            };
            let follow_up =
                NoticeFollowUp { unacknowledged_ms: self.now - since, route: None, step: None };
            self.notify(thread, &outages, *channel, (Some(follow_up), "reminder"));
        }
    }

    /// Whether it goes on, is not suppressed, and nobody takes care of it.
    fn is_unattended(&self, incident: &Incident) -> bool {
        incident.state == IncidentState::Open && self.is_audible(incident)
    }

    /// Whether it goes on, and nothing delays or suppresses its notifications.
    pub(super) fn is_audible(&self, incident: &Incident) -> bool {
        let paging = &self.snapshot.paging;
        let goes_on = paging.monitor(incident).is_none_or(|monitor| {
            incident.track == Track::Certificate
                || monitor.verdict == incident.verdict
                || (incident.verdict, monitor.verdict) == (Verdict::Down, Verdict::Unknown)
        });
        goes_on
            && self.snapshot.announced.contains_key(&incident.id)
            && matching_suppression(&paging.suppressions, &self.facts(incident), self.now).is_none()
    }

    fn announced_at(&self, incident: &Incident) -> i64 {
        self.snapshot.announced.get(&incident.id).copied().unwrap_or(self.now)
    }

    pub(super) fn facts(&self, incident: &Incident) -> Facts {
        self.snapshot.paging.facts(incident)
    }
}

/// When `ms` have passed since `from`, without the time in `pauses`.
fn after_pauses(from: i64, ms: i64, pauses: &[Range<i64>]) -> i64 {
    let (mut at, mut left) = (from, ms);
    for pause in pauses {
        if pause.start >= at + left {
            break;
        }
        left -= (pause.start - at).max(0);
        at = at.max(pause.end);
    }
    at + left
}
