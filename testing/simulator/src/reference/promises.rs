//! Checks the alerting guarantees: unknown states are reported, a parent's outage suppresses its
//! children's alerts, and each outage alerts only once.

use super::course::is_suppressed;
use super::observed::{Age, Observed};
use super::verdicts::lasts;
use super::{At, was_changed_lately};
use crate::control::database::IncidentId;
use crate::control::note::SentNotice;
use crate::world::cast::{Cast, MonitorIndex};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::incident::{NO_DATA_AFTER, UNCONFIRMED_AFTER};
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::MIN_GROUP_UPDATE_INTERVAL;
use hyperverge_control_core::subject::SubjectKind;
use std::collections::BTreeMap;

/// Allowance for detecting missing data and delivering the notification, in milliseconds.
const SLACK_MS: i64 = 45_000;
/// Maximum age of the parent state that a decision may be based on, in milliseconds.
const DECIDING_MS: i64 = 2_000;

/// The times at which a monitor entered each tracked state.
#[derive(Debug, Default, Clone, Copy)]
struct Since {
    /// When the verdict became unknown.
    unknown: Option<i64>,
    /// When a region started failing while the verdict was unknown.
    failing: Option<i64>,
    down: Option<i64>,
}

/// Checks that required alerts are sent and redundant alerts are not.
#[derive(Debug)]
pub(super) struct Promises {
    since: Vec<Since>,
    /// Time of the last failure alert, keyed by incident and channel.
    heard: BTreeMap<(IncidentId, usize), i64>,
}

impl Promises {
    pub(super) fn new(cast: &Cast) -> Self {
        Self { since: vec![Since::default(); cast.monitors.len()], heard: BTreeMap::new() }
    }

    /// Records a verdict change.
    pub(super) fn turned(&mut self, monitor: MonitorIndex, to: Verdict, now: i64) {
        let down = &mut self.since[monitor].down;
        *down = (to == Verdict::Down).then(|| down.unwrap_or(now));
    }

    /// Checks that a notification is neither repeated too soon nor about the child of a monitor
    /// that is down.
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
            // Exclude the lead incident, which was announced earlier.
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
                before.filter(|before| at.now - before < MIN_GROUP_UPDATE_INTERVAL.as_millis() - DECIDING_MS);
            // An update that announces more failing monitors is not a repeat.
            let soon = soon.filter(|_| sent.kind == NoticeKind::Opened || begins.is_empty());
            if let Some(before) = soon.filter(|before| returned.is_none_or(|it| it < *before)) {
                let (channel, after) = (&at.cast.channels[*channel], at.now - before);
                let incident = sent.incident;
                broken.push(format!("{channel} hears of #{incident} again after {after} ms"));
            }
        }
        broken
    }

    /// Returns a parent that has been down for longer than the decision lag. Parents with
    /// dependencies of their own are ignored, because they may be part of a cycle.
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

    /// Checks that unknown verdicts are reported in time. The deadline is reset while the control
    /// plane is unavailable.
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
                lasts(&mut since.unknown, unknown, at.now, NO_DATA_AFTER.as_millis() + slack);
            let unconfirmed = lasts(
                &mut since.failing,
                failing,
                at.now,
                UNCONFIRMED_AFTER.as_millis() + slack,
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

/// Returns `true` if users were alerted about the monitor or one of its regions, or if the alert
/// may be suppressed.
fn is_known(at: &At<'_>, monitor: MonitorIndex) -> bool {
    let db = &at.control.db;
    let incident = db.open.get(&(SubjectKind::Monitor, monitor));
    let row = incident.and_then(|id| db.incidents.get(id));
    let mut seats = at.cast.monitors[monitor].seats.iter();
    let region_is = seats.any(|region| db.open.contains(&(SubjectKind::Region, *region)));
    row.is_some_and(|row| row.paged || row.stays_warning || region_is || is_suppressed(at, monitor))
}
