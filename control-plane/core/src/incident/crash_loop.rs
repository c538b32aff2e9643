//! Adds up outages that are shorter than `notify_after`, so that a crash loop still alerts.
//!
//! The short outages are stored with the monitor's flap transitions, because each of them may have
//! had its own incident. Once the monitor was down for more than half of three `notify_after`
//! periods, its incident stops waiting and is marked as flapping.

use super::flap::Transition;
use super::{Input, OpenIncident};
use crate::correlation::Verdict;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// Length of the window in which outages add up, as a multiple of `notify_after`.
const WINDOW_PERIODS: i64 = 3;
/// Maximum number of short outages stored for a monitor. Beyond that, neighbours are merged.
const MAX_SHORT_OUTAGES: usize = 24;
/// Time allowed for the check that follows `notify_after`. If that check passes, the outage sends
/// no alert, although its recorded duration is slightly longer than `notify_after`.
const FRESH_CHECK_MARGIN: TimeDelta = TimeDelta::from_secs(15);

/// The downtime that made an incident alert before it had lasted for `notify_after`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashLoop {
    #[serde(rename = "downtime_ms")]
    pub downtime: TimeDelta,
    #[serde(rename = "window_ms")]
    pub window: TimeDelta,
}

impl CrashLoop {
    /// Returns the crash loop if the last of the recorded `outages` completes one.
    pub fn from_history(outages: &[Range<Timestamp>], notify_after: TimeDelta) -> Option<Self> {
        let is_short =
            |outage: &&Range<Timestamp>| is_short(outage.end - outage.start, notify_after);
        let window = notify_after.saturating_mul(WINDOW_PERIODS);
        let window_start = outages.last()?.end - window;
        let downtime = outages
            .iter()
            .rev()
            .take_while(is_short)
            .map(|outage| (outage.end - outage.start.max(window_start)).max(TimeDelta::ZERO))
            .fold(TimeDelta::ZERO, |total, downtime| total + downtime);
        (downtime.saturating_mul(2) > window).then_some(Self { downtime, window })
    }
}

/// Returns `true` if an outage is too short to alert on its own.
fn is_short(downtime: TimeDelta, notify_after: TimeDelta) -> bool {
    // One outage must never cover half of the window on its own.
    downtime - notify_after < FRESH_CHECK_MARGIN
        && downtime.saturating_mul(2) < notify_after.saturating_mul(WINDOW_PERIODS)
}

/// Returns the crash loop if the current outage and the recent short outages together cover more
/// than half of the window.
pub(super) fn detect(input: &Input, now: Timestamp) -> Option<CrashLoop> {
    let evaluation = &input.evaluation;
    let notify_after = input.notify_after?;
    if evaluation.verdict != Verdict::Down || evaluation.is_recovering || has_alerted(input) {
        return None;
    }

    let window = notify_after.saturating_mul(WINDOW_PERIODS);
    let earlier_outages = || input.transitions.iter().filter(|entry| entry.downtime.is_some());
    let last_ended_at = earlier_outages().map(|outage| outage.at).max()?;
    let current_downtime = now - evaluation.since.unwrap_or(now).max(last_ended_at);
    if current_downtime >= notify_after {
        return None;
    }

    let downtime = earlier_outages()
        .map(|outage| downtime_after(outage, now - window))
        .fold(current_downtime, |total, downtime| total + downtime);
    (downtime.saturating_mul(2) > window).then_some(CrashLoop { downtime, window })
}

/// Records a short outage that has just ended, and drops the outages that no longer count.
pub(super) fn update_short_outages(
    input: &Input,
    transitions: Vec<Transition>,
    now: Timestamp,
) -> Vec<Transition> {
    let (mut outages, state_changes): (Vec<_>, Vec<_>) =
        transitions.into_iter().partition(|entry| entry.downtime.is_some());
    let Some(notify_after) = input.notify_after.filter(|_| !has_alerted(input)) else {
        return state_changes;
    };

    if let Some(outage) = ended_outage(input, notify_after, now) {
        let window_start = now - notify_after.saturating_mul(WINDOW_PERIODS);
        outages.retain(|earlier| (window_start..=outage.at).contains(&earlier.at));
        outages.push(outage);
    }
    if outages.len() > MAX_SHORT_OUTAGES {
        merge_closest_pair(&mut outages);
    }
    outages.extend(state_changes);
    outages
}

fn has_alerted(input: &Input) -> bool {
    input.open_incident.as_ref().is_some_and(OpenIncident::is_announced)
}

/// Returns the outage that ends with this evaluation, if it was too short to alert.
fn ended_outage(input: &Input, notify_after: TimeDelta, now: Timestamp) -> Option<Transition> {
    let evaluation = &input.evaluation;
    let previous = input.previous.filter(|previous| {
        previous.verdict == Verdict::Down && evaluation.verdict != Verdict::Down
    })?;
    let ended_at = evaluation.verdict_ended_at(Verdict::Down).filter(|at| *at > previous.since);
    let ended_at = ended_at.unwrap_or(now).min(now);
    let downtime = ended_at - previous.since;
    (downtime.is_positive() && is_short(downtime, notify_after)).then_some(Transition {
        at: ended_at,
        is_outage: false,
        downtime: Some(downtime),
    })
}

/// Returns how much of a short outage happened after `start`.
fn downtime_after(outage: &Transition, start: Timestamp) -> TimeDelta {
    outage.downtime.unwrap_or(TimeDelta::ZERO).min(outage.at - start).max(TimeDelta::ZERO)
}

/// Merges the two consecutive outages that span the least time, which changes the total in any
/// window as little as possible.
fn merge_closest_pair(outages: &mut Vec<Transition>) {
    let downtime = |outage: &Transition| outage.downtime.unwrap_or(TimeDelta::ZERO);
    let span = |index: &usize| {
        let earlier = &outages[index - 1];
        outages[*index].at - earlier.at + downtime(earlier)
    };
    let Some(index) = (1..outages.len()).min_by_key(span) else { return };
    let earlier = outages.remove(index - 1);
    let later = &mut outages[index - 1];
    later.downtime = Some(downtime(&earlier) + downtime(later));
}
