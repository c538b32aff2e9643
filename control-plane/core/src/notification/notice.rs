//! The content of a notification.
//!
//! A notice is stored when its delivery is created and never changes, so a retry days later still
//! reports the original facts. Enums such as the verdict are stored as strings so that every
//! version can read them. Times come from the database's clock. A field with `serde(default)` may
//! be missing from stored notices.

use super::LikelyCause;
use crate::correlation::RegionView;
use crate::ids::{GroupId, IncidentId};
use crate::recovery::{EndKind, IncidentCloseReason, StoredResolution};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::failure::FailureDetails;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The event that a notification reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NoticeKind {
    /// An incident was opened.
    Opened,
    /// More regions are failing than the last notification reported.
    Widened,
    /// The incident was resolved.
    Resolved,
    /// The incident is still open and unacknowledged.
    Reminder,
}

/// The error returned when parsing an unrecognised notice kind.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a valid notification type")]
pub struct UnknownNoticeKind(pub String);

impl Notice {
    /// Returns `true` if the notification hands over an incident that is still open.
    pub fn is_open_handover(&self) -> bool {
        self.is_handover && self.kind != NoticeKind::Resolved
    }

    /// Returns `true` if the notification reports a recovery whose time may still be corrected.
    pub fn is_duration_uncertain(&self) -> bool {
        self.kind == NoticeKind::Resolved
            && self.end.as_ref().is_some_and(|end| end.is_recovery() && end.is_duration_uncertain)
    }

    /// Returns how the incident ended, if this is a resolution notice. A group only counts as
    /// recovered if all of its members recovered.
    pub fn resolution(&self) -> Option<&NoticeEnd> {
        let unrecovered_member = self.group.as_ref().and_then(|group| group.unrecovered.as_ref());
        if self.kind == NoticeKind::Resolved {
            unrecovered_member.or(self.end.as_ref())
        } else {
            None
        }
    }
}

impl NoticeGroup {
    /// Returns how many of the group's incidents aren't listed in `members`.
    pub fn omitted_count(&self) -> usize {
        self.count.saturating_sub(self.members.len())
    }
}

impl NoticeKind {
    /// Returns the name shown in an incident's timeline.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Opened => "Alert",
            Self::Widened => "Update",
            Self::Resolved => "Recovery notification",
            Self::Reminder => "Reminder",
        }
    }

    /// Returns the name used in the database, and after `incident.` in a webhook's `type`.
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

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        [Self::Opened, Self::Widened, Self::Resolved, Self::Reminder]
            .into_iter()
            .find(|kind| kind.as_str() == text)
            .ok_or_else(|| UnknownNoticeKind(text.to_owned()))
    }
}

/// The monitor, agent or other resource that an incident is about.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeSubject {
    /// One of `monitor`, `agent`, `region`, `database`, `channel`, `secret`, `latency` or
    /// `objective`.
    pub kind: String,
    pub id: String,
    pub name: String,
}

impl NoticeSubject {
    /// The `kind` of alerts that agents send while the control plane is down.
    pub(crate) const FALLBACK: &str = "fallback";
}

/// The state of one region in an incident.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeRegion {
    pub region: String,
    /// One of `up`, `degraded`, `down` or `unknown`.
    pub state: String,
    #[serde(rename = "since_ms")]
    pub since: Option<Timestamp>,
    /// The string form of a `protocol::outcome::Reason`. For a region that is `up`, it is the string
    /// form of a [`crate::correlation::CrossCheck`] that hasn't passed, if any.
    pub reason: Option<String>,
    /// One-sentence description shown to users.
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
            since: view.since,
            reason: view.reason.clone(),
            message: view.message.clone(),
            failure: view.failure.clone(),
        }
    }
}

