//! Recalculates invalidated verdict history, using `hyperverge_control_core::record`.
//!
//! Each run claims a batch of invalidated monitors, recalculates their history without holding
//! locks (`compute`), and writes the results in one short transaction (`apply`). History written by
//! an older version is only recalculated when nothing else is due.

mod apply;
mod compute;
mod parts;
mod repair;

use crate::limits::{RECORD_MARKS, RECORD_ROUND, UPGRADE_ROUND};
use crate::table::RECORD;
use crate::task::Backlog;
use compute::Step;
use hyperverge_control_base::{clock, telemetry};
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::record::{self, ClaimedMark};
use hyperverge_control_store::{StoreError, leases};
use hyperverge_logging::error;

/// Maximum number of monitors loaded by each batched query.
const AT_ONCE: usize = 50;

/// Recalculates a batch of history if this process holds the lease. Returns `true` if there was any
/// work.
pub async fn round(shared: &Shared, holder: ProcessId) -> Result<bool, StoreError> {
    Ok(work(shared, holder).await? != Backlog::Empty)
}

pub(crate) async fn work(shared: &Shared, holder: ProcessId) -> Result<Backlog, StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let is_upgrade = !record::any_due(&mut tx, false, now).await?;
    if is_upgrade && !record::any_due(&mut tx, true, now).await? {
        return Ok(Backlog::Empty);
    }
    drop(tx);

    let mut tx = shared.store.begin().await?;
    let lease = RECORD.lease(&mut tx, holder).await?;
    let Some(lease) = lease else { return Ok(Backlog::Empty) };
    let claimed = record::claim(&mut tx, is_upgrade, RECORD_MARKS, now).await?;
    tx.commit().await?;

    let mut steps = compute_some(shared, &claimed, is_upgrade).await?;

    let mut tx = shared.store.begin().await?;
    if !leases::lock_if_held(&mut tx, &lease).await? {
        return Ok(Backlog::Empty);
    }
    steps.sort_by_key(|(claimed, _)| (claimed.organisation_id, claimed.monitor_id));
    let mut summary = EvaluationSummary::default();
    let wait = shared.settings().correlator.group_wait();
    for steps in steps.chunk_by(|a, b| a.0.organisation_id == b.0.organisation_id) {
        summary.merge(apply::apply(&mut tx, steps, is_upgrade, wait).await?);
    }
    tx.commit().await?;

    summary.record_metrics(&shared.metrics);
    if summary.intents > 0 {
        shared.wake.correlator.notify_one();
    }
    Ok(if is_upgrade || summary.intents > 0 { Backlog::Urgent } else { Backlog::CanWait })
}

/// Recalculates as many of the claims as fit within the run's time budget.
async fn compute_some(
    shared: &Shared,
    claimed: &[ClaimedMark],
    is_upgrade: bool,
) -> Result<Vec<(ClaimedMark, Step)>, StoreError> {
    let (time, mut at_once) = if is_upgrade { (UPGRADE_ROUND, 1) } else { (RECORD_ROUND, AT_ONCE) };
    let (began, mut steps) = (clock::monotonic(), Vec::new());
    while let rest @ [first, ..] = &claimed[steps.len()..] {
        let organisation_id = first.organisation_id;
        let count = rest.iter().take_while(|it| it.organisation_id == organisation_id).count();
        match compute::steps(shared, organisation_id, &rest[..count.min(at_once)]).await {
            // Retry one monitor at a time, so that a monitor with unreadable data doesn't block the
            // others.
            Err(StoreError::Column { .. }) if at_once > 1 => at_once = 1,
            Err(error @ StoreError::Column { .. }) => {
                let error = telemetry::error_chain(&error);
                error!(monitor = %first.monitor_id, error, "history cannot be computed");
                steps.push((*first, Step::Waits));
            }
            some => steps.extend(some?),
        }
        if !steps.is_empty() && began.elapsed() >= time {
            break;
        }
    }
    Ok(steps)
}
