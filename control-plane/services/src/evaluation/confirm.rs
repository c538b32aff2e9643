//! Plans and stores requests for confirmation checks.
//!
//! The caller must have locked the monitors. If the rate limits allow any new checks, the
//! organisation is also locked until the commit. This serialises decisions across replicas, so that
//! the limits apply to all replicas combined.

use super::LoadedMonitor;
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::confirmation::RATE_LIMIT_WINDOW;
use hyperverge_control_core::evaluation::{ConfirmationBudget, confirm};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{StoreError, Tx, confirmations, organisations};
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
/// due for a recheck.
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

    let mut budget = load_budget(tx, organisation_id, now).await?;
    let eligible_monitors = candidates
        .clone()
        .filter(|monitor| budget.has_capacity(&monitor.snapshot.monitor, &monitor.changes));
    let eligible_ids: Vec<MonitorId> =
        eligible_monitors.map(|monitor| monitor.snapshot.monitor.monitor_id).collect();
    // Skip the lock if no monitor is eligible for a confirmation check. This is common in a large
    // outage, where the rate limits have usually been reached already.
    if !eligible_ids.is_empty() {
        organisations::lock(tx, organisation_id).await?;
        budget = load_budget(tx, organisation_id, now).await?;
        budget.targets =
            confirmations::confirmation_targets(tx, organisation_id, eligible_ids).await?;
    }
    budget.latest_by_monitor = confirmations::load_latest(tx, organisation_id, ids, now).await?;

    let evaluated_monitors =
        candidates.map(|monitor| (&monitor.snapshot.monitor, &monitor.changes));
    let plan = confirm(evaluated_monitors, budget, &mut clock::new_id, now);
    for (confirmation, regions) in &plan.requested {
        confirmations::start_round(tx, organisation_id, confirmation, regions).await?;
        stats.requested_count += 1;
    }
    for skipped_confirmation in &plan.skipped {
        *stats.skipped_by_reason.entry(skipped_confirmation.reason.as_str()).or_default() += 1;
    }
    confirmations::record_skipped(tx, organisation_id, &plan.skipped, now).await?;
    Ok(stats)
}

/// Loads the number of recent confirmation checks, for rate limiting. The other fields of the
/// returned budget are left empty.
pub(super) async fn load_budget(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<ConfirmationBudget, StoreError> {
    let recent_counts =
        confirmations::count_recent(tx, organisation_id, now.saturating_sub(RATE_LIMIT_WINDOW))
            .await?;
    Ok(ConfirmationBudget { recent_requests: recent_counts, ..ConfirmationBudget::default() })
}
