//! Checks these invariants for incidents and notifications:
//!
//! - A monitor, agent or region has at most one open incident, plus a warning.
//! - Each alert is resolved exactly once.
//! - Flapping doesn't cause an alert storm.

use super::CheckContext;
use crate::control::database::{IncidentId, IncidentRow, Subject};
use crate::control::note::{GroupRole, SentNotice};
use crate::world::topology::MonitorIndex;
use hyperverge_control_core::correlation::{FAILURE_RATE, Verdict};
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::MIN_GROUP_UPDATE_INTERVAL;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::monitor::Flap;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Maximum delay between a status change and its notification, in milliseconds. Excludes the time
/// spent waiting to group related alerts.
const MAX_NOTIFY_DELAY_MS: i64 = 5_000;

/// Maximum number of alerts for an incident that keeps getting worse, but affects too few regions
/// to count as an outage.
const MAX_LOW_PRIORITY_ALERTS: usize = 4;

/// Notification counts for one incident, keyed by channel.
#[derive(Debug, Default)]
struct NotificationCounts {
    opened: BTreeMap<usize, usize>,
    low_priority: BTreeMap<usize, usize>,
    resolved: BTreeMap<usize, usize>,
    /// Channels that were notified through the incident's group.
    group_channels: BTreeSet<usize>,
}

impl NotificationCounts {
    /// Restarts the counts of the channels on which a resolved group alert opens for new members.
    fn start_next_alert(&mut self, notice: &SentNotice) {
        let has_only_new_members = !notice.newly_announced.is_empty()
            && !notice.newly_announced.contains(&notice.incident);
        let is_opening = notice.kind == NoticeKind::Opened || notice.opening_included;
        for channel in notice.channels.iter().filter(|_| is_opening && has_only_new_members) {
            if (self.opened.get(channel), self.resolved.get(channel)) == (Some(&1), Some(&1)) {
                self.opened.remove(channel);
                self.resolved.remove(channel);
            }
        }
    }
}

/// An incident as tracked by the reference model.
#[derive(Debug, Clone, Copy)]
struct TrackedIncident {
    subject: Subject,
    /// When the outage started. An incident that is split from another opens much later.
    started_at: i64,
    opened_at: i64,
    resolved_at: Option<i64>,
    /// When the incident was reported to users as an outage confirmed by enough regions.
    announced_at: Option<i64>,
}

/// Checks the lifecycle of incidents and their notifications.
#[derive(Debug, Default)]
pub(super) struct NoticeChecker {
    /// The open incidents of each monitor, agent or region, oldest first.
    open_incidents: BTreeMap<Subject, Vec<IncidentId>>,
    incidents: BTreeMap<IncidentId, TrackedIncident>,
    by_monitor: BTreeMap<MonitorIndex, Vec<IncidentId>>,
    /// Notification counts by incident. A group's notifications are counted under its primary
    /// incident.
    counts: BTreeMap<IncidentId, NotificationCounts>,
    /// Control plane times of the notifications about each monitor, including group notifications.
    notified_at: BTreeMap<MonitorIndex, Vec<i64>>,
    /// When each monitor last stopped being down.
    up_since: BTreeMap<MonitorIndex, i64>,
    /// Monitors that have recovered at least once since their last notification.
    recovered_since_alert: BTreeSet<MonitorIndex>,
    /// Times at which outage alerts were sent.
    outage_alert_times: Vec<i64>,
}

impl NoticeChecker {
    /// Records a verdict change.
    pub(super) fn on_verdict_changed(
        &mut self,
        monitor: MonitorIndex,
        new_verdict: Verdict,
        now: i64,
    ) {
        if matches!(new_verdict, Verdict::Up | Verdict::Degraded) {
            self.recovered_since_alert.insert(monitor);
        }
        match new_verdict {
            Verdict::Up | Verdict::Degraded => _ = self.up_since.entry(monitor).or_insert(now),
            // Missing data doesn't interrupt a healthy period.
            Verdict::Unknown => {}
            Verdict::Down => _ = self.up_since.remove(&monitor),
        }
    }

