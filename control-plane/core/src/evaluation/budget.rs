//! Tracks the rounds of extra checks that count towards an organisation's rate limits.
//!
//! Each new round counts immediately. One batch with a thousand first failures therefore triggers
//! no more rounds than a thousand batches with one failure each.

use super::{MonitorWithRegions, RecheckAvailability};
use crate::correlation::confirmation::{
    ConfirmationCounts, HOST_LOAD_WINDOW, LastConfirmation, MAX_PER_AGENT, MAX_PER_HOST,
    MAX_RESERVED, RATE_LIMIT_WINDOW, max_duration,
};
use crate::correlation::{RecentRound, Trigger};
use crate::ids::{Audience, ConfirmationId, MonitorId, RegionId};
use crate::pacing::endpoint_key;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::limits::MAX_CONFIRMATION_TTL;
use hyperverge_protocol::pacing::check_cost;
use std::collections::BTreeMap;

/// An organisation's recent rounds, and the agents available to run more.
#[derive(Debug, Clone, Default)]
pub struct ConfirmationBudget {
    /// The time at which the budget applies.
    pub now: Timestamp,
    /// The rounds requested within [`HOST_LOAD_WINDOW`].
    pub recent_rounds: Vec<RecentRound>,
    /// Scheduled checks per minute by host. Only needed for [`Self::hosts_to_measure`].
    pub usual_checks: BTreeMap<String, u32>,
    /// Each monitor's latest confirmation or early check, with the revision that it applied to.
    pub latest_by_monitor: BTreeMap<MonitorId, (i64, LastConfirmation)>,
    pub targets: Vec<ConfirmationTarget>,
    /// The audiences of the monitors that may use their reserve. See [`Self::may_need_reserves`].
    pub audiences: BTreeMap<MonitorId, Audience>,
}

/// An agent that can run confirmation checks of a monitor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfirmationTarget {
    pub monitor_id: MonitorId,
    /// The revision of the assignment.
    pub revision: i64,
    pub region_id: RegionId,
    pub agent_id: String,
}

/// A new request for a round of extra checks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewConfirmation {
    pub id: ConfirmationId,
    pub monitor_id: MonitorId,
    pub revision: i64,
    /// The region whose failure triggered the round, or any of the monitor's regions.
    pub region_id: RegionId,
    /// The agent that reported the failure (see [`RecentRound::origin`]).
    pub agent_id: String,
    /// The host that the monitor checks (`MonitorSpec::connection_host`).
    pub host: String,
    /// The host on which the round waits for its turn (`MonitorSpec::target_host`).
    pub target_host: String,
    /// The number of tokens that a check takes (`pacing::check_cost`).
    pub cost: i64,
    /// See [`endpoint_key`].
    pub endpoint: String,
    /// Each region stops after this many failed checks.
    pub max_failures: u32,
    pub requested_at: Timestamp,
    pub expires_at: Timestamp,
    /// See [`RecentRound::reserved_for`].
    pub reserved_for: Audience,
}

/// A request for a round of checks, and the `(region ID, agent ID)` pairs that will run them.
pub type PlannedRound = (NewConfirmation, Vec<(RegionId, String)>);

/// What caused a round to be requested.
#[derive(Debug, Clone, Copy)]
pub(super) enum Origin<'a> {
    Failure { region_id: RegionId, agent_id: &'a str },
    Trigger(Trigger),
}

impl<'a> Origin<'a> {
    fn as_str(self) -> &'a str {
        match self {
            Self::Failure { agent_id, .. } => agent_id,
            Self::Trigger(trigger) => trigger.as_str(),
        }
    }

    fn is_allowed(self, counts: ConfirmationCounts) -> bool {
        match self {
            Self::Failure { .. } => counts.reached_limit().is_none(),
            Self::Trigger(trigger) => counts.allows(trigger),
        }
    }
}

impl ConfirmationBudget {
    /// Returns `true` if rounds for this many monitors could reach a shared limit, so that
    /// `audiences` must be loaded.
    pub fn may_need_reserves(&self, monitor_count: usize) -> bool {
        self.recent_rounds.len() + monitor_count >= MAX_PER_AGENT as usize
    }

