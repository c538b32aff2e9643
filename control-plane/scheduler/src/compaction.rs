//! Compacts older checks to a few bytes each, and deletes expired checks.
//!
//! Each run compacts a batch of due checks, then converts a batch of results from the legacy
//! format. Reading and encoding happen before the write transaction to keep locks short. If the
//! process exits between the two, the database is unchanged.

use crate::limits::{
    COMPACTION_INTERVAL, CONVERSION_BATCH_SIZE, MAX_CHECKS_PER_COMPACTION,
    MAX_SERIES_PER_COMPACTION, MIN_COMPACTION_AGE,
};
use crate::table::COMPACTION;
use crate::task::{TaskContext, TaskResult, Worker};
use async_trait::async_trait;
use hyperverge_control_core::correlation::Thresholds;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, ProcessId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_core::uptime::{VerdictChange, reconstruct_changes};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::compaction::{self, PackedChecks};
use hyperverge_control_store::leases::{self, Lease};
use hyperverge_control_store::sealing::RedactionStep;
use hyperverge_control_store::{StoreError, Tx, history, monitors, results, uptime};
use std::sync::{Mutex, PoisonError};
use tracing::info;

const DAY: TimeDelta = TimeDelta::from_days(1);

/// Progress of the legacy result conversion, kept in memory between runs.
#[derive(Debug, Default)]
pub struct Progress {
    /// The monitor whose legacy results are being converted.
    monitor: Option<MonitorId>,
    /// Number of results converted since progress was last logged.
    converted_count: u64,
}

/// The compaction task and its in-memory state.
#[derive(Debug, Default)]
pub(crate) struct Compactor(Mutex<Progress>);

#[async_trait]
impl Worker for Compactor {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        Ok(run_once(&context.shared, context.shared.instance_id, &self.0).await?.into())
    }
}

/// Runs one compaction pass if this process holds the lease. Returns `true` if more work remains.
pub async fn run_once(
    shared: &Shared,
    process_id: ProcessId,
    progress: &Mutex<Progress>,
) -> Result<bool, StoreError> {
    let mut tx = shared.store.begin_unsynced().await?;
    let lease = COMPACTION.acquire_lease(&mut tx, process_id).await?;
    tx.commit().await?;
    let Some(lease) = lease else { return Ok(false) };
    let has_more_checks = compact(shared, &lease).await?;
    Ok(convert_legacy_results(shared, &lease, progress).await?
        || redact_legacy_results(shared, &lease).await?
        || has_more_checks)
}

/// Redacts secrets from a batch of results stored by an older version.
async fn redact_legacy_results(shared: &Shared, lease: &Lease) -> Result<bool, StoreError> {
    let step = RedactionStep::read(&mut shared.store.read().await?).await?;
    let Some(step) = step else { return Ok(false) };

    let mut tx = shared.store.begin().await?;
    if !leases::lock_if_held(&mut tx, lease).await? {
        return Ok(false);
    }
    let has_more = step.write(&mut tx).await?;
    tx.commit().await?;
    if !has_more {
        info!("redacted cookies and tokens from stored check results");
    }
    Ok(has_more)
}

