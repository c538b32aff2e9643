//! Decides which monitors get confirmation checks after one of their regions starts failing.
//!
//! A confirmation is one round of checks in all of a monitor's regions, so one is enough even if
//! several regions start failing. The failing regions are tried in turn, because a region's agent
//! may be distrusted or rate limited.
//!
//! Each new confirmation immediately counts towards the rate limits. One batch with a thousand
//! first failures therefore triggers no more confirmations than a thousand batches with one each.

use super::{FailureStreak, MonitorChanges, Rechecks, WatchedMonitor};
use crate::correlation::Evaluation;
use crate::correlation::confirmation::{
    Decision, Input, Last, RECHECK_ORIGIN, Recent, SkipReason, ask, lasts_ms, may_recheck,
};
use crate::failure_rate::RateRule;
use crate::ids::{ConfirmationId, MonitorId, RegionId};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::BURST_CAPABILITY;
use hyperverge_protocol::limits::MAX_CONFIRMATION_TTL;
use std::collections::BTreeMap;

/// An organisation's recent confirmations, and the agents available to run more.
#[derive(Debug, Clone, Default)]
pub struct ConfirmationBudget {
    /// Recent confirmations, as `(triggering agent ID, target host, count)`.
    pub recent: Vec<(String, String, u32)>,
    /// The latest failure confirmation and the revision that it checked, keyed by monitor ID.
    pub newest: BTreeMap<MonitorId, (i64, Last)>,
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

/// A confirmation to request.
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
    pub failures: u32,
    pub asked_at: Timestamp,
    pub expires_at: Timestamp,
}

/// A confirmation and the `(region ID, agent ID)` pairs that will run it.
type Round = (NewConfirmation, Vec<(RegionId, String)>);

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
    pub asked: Vec<Round>,
    pub skipped: Vec<SkippedConfirmation>,
}

