//! Checks incidents and notifications. A subject has at most one open incident besides a warning,
//! each alert is resolved exactly once, and flapping causes no alert storm.

use super::At;
use crate::control::database::{IncidentId, Subject};
use crate::control::note::{Joined, SentNotice};
use crate::world::cast::MonitorIndex;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::MIN_GROUP_UPDATE_INTERVAL;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::monitor::Flap;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Maximum delay between a verdict change and its notification, excluding the group wait, in
/// milliseconds.
const NOTIFYING_MS: i64 = 5_000;

/// Maximum number of times a below-quorum incident can be announced as it gets worse.
const GETS_WORSE: usize = 4;

/// Notification counts for one incident, keyed by channel.
#[derive(Debug, Default)]
struct NotifiedIncident {
    opened: BTreeMap<usize, usize>,
    quietly: BTreeMap<usize, usize>,
    resolved: BTreeMap<usize, usize>,
    /// Channels that were notified through the incident's group.
    with_group: BTreeSet<usize>,
}

/// An incident as tracked by the reference model.
#[derive(Debug, Clone, Copy)]
struct Known {
    subject: Subject,
    opened_at: i64,
    resolved_at: Option<i64>,
    /// When the incident was announced as an outage with a quorum.
    began: Option<i64>,
}

/// Checks the lifecycle of incidents and their notifications.
#[derive(Debug, Default)]
pub(super) struct Notices {
    /// Each subject's open incidents, oldest first.
    open: BTreeMap<Subject, Vec<IncidentId>>,
    incidents: BTreeMap<IncidentId, Known>,
    of_monitor: BTreeMap<MonitorIndex, Vec<IncidentId>>,
    /// Notification counts by incident. A group's notifications are counted under its lead
    /// incident.
    notified: BTreeMap<IncidentId, NotifiedIncident>,
    /// Control plane times of the notifications about each monitor, including group notifications.
    times: BTreeMap<MonitorIndex, Vec<i64>>,
    /// When each monitor last stopped being down.
    up_since: BTreeMap<MonitorIndex, i64>,
    /// Monitors that have recovered at least once since their last notification.
    returning: BTreeSet<MonitorIndex>,
    /// Times at which outage alerts were sent.
    down_at: Vec<i64>,
}

impl Notices {
    /// Records a verdict change.
    pub(super) fn turned(&mut self, monitor: MonitorIndex, to: Verdict, now: i64) {
        if matches!(to, Verdict::Up | Verdict::Degraded) {
            self.returning.insert(monitor);
        }
        match to {
            Verdict::Up | Verdict::Degraded => _ = self.up_since.entry(monitor).or_insert(now),
            // Missing data doesn't interrupt a healthy period.
            Verdict::Unknown => {}
            Verdict::Down => _ = self.up_since.remove(&monitor),
        }
    }

    /// Records an incident event and returns the violation it causes, if any.
    pub(super) fn incident(
        &mut self,
        at: &At<'_>,
        id: IncidentId,
        subject: Subject,
        kind: EventKind,
    ) -> Option<String> {
        let name = || crate::report::subject_name(at.cast, subject);
        match kind {
            EventKind::Opened => {
                let (opened_at, resolved_at, began) = (at.now, None, None);
                self.incidents.insert(id, Known { subject, opened_at, resolved_at, began });
                if subject.0 == SubjectKind::Monitor {
                    self.of_monitor.entry(subject.1).or_default().push(id);
                }
                if subject.0 == SubjectKind::Monitor && !at.cast.monitors[subject.1].spec.enabled {
                    return Some(format!("{} has an incident and is paused", name()));
                }

                let open = self.open.entry(subject).or_default();
                let other = open
                    .last()
                    .copied()
                    .filter(|other| open.len() > 1 || !is_outage_in_warning(at, *other, id));
                open.push(id);
                other.map(|other| format!("{} has two open incidents, #{other} and #{id}", name()))
            }
            EventKind::Resolved => {
                let was = self.open.get_mut(&subject).and_then(Vec::pop);
                if was != Some(id) {
                    return Some(format!("#{id} of {} ended and was not open", name()));
                }
                let known = self.incidents.get_mut(&id)?;
                known.resolved_at = Some(at.now);
                let notified = known.began.is_some();
                (notified && subject.0 == SubjectKind::Monitor)
                    .then(|| self.ended_too_soon(at, subject.1))
                    .flatten()
            }
            _ => None,
        }
    }

