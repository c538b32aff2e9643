//! Group commit for result batches.
//!
//! The next group accumulates while the current one commits, so groups grow with the load.

use super::commit::{self, Settled};
use super::lanes::WaitingBatches;
use super::reports::GroupReports;
use super::{Answer, IngestRefusal, Waiting};
use crate::limits::INGEST_ATTEMPTS;
use hyperverge_control_base::clock;
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_services::evaluation::confirm::ConfirmationStats;
use hyperverge_control_services::metrics::labels::{self, RetrySource, IngestOutcome};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_services::spans::StoredChecks;
use hyperverge_control_store::StoreError;
use hyperverge_logging::{error, warn};
use hyperverge_protocol::wire::RefusalCode;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

/// Delay before retrying a transaction after a conflict.
const PAUSE: Duration = Duration::from_millis(20);

pub(super) async fn run(
    shared: Arc<Shared>,
    mut queue: mpsc::Receiver<Waiting>,
    stop: CancellationToken,
) {
    let mut lanes = WaitingBatches::new();
    loop {
        if lanes.is_empty() {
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
            lanes.push(first);
        }
        if stop.is_cancelled() {
            queue.close();
        }

        lanes.fill_from(&mut queue);
        let began = clock::monotonic();
        store(&shared, lanes.next_group()).await;
        lanes.note_commit(began.elapsed());
    }
}

/// Commits a group and responds to each batch. On failure, falls back to committing the batches
/// individually.
async fn store(shared: &Shared, mut group: Vec<Waiting>) {
    // Sort so that all replicas write rows in the same order, which makes deadlocks rare. The sort
    // is stable, so each lane's batches stay in order.
    group.sort_by(|a, b| {
        let key = |w: &Waiting| (w.sealed.source.organisation_id, w.sealed.stored_lane());
        let agents = a.sealed.source.agent_id.cmp(&b.sealed.source.agent_id);
        agents.then_with(|| key(a).cmp(&key(b)))
    });

    let failed = match attempt(shared, &group).await {
        Ok(answers) => return answer(group, answers),
        Err(failed) => failed,
    };
    if group.len() == 1 || matches!(failed, Failed::Begin(_)) {
        report(&failed);
        return refuse(group, &failed);
    }

    warn!(batches = group.len(), "a group was not stored; trying batch by batch");
    for waiting in group {
        let alone = [waiting];
        match attempt(shared, &alone).await {
            Ok(answers) => answer(alone, answers),
            Err(failed) => {
                report(&failed);
                refuse(alone, &failed);
            }
        }
    }
}

