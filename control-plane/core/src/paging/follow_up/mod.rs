//! Decides what is sent while an incident goes on.
//!
//! No intent asks for these notifications. They follow from the stored incidents and deliveries, so
//! a restart loses none, and a second run sends none again.
//!
//! | file | sends |
//! |---|---|
//! | `escalation.rs` | the steps of routes, the beginning of their hours, and reminders |
//! | `hand_over.rs` | an outage to channels that become responsible for it |
//! | `members.rs` | to each channel of a group, the news of its own monitors |

mod agenda;
mod escalation;
mod hand_over;
mod members;
mod thread;

use super::{NewNotice, PagingChanges, PagingSnapshot, RecipientResolver, TimelineNote};
use crate::correlation::Verdict;
use crate::incident::Incident;
use crate::notification::{Notice, NoticeFollowUp, NoticeKind};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use thread::Thread;
use uuid::Uuid;

pub use agenda::{Agenda, ThreadSummary, idle_until};

/// Everything that later notifications depend on.
#[derive(Debug, Clone, Default)]
pub struct FollowUpSnapshot {
    /// The open incidents, and the members of groups that are open or ended recently.
    pub paging: PagingSnapshot,
    pub recipients: RecipientResolver,
    /// When the notification of each incident's beginning was decided.
    pub announced: BTreeMap<Uuid, i64>,
    /// When silences and maintenance windows covered each monitor, in order.
    pub paused: BTreeMap<Uuid, Vec<Range<i64>>>,
}

/// The notifications that are due at `now`.
pub fn follow_up(snapshot: &FollowUpSnapshot, public_url: &str, now: i64) -> PagingChanges {
    let mut follower =
        Follower { snapshot, public_url, now, sent: BTreeSet::new(), notices: Vec::new() };
    for thread in Thread::all(&snapshot.paging) {
        follower.update_channels(&thread);
        follower.escalate(&thread);
        follower.hand_over(&thread);
        follower.remind(&thread);
    }
    follower.end_single_alerts();
    PagingChanges { notices: follower.notices, ..PagingChanges::default() }
}

struct Follower<'a> {
    snapshot: &'a FollowUpSnapshot,
    public_url: &'a str,
    now: i64,
    /// Incidents and channels with a notification of this run.
    sent: BTreeSet<(Uuid, Uuid)>,
    notices: Vec<NewNotice>,
}

impl Follower<'_> {
    /// Whether the channel holds an open alert under the incident's key.
    fn has_heard(&self, incident: &Incident, channel: Uuid) -> bool {
        let notified = self.snapshot.recipients.notified.get(&incident.id);
        notified.is_some_and(|it| it.all.contains(&channel))
    }

    /// Notifies a channel of `members` through their thread. It is a reminder if the channel knows
    /// the thread.
    fn notify(
        &mut self,
        thread: &Thread<'_>,
        members: &[&Incident],
        channel: Uuid,
        (follow_up, why): (Option<NoticeFollowUp>, &str),
    ) {
        if self.snapshot.recipients.is_per_incident(channel) {
            for member in members {
                if !self.has_heard(member, channel) {
                    let notice = self.notice(member, NoticeKind::Opened);
                    self.send(Notice { follow_up: follow_up.clone(), ..notice }, channel, why);
                }
            }
            return;
        }
        let Some(first) = members.first() else { return };
        let has_heard = self.has_heard(thread.carrier, channel);
        let kind = if has_heard { NoticeKind::Reminder } else { NoticeKind::Opened };
        let notice = Notice {
            incident_id: thread.carrier.id,
            group: thread.describe(&thread.members),
            follow_up,
            ..self.notice(first, kind)
        };
        self.send(notice, channel, why);
    }

    fn notice(&self, incident: &Incident, kind: NoticeKind) -> Notice {
        self.snapshot.paging.notice(incident, kind, incident.last_event, self.public_url)
    }

    fn send(&mut self, notice: Notice, channel: Uuid, why: &str) {
        if !self.sent.insert((notice.incident_id, channel)) {
            return;
        }
        let channels = BTreeSet::from([channel]);
        let names = self.snapshot.recipients.names(&channels);
        let summary = format!("Notified {} ({why})", names.join(", "));
        let evidence = json!({ "channels": names });
        let mut event = TimelineNote::new(notice.incident_id, "paged", summary, evidence);
        let incident = self.snapshot.paging.incidents.get(&notice.incident_id);
        let quiet = incident.is_none_or(|it| it.verdict != Verdict::Down);
        if incident.is_some_and(|it| !it.is_notified()) {
            (event.paged, event.notified_quietly) = (!quiet, quiet);
        }
        let (begins, event, own_members) = (Vec::new(), Some(event), BTreeMap::new());
        self.notices.push(NewNotice { notice, channels, quiet, begins, event, own_members });
    }
}
