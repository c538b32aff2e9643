//! Decides which message an alert needs. The first matching row applies:
//!
//! | Change | Message |
//! |---|---|
//! | All members are resolved | `resolved`, after giving any other failing incidents in the group time to recover |
//! | Nothing was sent yet, or a warning became an outage | `opened` |
//! | The severity or stage increased | `widened` |
//! | Members were added | `widened`, at most once a minute |
//! | An escalation step is due | `reminder` |
//! | The failure became global or recurred | `widened`, skipped on human-facing channels within a minute of another message |
//! | The channel's reminder is due | `reminder` |

use super::wanted::Audibility;
use super::{AlertKey, AlertMessage, Comparison, HeldMember, Level};
use crate::incident::{Finding, Incident};
use crate::notification::{NoticeFollowUp, NoticeKind};
use crate::paging::{GROUP_UPDATE_MS, StoredGroup};
use crate::time::{TimeDelta, Timestamp};

/// Time allowed for a group's remaining members to recover, in addition to one check interval.
const LAST_MEMBER_MS: TimeDelta = TimeDelta::from_secs(10);
/// Cap on the check interval used when waiting for a group's remaining members to recover.
const LAST_MEMBER_INTERVAL_MS: TimeDelta = TimeDelta::from_mins(1);

/// An alert on one channel, with the current state of its member incidents.
pub(super) struct Alert<'a> {
    pub(super) key: AlertKey,
    pub(super) lead: &'a Incident,
    pub(super) group: Option<&'a StoredGroup>,
    /// The lead comes first, then the other members in order of first notification and start time.
    pub(super) members: Vec<Member<'a>>,
}

pub(super) struct Member<'a> {
    pub(super) incident: &'a Incident,
    pub(super) held: HeldMember,
    pub(super) is_audible: bool,
    /// The member's current level, if it is worse than the level last sent to the channel.
    pub(super) worse: Option<Level>,
}

impl Member<'_> {
    pub(super) fn is_new(&self) -> bool {
        self.held.event_number.is_none()
    }

    pub(super) fn fails(&self) -> bool {
        self.incident.resolved_at.is_none()
    }
}

impl<'a> Comparison<'a> {
    /// Queues the message that an alert needs, if any, and records the alert's updated rows.
    pub(super) fn settle(
        &mut self,
        key: AlertKey,
        rows: Vec<HeldMember>,
        step: Option<NoticeFollowUp>,
    ) {
        let Some(alert) = self.alert(key, rows) else { return };
        let incidents: Vec<&Incident> = alert.members.iter().map(|it| it.incident).collect();
        let found = match alert.members.iter().any(Member::fails) {
            true => self.news(&alert, &incidents, step),
            false => self.is_due_to_end(&alert).then_some((NoticeKind::Resolved, None)),
        };
        let event_number = found.map(|(kind, follow_up)| {
            self.reminder(key.channel_id, &incidents, (self.now, true));
            (kind, self.send(&alert, kind, follow_up))
        });

        let is_ended = event_number.is_some_and(|(kind, _)| kind == NoticeKind::Resolved);
        for Member { held, worse, .. } in &alert.members {
            let row = HeldMember {
                level: worse.map_or(held.level, |level| level.at_least(held.level)),
                event_number: held.event_number.or(event_number.map(|(_, number)| number)),
                is_ended,
                ..*held
            };
            self.changes.held.extend((row != *held).then_some(row));
        }
    }

    fn alert(&self, key: AlertKey, rows: Vec<HeldMember>) -> Option<Alert<'a>> {
        let snapshot = self.snapshot;
        let member = |held: HeldMember| {
            let incident = snapshot.paging.incidents.get(&held.incident_id)?;
            let is_audible = snapshot.audibility(incident, self.now) == Audibility::Audible;
            let worse = Some(Level::of(incident)).filter(|it| is_audible && it.exceeds(held.level));
            Some(Member { incident, held, is_audible, worse })
        };
        let mut members: Vec<Member<'a>> = rows.into_iter().filter_map(member).collect();
        members.sort_by_key(|Member { incident, held, .. }| {
            (incident.id != key.lead, held.event_number.unwrap_or(i64::MAX), incident.started_at)
        });

