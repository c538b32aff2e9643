//! Derives the current state of a monitor in one region.

use super::{NoVote, RegionState, StateRow, is_inconclusive};
use crate::agreement::Differing;
use crate::assignment::Slots;
use crate::ids::RegionId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::failure::FailureDetails;
use serde::{Deserialize, Serialize};

/// Reason code for a region that is `unknown` because its agent is distrusted.
pub const DISTRUSTED: &str = "discredited";
/// Reason code for a region that is `unknown` because its agent is offline. Also used as the cause
/// of the incident for that agent or region.
pub const SILENT: &str = "silent";
/// Reason code for a region whose checks fail intermittently.
pub const FAILURE_RATE: &str = "failure_rate";

/// One region of a monitor, with its assignment and stored state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MonitorRegion {
    pub region: String,
    /// The region's ID, or `None` if no region with this name has ever had an agent.
    pub region_id: Option<RegionId>,
    /// The current assignment, if any.
    pub held: Option<RegionAssignment>,
    pub row: Option<StateRow>,
    /// Set if the region observes a different value from other regions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub differs: Option<Differing>,
    /// Why the region doesn't count towards the quorum, if it is excluded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub no_vote: Option<NoVote>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<RegionRate>,
}

/// The result of failure rate detection for a region (see `crate::failure_rate`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RegionRate {
    /// Some checks have failed intermittently, but more checks are needed to tell whether this will
    /// continue.
    InDoubt,
    /// The failure rate puts the region in `state`, regardless of its latest results.
    Failing {
        state: RegionState,
        since: Timestamp,
        message: String,
        #[serde(default)]
        percent: u32,
    },
    /// Other regions have an elevated failure rate, and this region is too new to have enough
    /// checks to count as up.
    Undecided,
    Ended {
        at: Timestamp,
    },
}

/// A region's current assignment and its agent's reporting progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionAssignment {
    pub revision: i64,
    pub first_slot: i64,
    pub slots: Slots,
    pub predecessor_through: Option<Timestamp>,
    /// The time up to which all results have been received.
    pub complete_through: Option<Timestamp>,
    /// Whether the agent's results are ignored because it reports failures for targets that other
    /// agents find healthy (see `vantage`).
    #[serde(default)]
    #[serde(rename = "discredited")]
    pub distrusted: bool,
}

/// The current state of a monitor in one region.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionView {
    pub region: String,
    pub region_id: Option<RegionId>,
    pub state: RegionState,
    /// When the region entered this state, if known.
    pub since: Option<Timestamp>,
    /// Why the region is not up. Either the string form of a `protocol::outcome::Reason`, or a
    /// control plane reason such as `unassigned`, `pending`, `silent`, `missed` or `discredited`.
    pub reason: Option<String>,
    pub message: Option<String>,
    /// The details behind `message`, if the agent sent any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Box<FailureDetails>>,
}

impl RegionView {
    /// Downgrades `up` to `unknown`, for a region whose failure rate is
    /// [`RegionFailureRate::Undecided`].
    pub(crate) fn undecided(self) -> Self {
        match self.state {
            RegionState::Up => {
                Self { state: RegionState::Unknown, reason: Some("pending".to_owned()), ..self }
            }
            _ => self,
        }
    }
}

/// Returns the state of `region` at `now`.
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

/// Derives the state from the region's own checks, without comparing it with other regions.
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
    // New results are sent ahead of a backlog, and new failures count without waiting for the older
    // results.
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
        // Omit the latest reason if it is inconclusive, because it doesn't explain this state.
        (state, _) if reason.is_some_and(is_inconclusive) => tells(state, row.since, None),
        (state, _) => RegionView {
            message: row.message.clone(),
            failure: row.failure.clone(),
            ..tells(state, row.since, reason)
        },
    }
}

/// Returns `true` if an observation made at `at` is not stale. Times far in the future also count
/// as stale, because they mean that the clock has moved backwards.
fn is_fresh(at: Timestamp, stale_after_ms: TimeDelta, now: Timestamp) -> bool {
    (now - at).abs() <= stale_after_ms
}

/// An agent that lags by more than this is assumed to be sending a backlog.
///
/// Agents seal a batch at least every 10 seconds, and a pending slot can add another 20 seconds.
pub(crate) const BEHIND_MS: TimeDelta = TimeDelta::from_secs(35);

/// An agent's latest observation of a target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LastObservation {
    /// When the current failure streak started, or `None` if the target is healthy.
    pub failing_since: Option<Timestamp>,
    /// Start of the known run of successful checks, or `None` if the target is failing.
    pub well_since: Option<Timestamp>,
    pub at: Timestamp,
}

/// Returns the latest observation by the region's agent, even if the agent is distrusted. Returns
/// `None` if there is no recent conclusive result.
///
/// A missing state row implies that the last two slots succeeded, because rows are kept for one
/// extra success before the region counts as steadily up.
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
        // An agent this far behind is sending a backlog. Results may then arrive out of order, so a
        // missing row doesn't prove that the intervening slots succeeded.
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
        let mut region = seat(None);
        region.held.as_mut().expect("set").distrusted = false;
        region.differs = Some(differs);
        let degraded = view(&region, ms(5_000), NOW);
        assert_eq!((degraded.state, degraded.since), (RegionState::Degraded, Some(ts(7))));
        assert_eq!(view(&region, ms(600), NOW).state, RegionState::Unknown, "it fell silent");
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

        // The healthy period starts at the first success after the outage.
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
