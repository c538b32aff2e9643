//! Group commit for result batches.
//!
//! The next group accumulates while the current one commits, so groups grow with the load.

use super::commit::{self, CommitOutcome};
use super::lanes::LaneQueues;
use super::reports::PendingReports;
use super::{IngestRejection, IngestResult, PendingBatch};
use crate::limits::{MAX_INGEST_ATTEMPTS, ROUTINE_BATCH_WAIT};
use hyperverge_control_base::clock;
use hyperverge_control_services::evaluation::confirm::ConfirmationStats;
use hyperverge_control_services::fault_log::FaultLog;
use hyperverge_control_services::metrics::labels::{self, IngestOutcome, RetrySource};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_services::spans::StoredChecks;
use hyperverge_control_store::StoreError;
use hyperverge_protocol::wire::RefusalCode;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

/// Delay before retrying a transaction after a conflict.
const RETRY_DELAY: Duration = Duration::from_millis(20);

pub(super) async fn run(
    shared: Arc<Shared>,
    mut queue: mpsc::Receiver<PendingBatch>,
    stop: CancellationToken,
) {
    let mut faults = FaultLog::new("ingest", "failed to store check results");
    let mut pending_batches = LaneQueues::default();
    loop {
        if pending_batches.is_empty() {
            let first = tokio::select! {
                biased;
                () = stop.cancelled(), if !queue.is_closed() => {
                    // Stop accepting batches, but finish processing those already queued.
                    queue.close();
                    continue;
                }
                first = queue.recv() => first,
            };
            let Some(first) = first else { return };
            pending_batches.push(first);
        }
        if stop.is_cancelled() {
            queue.close();
        }

        pending_batches.fill_from(&mut queue);
        if shared.idle.is_idle() {
            let collect = pending_batches.collect_routine_batches(&mut queue);
            tokio::time::timeout(ROUTINE_BATCH_WAIT, collect).await.ok();
        }
        if !pending_batches.is_routine() {
            shared.idle.wake();
        }
        commit_group(&shared, pending_batches.next_group(), &mut faults).await;
    }
}

/// Stores several batches in one transaction and responds to each. On failure, falls back to
/// committing the batches individually.
async fn commit_group(shared: &Shared, mut group: Vec<PendingBatch>, faults: &mut FaultLog) {
    // Sort so that all replicas write rows in the same order, which makes deadlocks rare. The sort
    // is stable, so batches from the same agent queue stay in sequence.
    group.sort_by(|a, b| {
        let key = |pending: &PendingBatch| {
            (pending.verified_batch.source.organisation_id, pending.verified_batch.db_lane())
        };
        let agent_ordering =
            a.verified_batch.source.agent_id.cmp(&b.verified_batch.source.agent_id);
        agent_ordering.then_with(|| key(a).cmp(&key(b)))
    });

    let result = commit_with_retry(shared, &group).await;
    faults.record(&result);
    let error = match result {
        Ok(results) => return send_responses(group, results),
        Err(error) => error,
    };
    if group.len() == 1 || matches!(error, CommitError::Begin(_)) {
        return reject_all(group, &error);
    }

    for pending_batch in group {
        let single_batch = [pending_batch];
        match commit_with_retry(shared, &single_batch).await {
            Ok(results) => send_responses(single_batch, results),
            Err(error) => reject_all(single_batch, &error),
        }
    }
}

