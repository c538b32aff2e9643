//! Incidents and notifications: one incident for a subject besides a warning, one end for each beginning, and
//! no storm about something that flaps.

use super::At;
use crate::control::database::{IncidentId, Subject};
use crate::control::note::{Joined, SentNotice};
use crate::world::cast::MonitorIndex;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::GROUP_UPDATE_MS;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::monitor::Flap;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A notice follows its turn so late at most, beside the group wait, ms.
const NOTIFYING_MS: i64 = 5_000;

/// How often an incident that is not down by its quorum can begin for people: it gets worse.
const GETS_WORSE: usize = 4;

/// How often each channel was notified.
#[derive(Debug, Default)]
struct NotifiedIncident {
    opened: BTreeMap<usize, usize>,
    quietly: BTreeMap<usize, usize>,
    resolved: BTreeMap<usize, usize>,
    /// Those that heard of it by the notice of its group.
    with_group: BTreeSet<usize>,
}

/// What is known of an incident.
#[derive(Debug, Clone, Copy)]
struct Known {
    subject: Subject,
    opened_at: i64,
    resolved_at: Option<i64>,
    /// When its beginning was notified with a quorum.
    began: Option<i64>,
}

/// See the module's head.
#[derive(Debug, Default)]
pub(super) struct Notices {
    /// The oldest first.
    open: BTreeMap<Subject, Vec<IncidentId>>,
    incidents: BTreeMap<IncidentId, Known>,
    of_monitor: BTreeMap<MonitorIndex, Vec<IncidentId>>,
    /// By the incident through which it was notified: a group's is its lead.
    notified: BTreeMap<IncidentId, NotifiedIncident>,
    /// When people were notified of a monitor, by its own incident or a group's, by our clock.
    times: BTreeMap<MonitorIndex, Vec<i64>>,
    /// Since when each monitor is not down.
    up_since: BTreeMap<MonitorIndex, i64>,
    /// Monitors that were not down for a while since people were notified of them.
    returning: BTreeSet<MonitorIndex>,
    /// When people were notified that something is down.
    down_at: Vec<i64>,
}

impl Notices {
    /// A verdict changed.
    pub(super) fn turned(&mut self, monitor: MonitorIndex, to: Verdict, now: i64) {
        if matches!(to, Verdict::Up | Verdict::Degraded) {
            self.returning.insert(monitor);
        }
        match to {
            Verdict::Up | Verdict::Degraded => _ = self.up_since.entry(monitor).or_insert(now),
            // Silence makes nothing worse.
            Verdict::Unknown => {}
            Verdict::Down => _ = self.up_since.remove(&monitor),
        }
    }

    /// An incident changed.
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

    /// A notice goes out. Gives what is wrong, and the incidents of which it says to
    /// people who are paged that they began.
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
            // A route may name it only now: that is where it begins for those.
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
        // What makes a group around one that was notified before is a turn of the others only.
        let comes = sent.kind == NoticeKind::Widened && !sent.begins.contains(&sent.incident);
        for member in if comes { &sent.begins } else { &sent.members } {
            if let Some(Known { subject: (SubjectKind::Monitor, monitor), .. }) =
                self.incidents.get(member)
                // That more regions see it is no turn.
                && (self.returning.remove(monitor)
                    || sent.kind != NoticeKind::Widened
                    || (sent.begins.contains(member) && *member != sent.incident))
            {
                self.times.entry(*monitor).or_default().push(at.control.clock(at.now));
            }
        }
        let opens = sent.kind == NoticeKind::Opened || sent.opening_included;
        // A newcomer is notified through the lead, and began when it joined.
        let own = opens && sent.begins.contains(&sent.incident);
        let broken = own.then(|| self.begins(at, sent.incident)).flatten();
        let says = opens || sent.kind == NoticeKind::Widened;
        (broken.into_iter().collect(), if says { sent.begins.clone() } else { Vec::new() })
    }

    /// An incident came into a group. Gives what is wrong, and the incident if its
    /// beginning is sent to people who are paged.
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

    /// Its beginning is notified with a quorum; what is wrong if it was before.
    fn begins(&mut self, at: &At<'_>, incident: IncidentId) -> Option<String> {
        let known = self.incidents.get_mut(&incident)?;
        let before = known.began.replace(at.now);
        before.map(|before| format!("the beginning of #{incident} was told at {before} ms already"))
    }

    /// Of these incidents, monitors that should have a quorum now, and those that should
    /// have had one since a time, as they are over.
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

    /// Whether people were notified that something is down in the minute before `due`: what belongs
    /// to that is notified when the minute is over.
    pub(super) fn tells_of_others(&self, due: i64) -> bool {
        self.down_at.iter().any(|at| (due - GROUP_UPDATE_MS.as_millis()..=due).contains(at))
    }

    /// Whether people were notified by `due` of the incident in which the monitor was down at `at`.
    pub(super) fn began_loudly(&self, monitor: MonitorIndex, at: i64, due: i64) -> bool {
        let ids = self.of_monitor.get(&monitor).map(Vec::as_slice).unwrap_or_default();
        let mut then = ids.iter().filter_map(|id| self.incidents.get(id)).filter(|known| {
            known.opened_at <= at && known.resolved_at.is_none_or(|resolved| resolved > at)
        });
        then.any(|known| known.began.is_some_and(|began| began <= due))
    }

    /// What is wrong with an end after so many notices that it flaps: it ends when it has
    /// been well for as long as its policy says.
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
        // What is in the future was notified before the clock was set back.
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

    /// Each recipient of a beginning gets its end once.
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

/// Whether the incident `new` is an outage, and `old` a warning that people know.
fn is_outage_in_warning(at: &At<'_>, old: IncidentId, new: IncidentId) -> bool {
    let row = |id| at.control.db.incidents.get(&id);
    row(old).is_some_and(|old| old.stays_warning && !old.paged)
        && row(new).is_some_and(|new| matches!(new.verdict, Verdict::Down | Verdict::Unknown))
}
