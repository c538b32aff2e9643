//! Re-evaluates monitors whose results have gone stale or have resumed, and requests any rechecks
//! that are due.
//!
//! A monitor is only loaded if its status could change, for one of these reasons:
//!
//! - It isn't up.
//! - One of its regions isn't steadily up.
//! - One of its agents is behind with its results.
//!
//! Normally no monitors qualify, but all of them do if every agent is offline. Each run therefore
//! handles a limited number, and the next run resumes from a cursor.

use super::begin_with_lease;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::overload::DELAYED_RESULT_THRESHOLD;
use hyperverge_control_services::evaluation;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::leases::Lease;
use hyperverge_control_store::{StoreError, states};
use std::collections::BTreeMap;

/// Maximum number of monitors evaluated per transaction.
const BATCH_SIZE: usize = 250;
/// Maximum number of monitors evaluated per organisation in each run.
const MAX_EVALUATED_PER_RUN: i64 = 1_000;
/// Maximum number of monitors scanned for stale results in each run.
const MAX_SCANNED_PER_RUN: i64 = 12_000;

/// The monitor ID after which the next run resumes, keyed by organisation ID.
pub type Cursor = BTreeMap<OrganisationId, MonitorId>;

/// Re-evaluates the next batch of an organisation's due monitors.
pub(super) async fn run_once(
    shared: &Shared,
    lease: &Lease,
    organisation_id: OrganisationId,
    cursor: &mut Cursor,
) -> Result<(), StoreError> {
    let group_wait = shared.settings().correlator.group_wait();
    let after_id = cursor.get(&organisation_id).copied().unwrap_or(MonitorId::nil());

    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let fresh_range = now - DELAYED_RESULT_THRESHOLD..=now + DELAYED_RESULT_THRESHOLD;
    let scan_end =
        states::nth_id_after(&mut tx, organisation_id, after_id, MAX_SCANNED_PER_RUN).await?;
    let id_range = (after_id, scan_end.unwrap_or(MonitorId::max()));
    let due_monitor_ids = states::due_for_evaluation(
        &mut tx,
        organisation_id,
        fresh_range,
        id_range,
        MAX_EVALUATED_PER_RUN,
    )
    .await?;
    drop(tx);

    match due_monitor_ids
        .last()
        .filter(|_| due_monitor_ids.len() as i64 == MAX_EVALUATED_PER_RUN)
        .copied()
        .or(scan_end)
    {
        Some(resume_after) => cursor.insert(organisation_id, resume_after),
        None => cursor.remove(&organisation_id),
    };

    for ids in due_monitor_ids.chunks(BATCH_SIZE).map(<[MonitorId]>::to_vec) {
        let Some(mut tx) = begin_with_lease(shared, lease).await? else { return Ok(()) };
        let now = tx.now().await?;
        let (summary, requested_rechecks) =
            evaluation::evaluate_and_recheck(&mut tx, organisation_id, ids, group_wait, now)
                .await?;
        tx.commit().await?;

        summary.record_metrics(&shared.metrics);
        if requested_rechecks > 0 {
            shared.metrics.confirmations_requested_total.inc_by(requested_rechecks);
            shared.wake_signals.confirmations.notify_one();
        }
        if summary.queued_notifications > 0 {
            shared.wake_signals.correlator.notify_one();
        }
    }
    Ok(())
}