    /// Records a sent notification. Returns any violations, and the incidents that it announces as
    /// outages.
    pub(super) fn notified(
        &mut self,
        at: &At<'_>,
        sent: &SentNotice,
    ) -> (Vec<String>, Vec<IncidentId>) {
        let of = self.notified.entry(sent.incident).or_default();
        let kind = match sent.kind {
            NoticeKind::Opened if sent.quiet => Some(&mut of.quietly),
            NoticeKind::Opened => Some(&mut of.opened),
            NoticeKind::Resolved => Some(&mut of.resolved),
            NoticeKind::Widened | NoticeKind::Reminder => None,
        };
        if let Some(channels) = kind {
            sent.channels.iter().for_each(|channel| *channels.entry(*channel).or_default() += 1);
        }
        if sent.kind == NoticeKind::Resolved && sent.opening_included {
            sent.channels.iter().for_each(|channel| *of.opened.entry(*channel).or_default() += 1);
        }
        if sent.kind == NoticeKind::Widened {
            // A route may only match after the scope escalates, so count this as the opening alert
            // for its channels.
            for channel in sent.channels.iter().filter(|it| !of.quietly.contains_key(it)) {
                of.opened.entry(*channel).or_insert(1);
            }
        }
        if sent.kind == NoticeKind::Opened {
            for member in sent.members.iter().filter(|member| **member != sent.incident) {
                let of = self.notified.entry(*member).or_default();
                of.with_group.extend(&sent.channels);
            }
        }

        if sent.quiet {
            return (Vec::new(), Vec::new());
        }
        if sent.kind != NoticeKind::Resolved {
            self.down_at.push(at.now);
        }

        // When a group forms around an already announced incident, only the new members count as
        // state changes.
        let comes = sent.kind == NoticeKind::Widened && !sent.begins.contains(&sent.incident);
        for member in if comes { &sent.begins } else { &sent.members } {
            if let Some(Known { subject: (SubjectKind::Monitor, monitor), .. }) =
                self.incidents.get(member)
                // Spreading to more regions doesn't count as a state change.
                && (self.returning.remove(monitor)
                    || sent.kind != NoticeKind::Widened
                    || (sent.begins.contains(member) && *member != sent.incident))
            {
                self.times.entry(*monitor).or_default().push(at.control.clock(at.now));
            }
        }

        let opens = sent.kind == NoticeKind::Opened || sent.opening_included;
        // New members are notified through the lead, and were already marked as announced when they
        // joined.
        let own = opens && sent.begins.contains(&sent.incident);
        let broken = own.then(|| self.begins(at, sent.incident)).flatten();
        let says = opens || sent.kind == NoticeKind::Widened;
        (broken.into_iter().collect(), if says { sent.begins.clone() } else { Vec::new() })
    }

    /// Records that an incident joined a group. Returns any violation, and the incident's ID if it
    /// is announced as an outage.
    pub(super) fn joined(
        &mut self,
        at: &At<'_>,
        group: u64,
        incident: IncidentId,
        how: Joined,
    ) -> (Option<String>, Option<IncidentId>) {
        let quiet = at.control.db.groups.get(&group).is_none_or(|group| group.quiet);
        if how != Joined::Notified || quiet {
            return (None, None);
        }
        (self.begins(at, incident), Some(incident))
    }

    /// Marks an incident as announced, and returns a violation if it already was.
    fn begins(&mut self, at: &At<'_>, incident: IncidentId) -> Option<String> {
        let known = self.incidents.get_mut(&incident)?;
        let before = known.began.replace(at.now);
        before.map(|before| format!("the beginning of #{incident} was told at {before} ms already"))
    }

