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

use super::vote::is_region_recovering;
use super::{MonitorChanges, MonitorSnapshot, MonitorState};
use crate::correlation::confirmation::{MIN_RECHECK_INTERVAL, RETRY_WINDOW};
use crate::correlation::{Evaluation, MonitorRegion, RegionState, accepts_extra_checks};
use crate::failure_rate::FailureRateRule;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};

const FAILURE_RATE_RECHECK_INTERVAL: TimeDelta = MIN_RECHECK_INTERVAL.saturating_mul(2);

/// The time of a monitor's next recheck, and the delay that was used to schedule it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recheck {
    pub at: Timestamp,
    #[serde(rename = "pause_ms")]
    pub delay: TimeDelta,
}

/// Whether a monitor can be rechecked without exceeding the rate limits on confirmation checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RecheckAvailability {
    Available,
    /// A recheck would be rejected, so no timer is set. This saves several evaluations per monitor
    /// in a large outage.
    RateLimited,
}

impl RecheckAvailability {
    /// Calls [`plan_recheck`] if rechecks are available, and cancels the timer otherwise.
    pub fn plan(self, snapshot: &MonitorSnapshot, changes: &mut MonitorChanges, now: Timestamp) {
        match self {
            Self::Available => plan_recheck(snapshot, changes, now),
            Self::RateLimited => set_recheck(snapshot, changes, None),
        }
    }
}

#[derive(Debug, Clone, Copy)]
enum RecheckBackoff {
    Exponential,
    Fixed(TimeDelta),
}

/// Records in `changes` whether a recheck is due now, and schedules the next recheck. Pass
/// `changes` to [`confirm`](super::confirm()) afterwards.
pub fn plan_recheck(snapshot: &MonitorSnapshot, changes: &mut MonitorChanges, now: Timestamp) {
    let Some(input) = &changes.input else { return };
    let spec = &snapshot.monitor.spec;
    let interval = TimeDelta::from_std(spec.interval.0);
    let is_enabled = accepts_extra_checks(spec);
    let schedule_in = |delay: TimeDelta| Recheck { at: now.saturating_add(delay), delay };

    let previous_recheck = snapshot.state.recheck;
    let next_recheck = choose_backoff(snapshot, &input.evaluation, interval)
        .filter(|_| is_enabled)
        .map(|backoff| {
            let (initial_delay, max_delay) = match backoff {
                RecheckBackoff::Exponential => (MIN_RECHECK_INTERVAL, interval),
                RecheckBackoff::Fixed(delay) => (delay, delay),
            };
            match previous_recheck {
                None => schedule_in(initial_delay),
                // Reschedule if the maximum delay has shrunk or the clock has moved backwards.
                Some(timer) if timer.delay > max_delay || timer.at - now > max_delay => {
                    schedule_in(max_delay)
                }
                Some(timer) if timer.at > now || timer.delay >= interval => timer,
                Some(timer) => {
                    changes.is_recheck_due = true;
                    schedule_in(timer.delay.saturating_mul(2).min(max_delay))
                }
            }
        });
    set_recheck(snapshot, changes, next_recheck);
}

fn set_recheck(
    snapshot: &MonitorSnapshot,
    changes: &mut MonitorChanges,
    next_recheck: Option<Recheck>,
) {
    if next_recheck != snapshot.state.recheck {
        let generation = snapshot.state.generation + 1;
        let state = || MonitorState { generation, ..snapshot.state.clone() };
        changes.state.get_or_insert_with(state).recheck = next_recheck;
    }
}

fn choose_backoff(
    snapshot: &MonitorSnapshot,
    evaluation: &Evaluation,
    interval: TimeDelta,
) -> Option<RecheckBackoff> {
    let monitor = &snapshot.monitor;
    let is_outage =
        snapshot.incident.as_ref().is_some_and(|incident| incident.max_down_scope.is_some());
    if is_outage && evaluation.down > 0 && !evaluation.is_failure_rate() {
        let is_recovering = monitor.regions.iter().any(is_region_recovering);
        return Some(if is_recovering {
            RecheckBackoff::Fixed(MIN_RECHECK_INTERVAL)
        } else {
            RecheckBackoff::Exponential
        });
    }
    if is_outage && evaluation.is_recovery_uncertain {
        return Some(RecheckBackoff::Fixed(MIN_RECHECK_INTERVAL));
    }

    let rule = FailureRateRule::from_regions(&monitor.spec, &monitor.regions)
        .filter(|_| monitor.recent_checks.is_tracking());
    if rule.is_some_and(|rule| monitor.recent_checks.needs_extra_checks(&rule)) {
        return Some(RecheckBackoff::Fixed(FAILURE_RATE_RECHECK_INTERVAL));
    }

    // Only schedule an extra check if the interval is long. With a short interval, the next failed
    // check requests confirmation checks again anyway.
    let needs_recheck =
        interval > RETRY_WINDOW && monitor.regions.iter().any(has_unconfirmed_failure);
    needs_recheck.then_some(RecheckBackoff::Exponential)
}

fn has_unconfirmed_failure(region: &MonitorRegion) -> bool {
    region.row.as_ref().is_some_and(|row| row.failures > 0 && row.state != RegionState::Down)
}
