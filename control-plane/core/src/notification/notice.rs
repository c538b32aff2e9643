//! The content of a notification.
//!
//! It is stored with its delivery when that is created, and never changes. A retry days later
//! reports what was true then. Words such as the verdict are stored as text, so that every version
//! can read them. Times are ms of the database's clock.

use crate::correlation::RegionView;
use crate::ids::{GroupId, IncidentId};
use crate::recovery::{EndFacts, EndKind};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::failure::{FailureDetails};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Why people are notified.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NoticeKind {
    /// An incident began.
    Opened,
    /// It fails in more regions than the last notification said.
    Widened,
    /// It is over.
    Resolved,
    /// It goes on, and nobody has acknowledged it.
    Reminder,
}

/// A word that is no kind of notice.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a kind of notice")]
pub struct UnknownNoticeKind(pub String);

impl Notice {
    /// How it ended, if it reports an end. A group has recovered only if all its members have.
    pub fn ending(&self) -> Option<&NoticeEnd> {
        let of_member = self.group.as_ref().and_then(|group| group.unrecovered.as_ref());
        of_member.or(self.end.as_ref()).filter(|_| self.kind == NoticeKind::Resolved)
    }
}

impl NoticeGroup {
    /// How many members it does not name.
    pub fn unnamed(&self) -> usize {
        self.count.saturating_sub(self.members.len())
    }
}

impl NoticeKind {
    /// The word in the database, and after `incident.` in a webhook's `type`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Opened => "opened",
            Self::Widened => "widened",
            Self::Resolved => "resolved",
            Self::Reminder => "reminder",
        }
    }
}

impl std::fmt::Display for NoticeKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.as_str())
    }
}

impl std::str::FromStr for NoticeKind {
    type Err = UnknownNoticeKind;

    fn from_str(word: &str) -> Result<Self, Self::Err> {
        [Self::Opened, Self::Widened, Self::Resolved, Self::Reminder]
            .into_iter()
            .find(|kind| kind.as_str() == word)
            .ok_or_else(|| UnknownNoticeKind(word.to_owned()))
    }
}

/// What the incident is about.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeSubject {
    /// `monitor`, `agent`, `region`, `database`, `channel`, `secret`, `latency` or `objective`.
    pub kind: String,
    pub id: String,
    pub name: String,
}

/// The state of one region in an incident.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeRegion {
    pub region: String,
    /// `up`, `degraded`, `down` or `unknown`.
    pub state: String,
    pub since_ms: Option<Timestamp>,
    /// A word of `protocol::outcome::Reason`.
    pub reason: Option<String>,
    /// One sentence for people.
    pub message: Option<String>,
    /// The details behind `message`, if the agent sent any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Box<FailureDetails>>,
}

impl From<&RegionView> for NoticeRegion {
    fn from(view: &RegionView) -> Self {
        Self {
            region: view.region.clone(),
            state: view.state.as_str().to_owned(),
            since_ms: view.since,
            reason: view.reason.clone(),
            message: view.message.clone(),
            failure: view.failure.clone(),
        }
    }
}

/// What people are notified of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    pub kind: NoticeKind,
    pub incident_id: IncidentId,
    /// The event of the incident's timeline that it reports.
    pub event_number: i64,
    pub subject: NoticeSubject,
    /// The monitor's title, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The monitor's labels. Older versions did not store them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// The target, if the subject is a monitor.
    pub target: Option<String>,
    /// `down`, `degraded` or `unknown`, also when the incident is over.
    pub verdict: String,
    /// `local`, `regional` or `global`.
    pub scope: String,
    /// `critical`, `warning` or `info`.
    pub severity: String,
    /// One sentence for people.
    pub summary: String,
    /// The most frequent reason of the failing regions.
    pub cause: Option<String>,
    pub regions: Vec<NoticeRegion>,
    /// When the target began to fail.
    pub started_at_ms: Timestamp,
    /// When the incident opened.
    pub opened_at_ms: Timestamp,
    pub resolved_at_ms: Option<Timestamp>,
    /// When the target was up again, if the incident ended later. Older versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovered_at_ms: Option<Timestamp>,
    /// How the incident ended. Older versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<NoticeEnd>,
    /// What the monitor's owner wrote for such a case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runbook: Option<String>,
    /// The notification of the beginning never arrived, so this one reports the beginning too.
    #[serde(default)]
    pub opening_included: bool,
    /// The page of the incident.
    pub incident_url: String,
    /// The group that it reports, if there is one. Older versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<NoticeGroup>,
    /// The monitors without data, because this agent or region is offline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub affected: Option<NoticeAffected>,
    /// What a summary reports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub collected: Option<NoticeCollected>,
    /// The end of what a failed job wrote.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub output: Option<String>,
    /// Set if it is sent because nobody has acknowledged the incident.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follow_up: Option<NoticeFollowUp>,
    /// It ends this channel's alert, while other monitors of the group still fail.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
    /// Its severity is above that of the earlier notifications.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_raised: bool,
    /// It is about no outage. Older versions did not store it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_low_priority: bool,
}

