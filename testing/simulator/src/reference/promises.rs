//! What people are promised: to hear of what nobody can judge, of a parent instead of its
//! children, and of one outage once.

use super::course::is_suppressed;
use super::observed::{Age, Observed};
use super::verdicts::lasts;
use super::{At, was_changed_lately};
use crate::control::database::IncidentId;
use crate::control::note::SentNotice;
use crate::world::cast::{Cast, MonitorIndex};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::incident::{NO_DATA_AFTER_MS, UNCONFIRMED_AFTER_MS};
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::GROUP_UPDATE_MS;
use hyperverge_control_core::subject::SubjectKind;
use std::collections::BTreeMap;

/// For the rounds that notice silence, and the notification's own way, ms.
const SLACK_MS: i64 = 45_000;
/// What is decided just now may rest on how a parent was so long ago, ms.
const DECIDING_MS: i64 = 2_000;

/// Since when something has been as it is.
#[derive(Debug, Default, Clone, Copy)]
struct Since {
    /// Nobody can tell how the monitor is.
    unknown: Option<i64>,
    /// And some region sees it fail.
    failing: Option<i64>,
    down: Option<i64>,
}

/// See the module's head.
#[derive(Debug)]
pub(super) struct Promises {
    since: Vec<Since>,
    /// When each channel heard last that an incident fails.
    heard: BTreeMap<(IncidentId, usize), i64>,
}

impl Promises {
    pub(super) fn new(cast: &Cast) -> Self {
        Self { since: vec![Since::default(); cast.monitors.len()], heard: BTreeMap::new() }
    }

    /// A verdict changed.
    pub(super) fn turned(&mut self, monitor: MonitorIndex, to: Verdict, now: i64) {
        let down = &mut self.since[monitor].down;
        *down = (to == Verdict::Down).then(|| down.unwrap_or(now));
    }

    /// What is wrong with how often, and of what, this tells.
    pub(super) fn notified(&mut self, at: &At<'_>, sent: &SentNotice) -> Vec<String> {
        let mut broken = Vec::new();
        if sent.quiet || sent.kind == NoticeKind::Resolved {
            return broken;
        }
        let monitors = |ids: &[IncidentId]| -> Vec<MonitorIndex> {
            let rows = ids.iter().filter_map(|id| at.control.db.incidents.get(id));
            let subjects = rows.map(|row| row.subject);
            subjects.filter(|(kind, _)| *kind == SubjectKind::Monitor).map(|(_, it)| it).collect()
        };
        let begins: Vec<IncidentId> = match sent.kind {
            // The notification is about an incident that began before.
            NoticeKind::Widened => {
                sent.begins.iter().copied().filter(|id| *id != sent.incident).collect()
            }
            _ => sent.begins.clone(),
        };
        for child in monitors(&begins) {
            broken.extend(self.down_parent(at, child).map(|parent| {
                let name = at.cast.monitors[child].name();
                format!("{name} is told though {parent}, on which it depends, is down")
            }));
        }
        let returned = monitors(&sent.members).iter().filter_map(|it| self.since[*it].down).max();
        for channel in &sent.channels {
            let before = self.heard.insert((sent.incident, *channel), at.now);
            let soon =
                before.filter(|before| at.now - before < GROUP_UPDATE_MS.as_millis() - DECIDING_MS);
            // That others are down too is news.
            let soon = soon.filter(|_| sent.kind == NoticeKind::Opened || begins.is_empty());
            if let Some(before) = soon.filter(|before| returned.is_none_or(|it| it < *before)) {
                let (channel, after) = (&at.cast.channels[*channel], at.now - before);
                let incident = sent.incident;
                broken.push(format!("{channel} hears of #{incident} again after {after} ms"));
            }
        }
        broken
    }

    /// A parent that has been down for longer than it takes to decide, unless that depends on
    /// others itself: then it may be a circle.
    fn down_parent<'a>(&self, at: &At<'a>, child: MonitorIndex) -> Option<&'a str> {
        let parents = &at.cast.monitors[child].spec.depends_on;
        let mut monitors = at.cast.monitors.iter().enumerate();
        let found = monitors.find(|(index, parent)| {
            let since = self.since[*index].down;
            parents.iter().any(|name| name == parent.name())
                && parent.spec.depends_on.is_empty()
                && since.is_some_and(|since| at.now - since > DECIDING_MS)
        });
        found.map(|(_, parent)| parent.name())
    }

    /// Time passes; `ours`: the control plane was not there to see it.
    pub(super) fn tick(&mut self, at: &At<'_>, observed: &Observed, ours: bool) -> Vec<String> {
        let mut broken = Vec::new();
        for monitor in 0..self.since.len() {
            let watched = &at.cast.monitors[monitor];
            let state = at.control.db.monitor_states.get(&monitor);
            let judged = watched.spec.enabled && !ours && !was_changed_lately(at, monitor);
            let unknown = judged
                && state.is_some_and(|state| state.verdict == Verdict::Unknown)
                && !is_known(at, monitor);
            let failing =
                unknown && !observed.present_votes(at, monitor, Age::Within(0)).is_empty();
            let slack = SLACK_MS + watched.interval + watched.timeout + at.cast.group_wait;
            let since = &mut self.since[monitor];
            let silent =
                lasts(&mut since.unknown, unknown, at.now, NO_DATA_AFTER_MS.as_millis() + slack);
            let unconfirmed = lasts(
                &mut since.failing,
                failing,
                at.now,
                UNCONFIRMED_AFTER_MS.as_millis() + slack,
            );
            let name = watched.name();
            broken.extend(silent.map(|()| format!("nobody is told that {name} has no data")));
            broken.extend(unconfirmed.map(|()| {
                format!("nobody is told that {name} fails, which only silence leaves unconfirmed")
            }));
        }
        broken
    }
}

/// Whether people heard of the monitor, or of a region that checks it; or something keeps that
/// from them.
fn is_known(at: &At<'_>, monitor: MonitorIndex) -> bool {
    let db = &at.control.db;
    let incident = db.open.get(&(SubjectKind::Monitor, monitor));
    let row = incident.and_then(|id| db.incidents.get(id));
    let mut seats = at.cast.monitors[monitor].seats.iter();
    let region_is = seats.any(|region| db.open.contains(&(SubjectKind::Region, *region)));
    row.is_some_and(|row| row.paged || row.stays_warning || region_is || is_suppressed(at, monitor))
}
