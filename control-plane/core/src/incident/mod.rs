//! Step 6: turns a verdict into a change of the subject's incident.
//!
//! A subject has at most one open incident on each [`Track`]. That of a monitor changes as follows:
//!
//! - It opens when a region fails. Below the quorum it has low priority.
//! - It widens when the quorum is reached, and narrows when fewer regions fail. If people know it as
//!   a warning, the outage gets its own incident instead (`outage.rs`).
//! - It resolves when the verdict is up and no region is down. An outage also resolves if a warning
//!   remains. If it flaps, it must settle first (`flap.rs`).
//!
//! `unknown` resolves no incident, with one exception: if only distrusted agents saw the failure
//! and nobody was notified, the incident is withdrawn. If `unknown` lasts, it is an incident itself
//! (`finding.rs`).
//!
//! | subject | functions |
//! |---|---|
//! | monitor | [`plan()`]; [`end`] if the monitor is deleted or disabled; [`found_late`], [`ended_late`] and [`corrected`] by the record |
//! | its certificate | [`certificate::plan`] |
//! | region | [`fall_silent`], [`stay_silent`], [`hear_again`] |
//! | agent | [`stay_offline`], [`back_online`] |
//! | distrusted agent or region | see [`crate::vantage`] |
//!
//! Every change has a sentence for people, its reasons, and the notification that it asks for
//! ([`Intent`]). When that is due, [`crate::paging`] decides who is notified.

pub mod certificate;
mod channel;
mod correction;
mod disk;
mod finding;
pub mod flap;
mod late;
mod latency;
mod outage;
mod plan;
mod region;
pub mod secret;
mod sentence;
mod severity;
mod slow;
mod stored;

use crate::correlation::{Evaluation, RegionView, Scope, Verdict};
use crate::notification::NoticeKind;
use crate::severity::Severity;
use crate::words::words;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub use channel::{CHANNEL_FAILS, CHANNEL_FAILS_MS, channel_fails, channel_works};
pub use correction::{CorrectedSpan, corrected};
pub use disk::{DISK, fills_up, has_room};
pub use finding::{Finding, NO_DATA_AFTER_MS, UNCONFIRMED_AFTER_MS};
pub use late::{Delay, FoundOutage, ended_late, found_late, opened_late};
pub use latency::LatencySubject;
pub use outage::{Track, recheck_ms};
pub use plan::{Ending, end, plan, recovered_at};
pub use region::{
    back_online, fall_silent, hear_again, is_absence, quarantine, stay_offline, stay_silent,
};
pub use sentence::says_stopped;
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
    pub group_wait_ms: i64,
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
    pub settle_until: Option<i64>,
    /// Since when the verdict is unknown although results were due.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unknown_since: Option<i64>,
    /// When the outage ended, if the incident had one and it is over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovered_at: Option<i64>,
    /// The monitor's [`recheck_ms`]. Older evidence does not have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recheck_ms: Option<i64>,
    /// The monitor's `notify_after`, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notify_after_ms: Option<i64>,
    /// The monitor's `failure_rate` is `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rate_off: bool,
}

/// The decision of the planner.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    pub change: Option<Change>,
    /// The new [`Input::settle_until`]. The monitor must be evaluated again then.
    #[serde(rename = "hold_until")]
    pub settle_until: Option<i64>,
    /// The new [`Input::turns`].
    #[serde(default)]
    pub turns: Vec<flap::Turn>,
}

/// An open incident, as far as the planner needs it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Open {
    pub verdict: Verdict,
    pub scope: Scope,
    pub cause: Option<String>,
    pub regions: Vec<RegionView>,
    pub started_at: i64,
    /// The time of its first event.
    #[serde(default)]
    pub opened_at: i64,
    /// The time of its newest event.
    pub changed_at: i64,
    /// People were notified that its quorum was reached: the notification is in the outbox.
    pub paged: bool,
    /// Such a notification waits.
    pub opening_waits: bool,
    /// It was due, but was suppressed by a silence, a maintenance window, a parent or stale
    /// results.
    #[serde(default)]
    #[serde(rename = "opening_held")]
    pub opening_suppressed: bool,
    /// The notification of a widening waits.
    #[serde(default)]
    pub widening_waits: bool,
    /// The widest scope that people were notified of since the quorum was last reached.
    #[serde(default)]
    #[serde(rename = "told")]
    pub notified: Option<Scope>,
    /// Its resolution was delayed before, because it flaps.
    #[serde(default)]
    pub flaps: bool,
    /// A notification below the quorum was sent or waits.
    #[serde(default)]
    #[serde(rename = "told_quietly")]
    pub notified_quietly: bool,
    /// The widest scope it ever had while down.
    pub widest_down: Option<Scope>,
    /// People may know it as a warning, so it cannot become an outage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_noticed: bool,
    /// An earlier warning of the monitor is open too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_above_warning: bool,
}

impl Open {
    /// Whether people were notified that its quorum was reached, or will be.
    fn is_notified_as_outage(&self) -> bool {
        self.paged || (self.opening_waits && !self.opening_suppressed)
    }
}

/// A change of an incident.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub kind: EventKind,
    pub verdict: Verdict,
    pub scope: Scope,
    pub severity: Severity,
    pub cause: Option<String>,
    /// One sentence for people.
    pub summary: String,
    /// When the quorum was reached. Below the quorum, when the first region failed.
    pub started_at: i64,
    pub regions: Vec<RegionView>,
    pub intent: Option<Intent>,
    /// Why this was decided.
    pub reasons: Vec<String>,
}

impl Change {
    /// Whether the incident must settle before it resolves, given whether it had to `before`.
    /// Flapping below the quorum does not delay the end of an outage that reaches it.
    pub fn flaps(&self, before: bool) -> bool {
        let pages = |intent: &Intent| intent.kind == NoticeKind::Opened && !intent.quiet;
        self.kind == EventKind::Delayed || (before && !self.intent.as_ref().is_some_and(pages))
    }
}

/// A notification that is sent when it is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Intent {
    pub kind: NoticeKind,
    pub due_at: i64,
    /// Low priority: the incident is not down by its quorum.
    #[serde(default)]
    pub quiet: bool,
}
