//! Plans and stores requests for confirmation checks.
//!
//! The caller must have locked the monitors. If the rate limits allow any new checks, the
//! organisation is also locked until the commit. This serialises decisions across replicas, so that
//! the limits apply to all replicas combined.

use super::LoadedMonitor;
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::ExtraCheck;
use hyperverge_control_core::correlation::confirmation::HOST_LOAD_WINDOW;
use hyperverge_control_core::evaluation::{
    ConfirmationBudget, MonitorWithRegions, confirm, early_checks,
};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{
    StoreError, Tx, channels, confirmations, monitor_hosts, organisations, states,
};
use std::collections::BTreeMap;

/// Confirmation activity in a transaction, used to update metrics and wake tasks after the commit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConfirmationStats {
    pub requested_count: u64,
    /// Number of times that confirmation checks were skipped, keyed by reason.
    pub skipped_by_reason: BTreeMap<&'static str, u64>,
    /// Number of confirmation requests that have received results from all regions.
    pub completed_count: u64,
}

impl ConfirmationStats {
    pub fn add(&mut self, other: Self) {
        self.requested_count += other.requested_count;
        self.completed_count += other.completed_count;
        for (reason, count) in other.skipped_by_reason {
            *self.skipped_by_reason.entry(reason).or_default() += count;
        }
    }
}

/// Requests confirmation checks from all regions for each monitor that has started failing or is
/// due for a recheck, and early checks of the other monitors on a host that seems to have an outage.
pub async fn request_checks(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &[LoadedMonitor],
    now: Timestamp,
) -> Result<ConfirmationStats, StoreError> {
    let candidates = monitors.iter().filter(|monitor| monitor.changes.may_need_confirmation());
    let ids: Vec<MonitorId> =
        candidates.clone().map(|monitor| monitor.snapshot.monitor.monitor_id).collect();
    let mut stats = ConfirmationStats::default();
    if ids.is_empty() {
        return Ok(stats);
    }

    let mut budget = load_budget_with_reserves(tx, organisation_id, monitors, now).await?;
    let eligible_monitors: Vec<&MonitorWithRegions> = candidates
        .clone()
        .filter(|monitor| budget.may_start_round(&monitor.snapshot.monitor, &monitor.changes))
        .map(|monitor| &monitor.snapshot.monitor)
        .collect();
    // Skip the lock if no monitor is eligible for a confirmation check. This is common in a large
    // outage, where the rate limits have been reached or the monitors are already down.
    if !eligible_monitors.is_empty() {
        let locked_budget = lock_budget(tx, organisation_id, &eligible_monitors, now).await?;
        budget = ConfirmationBudget { audiences: budget.audiences, ..locked_budget };
    }
    budget.latest_by_monitor = confirmations::load_latest(tx, organisation_id, ids, now).await?;

    let evaluated_monitors =
        candidates.map(|monitor| (&monitor.snapshot.monitor, &monitor.changes));
    let plan = confirm(evaluated_monitors.clone(), &mut budget, &mut clock::new_id);
    let suspected_hosts = budget.suspected_hosts(evaluated_monitors, &plan);
    confirmations::start_rounds(tx, organisation_id, &plan.requested).await?;
    stats.requested_count += plan.requested.len() as u64;
    for skipped_confirmation in &plan.skipped {
        *stats.skipped_by_reason.entry(skipped_confirmation.reason.as_str()).or_default() += 1;
    }
    confirmations::record_skipped(tx, organisation_id, &plan.skipped, now).await?;

    let mut checks = Vec::new();
    for host in suspected_hosts {
        let host_monitors = monitor_hosts::load_states(tx, organisation_id, &host, now).await?;
        checks.extend(early_checks(&host_monitors, now));
    }
    stats.requested_count += request_extra_checks(tx, organisation_id, checks, now).await?;
    Ok(stats)
}

/// Requests the `checks` that are still needed and that the limits allow. Returns the number of
/// rounds requested.
///
/// Monitors that another transaction has locked are skipped, because waiting could deadlock. The
/// caller must not wait for any more monitor locks afterwards.
pub async fn request_extra_checks(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    mut checks: Vec<ExtraCheck>,
    now: Timestamp,
) -> Result<u64, StoreError> {
    if !checks.is_empty() {
        load_budget(tx, organisation_id, now).await?.retain_needed(&mut checks);
    }
    if checks.is_empty() {
        return Ok(0);
    }

    let ids = checks.iter().map(|check| check.monitor_id).collect();
    let locked_states = states::lock_available(tx, organisation_id, ids).await?;
    let ids: Vec<MonitorId> = locked_states.iter().map(|state| state.monitor_id).collect();
    let monitors = states::load_monitors(tx, organisation_id, &ids).await?;
    let mut budget = lock_budget(tx, organisation_id, &Vec::from_iter(&monitors), now).await?;
    budget.latest_by_monitor = confirmations::load_latest(tx, organisation_id, ids, now).await?;

    let rounds = budget.plan_extra_checks(&checks, &monitors, &mut clock::new_id);
    confirmations::start_rounds(tx, organisation_id, &rounds).await?;
    Ok(rounds.len() as u64)
}

/// Loads the recent rounds, and the audiences of `monitors` if they could need their reserves.
pub(super) async fn load_budget_with_reserves(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &[LoadedMonitor],
    now: Timestamp,
) -> Result<ConfirmationBudget, StoreError> {
    let mut budget = load_budget(tx, organisation_id, now).await?;
    if budget.may_need_reserves(monitors.len()) {
        let recipients = channels::load_recipient_resolver(tx, organisation_id, now).await?;
        let monitors = monitors.iter().map(|loaded| &loaded.snapshot.monitor);
        budget.audiences =
            recipients.audiences(monitors.map(|monitor| (monitor.monitor_id, &*monitor.spec)));
    }
    Ok(budget)
}

/// Loads the recent rounds, for rate limiting. The other fields of the budget are left empty.
async fn load_budget(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<ConfirmationBudget, StoreError> {
    let since = now.saturating_sub(HOST_LOAD_WINDOW);
    let recent_rounds = confirmations::load_recent(tx, organisation_id, since).await?;
    Ok(ConfirmationBudget { now, recent_rounds, ..ConfirmationBudget::default() })
}

/// Locks the organisation, and loads the limits and the agents for new rounds of `monitors`.
async fn lock_budget(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &[&MonitorWithRegions],
    now: Timestamp,
) -> Result<ConfirmationBudget, StoreError> {
    organisations::lock(tx, organisation_id).await?;
    let mut budget = load_budget(tx, organisation_id, now).await?;
    for host in budget.hosts_to_measure(monitors.iter().copied()) {
        let usual_checks = monitor_hosts::checks_per_minute(tx, organisation_id, &host).await?;
        budget.usual_checks.insert(host, usual_checks);
    }

    let ids = monitors.iter().map(|monitor| monitor.monitor_id).collect();
    budget.targets = confirmations::confirmation_targets(tx, organisation_id, ids).await?;
    Ok(budget)
}