/// A snapshot of an incident, taken when a notification about it is created.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    pub kind: NoticeKind,
    pub incident_id: IncidentId,
    /// Sequence number of the timeline event being reported.
    pub event_number: i64,
    pub subject: NoticeSubject,
    /// The monitor's title, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The monitor's labels. Empty in notices stored by older versions.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// The target, if the subject is a monitor.
    pub target: Option<String>,
    /// One of `down`, `degraded` or `unknown`, even after the incident is resolved.
    pub verdict: String,
    /// One of `local`, `regional` or `global`.
    pub scope: String,
    /// One of `critical`, `warning` or `info`.
    pub severity: String,
    /// One-sentence description shown to users.
    pub summary: String,
    /// The most common reason among the failing regions.
    pub cause: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub likely_cause: Vec<LikelyCause>,
    pub regions: Vec<NoticeRegion>,
    /// When the target started failing.
    #[serde(rename = "started_at_ms")]
    pub started_at: Timestamp,
    /// Whether late results may still show that the failure, or one in its group, started earlier.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_start_uncertain: bool,
    /// A short description of a resolved failure that `regions` no longer shows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub past_error: Option<String>,
    /// When the incident opened.
    #[serde(rename = "opened_at_ms")]
    pub opened_at: Timestamp,
    #[serde(rename = "resolved_at_ms")]
    pub resolved_at: Option<Timestamp>,
    /// When the target recovered, if that was before the incident resolved. Not stored by older
    /// versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "recovered_at_ms")]
    pub recovered_at: Option<Timestamp>,
    /// How the incident ended. Not stored by older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<NoticeEnd>,
    /// The monitor owner's instructions for handling incidents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runbook: Option<String>,
    /// Whether this notice must also report the incident's start, because the opening notification
    /// never arrived.
    #[serde(default)]
    pub opening_included: bool,
    /// The URL of the incident's page.
    pub incident_url: String,
    /// The incident group being reported, if any. Not stored by older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<NoticeGroup>,
    /// The monitors that have no data because this agent or region is offline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub affected: Option<NoticeAffectedMonitors>,
    /// The monitors that used the most of this SLO's error budget, largest share first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub budget_monitors: Vec<BudgetMonitor>,
    /// The combined notifications, if this notice is a digest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "collected")]
    pub digest: Option<NoticeDigest>,
    /// The tail of a failed job's log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub output: Option<String>,
    /// Set for reminders and escalations about an unacknowledged incident.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follow_up: Option<NoticeFollowUp>,
    /// Whether this resolves the channel's alert while other monitors in the group are still
    /// failing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
    /// Whether the severity is higher than in earlier notifications.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "is_raised")]
    pub severity_increased: bool,
    /// Whether the incident is a warning rather than an outage. Not stored by older versions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_low_priority: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub realert: NoticeRealert,
    /// Whether the channel only hears of an acknowledged incident because it came on call. Such a
    /// notification must not page.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_handover: bool,
}

/// How often an alert was raised again because of a lasting relapse.
///
/// Alerting services ignore updates to an alert that someone has acknowledged there, so each
/// re-alert replaces the service's alert with a new one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeRealert {
    /// Number of re-alerts on this channel so far, including this notification.
    pub count: u32,
    /// Whether this notification is a re-alert.
    pub is_new: bool,
}

/// How an incident ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeEnd {
    /// One of `recovered`, `no_longer_watched` or `superseded`.
    pub kind: String,
    /// Why the incident was closed, if it didn't recover.
    pub reason: Option<String>,
    /// Explains why the incident was reported late.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "late")]
    pub delay_reason: Option<String>,
    /// Whether the duration is an estimate, because results are delayed or missing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "duration_uncertain")]
    pub is_duration_uncertain: bool,
    /// The regions that were still failing, although they were too few for the quorum.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failing_regions: Vec<String>,
    /// Whether a new outage was confirmed before this recovery was reported.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_down_again: bool,
}

impl NoticeEnd {
    pub fn is_recovery(&self) -> bool {
        self.kind == EndKind::Recovered.as_str()
    }

    /// Returns the kind in human-readable form, such as `no longer monitored`.
    pub(super) fn kind_label(&self) -> String {
        match self.kind.as_str() {
            _ if self.reason.as_deref() == Some(IncidentCloseReason::RegionsRemoved.as_str()) => {
                "region removed".to_owned()
            }
            "no_longer_watched" => "no longer monitored".to_owned(),
            kind => kind.replace('_', " "),
        }
    }
}

impl From<StoredResolution> for NoticeEnd {
    fn from(resolution: StoredResolution) -> Self {
        let reason = resolution.reason.map(|reason| reason.to_string());
        Self {
            kind: resolution.kind.to_string(),
            reason,
            delay_reason: None,
            is_duration_uncertain: false,
            failing_regions: Vec::new(),
            is_down_again: false,
        }
    }
}

/// Details of a reminder or an escalation step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeFollowUp {
    /// Time since the first notification.
    #[serde(rename = "unacknowledged_ms")]
    pub unacknowledged: TimeDelta,
    /// The name of the route that triggered the escalation.
    pub route: Option<String>,
    /// The escalation step number, starting at 1.
    pub step: Option<usize>,
}

/// A digest that combines several notifications.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeDigest {
    /// The headlines of the combined notifications, up to [`super::limits::MAX_NOTICE_MEMBERS`].
    pub lines: Vec<String>,
    /// Number of alerts in the digest that are still open.
    pub open: usize,
    /// Number of alerts in the digest that are resolved.
    pub resolved: usize,
    /// Number of incidents that are open on the channel, including those reported before the
    /// digest. Not stored by older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub open_incidents: Option<usize>,
    /// Number of incidents in the resolved alerts. Not stored by older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resolved_incidents: Option<usize>,
    /// The highest severity among the open incidents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub severity: Option<String>,
}

