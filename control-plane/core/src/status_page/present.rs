//! Derives a component's current state from the states of its monitors.

use super::PartState;
use crate::correlation::{Evaluation, RegionState, RegionView, Verdict};
use crate::incident::Incident;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{MonitorPast, State};

/// How long an outage must last before its component is shown as disrupted.
const DISRUPTED_MS: TimeDelta = TimeDelta::from_mins(2);

/// The monitor data needed to render a status page.
#[derive(Debug, Clone)]
pub struct MonitorFacts {
    pub verdict: Verdict,
    /// When the current verdict started.
    pub since: Timestamp,
    pub is_paused: bool,
    /// Whether the monitor was deleted, in which case only its history is used.
    pub is_deleted: bool,
    /// The state of each region. Only loaded if the monitor is failing or has an open incident.
    pub evaluation: Option<Evaluation>,
    pub incidents: Vec<Incident>,
    pub past: MonitorPast,
}

/// Returns the state of a component. `has_missing_monitor` is set if the component refers to a
/// monitor that doesn't exist.
pub(super) fn part_state(monitors: &[&MonitorFacts], has_lost: bool, now: Timestamp) -> PartState {
    let states = Vec::from_iter(monitors.iter().map(|monitor| monitor.state(now)));
    match states.iter().max() {
        Some(State::Down) => PartState::Disrupted,
        Some(State::Degraded) => PartState::Degraded,
        Some(State::Unresolved) => PartState::Unknown,
        _ if states.contains(&State::Maintenance) => PartState::Maintenance,
        // A component with no monitors is up unless its state is set manually.
        Some(State::Up) | None if !has_lost => PartState::Up,
        _ => PartState::Unknown,
    }
}

impl MonitorFacts {
    /// Returns the state shown to visitors. `Degraded` means that some checks, addresses or regions
    /// are failing. Other warnings aren't shown publicly.
    fn state(&self, now: Timestamp) -> State {
        if self.is_paused {
            return State::Unchecked;
        }
        if self.past.maintenance.iter().any(|window| window.contains(&now)) {
            return State::Maintenance;
        }

        let state = match (self.verdict, self.past.record.at(now)) {
            (Verdict::Down, _) => self.outage_state(now),
            (Verdict::Unknown, _) | (_, State::Unknown | State::Unresolved) => State::Unknown,
            (Verdict::Up | Verdict::Degraded, _) => State::Up,
        };

        let Some(evaluation) = &self.evaluation else { return state };
        let is_unproven = self.verdict != Verdict::Down
            && self.incidents.iter().any(|it| it.is_visible() && it.proof(evaluation).is_none());
        let fails = |it: &RegionView| matches!(it.state, RegionState::Down | RegionState::Degraded);
        match state {
            _ if evaluation.is_partial() => state.max(State::Degraded),
            State::Up if is_unproven && evaluation.regions.iter().any(fails) => State::Degraded,
            _ if is_unproven => State::Unresolved,
            // Prefer the fresh evaluation, because the stored verdict persists while an edit
            // restarts the checks.
            State::Up if evaluation.verdict == Verdict::Unknown => State::Unknown,
            _ => state,
        }
    }

    /// Returns the state to show while the monitor is down. A recent outage keeps the pre-incident
    /// state, unless it has continued past the end of a maintenance window.
    fn outage_state(&self, now: Timestamp) -> State {
        let outages = self.incidents.iter().filter(|it| it.verdict == Verdict::Down);
        let start = outages.map(|it| it.started_at).fold(self.since, Timestamp::min);
        let recorded = self.past.record.outages(start - TimeDelta::MILLISECOND..start).next();
        let start = recorded.map_or(start, |outage| outage.start);

        if self.past.maintenance.iter().any(|window| (start..=now).contains(&window.end)) {
            return State::Down;
        }
        match self.past.record.at(start - TimeDelta::MILLISECOND) {
            before if before < State::Unresolved && now - start < DISRUPTED_MS => before,
            _ => State::Down,
        }
    }
}