/// Compacts the time series that have gone longest without compaction. Returns `true` if more work
/// remains.
async fn compact(shared: &Shared, lease: &Lease) -> Result<bool, StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let retention_time = hyperverge_control_store::retention::now(&mut tx).await?;
    let cutoff = now - TimeDelta::from_std(COMPACTION_INTERVAL);
    let due_series = compaction::list_due(&mut tx, cutoff, MAX_SERIES_PER_COMPACTION).await?;

    let mut packed_batches = Vec::new();
    let mut check_count = 0;
    let compact_before = (now - TimeDelta::from_std(MIN_COMPACTION_AGE)).to_micros();
    for series in &due_series {
        // Give each series the full limit, because compacting it in parts would re-encode the same
        // day repeatedly.
        let batch =
            compaction::pack(&mut tx, series, compact_before, MAX_CHECKS_PER_COMPACTION).await?;
        check_count += batch.check_count;
        packed_batches.push(batch);
        if check_count >= MAX_CHECKS_PER_COMPACTION {
            break;
        }
    }
    drop(tx);
    if packed_batches.is_empty() {
        return Ok(false);
    }

    let has_more = packed_batches.len() < due_series.len()
        || due_series.len() as i64 >= MAX_SERIES_PER_COMPACTION
        || packed_batches.iter().any(|batch: &PackedChecks| batch.has_more);
    let retention = shared.settings().retention.clone();
    let retention_cutoff = |days: u32| retention_time - i64::from(days) * DAY;

    let mut tx = shared.store.begin().await?;
    if !leases::lock_if_held(&mut tx, lease).await? {
        return Ok(false);
    }
    let mut deleted_count = 0;
    for (batch, series) in packed_batches.into_iter().zip(&due_series) {
        compaction::write(&mut tx, batch, now).await?;
        let results_cutoff = retention_cutoff(retention.results_days);
        let summaries_cutoff = retention_cutoff(retention.uptime_days);
        deleted_count +=
            compaction::delete_expired(&mut tx, series, results_cutoff, summaries_cutoff).await?;
    }
    tx.commit().await?;

    shared.metrics.results_compacted_total.inc_by(check_count as u64);
    let counter = &shared.metrics.retention_rows_deleted_total;
    counter.with_label_values(&["results"]).inc_by(deleted_count);
    Ok(has_more)
}

/// Converts a batch of results from the legacy storage format.
async fn convert_legacy_results(
    shared: &Shared,
    lease: &Lease,
    progress: &Mutex<Progress>,
) -> Result<bool, StoreError> {
    let mut tx = shared.store.read().await?;
    let Some(packed_batch) = compaction::pack_legacy(&mut tx, CONVERSION_BATCH_SIZE).await? else {
        let mut progress = progress.lock().unwrap_or_else(PoisonError::into_inner);
        if progress.monitor.take().is_some() {
            let results = std::mem::take(&mut progress.converted_count);
            shared.metrics.conversion_monitors_left.set(0);
            info!(results, "finished migrating check results to the new storage format");
        }
        return Ok(false);
    };

    let (organisation_id, monitor_id, _) = packed_batch.series_key;
    let is_new_monitor = {
        let progress = progress.lock().unwrap_or_else(PoisonError::into_inner);
        progress.monitor != Some(monitor_id)
    };
    // The verdicts must be rebuilt before any of the monitor's results are converted.
    let legacy_verdicts = if is_new_monitor {
        rebuild_legacy_verdicts(&mut tx, organisation_id, monitor_id).await?
    } else {
        Vec::new()
    };
    let remaining_monitors = if is_new_monitor {
        Some(monitors::count_from(&mut tx, organisation_id, monitor_id).await?)
    } else {
        None
    };
    drop(tx);

    let results = packed_batch.result_count;
    let mut tx = shared.store.begin().await?;
    if !leases::lock_if_held(&mut tx, lease).await? {
        return Ok(false);
    }
    uptime::backfill(&mut tx, organisation_id, monitor_id, &legacy_verdicts).await?;
    compaction::write_legacy(&mut tx, packed_batch).await?;
    tx.commit().await?;

    shared.metrics.results_converted_total.inc_by(results);
    let mut progress = progress.lock().unwrap_or_else(PoisonError::into_inner);
    progress.converted_count += results;
    if let Some(monitors) = remaining_monitors {
        progress.monitor = Some(monitor_id);
        shared.metrics.conversion_monitors_left.set(monitors);
        let results = std::mem::take(&mut progress.converted_count);
        info!(
            results,
            monitors_left = monitors,
            "migrating check results to the new storage format"
        );
    }
    Ok(true)
}

/// Reconstructs a monitor's verdicts from its results and incidents, for the period before verdict
/// history was recorded.
async fn rebuild_legacy_verdicts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
) -> Result<Vec<VerdictChange>, StoreError> {
    let now = tx.now().await?;
    let revisions = history::load_revisions(tx, organisation_id, monitor_id, now).await?;
    let Some(latest) = revisions.last() else { return Ok(Vec::new()) };
    let max_gap = Thresholds::from_spec(&latest.spec).stale_after;
    let monitored_ranges =
        results::monitored_periods(tx, organisation_id, monitor_id, max_gap).await?;
    let incidents = uptime::past_incidents(tx, organisation_id, monitor_id).await?;
    Ok(reconstruct_changes(&monitored_ranges, &incidents))
}