/// The monitors that have no data because an agent or region is offline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeAffectedMonitors {
    /// The names of up to [`super::limits::MAX_NOTICE_MEMBERS`] affected monitors that are routed
    /// to this channel.
    pub monitors: Vec<String>,
    /// Total number of affected monitors.
    pub count: usize,
}

/// A monitor that used part of an SLO's error budget.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BudgetMonitor {
    pub name: String,
    pub error: String,
    pub runbook: Option<String>,
}

/// A group of incidents with a common cause, reported in one notification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeGroup {
    pub id: GroupId,
    /// The attribute that the members have in common, such as `host edge.example.com`.
    pub cause: String,
    /// A title such as `42 monitors on the host edge.example.com`.
    pub title: String,
    /// One-sentence description shown to users.
    pub summary: String,
    /// Up to [`super::limits::MAX_NOTICE_ERRORS`] of the most common errors, such as `connection
    /// refused`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<String>,
    /// Up to [`super::limits::MAX_NOTICE_MEMBERS`] monitor names. A longer list starts with the
    /// newly reported monitors, the latest first.
    pub members: Vec<String>,
    /// Number of incidents in the whole group, including those routed to other channels.
    pub count: usize,
    /// The error and state of each monitor in `members`. A recovered monitor whose incident is
    /// still open has `resolved_at_ms` without `end`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<NoticeMember>,
    /// Names of the first few members added since the last notification. Empty in the group's first
    /// notification.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(rename = "news")]
    pub new_members: Vec<String>,
    /// Total number of members added since the last notification.
    #[serde(default)]
    #[serde(rename = "news_count")]
    pub new_member_count: usize,
    /// Number of monitors in the whole group that are currently failing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing_count: Option<usize>,
    /// Number of the channel's own monitors that have recovered.
    #[serde(default, skip_serializing_if = "is_default")]
    pub recovered_count: usize,
    /// Number of the channel's own monitors that were deleted or paused while failing.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stopped_count: usize,
    /// The `end` of the first of the channel's own incidents that was closed without recovering.
    /// `data.end` is `recovered` only if every monitor recovered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unrecovered: Option<NoticeEnd>,
    /// When the first member started failing.
    #[serde(default)]
    #[serde(rename = "started_at_ms")]
    pub started_at: Option<Timestamp>,
    /// When the last member recovered, once all members have.
    #[serde(default)]
    #[serde(rename = "resolved_at_ms")]
    pub resolved_at: Option<Timestamp>,
}

/// One incident in a group notification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeMember {
    pub name: String,
    /// A short description of the failure, such as `HTTP 500`.
    #[serde(rename = "seen")]
    pub error: Option<String>,
    #[serde(rename = "started_at_ms")]
    pub started_at: Timestamp,
    #[serde(rename = "resolved_at_ms")]
    pub resolved_at: Option<Timestamp>,
    /// Whether the monitor was deleted or paused while failing.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_stopped: bool,
    /// How the monitor's incident ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<NoticeEnd>,
    /// Whether the member is only listed for context. The channel has no alert for it, so it
    /// doesn't delay the channel's recovery notification.
    #[serde(default, skip_serializing_if = "is_default")]
    #[serde(rename = "is_context")]
    pub is_context_only: bool,
    /// Whether the monitor recovered from this outage, but now has another one with its own alert.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_down_again: bool,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use uuid::Uuid;

    #[test]
    fn deserialises_notice_from_older_version() {
        let legacy_json = serde_json::json!({
            "kind": "opened", "incident_id": Uuid::nil(), "event_number": 1,
            "subject": {"kind": "monitor", "id": "1", "name": "checkout"}, "target": null,
            "verdict": "down", "scope": "global", "severity": "critical", "summary": "it is down",
            "cause": null, "regions": [], "started_at_ms": 1, "opened_at_ms": 2,
            "resolved_at_ms": null, "incident_url": "https://hv.example.com/",
        });
        let notice: Notice = serde_json::from_value(legacy_json).unwrap();
        assert_eq!((notice.group, notice.opening_included), (None, false));

        let group = serde_json::json!({
            "id": Uuid::nil(), "cause": "host h", "title": "2 monitors on the host h",
            "summary": "2 monitors on the host h are down", "members": ["a", "b"], "count": 2,
        });
        let group: NoticeGroup = serde_json::from_value(group).unwrap();
        assert_eq!((group.new_members.len(), group.started_at, group.resolved_at), (0, None, None));
    }

    #[test]
    fn notice_kind_round_trips_through_string() {
        for kind in [NoticeKind::Opened, NoticeKind::Widened, NoticeKind::Resolved] {
            assert_eq!(kind.to_string().parse(), Ok(kind));
            assert_eq!(serde_json::to_value(kind).unwrap(), kind.as_str());
        }
        assert_eq!("Opened".parse::<NoticeKind>(), Err(UnknownNoticeKind("Opened".into())));
    }
}
