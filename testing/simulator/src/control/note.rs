//! Events emitted by committed transactions. They feed the report and the reference model, and wake
//! background tasks.

use super::database::{IncidentId, IncidentRow, Subject};
use crate::world::topology::{AgentIndex, MonitorIndex, RegionIndex};
use hyperverge_agent_core::Lane;
use hyperverge_control_core::correlation::confirmation::SkipReason;
use hyperverge_control_core::correlation::{Evaluation, Scope, Verdict};
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::notification::{Notice, NoticeKind};
use hyperverge_control_core::paging::{Cause, StoredReason};
use hyperverge_protocol::outcome::Outcome;

/// A check result that has been stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredResult {
    pub monitor: MonitorIndex,
    pub region: RegionIndex,
    pub agent: AgentIndex,
    pub revision: i64,
    pub slot: i64,
    /// The confirmation's ID and this check's index within it, or `None` for a scheduled check.
    pub confirmation: Option<(u128, u32)>,
    /// Control plane time at which the check started, in milliseconds.
    pub started_at: i64,
    pub ended_at: i64,
    pub outcome: Outcome,
    pub reason: String,
    /// Whether the result has a reliable timestamp.
    pub has_timestamp: bool,
    /// Whether the result arrived out of order. Late results are stored, but say nothing about the
    /// current state.
    pub is_late: bool,
}

/// A notification that was sent to one or more channels.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SentNotice {
    pub kind: NoticeKind,
    /// The incident whose event triggered the notification.
    pub incident: IncidentId,
    /// The incidents covered by the notification: a single incident or the members of a group.
    pub members: Vec<IncidentId>,
    /// The incidents that users first learn about from this notification. A subset of `members`.
    pub newly_announced: Vec<IncidentId>,
    pub group: Option<u64>,
    pub channels: Vec<usize>,
    pub summary: String,
    /// Time spent waiting for related incidents, in milliseconds.
    pub group_wait_ms: i64,
    /// Whether this notification also reports the incident's opening, which was never sent.
    pub opening_included: bool,
    /// Whether too few regions are failing to confirm an outage.
    pub is_low_priority: bool,
    /// The content of the notification.
    pub notice: Option<Box<Notice>>,
}

impl SentNotice {
    /// Returns `true` for an escalation step, a reminder, or a new alert after a lasting relapse.
    pub fn is_repeat(&self) -> bool {
        let notice = self.notice.as_ref();
        notice.is_some_and(|notice| notice.follow_up.is_some() || notice.realert.is_new)
    }
}

/// The role of an incident in the group that it joined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupRole {
    /// The group's notifications are sent through this incident.
    Leader,
    /// Users are told about this incident in the group's notification.
    Notified,
    /// Users are told about this incident in the group's notification. On its own, the incident
    /// would only have had a low-priority notification.
    LowPriority,
    /// The incident is listed in the group, but users are not notified about it.
    ListedOnly,
}

/// A user's action on a monitor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MonitorAction {
    Edited,
    Paused,
    Resumed,
    Deleted,
}

impl MonitorAction {
    /// Returns the human-readable name of the action.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Edited => "edited",
            Self::Paused => "paused",
            Self::Resumed => "resumed",
            Self::Deleted => "deleted",
        }
    }
}

/// A decision that the control plane only makes in a large outage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OverloadDecision {
    /// A monitor is exempt from periodic evaluation, because its state can't change yet.
    EvaluationPostponed,
    /// Work waits until a monitor's other regions have seen the same failure or recovery.
    RegionsAwaited,
    /// No recheck is scheduled, because the rate limits would reject it.
    RecheckWithheld,
    /// A result was counted without evaluating its monitor.
    RepeatedFailureCounted,
    /// Part of a notification plan was written in a later transaction.
    BatchDeferred,
}

/// A message as one channel receives it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChannelMessage {
    pub channel: usize,
    /// The primary incident of the channel's alert.
    pub incident: IncidentId,
    /// The incidents in the channel's alert.
    pub members: Vec<IncidentId>,
    /// The incidents that the channel first learns about from this message.
    pub newly_announced: Vec<IncidentId>,
    pub notice: Box<Notice>,
}

/// An event emitted by a committed control plane transaction.
#[derive(Debug, Clone, PartialEq)]
pub enum ControlEvent {
    /// A user changed a monitor.
    MonitorChanged {
        monitor: MonitorIndex,
        action: MonitorAction,
    },
    ResultStored(StoredResult),
    /// A batch was committed. Each of its rows was stored, skipped as a duplicate or rejected.
    BatchCommitted {
        agent: AgentIndex,
        lane: Lane,
        number: u64,
        rejected: u32,
        /// Number of rejected rows that belong to an outdated monitor revision.
        outdated: u32,
    },
    VerdictChanged {
        monitor: MonitorIndex,
        from: Verdict,
        to: Verdict,
        scope: Option<Scope>,
        since: i64,
        evaluation: Box<Evaluation>,
    },
    IncidentChanged {
        id: IncidentId,
        subject: Subject,
        kind: EventKind,
        row: Box<IncidentRow>,
        reasons: Vec<String>,
    },
    /// A notification request was queued or, if `outcome` is set, completed.
    NotificationRequestChanged {
        incident: IncidentId,
        event: i64,
        kind: NoticeKind,
        outcome: Option<StoredReason>,
    },
    Notified(SentNotice),
    /// One channel's copy of a notification. Copies can differ in the monitors that they list.
    MessageSent(ChannelMessage),
    /// A recipient acknowledged an alert.
    Acknowledged {
        /// The alert's primary incident.
        incident: IncidentId,
        channel: usize,
        /// Whether an editor acknowledged the whole group, rather than using the channel's link.
        whole_group: bool,
    },
    Overloaded(OverloadDecision),
    Suppressed {
        incident: IncidentId,
        kind: NoticeKind,
        reason: String,
    },
    ConfirmationRequested {
        monitor: MonitorIndex,
        confirmation: u64,
        origin: Option<AgentIndex>,
        region_count: usize,
    },
    ConfirmationSkipped {
        monitor: MonitorIndex,
        agent: AgentIndex,
        reason: SkipReason,
    },
    ConfirmationsSigned,
    AgentDistrusted(AgentIndex),
    AgentTrusted(AgentIndex),
    GroupFormed {
        id: u64,
        cause: Cause,
        lead_incident: IncidentId,
        /// Whether the group's monitors fail in too few regions to confirm an outage.
        is_low_priority: bool,
    },
    GroupJoined {
        group: u64,
        incident: IncidentId,
        role: GroupRole,
    },
    GroupClosed(u64),
    /// A transaction made a write that the production store would reject.
    WriteRejected(String),
    AgentOffline(AgentIndex),
    AgentOnline(AgentIndex),
    AssignmentsChanged(AgentIndex),
}