    /// Records an incident event and returns the violation it causes, if any.
    pub(super) fn on_incident_event(
        &mut self,
        ctx: &CheckContext<'_>,
        id: IncidentId,
        subject: Subject,
        kind: EventKind,
        row: &IncidentRow,
    ) -> Option<String> {
        let name = || crate::report::subject_name(ctx.topology, subject);
        match kind {
            EventKind::Opened => {
                let opened_at = ctx.now;
                let started_at = opened_at.min(row.started_at.as_millis() - ctx.control.clock(0));
                let resolved_at = None;
                let announced_at = None;
                self.incidents.insert(
                    id,
                    TrackedIncident { subject, started_at, opened_at, resolved_at, announced_at },
                );
                if subject.0 == SubjectKind::Monitor {
                    self.by_monitor.entry(subject.1).or_default().push(id);
                }
                // A backfilled incident resolves in the same transaction.
                if row.resolved_at.is_some() {
                    self.open_incidents.entry(subject).or_default().push(id);
                    return None;
                }
                if subject.0 == SubjectKind::Monitor
                    && !ctx.topology.monitors[subject.1].spec.enabled
                {
                    return Some(format!("{} has an incident and is paused", name()));
                }

                let open_ids = self.open_incidents.entry(subject).or_default();
                let conflicting_id = open_ids.last().copied().filter(|other| {
                    open_ids.len() > 1 || !is_outage_during_warning(ctx, *other, id)
                });
                open_ids.push(id);
                conflicting_id
                    .map(|other| format!("{} has two open incidents, #{other} and #{id}", name()))
            }
            EventKind::Resolved => {
                let latest_open_id = self.open_incidents.get_mut(&subject).and_then(Vec::pop);
                if latest_open_id != Some(id) {
                    return Some(format!("#{id} of {} ended and was not open", name()));
                }
                let tracked = self.incidents.get_mut(&id)?;
                tracked.resolved_at = Some(ctx.now);
                let was_announced = tracked.announced_at.is_some();
                (was_announced && subject.0 == SubjectKind::Monitor)
                    .then(|| self.check_premature_resolution(ctx, subject.1))
                    .flatten()
            }
            _ => None,
        }
    }

    /// Records a sent notification. Returns any invariant violations, and the incidents that the
    /// notification reports as outages.
    pub(super) fn on_notification(
        &mut self,
        ctx: &CheckContext<'_>,
        notice: &SentNotice,
    ) -> (Vec<String>, Vec<IncidentId>) {
        let counts = self.counts.entry(notice.incident).or_default();
        counts.start_next_alert(notice);
        let counter = match notice.kind {
            NoticeKind::Opened if notice.is_low_priority => Some(&mut counts.low_priority),
            NoticeKind::Opened => Some(&mut counts.opened),
            NoticeKind::Resolved => Some(&mut counts.resolved),
            NoticeKind::Widened | NoticeKind::Reminder => None,
        };
        if let Some(channels) = counter {
            notice.channels.iter().for_each(|channel| *channels.entry(*channel).or_default() += 1);
        }
        if notice.kind == NoticeKind::Resolved && notice.opening_included {
            notice
                .channels
                .iter()
                .for_each(|channel| *counts.opened.entry(*channel).or_default() += 1);
        }
        if notice.kind == NoticeKind::Widened {
            // This update may be a channel's first alert, because some routing rules only match
            // once the outage has spread. Count it as the initial alert for such channels.
            for channel in
                notice.channels.iter().filter(|channel| !counts.low_priority.contains_key(channel))
            {
                counts.opened.entry(*channel).or_insert(1);
            }
        }
        if notice.kind == NoticeKind::Opened {
            for member in notice.members.iter().filter(|member| **member != notice.incident) {
                let counts = self.counts.entry(*member).or_default();
                counts.group_channels.extend(&notice.channels);
            }
        }

        // Escalations, re-alerts and handovers repeat an earlier announcement. `on_call` checks those.
        if notice.is_low_priority || notice.is_repeat() || self.is_handover(ctx, notice) {
            return (Vec::new(), Vec::new());
        }
        if notice.kind != NoticeKind::Resolved {
            self.outage_alert_times.push(ctx.now);
        }

        // If recipients already know about the group's first incident, only count the incidents
        // that this notification adds as state changes.
        let only_adds_members = notice.kind == NoticeKind::Widened
            && !notice.newly_announced.contains(&notice.incident);
        for member in if only_adds_members { &notice.newly_announced } else { &notice.members } {
            if let Some(TrackedIncident { subject: (SubjectKind::Monitor, monitor), .. }) =
                self.incidents.get(member)
                // Spreading to more regions doesn't count as a state change.
                && (self.recovered_since_alert.remove(monitor)
                    || notice.kind != NoticeKind::Widened
                    || (notice.newly_announced.contains(member) && *member != notice.incident))
            {
                self.notified_at.entry(*monitor).or_default().push(ctx.control.clock(ctx.now));
            }
        }

        if notice.kind == NoticeKind::Widened {
            return self.check_update(ctx, notice);
        }

        let is_opening = notice.kind == NoticeKind::Opened || notice.opening_included;
        // Only record the alert for the group's primary incident. Alerts for the other incidents
        // were recorded when they joined the group.
        let announces_primary_incident =
            is_opening && notice.newly_announced.contains(&notice.incident);
        let violation =
            announces_primary_incident.then(|| self.mark_announced(ctx, notice.incident)).flatten();
        (
            violation.into_iter().collect(),
            if is_opening { notice.newly_announced.clone() } else { Vec::new() },
        )
    }

