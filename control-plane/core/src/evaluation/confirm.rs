//! Decides which monitors get confirmation checks after one of their regions starts failing.
//!
//! A confirmation is one round of checks in all of a monitor's regions, so one is enough even if
//! several regions start failing. The failing regions are tried in turn, because a region's agent
//! may be distrusted or rate limited.
//!
//! Each new confirmation immediately counts towards the rate limits. One batch with a thousand
//! first failures therefore triggers no more confirmations than a thousand batches with one each.

use super::{FailureStreak, MonitorChanges, MonitorWithRegions, RecheckAvailability};
use crate::correlation::Evaluation;
use crate::correlation::confirmation::{
    ConfirmationCounts, ConfirmationInput, Decision, LastConfirmation, RECHECK_ORIGIN, SkipReason,
    decide, max_duration, may_recheck,
};
use crate::failure_rate::FailureRateRule;
use crate::ids::{ConfirmationId, MonitorId, RegionId};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::BURST_CAPABILITY;
use hyperverge_protocol::limits::MAX_CONFIRMATION_TTL;
use std::collections::BTreeMap;

/// An organisation's recent confirmations, and the agents available to run more.
#[derive(Debug, Clone, Default)]
pub struct ConfirmationBudget {
    /// Recent confirmations, as `(triggering agent ID, target host, count)`.
    pub recent_requests: Vec<(String, String, u32)>,
    /// Each monitor's latest request for confirmation checks, with the monitor revision that it
    /// applied to.
    pub latest_by_monitor: BTreeMap<MonitorId, (i64, LastConfirmation)>,
    pub targets: Vec<ConfirmationTarget>,
}

/// An agent that can run confirmation checks of a monitor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfirmationTarget {
    pub monitor_id: MonitorId,
    /// The revision of the assignment.
    pub revision: i64,
    pub region_id: RegionId,
    pub agent_id: String,
    pub capabilities: Vec<String>,
}

/// A new request for extra checks that confirm a failure.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewConfirmation {
    pub id: ConfirmationId,
    pub monitor_id: MonitorId,
    pub revision: i64,
    /// The region whose failure triggered the confirmation. `agent_id` is the agent that reported
    /// the failure.
    pub region_id: RegionId,
    pub agent_id: String,
    /// The host that the monitor checks (`MonitorSpec::connection_host`).
    pub host: String,
    /// Each region stops after this many failed checks.
    pub max_failures: u32,
    pub requested_at: Timestamp,
    pub expires_at: Timestamp,
}

/// A request for confirmation checks, and the `(region ID, agent ID)` pairs that will run them.
type ConfirmationRound = (NewConfirmation, Vec<(RegionId, String)>);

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
    pub requested: Vec<ConfirmationRound>,
    pub skipped: Vec<SkippedConfirmation>,
}