    /// Returns the monitors of the open incidents, which must have a quorum now, and the monitors
    /// of the resolved incidents, which must have had one since the returned opening time.
    pub(super) fn should_have_quorum(
        &self,
        begins: &[IncidentId],
    ) -> (BTreeSet<MonitorIndex>, Vec<(MonitorIndex, i64)>) {
        let (mut now, mut once) = (BTreeSet::new(), Vec::new());
        for known in begins.iter().filter_map(|id| self.incidents.get(id)) {
            let (SubjectKind::Monitor, monitor) = known.subject else { continue };
            match known.resolved_at {
                None => _ = now.insert(monitor),
                Some(_) => once.push((monitor, known.opened_at)),
            }
        }
        (now, once)
    }

    /// Returns `true` if an outage alert was sent in the minute before `deadline`. Related
    /// incidents are delayed until that minute has passed.
    pub(super) fn tells_of_others(&self, due: i64) -> bool {
        self.down_at.iter().any(|at| (due - MIN_GROUP_UPDATE_INTERVAL.as_millis()..=due).contains(at))
    }

    /// Returns `true` if the monitor's incident that was open at `down_at` was announced by
    /// `deadline`.
    pub(super) fn began_loudly(&self, monitor: MonitorIndex, at: i64, due: i64) -> bool {
        let ids = self.of_monitor.get(&monitor).map(Vec::as_slice).unwrap_or_default();
        let mut then = ids.iter().filter_map(|id| self.incidents.get(id)).filter(|known| {
            known.opened_at <= at && known.resolved_at.is_none_or(|resolved| resolved > at)
        });
        then.any(|known| known.began.is_some_and(|began| began <= due))
    }

    /// Returns a violation if a flapping monitor's incident resolved before the monitor had been
    /// healthy for the policy's settle time.
    fn ended_too_soon(&self, at: &At<'_>, monitor: MonitorIndex) -> Option<String> {
        let watched = &at.cast.monitors[monitor];
        if watched.changed_at == Some(at.now) {
            return None;
        }

        let Flap { changes, within, settle } = watched.monitor.spec.policy.flap;
        let ms = |span: Duration| i64::try_from(span.as_millis()).unwrap_or(i64::MAX);
        let late = at.cast.group_wait + NOTIFYING_MS;
        let times = self.times.get(&monitor)?;
        let clock = at.control.clock(at.now);
        // Ignore notifications with future timestamps, which were sent before the clock was set
        // back.
        let age = |time: &i64| clock - time;
        let recent = times.iter().filter(|time| (0..=ms(within.0) - late).contains(&age(time)));
        let recent = recent.count();

        let flaps = changes > 0 && recent > changes as usize;
        let well = self.up_since.get(&monitor).map_or(0, |since| at.now - since);
        (flaps && well < ms(settle.0) - 1_000).then(|| {
            let name = watched.name();
            format!("{name} ended after {recent} notices and {well} ms of being well: it flaps")
        })
    }

    /// Checks that every channel that received an alert also received exactly one resolution.
    pub(super) fn all_resolved(&self, at: &At<'_>) -> Vec<String> {
        let mut broken = Vec::new();
        for (incident, notified) in &self.notified {
            let channels = notified
                .opened
                .keys()
                .chain(notified.quietly.keys())
                .chain(notified.resolved.keys());
            for channel in channels.collect::<BTreeSet<_>>() {
                let count = |of: &BTreeMap<usize, usize>| of.get(channel).copied().unwrap_or(0);
                let (opened, quietly) = (count(&notified.opened), count(&notified.quietly));
                let (began, ended) = (opened + quietly, count(&notified.resolved));
                let unheard = began == 0 && !notified.with_group.contains(channel);
                if opened > 1 || quietly > GETS_WORSE || unheard || ended != 1 {
                    let channel = &at.cast.channels[*channel];
                    broken.push(format!(
                        "{channel} was told {began} times that #{incident} began and {ended} times that it ended"
                    ));
                }
            }
        }
        broken
    }
}

/// Returns `true` if `new` is an outage and `old` is a warning that users were notified of.
fn is_outage_in_warning(at: &At<'_>, old: IncidentId, new: IncidentId) -> bool {
    let row = |id| at.control.db.incidents.get(&id);
    row(old).is_some_and(|old| old.stays_warning && !old.paged)
        && row(new).is_some_and(|new| matches!(new.verdict, Verdict::Down | Verdict::Unknown))
}
