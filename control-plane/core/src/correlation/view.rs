//! Derives the present state of a monitor in one region.

use super::{NoVote, RegionState, StateRow, is_inconclusive};
use crate::agreement::Differing;
use crate::assignment::Slots;
use crate::ids::{RegionId};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::failure::{FailureDetails};
use serde::{Deserialize, Serialize};

/// The reason for the state `unknown` of a region whose agent is distrusted.
pub const DISTRUSTED: &str = "discredited";
/// The reason for the state `unknown` of a region whose agent is offline. Also the cause of the
/// incident about that agent or region.
pub const SILENT: &str = "silent";
/// The reason for the state of a region whose checks keep failing now and then.
pub const FAILURE_RATE: &str = "failure_rate";

/// One region of a monitor, with its assignment and stored state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MonitorRegion {
    pub region: String,
    /// `None`: no region of this name has had an agent.
    pub region_id: Option<RegionId>,
    /// The current assignment, if an agent has one.
    pub held: Option<RegionAssignment>,
    pub row: Option<StateRow>,
    /// Set if the region sees something else than other regions do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub differs: Option<Differing>,
    /// Set if the region does not count for the quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub no_vote: Option<NoVote>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<RegionRate>,
}

/// What the rule for the failure rate says about a region (`crate::failure_rate`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RegionRate {
    /// Failures are scattered, and more checks must show whether they go on.
    InDoubt,
    /// It has this state, whatever its newest checks were.
    Failing {
        state: RegionState,
        since: Timestamp,
        message: String,
        #[serde(default)]
        percent: u32,
    },
    /// Other regions have a rate, and this new one has too few checks to count as up.
    Undecided,
    Ended {
        at: Timestamp,
    },
}

/// The assignment of an agent, and how far the agent has reported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionAssignment {
    pub revision: i64,
    pub first_slot: i64,
    pub slots: Slots,
    pub predecessor_through: Option<Timestamp>,
    /// The results of all slots up to this time have arrived.
    pub complete_through: Option<Timestamp>,
    /// The agent fails targets that others see healthy (`vantage`), so its results do not count.
    #[serde(default)]
    #[serde(rename = "discredited")]
    pub distrusted: bool,
}

/// The present state of a region.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionView {
    pub region: String,
    pub region_id: Option<RegionId>,
    pub state: RegionState,
    /// When the state began, if that is known.
    pub since: Option<Timestamp>,
    /// Why it is not up: a word of `protocol::outcome::Reason` or of the control plane (such as
    /// `unassigned`, `pending`, `silent`, `missed`, `discredited`).
    pub reason: Option<String>,
    pub message: Option<String>,
    /// The details behind `message`, if the agent sent any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Box<FailureDetails>>,
}

impl RegionView {
    /// The state of a region with [`RegionRate::Undecided`].
    pub(crate) fn undecided(self) -> Self {
        match self.state {
            RegionState::Up => {
                Self { state: RegionState::Unknown, reason: Some("pending".to_owned()), ..self }
            }
            _ => self,
        }
    }
}

/// The state of `seat` at `now`.
pub fn view(seat: &MonitorRegion, stale_after_ms: TimeDelta, now: Timestamp) -> RegionView {
    let view = with_rate(alone(seat, stale_after_ms, now), seat);
    let Some(differs) = seat.differs.as_ref().filter(|_| view.state == RegionState::Up) else {
        return view;
    };
    RegionView {
        state: RegionState::Degraded,
        since: Some(differs.since),
        reason: Some(differs.reason.clone()),
        message: Some(differs.message.clone()),
        ..view
    }
}

fn with_rate(view: RegionView, seat: &MonitorRegion) -> RegionView {
    match (&seat.rate, view.state) {
        (Some(RegionRate::Ended { at }), RegionState::Up) => {
            RegionView { since: view.since.max(Some(*at)), ..view }
        }
        (Some(RegionRate::Undecided), _) => view.undecided(),
        (Some(RegionRate::Failing { state, since, message, .. }), own)
            if own != RegionState::Unknown =>
        {
            let (reason, message) = (Some(FAILURE_RATE.to_owned()), Some(message.clone()));
            RegionView {
                state: *state,
                since: Some(*since),
                reason,
                message,
                failure: None,
                ..view
            }
        }
        _ => view,
    }
}