/// An error that prevented a group from being committed.
#[derive(Debug, thiserror::Error)]
enum Failed {
    #[error("cannot start a database transaction")]
    Begin(#[source] StoreError),
    #[error("the transaction failed")]
    Within(#[source] StoreError),
}

async fn attempt(shared: &Shared, group: &[Waiting]) -> Result<Vec<Answer>, Failed> {
    let mut attempts = 1;
    loop {
        match transact(shared, group).await {
            Err(Failed::Within(error))
                if attempts < INGEST_ATTEMPTS
                    && (error.is_transient() || matches!(error, StoreError::Conflict)) =>
            {
                attempts += 1;
                shared
                    .metrics
                    .store_transactions_retried_total
                    .with_label_values(&[RetrySource::Ingest])
                    .inc();
                tokio::time::sleep(PAUSE).await;
            }
            settled => return settled,
        }
    }
}

async fn transact(shared: &Shared, group: &[Waiting]) -> Result<Vec<Answer>, Failed> {
    let began = clock::monotonic();
    let mut tx = shared.store.begin().await.map_err(Failed::Begin)?;
    let stored = async {
        let now = tx.now().await?;
        let mut reports = GroupReports::default();
        reports.checks = StoredChecks::new(shared.spans.get());
        let batches = group.iter().map(|waiting| &waiting.sealed).collect();
        let answers = commit::batches(&mut tx, batches, &mut reports, now).await?;

        let wait = shared.settings().correlator.group_wait();
        let mut checks = std::mem::take(&mut reports.checks);
        let (turned, confirmed) = reports.correlate(&mut tx, wait, now).await?;
        checks.link_events(&mut tx, &turned.events).await?;

        tx.commit().await?;
        checks.export(shared.spans.get(), began.elapsed());
        Ok((answers, turned, confirmed))
    };
    let (settled, turned, confirmed) = stored.await.map_err(Failed::Within)?;

    shared.metrics.ingest_commit_duration_seconds.observe(began.elapsed().as_secs_f64());
    count(shared, group, &settled);
    tell(shared, &turned);
    tell_confirmed(shared, &confirmed);
    Ok(settled.into_iter().map(Settled::answer).collect())
}

fn count(shared: &Shared, group: &[Waiting], settled: &[Settled]) {
    let metrics = &shared.metrics;
    for (waiting, settled) in group.iter().zip(settled) {
        let became = match settled {
            Settled::Stored(_) => IngestOutcome::Stored.into(),
            Settled::Again(_) => IngestOutcome::Duplicate.into(),
            Settled::Refused(refusal) => refusal.0.code().as_str_name(),
        };
        metrics.ingest_batches_total.with_label_values(&[became]).inc();

        let Settled::Stored(outcome) = settled else { continue };
        let rows = [
            (IngestOutcome::Stored, outcome.stored),
            (IngestOutcome::Duplicate, outcome.duplicates),
            (IngestOutcome::Refused, outcome.refused),
        ];
        for (word, count) in rows {
            metrics.ingest_rows_total.with_label_values(&[word]).inc_by(u64::from(count));
        }

        for row in &waiting.sealed.batch.rows {
            let word = labels::outcome(row.outcome());
            metrics.monitor_checks_executed_total.with_label_values(&[word]).inc();
        }
        for range in &waiting.sealed.batch.missed {
            let slots = range.last_slot.saturating_sub(range.first_slot).saturating_add(1);
            let slots = u64::try_from(slots).unwrap_or(0);
            let reason = labels::missed_reason(range.reason());
            metrics.missed_slots_total.with_label_values(&[reason]).inc_by(slots);
        }
    }
}

/// Records evaluation metrics, and wakes the correlator if a notification may be needed.
pub(crate) fn tell(shared: &Shared, turned: &EvaluationSummary) {
    turned.record_metrics(&shared.metrics);
    if turned.intents > 0 {
        shared.wake.correlator.notify_one();
    }
}

/// Records confirmation metrics. Wakes the signing task if checks were requested, and the
/// correlator if a round has completed.
fn tell_confirmed(shared: &Shared, confirmed: &ConfirmationStats) {
    shared.metrics.confirmations_requested_total.inc_by(confirmed.requested);
    for (reason, times) in &confirmed.skipped {
        shared.metrics.confirmations_skipped_total.with_label_values(&[reason]).inc_by(*times);
    }
    if confirmed.requested > 0 {
        shared.wake.confirmations.notify_one();
    }
    if confirmed.completed > 0 {
        shared.wake.correlator.notify_one();
    }
}

fn answer(group: impl IntoIterator<Item = Waiting>, answers: Vec<Answer>) {
    for (waiting, answer) in group.into_iter().zip(answers) {
        // If the session has closed, the agent resends the batch when it reconnects.
        let _gone = waiting.answer.send(answer);
    }
}

fn refuse(group: impl IntoIterator<Item = Waiting>, failed: &Failed) {
    for waiting in group {
        let refusal = match failed {
            Failed::Within(StoreError::Column { .. }) => {
                let mut refusal = IngestRefusal::busy("this batch cannot be stored now");
                refusal.0.code = RefusalCode::Internal.into();
                refusal
            }
            Failed::Begin(_) | Failed::Within(_) => {
                IngestRefusal::busy("the database cannot store results now")
            }
        };
        let _gone = waiting.answer.send(Err(refusal));
    }
}

fn report(failed: &Failed) {
    let mut causes = Vec::new();
    let mut source = std::error::Error::source(failed);
    while let Some(cause) = source {
        causes.push(cause.to_string());
        source = cause.source();
    }
    error!(error = %failed, causes = causes.join(": "), "results were not stored");
}