/// An error that prevented a group of batches from being committed.
#[derive(Debug, thiserror::Error)]
enum CommitError {
    #[error("cannot start a database transaction")]
    Begin(#[source] StoreError),
    #[error("the transaction failed")]
    Transaction(#[source] StoreError),
}

async fn commit_with_retry(
    shared: &Shared,
    group: &[PendingBatch],
) -> Result<Vec<IngestResult>, CommitError> {
    let mut attempts = 1;
    loop {
        match try_commit(shared, group).await {
            Err(CommitError::Transaction(error))
                if attempts < MAX_INGEST_ATTEMPTS
                    && (error.is_transient() || matches!(error, StoreError::Conflict)) =>
            {
                attempts += 1;
                shared
                    .metrics
                    .store_transactions_retried_total
                    .with_label_values(&[RetrySource::Ingest])
                    .inc();
                tokio::time::sleep(RETRY_DELAY).await;
            }
            result => return result,
        }
    }
}

async fn try_commit(
    shared: &Shared,
    group: &[PendingBatch],
) -> Result<Vec<IngestResult>, CommitError> {
    let started_at = clock::monotonic();
    // Empty batches are only signs of life. If a power cut undoes them, their numbers are skipped.
    let is_empty = |pending: &PendingBatch| {
        let batch = &pending.verified_batch.batch;
        batch.rows.is_empty() && batch.missed.is_empty()
    };
    let store = &shared.store;
    let begin = if group.iter().all(is_empty) { store.begin_unsynced() } else { store.begin() };
    let mut tx = begin.await.map_err(CommitError::Begin)?;
    let transaction = async {
        let now = tx.now().await?;
        let mut reports = PendingReports::default();
        reports.stored_checks = StoredChecks::new(shared.span_exporter.get());
        let batches = group.iter().map(|pending| &pending.verified_batch).collect();
        let outcomes = commit::store_batches(&mut tx, batches, &mut reports, now).await?;

        let group_wait = shared.settings().correlator.group_wait();
        let mut checks = std::mem::take(&mut reports.stored_checks);
        let (summary, confirmation_stats) =
            reports.evaluate_monitors(&mut tx, group_wait, now).await?;
        checks.link_events(&mut tx, &summary.events).await?;

        tx.commit().await?;
        checks.export(shared.span_exporter.get(), started_at.elapsed());
        Ok((outcomes, summary, confirmation_stats))
    };
    let (outcomes, summary, confirmation_stats) =
        transaction.await.map_err(CommitError::Transaction)?;

    shared.metrics.ingest_commit_duration_seconds.observe(started_at.elapsed().as_secs_f64());
    record_metrics(shared, group, &outcomes);
    summary.report(shared);
    report_confirmations(shared, &confirmation_stats);
    Ok(outcomes.into_iter().map(CommitOutcome::into_result).collect())
}

fn record_metrics(shared: &Shared, group: &[PendingBatch], outcomes: &[CommitOutcome]) {
    let metrics = &shared.metrics;
    for (pending_batch, commit_outcome) in group.iter().zip(outcomes) {
        let label = match commit_outcome {
            CommitOutcome::Stored(_) => IngestOutcome::Stored.into(),
            CommitOutcome::Duplicate(_) => IngestOutcome::Duplicate.into(),
            CommitOutcome::Rejected(rejection) => rejection.0.code().as_str_name(),
        };
        metrics.ingest_batches_total.with_label_values(&[label]).inc();

        let CommitOutcome::Stored(outcome) = commit_outcome else { continue };
        let row_counts = [
            (IngestOutcome::Stored, outcome.stored_rows),
            (IngestOutcome::Duplicate, outcome.duplicate_rows),
            (IngestOutcome::Refused, outcome.rejected_rows),
        ];
        for (label, count) in row_counts {
            metrics.ingest_rows_total.with_label_values(&[label]).inc_by(u64::from(count));
        }

        for row in &pending_batch.verified_batch.batch.rows {
            let label = labels::outcome(row.outcome());
            metrics.monitor_checks_executed_total.with_label_values(&[label]).inc();
        }
        for range in &pending_batch.verified_batch.batch.missed {
            let missed_count = range.last_slot.saturating_sub(range.first_slot).saturating_add(1);
            let missed_count = u64::try_from(missed_count).unwrap_or(0);
            let reason = labels::missed_reason(range.reason());
            metrics.missed_slots_total.with_label_values(&[reason]).inc_by(missed_count);
        }
    }
}

/// Records metrics for confirmation checks and wakes the tasks that act on them. New requests wake
/// the task that signs them. Completed requests wake the correlator, which decides on
/// notifications.
fn report_confirmations(shared: &Shared, stats: &ConfirmationStats) {
    shared.metrics.confirmations_requested_total.inc_by(stats.requested_count);
    for (reason, count) in &stats.skipped_by_reason {
        shared.metrics.confirmations_skipped_total.with_label_values(&[reason]).inc_by(*count);
    }
    if stats.requested_count > 0 {
        shared.wake_signals.confirmations.notify_one();
    }
    if stats.completed_count > 0 {
        shared.wake_signals.correlator.notify_one();
    }
}

fn send_responses(group: impl IntoIterator<Item = PendingBatch>, results: Vec<IngestResult>) {
    for (pending_batch, result) in group.into_iter().zip(results) {
        // If the session has closed, the agent resends the batch when it reconnects.
        let _send_result = pending_batch.response_tx.send(result);
    }
}

fn reject_all(group: impl IntoIterator<Item = PendingBatch>, error: &CommitError) {
    for pending_batch in group {
        let rejection = match error {
            CommitError::Transaction(StoreError::Column { .. }) => {
                let mut rejection =
                    IngestRejection::busy("failed to store this result batch; try again later");
                rejection.0.code = RefusalCode::Internal.into();
                rejection
            }
            CommitError::Begin(_) | CommitError::Transaction(_) => {
                IngestRejection::busy("the database is temporarily unable to store results")
            }
        };
        let _send_result = pending_batch.response_tx.send(Err(rejection));
    }
}
