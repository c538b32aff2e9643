//! Decides which monitors get confirmation checks after one of their regions starts failing.
//!
//! A confirmation is one round of checks in all of a monitor's regions, so one is enough even if
//! several regions start failing. The failing regions are tried in turn, because a region's agent
//! may be distrusted or rate limited.

use super::budget::{ConfirmationBudget, Origin, PlannedRound};
use super::{FailureStreak, MonitorChanges, MonitorWithRegions};
use crate::correlation::confirmation::{
    ConfirmationCounts, ConfirmationInput, Decision, SkipReason, decide, may_recheck,
};
use crate::correlation::{Evaluation, Trigger};
use crate::failure_rate::FailureRateRule;
use crate::ids::{ConfirmationId, MonitorId, RegionId};
use crate::time::TimeDelta;

/// A failure for which no confirmation was requested.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SkippedConfirmation {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub reason: SkipReason,
}

/// The confirmations to request, and those that were skipped.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Confirmations {
    pub requested: Vec<PlannedRound>,
    pub skipped: Vec<SkippedConfirmation>,
}

/// Plans confirmations and rechecks for a batch of evaluated monitors from one organisation.
pub fn confirm<'a>(
    evaluated_monitors: impl Iterator<Item = (&'a MonitorWithRegions, &'a MonitorChanges)>,
    budget: &mut ConfirmationBudget,
    new_id: &mut dyn FnMut() -> ConfirmationId,
) -> Confirmations {
    let mut confirmations = Confirmations::default();
    for (monitor, changes) in evaluated_monitors {
        let Some(input) = &changes.input else { continue };

        let mut first_skip = None;
        let confirmation = changes.failure_streaks.iter().find_map(|streak| {
            let outcome = budget.try_confirm(monitor, &input.evaluation, streak, new_id);
            outcome.map_err(|reason| *first_skip.get_or_insert((streak, reason))).ok()
        });
        let recheck = || changes.is_recheck_due.then(|| budget.try_recheck(monitor, new_id))?;

        if let Some(round) = confirmation.or_else(recheck) {
            confirmations.requested.push(round);
        } else if let Some((streak, reason)) = first_skip {
            confirmations.skipped.push(SkippedConfirmation {
                monitor_id: monitor.monitor_id,
                region_id: streak.region_id,
                agent_id: streak.agent_id.clone(),
                reason,
            });
        }
    }
    confirmations
}

impl FailureStreak {
    fn origin(&self) -> Origin<'_> {
        Origin::Failure { region_id: self.region_id, agent_id: &self.agent_id }
    }
}

impl ConfirmationBudget {
    /// Returns `false` if `changes` can't start a round, whatever the load on the monitor's host.
    /// Only requires `recent_rounds` and `audiences` to be loaded.
    pub fn may_start_round(&self, monitor: &MonitorWithRegions, changes: &MonitorChanges) -> bool {
        let Some(input) = &changes.input else { return false };
        let may_confirm = |streak: &FailureStreak| {
            let counts = ConfirmationCounts::default();
            self.has_room_in_limits(monitor.monitor_id, streak.origin())
                && matches!(
                    self.decide(monitor, &input.evaluation, streak, counts),
                    Decision::Request { .. }
                )
        };
        let recheck = Origin::Trigger(Trigger::Recheck);
        changes.failure_streaks.iter().any(may_confirm)
            || (changes.is_recheck_due && self.has_room_in_limits(monitor.monitor_id, recheck))
    }

    fn try_confirm(
        &mut self,
        monitor: &MonitorWithRegions,
        evaluation: &Evaluation,
        streak: &FailureStreak,
        new_id: &mut dyn FnMut() -> ConfirmationId,
    ) -> Result<PlannedRound, SkipReason> {
        let counts = self.counts_for(monitor, streak.origin(), failures_to_confirm(monitor));
        match self.decide(monitor, evaluation, streak, counts) {
            Decision::Skip(reason) => Err(reason),
            Decision::Request { max_failures, .. } => self
                .start_round(monitor, streak.origin(), max_failures, new_id)
                .ok_or(SkipReason::NoAgentAvailable),
        }
    }

    fn decide(
        &self,
        monitor: &MonitorWithRegions,
        evaluation: &Evaluation,
        streak: &FailureStreak,
        recent_counts: ConfirmationCounts,
    ) -> Decision {
        let region =
            monitor.regions.iter().find(|region| region.region_id == Some(streak.region_id));
        let input = ConfirmationInput {
            confirm: monitor.spec.policy.confirm,
            fail_after: failures_to_confirm(monitor),
            timeout: TimeDelta::from_std(monitor.spec.timeout().0),
            evaluation: evaluation.clone(),
            distrusted: region
                .and_then(|region| region.assignment.as_ref())
                .is_some_and(|assignment| assignment.distrusted),
            last: self.last_confirmation(monitor),
            streak_started_at: streak.started_at,
            recent_counts,
        };
        decide(&input, self.now)
    }

    /// Plans one extra check in every region, if the rate limits allow it.
    fn try_recheck(
        &mut self,
        monitor: &MonitorWithRegions,
        new_id: &mut dyn FnMut() -> ConfirmationId,
    ) -> Option<PlannedRound> {
        let origin = Origin::Trigger(Trigger::Recheck);
        let counts = self.counts_for(monitor, origin, 1);
        // A new round would replace the waiting round, and lose its place in the queue.
        let is_waiting = self
            .recent_rounds
            .iter()
            .any(|round| round.is_held && round.monitor_id == monitor.monitor_id);
        let is_allowed =
            !is_waiting && may_recheck(self.last_confirmation(monitor), counts, self.now);
        is_allowed.then(|| self.start_round(monitor, origin, 1, new_id))?
    }
}

/// Returns how many more checks must fail in a row to confirm an outage in every region.
///
/// Failures that all regions have already seen aren't repeated. A dead host needs nearly all of its
/// budget to confirm each of its monitors once.
pub(super) fn failures_to_confirm(monitor: &MonitorWithRegions) -> u32 {
    let rule = FailureRateRule::from_regions(&monitor.spec, &monitor.regions);
    let outage_threshold = rule.and_then(|rule| monitor.recent_checks.outage_threshold(&rule));

    // A region that is more than a check behind the others may have recovered in the meantime.
    let rows = || monitor.regions.iter().map(|region| region.row.as_ref());
    let max_lag = TimeDelta::from_std(monitor.spec.interval.0 + monitor.spec.timeout().0);
    let latest_check_at = rows().flatten().filter_map(|row| row.latest_check_at).max();
    let current_since = latest_check_at.map(|at| at.saturating_sub(max_lag));
    let streaks = rows().map(|row| {
        row.filter(|row| row.latest_check_at >= current_since).map_or(0, |row| row.failures)
    });
    let missing = monitor.spec.policy.fail_after.saturating_sub(streaks.min().unwrap_or(0));
    outage_threshold.unwrap_or(missing.max(1))
}