/// Plans confirmations for a batch of evaluated monitors from one organisation.
pub fn confirm<'a>(
    evaluated: impl Iterator<Item = (&'a WatchedMonitor, &'a MonitorChanges)>,
    mut budget: ConfirmationBudget,
    new_id: &mut dyn FnMut() -> ConfirmationId,
    now: Timestamp,
) -> Confirmations {
    let mut confirmations = Confirmations::default();
    for (monitor, changes) in evaluated {
        let Some(input) = &changes.input else { continue };
        let mut skipped = None;
        let asked = changes.streaks.iter().find_map(|streak| {
            match budget.decide(monitor, &input.evaluation, streak, new_id, now) {
                Ok(asked) => Some(asked),
                Err(reason) => {
                    skipped.get_or_insert((streak, reason));
                    None
                }
            }
        });

        let again = || changes.is_recheck_due.then(|| budget.recheck(monitor, new_id, now))?;
        if let Some((confirmation, regions)) = asked.or_else(again) {
            budget.recent.push((confirmation.agent_id.clone(), confirmation.host.clone(), 1));
            confirmations.asked.push((confirmation, regions));
        } else if let Some((streak, reason)) = skipped {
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
    /// Returns `true` if the rate limits allow a confirmation for `changes`. Only requires the
    /// `recent` field to be loaded.
    pub fn has_room(&self, monitor: &WatchedMonitor, changes: &MonitorChanges) -> bool {
        let host = monitor.spec.connection_host();
        changes.streaks.iter().any(|it| self.recent(&it.agent_id, &host).reached_limit().is_none())
            || (changes.is_recheck_due && self.rechecks(monitor) == Rechecks::Possible)
    }

    /// Returns whether the rate limits allow rechecking `monitor`. Only requires the `recent` field
    /// to be loaded.
    pub fn rechecks(&self, monitor: &WatchedMonitor) -> Rechecks {
        match self.recent(RECHECK_ORIGIN, &monitor.spec.connection_host()).allows_recheck() {
            true => Rechecks::Possible,
            false => Rechecks::Refused,
        }
    }

    fn decide(
        &self,
        monitor: &WatchedMonitor,
        evaluation: &Evaluation,
        streak: &FailureStreak,
        new_id: &mut dyn FnMut() -> ConfirmationId,
        now: Timestamp,
    ) -> Result<Round, SkipReason> {
        let spec = &monitor.spec;
        let seat = monitor.seats.iter().find(|seat| seat.region_id == Some(streak.region_id));
        let rule = RateRule::of(spec, &monitor.seats);
        let outage_after = rule.and_then(|rule| monitor.recent.outage_after(&rule));
        let input = Input {
            confirm: spec.policy.confirm,
            fail_after: outage_after.unwrap_or(spec.policy.fail_after.max(1)),
            timeout_ms: timeout_ms(monitor),
            evaluation: evaluation.clone(),
            distrusted: seat
                .and_then(|seat| seat.held.as_ref())
                .is_some_and(|held| held.distrusted),
            last: self.last(monitor),
            streak_began: streak.began_at,
            recent: self.recent(&streak.agent_id, &spec.connection_host()),
        };

        let failures = match ask(&input, now) {
            Decision::Skip(reason) => return Err(reason),
            Decision::Ask { failures, .. } => failures,
        };
        let origin = Some((streak.region_id, streak.agent_id.clone()));
        self.round(monitor, (origin, failures), new_id, now).ok_or(SkipReason::NobodyToAsk)
    }

    /// Plans one extra check in every region, if the rate limits allow it.
    fn recheck(
        &self,
        monitor: &WatchedMonitor,
        new_id: &mut dyn FnMut() -> ConfirmationId,
        now: Timestamp,
    ) -> Option<Round> {
        let recent = self.recent(RECHECK_ORIGIN, &monitor.spec.connection_host());
        let is_allowed = may_recheck(self.last(monitor), recent, now);
        is_allowed.then(|| self.round(monitor, (None, 1), new_id, now))?
    }

    /// Builds a confirmation round, or returns `None` if no agent can run it. `origin` is the
    /// region and agent whose failure triggered the round.
    fn round(
        &self,
        monitor: &WatchedMonitor,
        (origin, failures): (Option<(RegionId, String)>, u32),
        new_id: &mut dyn FnMut() -> ConfirmationId,
        now: Timestamp,
    ) -> Option<Round> {
        let regions = self.regions(monitor);
        let (first, _) = regions.first()?;
        let (region_id, agent_id) = origin.unwrap_or_else(|| (*first, RECHECK_ORIGIN.to_owned()));
        let life = TimeDelta::from_std(MAX_CONFIRMATION_TTL);
        let confirmation = NewConfirmation {
            id: new_id(),
            monitor_id: monitor.monitor_id,
            revision: monitor.revision,
            region_id,
            agent_id,
            host: monitor.spec.connection_host(),
            failures,
            asked_at: now,
            expires_at: now.saturating_add(lasts_ms(failures, timeout_ms(monitor)).min(life)),
        };
        Some((confirmation, regions))
    }

    fn last(&self, monitor: &WatchedMonitor) -> Option<Last> {
        let (revision, last) = self.newest.get(&monitor.monitor_id)?;
        // A confirmation for another revision says nothing about this revision, so don't treat it
        // as active.
        Some(Last { active: last.active && *revision == monitor.revision, ..*last })
    }

    fn recent(&self, agent_id: &str, host: &str) -> Recent {
        let count = |counts: &dyn Fn(&str, &str) -> bool| {
            let those = self.recent.iter().filter(|(agent, host, _)| counts(agent, host));
            those.fold(0, |sum: u32, (_, _, times)| sum.saturating_add(*times))
        };
        Recent {
            of_origin: count(&|agent, _| agent == agent_id),
            of_host: count(&|_, asked| asked == host),
            of_organisation: count(&|_, _| true),
        }
    }

    /// Returns the region and agent IDs of the monitor's agents that support confirmations.
    fn regions(&self, monitor: &WatchedMonitor) -> Vec<(RegionId, String)> {
        let able = |to: &&ConfirmationTarget| {
            (to.monitor_id, to.revision) == (monitor.monitor_id, monitor.revision)
                && to.capabilities.iter().any(|word| word == BURST_CAPABILITY)
        };
        let capable = self.targets.iter().filter(able);
        capable.map(|target| (target.region_id, target.agent_id.clone())).collect()
    }
}

fn timeout_ms(monitor: &WatchedMonitor) -> TimeDelta {
    TimeDelta::from_std(monitor.spec.timeout().0)
}