/// Plans confirmations for a batch of evaluated monitors from one organisation.
pub fn confirm<'a>(
    evaluated_monitors: impl Iterator<Item = (&'a MonitorWithRegions, &'a MonitorChanges)>,
    mut budget: ConfirmationBudget,
    new_id: &mut dyn FnMut() -> ConfirmationId,
    now: Timestamp,
) -> Confirmations {
    let mut confirmations = Confirmations::default();
    for (monitor, changes) in evaluated_monitors {
        let Some(input) = &changes.input else { continue };
        let mut first_skip = None;
        let new_request = changes.failure_streaks.iter().find_map(|streak| {
            match budget.try_confirm(monitor, &input.evaluation, streak, new_id, now) {
                Ok(request) => Some(request),
                Err(reason) => {
                    first_skip.get_or_insert((streak, reason));
                    None
                }
            }
        });

        let recheck =
            || changes.is_recheck_due.then(|| budget.try_recheck(monitor, new_id, now))?;
        if let Some((confirmation, regions)) = new_request.or_else(recheck) {
            budget.recent_requests.push((
                confirmation.agent_id.clone(),
                confirmation.host.clone(),
                1,
            ));
            confirmations.requested.push((confirmation, regions));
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

impl ConfirmationBudget {
    /// Returns `true` if the rate limits allow confirmation checks for `changes`. Only requires
    /// `recent_requests` to be loaded.
    pub fn has_capacity(&self, monitor: &MonitorWithRegions, changes: &MonitorChanges) -> bool {
        let host = monitor.spec.connection_host();
        changes
            .failure_streaks
            .iter()
            .any(|streak| self.recent_counts(&streak.agent_id, &host).reached_limit().is_none())
            || (changes.is_recheck_due
                && self.recheck_availability(monitor) == RecheckAvailability::Available)
    }

    /// Returns whether the rate limits allow rechecking `monitor`. Only requires `recent_requests`
    /// to be loaded.
    pub fn recheck_availability(&self, monitor: &MonitorWithRegions) -> RecheckAvailability {
        if self.recent_counts(RECHECK_ORIGIN, &monitor.spec.connection_host()).allows_recheck() {
            RecheckAvailability::Available
        } else {
            RecheckAvailability::RateLimited
        }
    }

    fn try_confirm(
        &self,
        monitor: &MonitorWithRegions,
        evaluation: &Evaluation,
        streak: &FailureStreak,
        new_id: &mut dyn FnMut() -> ConfirmationId,
        now: Timestamp,
    ) -> Result<ConfirmationRound, SkipReason> {
        let spec = &monitor.spec;
        let region =
            monitor.regions.iter().find(|region| region.region_id == Some(streak.region_id));
        let rule = FailureRateRule::from_regions(spec, &monitor.regions);
        let outage_threshold = rule.and_then(|rule| monitor.recent_checks.outage_threshold(&rule));
        let input = ConfirmationInput {
            confirm: spec.policy.confirm,
            fail_after: outage_threshold.unwrap_or(spec.policy.fail_after.max(1)),
            timeout: timeout(monitor),
            evaluation: evaluation.clone(),
            distrusted: region
                .and_then(|region| region.assignment.as_ref())
                .is_some_and(|assignment| assignment.distrusted),
            last: self.last_confirmation(monitor),
            streak_started_at: streak.started_at,
            recent_counts: self.recent_counts(&streak.agent_id, &spec.connection_host()),
        };

        let failures = match decide(&input, now) {
            Decision::Skip(reason) => return Err(reason),
            Decision::Request { max_failures, .. } => max_failures,
        };
        let origin = Some((streak.region_id, streak.agent_id.clone()));
        self.build_request(monitor, origin, failures, new_id, now)
            .ok_or(SkipReason::NoAgentAvailable)
    }

    /// Plans one extra check in every region, if the rate limits allow it.
    fn try_recheck(
        &self,
        monitor: &MonitorWithRegions,
        new_id: &mut dyn FnMut() -> ConfirmationId,
        now: Timestamp,
    ) -> Option<ConfirmationRound> {
        let recent_counts = self.recent_counts(RECHECK_ORIGIN, &monitor.spec.connection_host());
        let is_allowed = may_recheck(self.last_confirmation(monitor), recent_counts, now);
        is_allowed.then(|| self.build_request(monitor, None, 1, new_id, now))?
    }

    /// Builds a request for confirmation checks, or returns `None` if no agent can run them.
    /// `origin` is the region and agent whose failure triggered the request.
    fn build_request(
        &self,
        monitor: &MonitorWithRegions,
        origin: Option<(RegionId, String)>,
        max_failures: u32,
        new_id: &mut dyn FnMut() -> ConfirmationId,
        now: Timestamp,
    ) -> Option<ConfirmationRound> {
        let regions = self.capable_agents(monitor);
        let (first_region, _) = regions.first()?;
        let (region_id, agent_id) =
            origin.unwrap_or_else(|| (*first_region, RECHECK_ORIGIN.to_owned()));
        let max_lifetime = TimeDelta::from_std(MAX_CONFIRMATION_TTL);
        let confirmation = NewConfirmation {
            id: new_id(),
            monitor_id: monitor.monitor_id,
            revision: monitor.revision,
            region_id,
            agent_id,
            host: monitor.spec.connection_host(),
            max_failures,
            requested_at: now,
            expires_at: now
                .saturating_add(max_duration(max_failures, timeout(monitor)).min(max_lifetime)),
        };
        Some((confirmation, regions))
    }

    fn last_confirmation(&self, monitor: &MonitorWithRegions) -> Option<LastConfirmation> {
        let (revision, last) = self.latest_by_monitor.get(&monitor.monitor_id)?;
        // Ignore running confirmation checks for another revision of the monitor, because their
        // results don't apply to its current settings.
        Some(LastConfirmation { active: last.active && *revision == monitor.revision, ..*last })
    }

    fn recent_counts(&self, agent_id: &str, host: &str) -> ConfirmationCounts {
        let count = |predicate: &dyn Fn(&str, &str) -> bool| {
            let matching_requests =
                self.recent_requests.iter().filter(|(agent, host, _)| predicate(agent, host));
            matching_requests.fold(0, |sum: u32, (_, _, count)| sum.saturating_add(*count))
        };
        ConfirmationCounts {
            agent_count: count(&|agent, _| agent == agent_id),
            host_count: count(&|_, target_host| target_host == host),
            organisation_count: count(&|_, _| true),
        }
    }

    /// Returns the region and agent IDs of the monitor's agents that support confirmations.
    fn capable_agents(&self, monitor: &MonitorWithRegions) -> Vec<(RegionId, String)> {
        let is_capable = |target: &&ConfirmationTarget| {
            (target.monitor_id, target.revision) == (monitor.monitor_id, monitor.revision)
                && target.capabilities.iter().any(|capability| capability == BURST_CAPABILITY)
        };
        let capable_targets = self.targets.iter().filter(is_capable);
        capable_targets.map(|target| (target.region_id, target.agent_id.clone())).collect()
    }
}

fn timeout(monitor: &MonitorWithRegions) -> TimeDelta {
    TimeDelta::from_std(monitor.spec.timeout().0)
}