    /// Returns `true` if the notice only tells a rotation's channels about an announced incident.
    fn is_handover(&self, ctx: &CheckContext<'_>, notice: &SentNotice) -> bool {
        let rotations = || ctx.topology.routes.iter().filter_map(|route| route.rotation.as_ref());
        let takes_turns = |channel: &usize| {
            rotations().any(|rotation| rotation.channels.contains(&ctx.topology.channels[*channel]))
        };
        let tracked = self.incidents.get(&notice.incident);
        notice.kind == NoticeKind::Opened
            && tracked.is_some_and(|tracked| tracked.announced_at.is_some())
            && notice.channels.iter().all(takes_turns)
    }

    /// Checks the members that an update adds to an alert. Returns any violations, and the members
    /// whose quorum still needs to be checked.
    ///
    /// A member's quorum is checked when it joins its group. The update can follow a minute later,
    /// and must then show whether the member has recovered in the meantime.
    fn check_update(
        &self,
        ctx: &CheckContext<'_>,
        notice: &SentNotice,
    ) -> (Vec<String>, Vec<IncidentId>) {
        let group = notice.notice.as_ref().and_then(|notice| notice.group.as_ref());
        let mut violations = Vec::new();
        let mut unchecked_ids = Vec::new();
        for id in &notice.newly_announced {
            let tracked = self.incidents.get(id).filter(|tracked| tracked.announced_at.is_some());
            let Some(((SubjectKind::Monitor, monitor), group)) =
                tracked.map(|tracked| tracked.subject).zip(group)
            else {
                unchecked_ids.push(*id);
                continue;
            };

            let name = ctx.topology.monitors[monitor].name();
            // An outage that has turned into a high failure rate is still failing.
            let has_failure_rate = ctx.control.db.incidents.get(id).is_some_and(|row| {
                row.resolved_at.is_none() && row.cause.as_deref() == Some(FAILURE_RATE)
            });
            let has_recovered = !has_failure_rate
                && self.up_since.get(&monitor).is_some_and(|at| ctx.now - at > MAX_NOTIFY_DELAY_MS);
            let is_shown_as_failing = group
                .details
                .iter()
                .any(|member| member.name == name && member.resolved_at.is_none());
            if has_recovered && is_shown_as_failing {
                violations.push(format!("an update shows {name} as failing, but it has recovered"));
            }
        }
        (violations, unchecked_ids)
    }

    /// Records that an incident joined a group. Returns any invariant violation. Also returns the
    /// incident's ID if the group reports it to users as an outage.
    pub(super) fn on_group_joined(
        &mut self,
        ctx: &CheckContext<'_>,
        group: u64,
        incident: IncidentId,
        role: GroupRole,
    ) -> (Option<String>, Option<IncidentId>) {
        let is_low_priority = ctx.control.db.groups.get(&group).is_none_or(|group| group.quiet);
        if role != GroupRole::Notified || is_low_priority {
            return (None, None);
        }
        (self.mark_announced(ctx, incident), Some(incident))
    }

    /// Records that users were alerted about an incident. Returns a violation if they had already
    /// been alerted about it.
    fn mark_announced(&mut self, ctx: &CheckContext<'_>, incident: IncidentId) -> Option<String> {
        let tracked = self.incidents.get_mut(&incident)?;
        let previous = tracked.announced_at.replace(ctx.now);
        previous.map(|previous| {
            format!("the beginning of #{incident} was told at {previous} ms already")
        })
    }

    /// Returns the monitors of the `announced` incidents, split by when enough regions must have
    /// failed to justify the alert:
    ///
    /// - Open incidents: the regions must be failing now.
    /// - Resolved incidents: the regions must have failed at some point since the incident started.
    ///   The start time is returned with the monitor.
    pub(super) fn monitors_requiring_quorum(
        &self,
        announced: &[IncidentId],
    ) -> (BTreeSet<MonitorIndex>, Vec<(MonitorIndex, i64)>) {
        let mut open_monitors = BTreeSet::new();
        let mut resolved_monitors = Vec::new();
        for tracked in announced.iter().filter_map(|id| self.incidents.get(id)) {
            let (SubjectKind::Monitor, monitor) = tracked.subject else { continue };
            match tracked.resolved_at {
                None => _ = open_monitors.insert(monitor),
                Some(_) => resolved_monitors.push((monitor, tracked.started_at)),
            }
        }
        (open_monitors, resolved_monitors)
    }

