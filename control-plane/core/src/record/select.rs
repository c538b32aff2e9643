//! Selects the next segment of a monitor's verdict history to recalculate.

use super::{PendingSegment, RecalculationStep, RecomputeCause, RecomputeRequest};
use crate::history::{History, Revision};
use crate::ids::{IncidentId, MonitorId};
use crate::overload::is_late;
use crate::paging::DeferredNotification;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Kind;
use std::ops::ControlFlow;

/// How long a recovery notification waits for an offline agent's results, since the agent may only
/// be disconnected.
pub const OFFLINE_AGENT_GRACE: TimeDelta = TimeDelta::from_secs(45);

/// The state that decides whether a request can be processed, and how much of it.
#[derive(Debug, Clone)]
pub struct RecomputeSnapshot {
    pub monitor_id: MonitorId,
    pub request: RecomputeRequest,
    pub revisions: Vec<Revision>,
    /// The earliest time for which all inputs are still stored.
    pub retained_from: Timestamp,
    /// The time up to which the monitor's online agents have reported all results. If a recovery
    /// is deferred, agents count as online for another [`OFFLINE_AGENT_GRACE`].
    pub complete_through: Timestamp,
    pub deferred_notifications: Vec<DeferredNotification>,
    pub uncertain_start: Option<UncertainStart>,
}

/// An open incident that may have started earlier than it says.
#[derive(Debug, Clone, Copy)]
pub struct UncertainStart {
    pub incident_id: IncidentId,
    pub monitor_id: MonitorId,
    /// Whether an outage alert is queued, and hasn't been postponed.
    pub is_alert_waiting: bool,
    /// The time up to which the failing regions have reported all results.
    pub complete_through: Timestamp,
}

impl RecomputeSnapshot {
    /// Returns the segment whose checks must be loaded, or the outcome if there is none.
    pub fn select_segment(self, now: Timestamp) -> ControlFlow<RecalculationStep, PendingSegment> {
        let Self { monitor_id, request, retained_from, .. } = self;
        let is_upgrade = request.cause == RecomputeCause::Upgrade;

        // The start can be calculated as soon as the failing regions have uploaded their backlog.
        let is_start_awaited = self
            .uncertain_start
            .is_some_and(|start| start.is_alert_waiting && !is_late(start.complete_through, now));
        let is_preview = self.complete_through < request.until
            && !is_upgrade
            && (is_start_awaited || self.is_recovery_urgent(now));
        if !is_preview && !request.is_ready(self.complete_through, now) {
            return ControlFlow::Break(RecalculationStep::Pending);
        }
        if self.revisions.iter().all(|revision| revision.spec.kind == Kind::Heartbeat) {
            return ControlFlow::Break(RecalculationStep::Empty);
        }

        let complete_through = if is_preview { now } else { self.complete_through };
        let from = if is_upgrade { request.from.max(retained_from) } else { request.from };
        let retained_request = RecomputeRequest { from, ..request };
        match retained_request.next_window(&self.revisions, retained_from, complete_through, now) {
            Some(window) => ControlFlow::Continue(PendingSegment {
                monitor_id,
                request,
                is_preview,
                is_start_awaited,
                retained_from,
                window,
                original_window: None,
                history: History { revisions: self.revisions, ..History::default() },
                stored_verdicts: Vec::new(),
                last_known_verdict: None,
            }),
            None if !is_upgrade && complete_through < request.until.min(now) => {
                ControlFlow::Break(RecalculationStep::Pending)
            }
            None => ControlFlow::Break(RecalculationStep::Empty),
        }
    }

    fn is_recovery_urgent(&self, now: Timestamp) -> bool {
        // Unless results arrived late, a recovery notification only needs the results up to the
        // time of recovery.
        let ended_at = self.deferred_notifications.iter().map(|deferred| deferred.ended_at).max();
        let has_all_results = self.request.cause == RecomputeCause::StateChange
            && ended_at.is_some_and(|at| at <= self.complete_through);
        has_all_results || self.deferred_notifications.iter().any(|deferred| deferred.is_due(now))
    }
}