    /// Returns whether the limits leave room for a recheck, whatever the load on the monitor's host.
    pub fn recheck_availability(&self, monitor_id: MonitorId) -> RecheckAvailability {
        if self.has_room_in_limits(monitor_id, Origin::Trigger(Trigger::Recheck)) {
            RecheckAvailability::Available
        } else {
            RecheckAvailability::RateLimited
        }
    }

    /// Returns the hosts whose usual check rate must be loaded before planning rounds for
    /// `monitors`. The other hosts stay within the minimum allowance.
    pub fn hosts_to_measure<'a>(
        &self,
        monitors: impl Iterator<Item = &'a MonitorWithRegions>,
    ) -> Vec<String> {
        let mut round_counts: BTreeMap<String, u32> = BTreeMap::new();
        for monitor in monitors {
            *round_counts.entry(monitor.spec.connection_host()).or_default() += 1;
        }
        for round in &self.recent_rounds {
            round_counts.get_mut(&round.host).into_iter().for_each(|count| *count += 1);
        }

        let busy_hosts = round_counts.into_iter().filter(|(_, count)| *count > MAX_PER_HOST / 2);
        busy_hosts.map(|(host, _)| host).collect()
    }

    /// Returns `true` if the organisation's limit allows another round for `trigger`.
    pub(super) fn has_room_for(&self, trigger: Trigger) -> bool {
        self.count(Origin::Trigger(trigger), None).allows(trigger)
    }

    /// Returns `true` if the shared limits or the monitor's reserve allow another round.
    pub(super) fn has_room_in_limits(&self, monitor_id: MonitorId, origin: Origin<'_>) -> bool {
        let reserved_count = self.count_reserved(monitor_id);
        origin.is_allowed(ConfirmationCounts { reserved_count, ..self.count(origin, None) })
    }

    /// Counts the recent rounds that the monitor's audience took from its reserve. Returns `None`
    /// if the reserve is unavailable.
    fn count_reserved(&self, monitor_id: MonitorId) -> Option<u32> {
        let audience = self.audiences.get(&monitor_id)?;
        let mut total = 0;
        let mut count = 0;
        for round in &self.recent_rounds {
            if !round.reserved_for.is_unset() && self.now - round.requested_at < RATE_LIMIT_WINDOW {
                total += 1;
                count += u32::from(round.reserved_for == *audience);
            }
        }
        (total < MAX_RESERVED).then_some(count)
    }

    /// Returns the counts that limit a round of up to `max_failures` checks per region.
    pub(super) fn counts_for(
        &self,
        monitor: &MonitorWithRegions,
        origin: Origin<'_>,
        max_failures: u32,
    ) -> ConfirmationCounts {
        let host = monitor.spec.connection_host();
        let counts = self.count(origin, Some(&host));
        let max_checks = max_checks(max_failures, self.current_agents(monitor).count());
        ConfirmationCounts {
            host_checks: counts.host_checks.saturating_add(max_checks),
            usual_checks: self.usual_checks.get(&host).copied().unwrap_or(0),
            reserved_count: self.count_reserved(monitor.monitor_id),
            ..counts
        }
    }

    /// Counts the recent rounds that share a budget with `origin`. Checks after a suppression have
    /// a budget of their own.
    pub(super) fn count(&self, origin: Origin<'_>, host: Option<&str>) -> ConfirmationCounts {
        let origin = origin.as_str();
        let is_fresh = |origin: &str| origin == Trigger::SuppressionEnded.as_str();
        let rounds = self.recent_rounds.iter();

        let mut counts = ConfirmationCounts::default();
        for round in rounds.filter(|round| is_fresh(&round.origin) == is_fresh(origin)) {
            let age = self.now - round.requested_at;
            let is_same_host = Some(&*round.host) == host;
            if is_same_host && age < HOST_LOAD_WINDOW {
                counts.host_count += 1;
                counts.host_checks = counts.host_checks.saturating_add(round.max_checks);
            }
            if age < RATE_LIMIT_WINDOW && round.reserved_for.is_unset() {
                counts.agent_count += u32::from(round.origin == origin);
                counts.organisation_count += 1;
            }
        }
        counts
    }

    /// Plans a round and charges it to the budget. Returns `None` if no agent can run it.
    pub(super) fn start_round(
        &mut self,
        monitor: &MonitorWithRegions,
        origin: Origin<'_>,
        max_failures: u32,
        new_id: &mut dyn FnMut() -> ConfirmationId,
    ) -> Option<PlannedRound> {
        let agents = self.current_agents(monitor);
        let regions: Vec<(RegionId, String)> =
            agents.map(|target| (target.region_id, target.agent_id.clone())).collect();
        let (first_region, _) = regions.first()?;
        let timeout = TimeDelta::from_std(monitor.spec.timeout().0);
        let lifetime =
            max_duration(max_failures, timeout).min(TimeDelta::from_std(MAX_CONFIRMATION_TTL));

        let needs_reserve = !origin.is_allowed(self.count(origin, None));
        let audience = self.audiences.get(&monitor.monitor_id).filter(|_| needs_reserve);

        let round = NewConfirmation {
            id: new_id(),
            monitor_id: monitor.monitor_id,
            revision: monitor.revision,
            region_id: match origin {
                Origin::Failure { region_id, .. } => region_id,
                Origin::Trigger(_) => *first_region,
            },
            agent_id: origin.as_str().to_owned(),
            host: monitor.spec.connection_host(),
            target_host: monitor.spec.target_host(),
            cost: check_cost(&monitor.spec),
            endpoint: endpoint_key(&monitor.spec),
            max_failures,
            requested_at: self.now,
            expires_at: self.now.saturating_add(lifetime),
            reserved_for: audience.copied().unwrap_or_default(),
        };
        self.recent_rounds.push(RecentRound {
            monitor_id: round.monitor_id,
            origin: round.agent_id.clone(),
            host: round.host.clone(),
            max_checks: max_checks(max_failures, regions.len()),
            requested_at: self.now,
            is_held: true,
            reserved_for: round.reserved_for,
        });
        Some((round, regions))
    }

    pub(super) fn last_confirmation(
        &self,
        monitor: &MonitorWithRegions,
    ) -> Option<LastConfirmation> {
        let (revision, last) = self.latest_by_monitor.get(&monitor.monitor_id)?;
        // Agents cancel an unfinished round when its revision is replaced, so it must be repeated.
        let is_cancelled = last.active && *revision != monitor.revision;
        (!is_cancelled).then_some(*last)
    }

    /// Returns the monitor's agents that run its current revision.
    fn current_agents(
        &self,
        monitor: &MonitorWithRegions,
    ) -> impl Iterator<Item = &ConfirmationTarget> {
        self.targets.iter().filter(|target| {
            (target.monitor_id, target.revision) == (monitor.monitor_id, monitor.revision)
        })
    }
}

/// Returns the most checks that a round can run in `region_count` regions.
pub fn max_checks(max_failures: u32, region_count: usize) -> u32 {
    max_failures.saturating_mul(u32::try_from(region_count).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minimum_allowance_is_not_added_to_exhausted_host_budget() {
        let round = |number| RecentRound {
            is_held: false,
            reserved_for: Audience::default(),
            monitor_id: MonitorId::from_u128(number),
            origin: Trigger::HostOutage.as_str().to_owned(),
            host: "edge.example".to_owned(),
            max_checks: 4,
            requested_at: Timestamp::UNIX_EPOCH,
        };
        let allows_recheck_after = |seconds| {
            let budget = ConfirmationBudget {
                now: Timestamp::from_secs(seconds),
                recent_rounds: (0..40).map(round).collect(),
                ..ConfirmationBudget::default()
            };
            let counts = budget.count(Origin::Trigger(Trigger::Recheck), Some("edge.example"));
            ConfirmationCounts { usual_checks: 80, ..counts }.allows(Trigger::Recheck)
        };

        assert!(!allows_recheck_after(62), "the checks may have run less than a minute ago");
        assert!(allows_recheck_after(80));
    }
}
