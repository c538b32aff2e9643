//! Plans checks that run ahead of a monitor's schedule, so that alerts don't depend on the order
//! in which monitors happen to be checked.
//!
//! Once two monitors on a host fail, [`early_checks`] selects the host's other monitors. The paging
//! planner requests the remaining kinds of [`ExtraCheck`].

use super::budget::{ConfirmationBudget, Origin, PlannedRound};
use super::confirm::failures_to_confirm;
use super::{Confirmations, MonitorChanges, MonitorWithRegions};
use crate::correlation::confirmation::{LastConfirmation, MAX_PER_ORGANISATION};
use crate::correlation::{ExtraCheck, RecentRound, Trigger, Verdict, accepts_extra_checks};
use crate::ids::{ConfirmationId, MonitorId};
use crate::time::{TimeDelta, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// Failures on one host belong to the same outage if they started within this time.
pub const HOST_OUTAGE_WINDOW: TimeDelta = TimeDelta::from_mins(2);

/// Maximum number of a host's monitors to load. The organisation's limit allows fewer rounds than
/// this within [`HOST_OUTAGE_WINDOW`].
pub const MAX_HOST_MONITORS: u32 = 2 * MAX_PER_ORGANISATION;

/// Maximum number of hosts examined for an outage in one transaction.
const MAX_SUSPECTED_HOSTS: usize = 8;

/// Number of failing monitors that suggests an outage of their host.
const MIN_FAILING_MONITORS: usize = 2;

/// How long a monitor that passed an early check is left alone. Otherwise, intermittent failures
/// on a busy host would trigger early checks every minute.
const EARLY_CHECK_COOLDOWN: TimeDelta = TimeDelta::from_mins(5);

/// The state of a monitor on a host that may have an outage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HostMonitor {
    pub monitor_id: MonitorId,
    pub verdict: Verdict,
    /// When the verdict last changed.
    pub since: Timestamp,
    /// The latest time at which a region that is still failing started to fail.
    pub failing_since: Option<Timestamp>,
    pub last_round: Option<LastConfirmation>,
}

/// Returns the checks to run on a host, which are none unless several of its monitors have just
/// started failing.
pub fn early_checks(monitors: &[HostMonitor], now: Timestamp) -> Vec<ExtraCheck> {
    let failure_starts = monitors.iter().filter_map(|monitor| monitor.failing_since);
    let recent_starts: Vec<Timestamp> =
        failure_starts.filter(|at| now - *at < HOST_OUTAGE_WINDOW).collect();
    let outage_start = recent_starts.iter().min();
    let Some(&since) = outage_start.filter(|_| recent_starts.len() >= MIN_FAILING_MONITORS) else {
        return Vec::new();
    };

    let passed_early_check = |monitor: &HostMonitor| {
        monitor.last_round.is_some_and(|round| {
            round.is_early
                && monitor.failing_since.is_none()
                && monitor.since < round.requested_at
                && now - round.requested_at < EARLY_CHECK_COOLDOWN
        })
    };
    monitors
        .iter()
        .filter(|monitor| monitor.verdict != Verdict::Down && !passed_early_check(monitor))
        .map(|monitor| ExtraCheck {
            monitor_id: monitor.monitor_id,
            trigger: Trigger::HostOutage,
            since,
        })
        .collect()
}