        let led = members.iter().filter_map(|it| snapshot.group_of(it.incident));
        let mut led = led.chain(snapshot.groups.values().filter(|_| members.len() > 1));
        let group = led.find(|group| group.lead_incident_id == key.lead);
        let group = group.filter(|_| !self.recipients.is_per_incident(key.channel_id));
        Some(Alert { key, lead: snapshot.paging.incidents.get(&key.lead)?, group, members })
    }

    /// Returns `true` if the alert should resolve now. Waits briefly for the rest of the group, so
    /// that one message can report a full recovery.
    fn is_due_to_end(&mut self, alert: &Alert<'a>) -> bool {
        let snapshot = self.snapshot;
        if !alert.members.iter().all(|member| snapshot.is_over(member.incident)) {
            return false;
        }

        let goes_on = |group: &&StoredGroup| {
            let mut all = self.by_group.get(&group.id).into_iter().flatten();
            all.any(|it| group.has_member(it) && !snapshot.is_over(it))
        };
        let Some(group) = alert.group.filter(goes_on) else { return true };

        let last = alert.members.iter().filter_map(|it| it.incident.resolved_at).max();
        let wait = group.interval_ms.min(LAST_MEMBER_INTERVAL_MS) + LAST_MEMBER_MS;
        let Some(last) = last.filter(|at| (TimeDelta::ZERO..wait).contains(&(self.now - *at)))
        else {
            return true;
        };
        self.compare_at(alert.members[0].incident, last + wait);
        false
    }

    fn news(
        &mut self,
        alert: &Alert<'a>,
        incidents: &[&'a Incident],
        step: Option<NoticeFollowUp>,
    ) -> Option<(NoticeKind, Option<NoticeFollowUp>)> {
        let named = || alert.members.iter().filter(|member| !member.is_new());
        let Some(known) = named().map(|member| member.held.level).reduce(Level::at_least) else {
            return Some((NoticeKind::Opened, step));
        };

        let audible =
            alert.members.iter().filter(|it| it.is_audible && (it.is_new() || it.worse.is_some()));
        let above =
            audible.map(|member| Level::of(member.incident)).filter(|level| level.is_above(known));
        if let Some(finding) = above.map(|level| level.finding).max() {
            return Some((
                if finding > known.finding { NoticeKind::Opened } else { NoticeKind::Widened },
                step,
            ));
        }

        let outbox = self.snapshot.outbox.get(&alert.key);
        // Ignore a time in the future, which means that the clock has moved backwards.
        let recent_at = outbox
            .map(|it| it.at)
            .filter(|at| (TimeDelta::ZERO..GROUP_UPDATE_MS).contains(&(self.now - *at)));
        if let Some(new) = alert.members.iter().find(|member| member.is_new()) {
            match recent_at.filter(|_| step.is_none() && named().any(Member::fails)) {
                Some(at) => self.compare_at(new.incident, at + GROUP_UPDATE_MS),
                None => return Some((NoticeKind::Widened, step)),
            }
        }

        if step.is_some() {
            return Some((NoticeKind::Reminder, step));
        }

        let is_read =
            self.recipients.channels.get(&alert.key.channel_id).is_some_and(|it| it.is_read);
        if has_widened(alert) && !(is_read && recent_at.is_some()) {
            return Some((NoticeKind::Widened, None));
        }

        let last = outbox.map_or((Timestamp::UNIX_EPOCH, false), |it| (it.at, it.is_pending));
        self.reminder(alert.key.channel_id, incidents, last)
            .map(|it| (NoticeKind::Reminder, Some(it)))
    }

    /// Queues a message for `alert`, and returns its timeline event number.
    fn send(
        &mut self,
        alert: &Alert<'a>,
        kind: NoticeKind,
        follow_up: Option<NoticeFollowUp>,
    ) -> i64 {
        let why = match follow_up.as_ref().and_then(|it| it.step.zip(it.route.as_ref())) {
            Some((step, route)) => format!("step {step} of the route {route}"),
            None => kind.to_string(),
        };
        let channel_id = alert.key.channel_id;
        let mut notice = self.notice(alert, kind);
        (notice.event_number, notice.follow_up) =
            (self.event(alert.lead, channel_id, why), follow_up);
        self.described.extend(alert.group.map(|group| group.id));

        let begins = |it: &&Member<'_>| {
            it.is_new() || it.worse.is_some_and(|now| now.finding > it.held.level.finding)
        };
        let begins = alert.members.iter().filter(begins).map(|it| it.incident.id).collect();
        let event_number = notice.event_number;
        self.changes.messages.push(AlertMessage { channel_id, notice, begins });
        event_number
    }
}

/// Returns `true` if a member is the first to fail globally, or has relapsed while it is the lead
/// or no other member is down.
fn has_widened(alert: &Alert<'_>) -> bool {
    let named = || alert.members.iter().filter(|member| !member.is_new());
    let worse = || named().filter_map(|member| Some((member, member.worse?)));
    let has_relapsed =
        |it: &Member<'_>| it.worse.is_some_and(|now| now.relapses > it.held.level.relapses);
    let is_down =
        |it: &Member<'_>| it.fails() && it.incident.finding() == Finding::Down && !has_relapsed(it);

    let spreads = worse().any(|(member, level)| level.has_spread(member.held.level))
        && !named().any(|member| member.held.level.is_global);
    spreads
        || named().filter(|it| has_relapsed(it)).any(|it| it.incident.id == alert.key.lead)
        || (named().any(has_relapsed) && !named().any(is_down))
}