/// The state by the region's own checks, without a comparison with other regions.
fn alone(seat: &MonitorRegion, stale_after_ms: TimeDelta, now: Timestamp) -> RegionView {
    let tells = |state, since, reason: Option<&str>| RegionView {
        region: seat.region.clone(),
        region_id: seat.region_id,
        state,
        since,
        reason: reason.map(str::to_owned),
        message: None,
        failure: None,
    };
    let unknown = |reason, since| tells(RegionState::Unknown, since, Some(reason));
    let Some(held) = &seat.held else { return unknown("unassigned", None) };
    if held.distrusted {
        return unknown(DISTRUSTED, None);
    }
    let row = seat.row.as_ref().filter(|row| row.revision == held.revision);
    // New results overtake a backlog. New failures need none of the older results.
    let fails_now = row.is_some_and(|row| {
        let is_new = row.observed_at.is_some_and(|at| is_fresh(at, stale_after_ms, now));
        row.state == RegionState::Down && row.failures > 0 && is_new
    });
    let begun = held.slots.due(held.first_slot);
    let own = held.complete_through.filter(|through| *through >= begun);
    match own.or(held.predecessor_through) {
        _ if fails_now => {}
        None => return unknown("pending", None),
        Some(through) if !is_fresh(through, stale_after_ms, now) => {
            return unknown(SILENT, Some(through.saturating_add(stale_after_ms).min(now)));
        }
        Some(_) => {}
    }
    let Some(row) = row else {
        return tells(RegionState::Up, None, None);
    };
    let reason = row.reason.as_deref();
    match (row.state, row.observed_at) {
        (RegionState::Unknown, _) | (_, None) => RegionView {
            message: row.message.clone(),
            failure: row.failure.clone(),
            ..unknown(reason.unwrap_or("pending"), row.since)
        },
        (_, Some(at)) if !is_fresh(at, stale_after_ms, now) => {
            unknown("missed", Some(at.saturating_add(stale_after_ms).min(now)))
        }
        (RegionState::Up, _) => tells(RegionState::Up, row.since, None),
        // The newest reason is inconclusive, so it does not explain this state.
        (state, _) if reason.is_some_and(is_inconclusive) => tells(state, row.since, None),
        (state, _) => RegionView {
            message: row.message.clone(),
            failure: row.failure.clone(),
            ..tells(state, row.since, reason)
        },
    }
}

/// Whether an observation made at `at` is recent enough. A time far in the future comes from before
/// the clock was set back, so it counts as stale.
fn is_fresh(at: Timestamp, stale_after_ms: TimeDelta, now: Timestamp) -> bool {
    (now - at).abs() <= stale_after_ms
}

/// An agent that is further behind than this is sending a backlog, ms. It seals a batch at least
/// every ten seconds, and a slot that waits may delay it by twenty.
pub(crate) const BEHIND_MS: TimeDelta = TimeDelta::from_secs(35);

/// An agent's newest observation of a target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LastObservation {
    /// When the present failures began. `None`: the target is healthy.
    pub failing_since: Option<Timestamp>,
    /// The earliest check since which only successes are known. `None`: the target fails.
    pub well_since: Option<Timestamp>,
    pub at: Timestamp,
}