impl ConfirmationBudget {
    /// Returns the hosts on which a monitor has just started failing, and whose other monitors
    /// haven't recently been checked early.
    pub fn suspected_hosts<'a>(
        &self,
        evaluated_monitors: impl Iterator<Item = (&'a MonitorWithRegions, &'a MonitorChanges)>,
        confirmations: &Confirmations,
    ) -> Vec<String> {
        if !self.has_room_for(Trigger::HostOutage) {
            return Vec::new();
        }

        let confirmed_ids: BTreeSet<MonitorId> =
            confirmations.requested.iter().map(|(round, _)| round.monitor_id).collect();
        let new_failures = evaluated_monitors.filter(|(monitor, changes)| {
            // With `fail_after: 1`, a monitor can go down without any confirmation.
            let went_down = changes.input.as_ref().is_some_and(|input| {
                let previous_verdict =
                    input.open_incident.as_ref().map(|incident| incident.verdict);
                input.evaluation.verdict == Verdict::Down && previous_verdict != Some(Verdict::Down)
            });
            !changes.failure_streaks.is_empty()
                && (went_down || confirmed_ids.contains(&monitor.monitor_id))
        });
        let mut hosts: BTreeSet<String> =
            new_failures.map(|(monitor, _)| monitor.spec.connection_host()).collect();

        let rounds = self.recent_rounds.iter();
        for round in rounds.filter(|round| round.origin == Trigger::HostOutage.as_str()) {
            hosts.remove(&round.host);
        }
        hosts.into_iter().take(MAX_SUSPECTED_HOSTS).collect()
    }

    /// Removes the checks that a recent round satisfies or that the organisation's limit rules
    /// out. Only requires `recent_rounds` to be loaded.
    pub fn retain_needed(&self, checks: &mut Vec<ExtraCheck>) {
        let mut has_room: BTreeMap<Trigger, bool> = BTreeMap::new();
        checks.retain(|check| {
            *has_room.entry(check.trigger).or_insert_with(|| self.has_room_for(check.trigger))
                && !self.is_satisfied(check)
        });
        checks.truncate(MAX_HOST_MONITORS as usize);
    }

    /// Plans a round for each of `checks` that the limits allow. Monitors that others depend on go
    /// first, because their result decides who is notified.
    pub fn plan_extra_checks(
        &mut self,
        checks: &[ExtraCheck],
        monitors: &[MonitorWithRegions],
        new_id: &mut dyn FnMut() -> ConfirmationId,
    ) -> Vec<PlannedRound> {
        let parents: BTreeSet<&String> =
            monitors.iter().flat_map(|monitor| &monitor.spec.depends_on).collect();
        let by_id: BTreeMap<MonitorId, &MonitorWithRegions> =
            monitors.iter().map(|monitor| (monitor.monitor_id, monitor)).collect();
        let mut requests: Vec<(&ExtraCheck, &MonitorWithRegions)> = checks
            .iter()
            .filter_map(|check| Some((check, *by_id.get(&check.monitor_id)?)))
            .collect();
        requests.sort_by_key(|(_, monitor)| !parents.contains(&monitor.spec.name));

        requests
            .into_iter()
            .filter_map(|(check, monitor)| self.try_extra_check(check, monitor, new_id))
            .collect()
    }

    fn try_extra_check(
        &mut self,
        check: &ExtraCheck,
        monitor: &MonitorWithRegions,
        new_id: &mut dyn FnMut() -> ConfirmationId,
    ) -> Option<PlannedRound> {
        let origin = Origin::Trigger(check.trigger);
        let max_failures =
            if check.trigger.is_early_check() { failures_to_confirm(monitor) } else { 1 };
        let is_allowed = accepts_extra_checks(&monitor.spec)
            && !self.is_satisfied(check)
            && !self.last_confirmation(monitor).is_some_and(|last| last.active)
            && self.counts_for(monitor, origin, max_failures).allows(check.trigger);
        is_allowed.then(|| self.start_round(monitor, origin, max_failures, new_id))?
    }

    fn is_satisfied(&self, check: &ExtraCheck) -> bool {
        // A round of single checks can't take a monitor down, so it doesn't replace an early check.
        let is_sufficient = |round: &RecentRound| {
            !check.trigger.is_early_check()
                || Trigger::from_origin(&round.origin)
                    .map_or(!round.origin.is_empty(), Trigger::is_early_check)
        };
        self.recent_rounds.iter().any(|round| {
            round.monitor_id == check.monitor_id
                && round.requested_at >= check.since
                && is_sufficient(round)
        })
    }
}
