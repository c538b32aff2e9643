//! Replays stored results to show how a different alerting policy would have behaved.
//!
//! [`run`] evaluates a [`History`] under a policy, using the same [`Replay`], incident planner and
//! notification planner as production, and returns the outages and their notifications.
//! [`compare()`] matches these against a baseline: either a replay of the current policy, or the
//! outages that actually occurred.
//!
//! Silences, maintenance windows, dependencies and groups are ignored, because they aren't part of
//! a monitor's history. [`list_caveats`] describes these limitations to the user.

mod caveats;
mod compare;
mod report;
mod simulator;

use crate::correlation::{Scope, Verdict};
use crate::history::{History, Replay, ReplayPolicy};
use crate::notification::NoticeKind;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use simulator::IncidentSimulator;

pub use caveats::{InputStats, list_caveats};
pub use compare::{Difference, OutageComparison, compare};
pub use report::{BacktestParams, Report, build_report, count_differences};

/// An incident, either simulated by a backtest or loaded from storage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// When the incident opened, which may be before a quorum of regions was failing.
    pub opened_at: Timestamp,
    /// When the incident resolved, or `None` if it was still open at the end of the requested
    /// range.
    pub resolved_at: Option<Timestamp>,
    /// The start of the first failed check in the failing regions.
    pub first_failed_at: Timestamp,
    /// The worst verdict during the outage.
    pub verdict: Verdict,
    /// How widely the failure spread across regions while the monitor was in its worst state.
    pub scope: Scope,
    pub cause: Option<String>,
    /// Names of the regions that failed at any point.
    pub regions: Vec<String>,
    /// The incident's latest summary.
    pub summary: String,
    /// The notifications that were sent, or would have been sent.
    #[serde(rename = "pages")]
    pub notifications: Vec<NotificationRecord>,
    /// Whether a user acknowledged the incident. Always `false` for simulated incidents.
    pub acknowledged: bool,
}

impl Outage {
    /// Returns when users were first notified that the outage had started.
    pub fn first_notified_at(&self) -> Option<Timestamp> {
        self.notifications
            .iter()
            .find(|notification| notification.announces_outage())
            .map(|notification| notification.at)
    }
}

/// A notification about an outage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotificationRecord {
    pub at: Timestamp,
    pub kind: NoticeKind,
    /// Whether this notification reports both the start and the resolution, because the outage
    /// ended before users were notified.
    pub opening_included: bool,
    pub scope: Scope,
    /// The regions that were failing when the notification was sent.
    pub regions: Vec<String>,
}

impl NotificationRecord {
    fn announces_outage(&self) -> bool {
        self.kind != NoticeKind::Resolved || self.opening_included
    }
}

/// Replays `history` up to `until`, and returns the outages in chronological order.
pub fn run(
    history: &History,
    policy: ReplayPolicy<'_>,
    group_wait: TimeDelta,
    until: Timestamp,
) -> Vec<Outage> {
    let mut replay = Replay::new(history, policy);
    let mut simulator = IncidentSimulator::new(group_wait);

    loop {
        let notification_due_at = simulator.next_due();
        let next_event_at =
            [replay.next_event_at(), notification_due_at].into_iter().flatten().min();
        let Some(now) = next_event_at.filter(|at| *at <= until) else {
            return simulator.into_outages();
        };
        replay.advance_to(now);
        if let Some(ending) = replay.close_reason() {
            simulator.close_open_incidents(ending, now);
        }

        let latest_evaluation = match notification_due_at {
            // A due notification needs the current verdict, even if it hasn't changed.
            Some(at) if at <= now => replay.evaluation(),
            _ => replay.evaluate_if_changed(),
        };
        if let Some((evaluation, spec)) = latest_evaluation.zip(replay.spec()) {
            simulator.handle_evaluation(spec, evaluation, now);
        }
        simulator.send_due_notifications(now);
    }
}

/// Removes the outages that resolved before `from`, and the notifications sent before `from`.
pub fn trim_before(outages: Vec<Outage>, from: Timestamp) -> Vec<Outage> {
    let is_in_range = |outage: &Outage| outage.resolved_at.is_none_or(|at| at >= from);
    let mut outages: Vec<Outage> = outages.into_iter().filter(is_in_range).collect();
    for outage in &mut outages {
        outage.notifications.retain(|notification| notification.at >= from);
    }
    outages
}
