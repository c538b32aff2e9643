//! Compacts older checks to a few bytes each, and deletes expired checks.
//!
//! Each run compacts a batch of due checks, then converts a batch of results from the legacy
//! format. Reading and encoding happen before the write transaction to keep locks short. If the
//! process exits between the two, the database is unchanged.

use crate::limits::{
    MIN_COMPACTION_AGE, COMPACTED_CHECKS, COMPACTED_SERIES, COMPACTION_INTERVAL, CONVERTED_RESULTS,
};
use crate::table::COMPACTION;
use crate::task::{Outcome, Process, Worker};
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
use hyperverge_logging::info;
use std::sync::{Mutex, PoisonError};

const DAY_MS: TimeDelta = TimeDelta::from_days(1);

/// Progress of the legacy result conversion, kept in memory between runs.
#[derive(Debug, Default)]
pub struct Progress {
    /// The monitor whose legacy results are being converted.
    monitor: Option<MonitorId>,
    /// Number of results converted since progress was last logged.
    converted: u64,
}

/// The compaction task and its in-memory state.
#[derive(Debug, Default)]
pub(crate) struct Compactor(Mutex<Progress>);

#[async_trait]
impl Worker for Compactor {
    async fn round(&mut self, process: &Process) -> Outcome {
        Ok(round(&process.shared, process.shared.instance_id, &self.0).await?.into())
    }
}

/// Runs one compaction pass if this process holds the lease. Returns `true` if more work remains.
pub async fn round(
    shared: &Shared,
    holder: ProcessId,
    progress: &Mutex<Progress>,
) -> Result<bool, StoreError> {
    let mut tx = shared.store.begin().await?;
    let lease = COMPACTION.lease(&mut tx, holder).await?;
    tx.commit().await?;
    let Some(lease) = lease else { return Ok(false) };
    let packed = compact(shared, &lease).await?;
    Ok(convert(shared, &lease, progress).await? || redact(shared, &lease).await? || packed)
}

/// Redacts secrets from a batch of results stored by an older version.
async fn redact(shared: &Shared, lease: &Lease) -> Result<bool, StoreError> {
    let step = RedactionStep::read(&mut shared.store.read().await?).await?;
    let Some(step) = step else { return Ok(false) };

    let mut tx = shared.store.begin().await?;
    if !leases::lock_if_held(&mut tx, lease).await? {
        return Ok(false);
    }
    let has_more = step.write(&mut tx).await?;
    tx.commit().await?;
    if !has_more {
        info!("stored results have lost the cookies and tokens of their targets");
    }
    Ok(has_more)
}

/// Compacts the least recently compacted series.
async fn compact(shared: &Shared, lease: &Lease) -> Result<bool, StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let due = now - TimeDelta::from_std(COMPACTION_INTERVAL);
    let all = compaction::list_due(&mut tx, due, COMPACTED_SERIES).await?;

    let (mut packed, mut checks) = (Vec::new(), 0);
    let before_us = (now - TimeDelta::from_std(MIN_COMPACTION_AGE)).to_micros();
    for series in &all {
        // Give each series the full limit, because compacting it in parts would re-encode the same
        // day repeatedly.
        let one = compaction::pack(&mut tx, series, before_us, COMPACTED_CHECKS).await?;
        checks += one.check_count;
        packed.push(one);
        if checks >= COMPACTED_CHECKS {
            break;
        }
    }
    drop(tx);
    if packed.is_empty() {
        return Ok(false);
    }

    let has_more = packed.len() < all.len()
        || all.len() as i64 >= COMPACTED_SERIES
        || packed.iter().any(|one: &PackedChecks| one.has_more);
    let retention = shared.settings().retention.clone();
    let kept = |days: u32| now - i64::from(days) * DAY_MS;

    let mut tx = shared.store.begin().await?;
    if !leases::lock_if_held(&mut tx, lease).await? {
        return Ok(false);
    }
    let mut forgotten = 0;
    for (one, series) in packed.into_iter().zip(&all) {
        compaction::write(&mut tx, one, now).await?;
        let (results, summaries) = (kept(retention.results_days), kept(retention.uptime_days));
        forgotten += compaction::delete_expired(&mut tx, series, results, summaries).await?;
    }
    tx.commit().await?;

    shared.metrics.results_compacted_total.inc_by(checks as u64);
    let counter = &shared.metrics.retention_rows_deleted_total;
    counter.with_label_values(&["results"]).inc_by(forgotten);
    Ok(has_more)
}

/// Converts a batch of results from the legacy storage format.
async fn convert(
    shared: &Shared,
    lease: &Lease,
    progress: &Mutex<Progress>,
) -> Result<bool, StoreError> {
    let mut tx = shared.store.read().await?;
    let Some(packed) = compaction::pack_legacy(&mut tx, CONVERTED_RESULTS).await? else {
        let mut progress = progress.lock().unwrap_or_else(PoisonError::into_inner);
        if progress.monitor.take().is_some() {
            let results = std::mem::take(&mut progress.converted);
            shared.metrics.conversion_monitors_left.set(0);
            info!(results, "all results of the older version are converted");
        }
        return Ok(false);
    };

    let (organisation_id, monitor_id, _) = packed.series_key;
    let is_new = {
        let progress = progress.lock().unwrap_or_else(PoisonError::into_inner);
        progress.monitor != Some(monitor_id)
    };
    // The verdicts must be rebuilt before any of the monitor's results are converted.
    let earlier = match is_new {
        true => earlier_verdicts(&mut tx, organisation_id, monitor_id).await?,
        false => Vec::new(),
    };
    let left = match is_new {
        true => Some(monitors::count_from(&mut tx, organisation_id, monitor_id).await?),
        false => None,
    };
    drop(tx);

    let results = packed.result_count;
    let mut tx = shared.store.begin().await?;
    if !leases::lock_if_held(&mut tx, lease).await? {
        return Ok(false);
    }
    uptime::backfill(&mut tx, organisation_id, monitor_id, &earlier).await?;
    compaction::write_legacy(&mut tx, packed).await?;
    tx.commit().await?;

    shared.metrics.results_converted_total.inc_by(results);
    let mut progress = progress.lock().unwrap_or_else(PoisonError::into_inner);
    progress.converted += results;
    if let Some(monitors) = left {
        progress.monitor = Some(monitor_id);
        shared.metrics.conversion_monitors_left.set(monitors);
        let results = std::mem::take(&mut progress.converted);
        info!(results, monitors_left = monitors, "converting results of the older version");
    }
    Ok(true)
}

/// Reconstructs a monitor's verdicts from its results and incidents, for the period before verdict
/// history was recorded.
async fn earlier_verdicts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
) -> Result<Vec<VerdictChange>, StoreError> {
    let now = tx.now().await?;
    let revisions = history::load_revisions(tx, organisation_id, monitor_id, now).await?;
    let Some(newest) = revisions.last() else { return Ok(Vec::new()) };
    let gap_ms = Thresholds::from_spec(&newest.spec).stale_after;
    let watched = results::monitored_periods(tx, organisation_id, monitor_id, gap_ms).await?;
    let incidents = uptime::past_incidents(tx, organisation_id, monitor_id).await?;
    Ok(reconstruct_changes(&watched, &incidents))
}