/// The newest observation of the region's agent, also if the agent is distrusted. `None`: no recent
/// result says anything about the target.
///
/// Steady success has no row. Without a row, the newest slot and the one before it succeeded,
/// because a row stays for one more success after any other state.
pub fn last_observation(
    seat: &MonitorRegion,
    stale_after_ms: TimeDelta,
    now: Timestamp,
) -> Option<LastObservation> {
    let held = seat.held.as_ref()?;
    let begun = held.slots.due(held.first_slot);
    let through = held.complete_through.filter(|through| *through >= begun)?;
    let Some(row) = seat.row.as_ref().filter(|row| row.revision == held.revision) else {
        let newest = held.slots.due(held.slots.first_after(through) - 1);
        // An agent so far behind is sending a backlog. New results may arrive before older ones, so
        // a missing row does not prove that the slots between succeeded.
        if now - through > BEHIND_MS {
            return None;
        }
        let before = newest.saturating_sub(held.slots.interval_ms).max(begun);
        let well = LastObservation { failing_since: None, well_since: Some(before), at: newest };
        return is_fresh(through, stale_after_ms, now).then_some(well);
    };
    let at = row.observed_at.filter(|at| is_fresh(*at, stale_after_ms, now))?;
    let fails = row.failures > 0;
    let ours = row.reason.as_deref().is_some_and(is_inconclusive);
    let began = match row.state {
        RegionState::Up | RegionState::Degraded if !fails => row.since.max(row.broken_at),
        _ => row.streak_began,
    };
    let since = began.map_or(at, |began| began.min(at));
    let (failing_since, well_since) = if fails { (Some(since), None) } else { (None, Some(since)) };
    (!(fails && ours)).then_some(LastObservation { failing_since, well_since, at })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::{ms, ts};

    const NOW: Timestamp = Timestamp::from_millis(1_000_500);

    fn seat(row: Option<(u32, &str, Timestamp)>) -> MonitorRegion {
        MonitorRegion {
            region: "eu-west".to_owned(),
            region_id: None,
            held: Some(RegionAssignment {
                revision: 1,
                first_slot: 0,
                slots: Slots { anchor_ms: ts(0), interval_ms: ms(1_000), first_due_ms: None },
                predecessor_through: None,
                complete_through: Some(NOW - ms(700)),
                distrusted: true,
            }),
            row: row.map(|(failures, reason, at)| StateRow {
                revision: 1,
                state: RegionState::Up,
                since: None,
                failures,
                successes: 0,
                streak_began: None,
                newest_slot: 1,
                newest_at: None,
                broken_at: None,
                confirmation: None,
                observed_at: Some(at),
                reason: Some(reason.to_owned()),
                message: None,
                failure: None,
            }),
            differs: None,
            no_vote: None,
            rate: None,
        }
    }

    fn row_of(seat: &mut MonitorRegion) -> &mut StateRow {
        seat.row.as_mut().expect("set")
    }

    #[test]
    fn only_a_region_that_is_well_is_degraded_by_a_difference() {
        let differs =
            Differing { since: ts(7), reason: "body_differs".into(), message: "a".into() };
        let mut seat = seat(None);
        seat.held.as_mut().expect("set").distrusted = false;
        seat.differs = Some(differs);
        let seen = view(&seat, ms(5_000), NOW);
        assert_eq!((seen.state, seen.since), (RegionState::Degraded, Some(ts(7))));
        assert_eq!(view(&seat, ms(600), NOW).state, RegionState::Unknown, "it fell silent");
    }

    #[test]
    fn an_agent_looks_whether_its_vote_counts_or_not() {
        let well =
            LastObservation { failing_since: None, well_since: Some(ts(998_000)), at: ts(999_000) };
        assert_eq!(last_observation(&seat(None), ms(5_000), NOW), Some(well));
        let fails = seat(Some((1, "connect_refused", NOW - ms(10))));
        let (at, since) = (NOW - ms(10), Some(NOW - ms(10)));
        let failing = LastObservation { failing_since: since, well_since: None, at };
        assert_eq!(last_observation(&fails, ms(5_000), NOW), Some(failing));
        // The target is healthy since the first success after the outage, not longer.
        let mut back = seat(Some((0, "", at)));
        let row = row_of(&mut back);
        (row.state, row.successes, row.streak_began) = (RegionState::Down, 1, since);
        let well = LastObservation { failing_since: None, well_since: since, at };
        assert_eq!(last_observation(&back, ms(5_000), NOW), Some(well));
        let row = row_of(&mut back);
        (row.state, row.since) = (RegionState::Up, Some(NOW - ms(700)));
        let well = LastObservation { well_since: Some(NOW - ms(700)), ..well };
        assert_eq!(last_observation(&back, ms(5_000), NOW), Some(well));
        let ours = seat(Some((3, "policy_address", NOW - ms(10))));
        assert_eq!(
            last_observation(&ours, ms(5_000), NOW),
            None,
            "it says nothing about the target"
        );
        let old = seat(Some((3, "connect_refused", NOW - ms(5_001))));
        assert_eq!(last_observation(&old, ms(5_000), NOW), None);
        assert_eq!(last_observation(&seat(None), ms(600), NOW), None, "it fell silent");
        let later = NOW + BEHIND_MS;
        assert_eq!(
            last_observation(&seat(None), ms(90_000), later),
            None,
            "it hands over a backlog"
        );
    }
}