    /// Returns `true` if an outage alert was sent in the minute before `deadline`. Such an alert
    /// delays notifications about related incidents until a minute has passed.
    pub(super) fn has_recent_outage_alert(&self, deadline: i64) -> bool {
        self.outage_alert_times
            .iter()
            .any(|at| (deadline - MIN_GROUP_UPDATE_INTERVAL.as_millis()..=deadline).contains(at))
    }

    /// Returns `true` if users were alerted about the monitor's incident by `deadline`. The
    /// incident checked is the one that was open at `down_at`.
    pub(super) fn was_announced_by(
        &self,
        monitor: MonitorIndex,
        down_at: i64,
        deadline: i64,
    ) -> bool {
        let ids = self.by_monitor.get(&monitor).map(Vec::as_slice).unwrap_or_default();
        let mut open_incidents =
            ids.iter().filter_map(|id| self.incidents.get(id)).filter(|tracked| {
                tracked.opened_at <= down_at
                    && tracked.resolved_at.is_none_or(|resolved| resolved > down_at)
            });
        open_incidents.any(|tracked| {
            tracked.announced_at.is_some_and(|announced_at| announced_at <= deadline)
        })
    }

    /// Returns a violation if a flapping monitor's incident resolved too early. The monitor must
    /// first stay healthy for the period set by `flap.settle`.
    fn check_premature_resolution(
        &self,
        ctx: &CheckContext<'_>,
        monitor: MonitorIndex,
    ) -> Option<String> {
        let config = &ctx.topology.monitors[monitor];
        if config.changed_at == Some(ctx.now) {
            return None;
        }

        let Flap { changes, within, settle } = config.monitor.spec.policy.flap;
        let to_ms = |span: Duration| i64::try_from(span.as_millis()).unwrap_or(i64::MAX);
        let max_delay = ctx.topology.group_wait_ms + MAX_NOTIFY_DELAY_MS;
        let times = self.notified_at.get(&monitor)?;
        let clock = ctx.control.clock(ctx.now);
        // Ignore notifications with future timestamps, which were sent before the clock was set
        // back.
        let age = |time: &i64| clock - time;
        let recent_times =
            times.iter().filter(|time| (0..=to_ms(within.0) - max_delay).contains(&age(time)));
        let recent_count = recent_times.count();

        let is_flapping = changes > 0 && recent_count > changes as usize;
        let healthy_ms = self.up_since.get(&monitor).map_or(0, |since| ctx.now - since);
        (is_flapping && healthy_ms < to_ms(settle.0) - 1_000).then(|| {
            let name = config.name();
            format!(
                "{name} ended after {recent_count} notices and {healthy_ms} ms of being well: it flaps"
            )
        })
    }

    /// Checks that every channel that received an alert also received exactly one resolution.
    pub(super) fn check_all_resolved(&self, ctx: &CheckContext<'_>) -> Vec<String> {
        let mut violations = Vec::new();
        for (incident, counts) in &self.counts {
            let channels = counts
                .opened
                .keys()
                .chain(counts.low_priority.keys())
                .chain(counts.resolved.keys());
            for channel in channels.collect::<BTreeSet<_>>() {
                let count = |by_channel: &BTreeMap<usize, usize>| {
                    by_channel.get(channel).copied().unwrap_or(0)
                };
                let opened = count(&counts.opened);
                let low_priority = count(&counts.low_priority);
                let alerts = opened + low_priority;
                let resolutions = count(&counts.resolved);
                let never_alerted = alerts == 0 && !counts.group_channels.contains(channel);
                if opened > 1
                    || low_priority > MAX_LOW_PRIORITY_ALERTS
                    || never_alerted
                    || resolutions != 1
                {
                    let channel = &ctx.topology.channels[*channel];
                    violations.push(format!(
                        "{channel} was told {alerts} times that #{incident} began and {resolutions} times that it ended"
                    ));
                }
            }
        }
        violations
    }
}

/// Returns `true` if `new` is an outage and `old` is a warning that users were notified of.
fn is_outage_during_warning(ctx: &CheckContext<'_>, old: IncidentId, new: IncidentId) -> bool {
    let row = |id| ctx.control.db.incidents.get(&id);
    row(old).is_some_and(|old| old.alerted_as_warning && !old.paged)
        && row(new).is_some_and(|new| matches!(new.verdict, Verdict::Down | Verdict::Unknown))
}
