//! Derives a component's current state from the states of its monitors.

use super::ComponentState;
use crate::correlation::{Evaluation, RegionState, RegionView, Verdict};
use crate::incident::Incident;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{MonitorHistory, State};

/// How long an outage must last before its component is shown as disrupted.
const DISRUPTION_DELAY: TimeDelta = TimeDelta::from_mins(2);

/// The monitor data needed to render a status page.
#[derive(Debug, Clone)]
pub struct StatusMonitorData {
    pub verdict: Verdict,
    /// When the current verdict started.
    pub since: Timestamp,
    pub is_paused: bool,
    /// Whether the monitor was deleted, in which case only its history is used.
    pub is_deleted: bool,
    /// The state of each region. Only loaded if the monitor is failing or has an open incident.
    pub evaluation: Option<Evaluation>,
    pub open_incidents: Vec<Incident>,
    pub history: MonitorHistory,
}

/// Returns the state of a component. `has_missing_monitor` is set if the component refers to a
/// monitor that doesn't exist.
pub(super) fn component_state(
    monitors: &[&StatusMonitorData],
    has_missing_monitor: bool,
    now: Timestamp,
) -> ComponentState {
    let states = Vec::from_iter(monitors.iter().map(|monitor| monitor.public_state(now)));
    match states.iter().max() {
        Some(State::Down) => ComponentState::Disrupted,
        Some(State::Degraded) => ComponentState::Degraded,
        Some(State::Unresolved) => ComponentState::Unknown,
        _ if states.contains(&State::Maintenance) => ComponentState::Maintenance,
        // A component with no monitors is up unless its state is set manually.
        Some(State::Up) | None if !has_missing_monitor => ComponentState::Up,
        _ => ComponentState::Unknown,
    }
}

impl StatusMonitorData {
    /// Returns the state shown to visitors. `Degraded` means that some checks, addresses or regions
    /// are failing. Other warnings aren't shown publicly.
    fn public_state(&self, now: Timestamp) -> State {
        if self.is_paused {
            return State::Unchecked;
        }
        if self.history.maintenance.iter().any(|window| window.contains(&now)) {
            return State::Maintenance;
        }

        let state = match (self.verdict, self.history.verdicts.state_at(now)) {
            (Verdict::Down, _) => self.outage_state(now),
            (Verdict::Unknown, _) | (_, State::Unknown | State::Unresolved) => State::Unknown,
            (Verdict::Up | Verdict::Degraded, _) => State::Up,
        };

        let Some(evaluation) = &self.evaluation else { return state };
        let is_recovery_unconfirmed = self.verdict != Verdict::Down
            && self.open_incidents.iter().any(|incident| {
                incident.is_visible() && incident.recovery_proof(evaluation).is_none()
            });
        let is_failing =
            |region: &RegionView| matches!(region.state, RegionState::Down | RegionState::Degraded);
        match state {
            _ if evaluation.is_partial_failure() => state.max(State::Degraded),
            State::Up if is_recovery_unconfirmed && evaluation.regions.iter().any(is_failing) => {
                State::Degraded
            }
            _ if is_recovery_unconfirmed => State::Unresolved,
            // After a monitor is edited, its stored verdict is out of date until checks resume, so
            // prefer the fresh evaluation.
            State::Up if evaluation.verdict == Verdict::Unknown => State::Unknown,
            _ => state,
        }
    }

    /// Returns the state to show visitors while the monitor is down.
    ///
    /// For a short time after an outage starts, the page keeps showing the previous state. This
    /// delay is skipped if a maintenance window ended during the outage.
    fn outage_state(&self, now: Timestamp) -> State {
        let outages =
            self.open_incidents.iter().filter(|incident| incident.verdict == Verdict::Down);
        let start = outages.map(|incident| incident.started_at).fold(self.since, Timestamp::min);
        let recorded_outage =
            self.history.verdicts.outages(start - TimeDelta::MILLISECOND..start).next();
        let start = recorded_outage.map_or(start, |outage| outage.start);

        if self.history.maintenance.iter().any(|window| (start..=now).contains(&window.end)) {
            return State::Down;
        }
        match self.history.verdicts.state_at(start - TimeDelta::MILLISECOND) {
            previous_state
                if previous_state < State::Unresolved && now - start < DISRUPTION_DELAY =>
            {
                previous_state
            }
            _ => State::Down,
        }
    }
}
