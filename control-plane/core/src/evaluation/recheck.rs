//! Schedules extra checks between intervals while a monitor is down, or has unconfirmed or
//! intermittent failures.
//!
//! | Situation | Recheck delay |
//! |---|---|
//! | Down, or an unconfirmed failure with a long interval | 10 s, 20 s, 40 s and so on |
//! | A region is recovering, or the recovery is uncertain | 10 s |
//! | More checks would detect the start or end of a failure rate sooner | 20 s |
//!
//! Rechecks stop once the delay reaches the monitor's interval, since scheduled checks then
//! suffice.

use super::vote::recovers;
use super::{MonitorChanges, MonitorSnapshot, MonitorState};
use crate::correlation::confirmation::{ASK_AGAIN_MS, RECHECK_MS};
use crate::correlation::{Evaluation, MonitorRegion, RegionState};
use crate::failure_rate::RateRule;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::Kind;
use serde::{Deserialize, Serialize};

const SCATTERED_MS: TimeDelta = RECHECK_MS.saturating_mul(2);

/// The time of a monitor's next recheck, and the delay that was used to schedule it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recheck {
    pub at: Timestamp,
    pub pause_ms: TimeDelta,
}

/// Whether the confirmation rate limits allow a monitor to be rechecked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rechecks {
    Possible,
    /// A recheck would be rejected, so no timer is set. This saves several evaluations per monitor
    /// in a large outage.
    Refused,
}

impl Rechecks {
    /// Calls [`plan_recheck`] if rechecks are available, and cancels the timer otherwise.
    pub fn plan(self, snapshot: &MonitorSnapshot, changes: &mut MonitorChanges, now: Timestamp) {
        match self {
            Self::Possible => plan_recheck(snapshot, changes, now),
            Self::Refused => set_recheck(snapshot, changes, None),
        }
    }
}

#[derive(Debug, Clone, Copy)]
enum Pace {
    Doubling,
    Every(TimeDelta),
}

/// Records in `changes` whether a recheck is due now, and schedules the next recheck. Pass
/// `changes` to [`confirm`](super::confirm()) afterwards.
pub fn plan_recheck(snapshot: &MonitorSnapshot, changes: &mut MonitorChanges, now: Timestamp) {
    let Some(input) = &changes.input else { return };
    let spec = &snapshot.monitor.spec;
    let interval = TimeDelta::from_std(spec.interval.0);
    let is_on = spec.policy.confirm && spec.kind != Kind::Heartbeat && interval > RECHECK_MS;
    let after = |pause_ms: TimeDelta| Recheck { at: now.saturating_add(pause_ms), pause_ms };

    let before = snapshot.state.recheck;
    let next = pace(snapshot, &input.evaluation, interval).filter(|_| is_on).map(|pace| {
        let (first, longest) = match pace {
            Pace::Doubling => (RECHECK_MS, interval),
            Pace::Every(pause_ms) => (pause_ms, pause_ms),
        };
        match before {
            None => after(first),
            // Reschedule if the maximum delay has shrunk or the clock has moved backwards.
            Some(known) if known.pause_ms > longest || known.at - now > longest => after(longest),
            Some(known) if known.at > now || known.pause_ms >= interval => known,
            Some(known) => {
                changes.is_recheck_due = true;
                after(known.pause_ms.saturating_mul(2).min(longest))
            }
        }
    });
    set_recheck(snapshot, changes, next);
}

fn set_recheck(snapshot: &MonitorSnapshot, changes: &mut MonitorChanges, next: Option<Recheck>) {
    if next != snapshot.state.recheck {
        let generation = snapshot.state.generation + 1;
        let state = || MonitorState { generation, ..snapshot.state.clone() };
        changes.state.get_or_insert_with(state).recheck = next;
    }
}

fn pace(
    snapshot: &MonitorSnapshot,
    evaluation: &Evaluation,
    interval_ms: TimeDelta,
) -> Option<Pace> {
    let monitor = &snapshot.monitor;
    let is_outage = snapshot.incident.as_ref().is_some_and(|open| open.widest_down.is_some());
    if is_outage && evaluation.down > 0 && !evaluation.is_rate() {
        let is_recovering = monitor.seats.iter().any(recovers);
        return Some(if is_recovering { Pace::Every(RECHECK_MS) } else { Pace::Doubling });
    }
    if is_outage && evaluation.is_in_doubt {
        return Some(Pace::Every(RECHECK_MS));
    }

    let rule = RateRule::of(&monitor.spec, &monitor.seats).filter(|_| monitor.recent.is_watched());
    if rule.is_some_and(|rule| monitor.recent.wants_checks(&rule)) {
        return Some(Pace::Every(SCATTERED_MS));
    }

    // Monitors with short intervals need no recheck, because their next failure retries the
    // confirmation.
    let waits = interval_ms > ASK_AGAIN_MS && monitor.seats.iter().any(has_unconfirmed_failure);
    waits.then_some(Pace::Doubling)
}

fn has_unconfirmed_failure(seat: &MonitorRegion) -> bool {
    seat.row.as_ref().is_some_and(|row| row.failures > 0 && row.state != RegionState::Down)
}
