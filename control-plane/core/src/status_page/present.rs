//! Decides the present state of a part from those of its monitors.

use super::PartState;
use crate::correlation::{Evaluation, RegionState, RegionView, Verdict};
use crate::incident::Incident;
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{MonitorPast, State};

/// How long an outage must last to disrupt its part, ms.
const DISRUPTED_MS: TimeDelta = TimeDelta::from_mins(2);

/// A monitor, with what the page needs of it.
#[derive(Debug, Clone)]
pub struct MonitorFacts {
    pub verdict: Verdict,
    /// Since when, ms.
    pub since: Timestamp,
    pub is_paused: bool,
    /// Only its past counts.
    pub is_deleted: bool,
    /// Its regions. Only read if it fails or has an open incident.
    pub evaluation: Option<Evaluation>,
    /// Its open incidents.
    pub incidents: Vec<Incident>,
    pub past: MonitorPast,
}

/// `has_lost`: the part names a monitor that does not exist.
pub(super) fn part_state(monitors: &[&MonitorFacts], has_lost: bool, now: Timestamp) -> PartState {
    let states = Vec::from_iter(monitors.iter().map(|monitor| monitor.state(now)));
    match states.iter().max() {
        Some(State::Down) => PartState::Disrupted,
        Some(State::Degraded) => PartState::Degraded,
        Some(State::Unresolved) => PartState::Unknown,
        _ if states.contains(&State::Maintenance) => PartState::Maintenance,
        // A part without monitors is up until somebody says otherwise.
        Some(State::Up) | None if !has_lost => PartState::Up,
        _ => PartState::Unknown,
    }
}

impl MonitorFacts {
    /// `Degraded`: a share of its checks, addresses or regions fails. Other warnings are not for visitors.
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
            // The stored verdict lasts while an edit restarts the checks.
            State::Up if evaluation.verdict == Verdict::Unknown => State::Unknown,
            _ => state,
        }
    }

    /// A young outage keeps the state from before its incident, unless it outlasts maintenance.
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
