//! Step 6: turns the condition of a subject into a change of its incident.
//!
//! Every subject answers with a [`Condition`], and [`follow`] compares that with its open incident.
//! An incident ends as recovered only with a [`Proof`](crate::recovery::Proof). Missing data, an edit and a
//! silence leave it open.
//!
//! | subject | its condition |
//! |---|---|
//! | monitor or job | [`plan()`]; [`end`] if it is deleted or disabled; [`found_late`] and [`ended_late`] by the record |
//! | its certificate | [`certificate::plan`] |
//! | region, agent | [`fleet`]; [`crate::vantage`] if it is distrusted |
//! | channel, disk, secret manager | [`channel`], [`disk`], [`secret`] |
//! | objective, slowdown | [`crate::objective::incident`], [`crate::differences::incident`] |
//!
//! A subject has at most one open incident on each [`Track`]. That of a monitor changes as follows:
//!
//! - It opens when a region fails. Below the quorum it has low priority. If `unknown` lasts, that is
//!   an incident too (`finding.rs`).
//! - It widens when the quorum is reached, and narrows when fewer regions fail. If people know it as
//!   a warning, the outage gets its own incident instead (`outage.rs`).
//! - It resolves when a region that failed has recovered, the verdict is up and no region is down
//!   (`ending.rs`). An outage also resolves if a warning remains. If it flaps, it must settle first.
//!
//! Every change has a sentence for people and its reasons. One that may matter to a receiver leaves
//! an [`Intent`]. When that is due, [`crate::paging`] decides which channels get a message.

mod announcement;
pub mod certificate;
pub mod channel;
mod condition;
mod correction;
mod details;
pub mod disk;
mod ending;
mod failure;
mod finding;
pub mod flap;
pub mod fleet;
mod late;
mod latency;
mod life_cycle;
pub mod old_rows;
mod open;
mod outage;
mod plan;
pub mod secret;
mod sentence;
mod severity;
mod slow;
mod stored;

use crate::correlation::Evaluation;
use crate::notification::NoticeKind;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub use crate::recovery::Ending;
pub use announcement::{Announcement, OutagePhase};
pub use condition::{Closing, Condition, Failure, Notify};
pub use correction::{CorrectedSpan, corrected};
pub use details::{Details, FailureRule, QuorumFailure, RecoveryWords};
pub use ending::{end, recovered_at};
pub use finding::{Finding, NO_DATA_AFTER_MS, UNCONFIRMED_AFTER_MS};
pub use late::{Delay, FoundOutage, ended_late, found_late, opened_late};
pub use latency::LatencySubject;
pub use life_cycle::{Change, follow};
pub use open::Open;
pub use outage::{Track, recheck_ms};
pub use plan::plan;
pub(crate) use severity::with_cause;
pub use severity::{SEVERITY_LABEL, severity};
pub use stored::Incident;

/// The state of an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum IncidentState {
    Open,
    Acknowledged,
    Resolved,
}
words!(
    /// The state of an incident.
    IncidentState,
    "state of an incident",
    Open = "open",
    Acknowledged = "acknowledged",
    Resolved = "resolved"
);

/// The kind of an event in the timeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum EventKind {
    Opened,
    Widened,
    Narrowed,
    Changed,
    Acknowledged,
    /// Somebody undid the acknowledgement.
    Unacknowledged,
    Resolved,
    /// A notification was written to the outbox.
    Paged,
    /// A notification or the resolution waits.
    Delayed,
    /// It became part of a group.
    Grouped,
    Comment,
    /// The record gave it another start or end.
    Corrected,
}
words!(
    EventKind,
    "kind of event",
    Opened = "opened",
    Widened = "widened",
    Narrowed = "narrowed",
    Changed = "changed",
    Acknowledged = "acknowledged",
    Unacknowledged = "unacknowledged",
    Resolved = "resolved",
    Paged = "paged",
    Delayed = "held",
    Grouped = "grouped",
    Comment = "comment",
    Corrected = "corrected"
);

/// The input of the planner. It is stored with each change as evidence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// The monitor's name.
    pub name: String,
    pub open: Option<Open>,
    pub evaluation: Evaluation,
    /// How long the opening notification waits for related incidents, ms.
    pub group_wait_ms: TimeDelta,
    /// The monitor's labels. `severity` limits the severity of the incident.
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
    #[serde(default)]
    pub flap: flap::Rule,
    /// When incidents of this monitor last opened, resolved or returned to the quorum, the oldest
    /// first.
    #[serde(default)]
    pub turns: Vec<flap::Turn>,
    /// The monitor flaps, so its incident does not resolve before this time.
    #[serde(default)]
    #[serde(rename = "hold_until")]
    pub settle_until: Option<Timestamp>,
    /// Who asks to end that wait. It ends only if the monitor has recovered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_ended_by: Option<String>,
    /// Since when the verdict is unknown although results were due.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unknown_since: Option<Timestamp>,
    /// When the outage ended, if the incident had one and it is over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovered_at: Option<Timestamp>,
    /// The monitor's [`recheck_ms`]. Older evidence does not have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recheck_ms: Option<TimeDelta>,
    /// The monitor's `notify_after`, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notify_after_ms: Option<TimeDelta>,
    /// The monitor's `failure_rate` is `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rate_off: bool,
    /// Older evidence does not have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<FailureRule>,
    /// The regions whose agents are all revoked.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub revoked: BTreeSet<String>,
}

impl Input {
    /// The input for a monitor without an incident and without a past.
    pub fn new(spec: &MonitorSpec, evaluation: Evaluation, group_wait_ms: TimeDelta) -> Self {
        let policy = &spec.policy;
        let rate_percent = policy.failure_rate.0.map(|shares| u32::from(shares.degraded.0));
        Self {
            name: spec.name.clone(),
            open: None,
            evaluation,
            group_wait_ms,
            labels: spec.labels.clone(),
            flap: flap::Rule::of(&policy.flap),
            turns: Vec::new(),
            settle_until: None,
            wait_ended_by: None,
            unknown_since: None,
            recovered_at: None,
            recheck_ms: Some(recheck_ms(spec)),
            notify_after_ms: Some(TimeDelta::from_millis(policy.notify_after_ms()))
                .filter(|ms| ms.is_positive()),
            is_rate_off: rate_percent.is_none(),
            rule: Some(FailureRule { quorum: policy.quorum, rate_percent }),
            revoked: BTreeSet::new(),
        }
    }
}

/// The decision of the planner.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Plan {
    pub change: Option<Change>,
    /// The new [`Input::settle_until`]. The monitor must be evaluated again then.
    pub settle_until: Option<Timestamp>,
    /// The new [`Input::turns`].
    pub turns: Vec<flap::Turn>,
}

/// Asks for a decision about notifications when it is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Intent {
    pub kind: NoticeKind,
    pub due_at: Timestamp,
    /// Low priority: the incident is not down by its quorum.
    #[serde(default)]
    pub quiet: bool,
}