/// How an incident ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeEnd {
    /// `recovered`, `no_longer_watched` or `superseded`.
    pub kind: String,
    /// Why, unless it recovered.
    pub reason: Option<String>,
    /// Says why people hear of it late.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub late: Option<String>,
}

impl NoticeEnd {
    pub fn is_recovery(&self) -> bool {
        self.kind == EndKind::Recovered.as_str()
    }

    /// `no longer watched`.
    pub(super) fn words(&self) -> String {
        self.kind.replace('_', " ")
    }
}

impl From<EndFacts> for NoticeEnd {
    fn from(end: EndFacts) -> Self {
        let reason = end.reason.map(|reason| reason.to_string());
        Self { kind: end.kind.to_string(), reason, late: None }
    }
}

/// A reminder, or a step of an escalation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeFollowUp {
    /// How long ago people were first notified.
    pub unacknowledged_ms: TimeDelta,
    /// The route that escalates.
    pub route: Option<String>,
    /// The first is 1.
    pub step: Option<usize>,
}

/// Several notifications in one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeCollected {
    /// The subject line that each would have had, the first few
    /// ([`super::limits::NOTICE_MEMBERS`]).
    pub lines: Vec<String>,
    /// Incidents that are open, and those that are over.
    pub open: usize,
    pub resolved: usize,
    /// The highest severity of the open ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub severity: Option<String>,
}

/// Monitors without data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeAffected {
    /// Names, the first few ([`super::limits::NOTICE_MEMBERS`]).
    pub monitors: Vec<String>,
    /// How many there are.
    pub count: usize,
}

/// Incidents of one cause, in one notification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeGroup {
    pub id: GroupId,
    /// `host edge.example.com`: what they share.
    pub cause: String,
    /// `42 monitors on the host edge.example.com`.
    pub title: String,
    /// One sentence for people.
    pub summary: String,
    /// Names of members, the first few ([`super::limits::NOTICE_MEMBERS`]).
    pub members: Vec<String>,
    /// How many there are.
    pub count: usize,
    /// The same members, each with what was seen. Older versions did not store it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<NoticeMember>,
    /// Names of new members, the first few. Empty if people were not notified of the group before.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub news: Vec<String>,
    /// How many new members there are.
    #[serde(default)]
    pub news_count: usize,
    /// How many members fail now. Older versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing_count: Option<usize>,
    /// How many members were deleted or disabled while they failed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stopped_count: usize,
    /// The end of the first member that ended without a recovery.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unrecovered: Option<NoticeEnd>,
    /// When the first member began to fail. Older versions did not store it.
    #[serde(default)]
    pub started_at_ms: Option<Timestamp>,
    /// When the last member recovered, if all did.
    #[serde(default)]
    pub resolved_at_ms: Option<Timestamp>,
}

/// A member of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeMember {
    pub name: String,
    /// In a few words: `answers 500`.
    pub seen: Option<String>,
    pub started_at_ms: Timestamp,
    pub resolved_at_ms: Option<Timestamp>,
    /// It was deleted or disabled while it failed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_stopped: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<NoticeEnd>,
    /// The channel has no alert for it, so the channel's end does not wait for it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_context: bool,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use uuid::Uuid;

    #[test]
    fn a_notice_of_an_older_version_is_readable() {
        let stored = serde_json::json!({
            "kind": "opened", "incident_id": Uuid::nil(), "event_number": 1,
            "subject": {"kind": "monitor", "id": "1", "name": "checkout"}, "target": null,
            "verdict": "down", "scope": "global", "severity": "critical", "summary": "it is down",
            "cause": null, "regions": [], "started_at_ms": 1, "opened_at_ms": 2,
            "resolved_at_ms": null, "incident_url": "https://hv.example.com/",
        });
        let notice: Notice = serde_json::from_value(stored).unwrap();
        assert_eq!((notice.group, notice.opening_included), (None, false));
        let group = serde_json::json!({
            "id": Uuid::nil(), "cause": "host h", "title": "2 monitors on the host h",
            "summary": "2 monitors on the host h are down", "members": ["a", "b"], "count": 2,
        });
        let group: NoticeGroup = serde_json::from_value(group).unwrap();
        assert_eq!((group.news.len(), group.started_at_ms, group.resolved_at_ms), (0, None, None));
    }

    #[test]
    fn a_kind_is_read_back_from_its_word() {
        for kind in [NoticeKind::Opened, NoticeKind::Widened, NoticeKind::Resolved] {
            assert_eq!(kind.to_string().parse(), Ok(kind));
            assert_eq!(serde_json::to_value(kind).unwrap(), kind.as_str());
        }
        assert_eq!("Opened".parse::<NoticeKind>(), Err(UnknownNoticeKind("Opened".into())));
    }
}
