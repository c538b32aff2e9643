//! Stores the check results in agents' signed batches exactly once (step 4 in `ARCHITECTURE.md`).
//!
//! | Module | Purpose |
//! |---|---|
//! | `verify` | Checks an envelope's signature, agent ID and size |
//! | `commit` | Uses sequence numbers to identify new batches |
//! | `accept` | Validates rows using `hyperverge_control_core::results` |
//! | `write` | Inserts new batches in bulk |
//! | `reports` | Updates verdicts and incidents (steps 5 and 6) in the same transaction |
//! | `abilities` | Detects a region's first result, after which it counts towards the quorum |
//! | `ongoing_outages` | Counts failures that only repeat a known outage |
//! | `group` | Commits queued batches together and sends the responses |
//!
//! Each agent has two upload queues ("lanes"), live and backlog, whose batches are numbered
//! separately. The transaction locks the lane, and the response is sent only after it commits:
//!
//! | Batch number | Response |
//! |---|---|
//! | Next in sequence | Stored and acknowledged |
//! | Already stored | Acknowledged again, but not stored twice |
//! | Already stored with different content | Rejected, and the agent is quarantined |
//! | Any, from a superseded session | Rejected as busy |
//! | Too high | Rejected with the expected number |
//!
//! A failed group commit is retried, and then split into single batches so that a bad batch doesn't
//! delay the others. A batch that can't be stored is rejected as busy, and the agent keeps it.

mod abilities;
mod accept;
mod commit;
mod group;
mod lanes;
mod ongoing_outages;
mod redact;
mod reports;
mod verify;
mod write;

use crate::limits::{INGEST_QUEUE_CAPACITY, INGEST_RETRY_AFTER};
use ed25519_dalek::VerifyingKey;
use futures_util::future::BoxFuture;
use hyperverge_control_core::results::HostBoot;
use hyperverge_control_services::metrics::GaugeGuard;
use hyperverge_control_services::shared::Shared;
use hyperverge_protocol::wire::{
    BatchAcknowledged, Envelope, Lane, Refusal, RefusalCode, control_frame::Body,
};
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use hyperverge_control_core::ids::{AgentSessionId, OrganisationId, RegionId};
use hyperverge_control_core::time::TimeDelta;
use verify::VerifiedBatch;

/// The agent that sent a batch. Its identity is derived from its enrolled key, never from the
/// batch.
#[derive(Debug, Clone)]
pub struct Source {
    pub organisation_id: OrganisationId,
    /// The agent's ID, as 64 hexadecimal digits.
    pub agent_id: String,
    pub region_id: RegionId,
    pub public_key: VerifyingKey,
    pub boot: Option<HostBoot>,
    /// The session in which the batch arrived.
    pub session_id: Option<AgentSessionId>,
    /// The clock skew of a heartbeat to store with the batch.
    pub heartbeat_skew: Option<TimeDelta>,
}

/// The result of storing a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchOutcome {
    pub lane: Lane,
    pub batch_number: u64,
    /// Number of rows stored.
    pub stored_rows: u32,
    /// Number of rows skipped because a result for the same scheduled check was already stored.
    pub duplicate_rows: u32,
    /// Number of rows that failed validation.
    pub rejected_rows: u32,
}

impl From<BatchOutcome> for Body {
    fn from(outcome: BatchOutcome) -> Self {
        Self::Acknowledged(BatchAcknowledged {
            lane: outcome.lane.into(),
            number: outcome.batch_number,
            stored: outcome.stored_rows,
            duplicates: outcome.duplicate_rows,
            refused: outcome.rejected_rows,
        })
    }
}

/// The error returned when a batch is rejected. None of the batch's rows are stored.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[error("{}", .0.message)]
pub struct IngestRejection(pub Refusal);

impl IngestRejection {
    fn new(code: RefusalCode, message: impl Into<String>) -> Self {
        Self(Refusal { code: code.into(), message: message.into(), ..Refusal::default() })
    }

    /// Creates a rejection that tells the agent to retry the batch later.
    fn busy(message: &str) -> Self {
        let retry_after_ms = u32::try_from(INGEST_RETRY_AFTER.as_millis()).unwrap_or(u32::MAX);
        Self(Refusal { retry_after_ms, ..Self::new(RefusalCode::Busy, message).0 })
    }

    fn into_fatal(mut self) -> Self {
        self.0.fatal = true;
        self
    }

    fn for_batch(mut self, lane: Lane, number: u64) -> Self {
        self.0.lane = lane.into();
        self.0.number = number;
        self
    }
}

type IngestResult = Result<BatchOutcome, IngestRejection>;

struct PendingBatch {
    verified_batch: VerifiedBatch,
    response_tx: oneshot::Sender<IngestResult>,
    /// Counts the batch as queued, even if the session that submitted it has ended.
    _queue_gauge: GaugeGuard,
}

/// A handle through which sessions submit batches. Cheap to clone.
#[derive(Debug, Clone)]
pub struct IngestHandle {
    shared: Arc<Shared>,
    queue: mpsc::Sender<PendingBatch>,
}

/// Creates the ingest task and a handle to it.
///
/// The task exits once `stop` is cancelled and the queue is drained, or when all handles are
/// dropped.
pub fn ingest_task(
    shared: Arc<Shared>,
    stop: CancellationToken,
) -> (IngestHandle, BoxFuture<'static, ()>) {
    let (queue, receiver) = mpsc::channel(INGEST_QUEUE_CAPACITY);
    let handle = IngestHandle { shared: shared.clone(), queue };
    (handle, Box::pin(group::run(shared, receiver, stop)))
}

impl IngestHandle {
    /// Stores a batch, returning once it is committed.
    ///
    /// Batches from the same agent queue (live or backlog) must be submitted in arrival order.
    /// Waits while the ingest queue is full, which applies backpressure to the sender.
    pub async fn submit(&self, source: &Source, envelope: &Envelope) -> IngestResult {
        match VerifiedBatch::from_envelope(source, envelope) {
            Ok(verified_batch) => self.enqueue_and_wait(verified_batch).await,
            Err(rejection) => {
                let label = rejection.0.code().as_str_name();
                self.shared.metrics.ingest_batches_total.with_label_values(&[label]).inc();
                Err(rejection)
            }
        }
    }

    /// Like [`Self::submit`], but converts the result into a response frame for the agent.
    pub async fn handle_batch(&self, source: &Source, envelope: &Envelope) -> Body {
        match self.submit(source, envelope).await {
            Ok(outcome) => outcome.into(),
            Err(IngestRejection(rejection)) => Body::Refusal(rejection),
        }
    }

    async fn enqueue_and_wait(&self, verified_batch: VerifiedBatch) -> IngestResult {
        let lane = verified_batch.lane;
        let number = verified_batch.number;
        let shutdown_error =
            || IngestRejection::busy("the control plane is shutting down").for_batch(lane, number);

        let (response_tx, response_rx) = oneshot::channel();
        let pending_batch = PendingBatch {
            verified_batch,
            response_tx,
            _queue_gauge: GaugeGuard::new(&self.shared.metrics.ingest_queue_batches),
        };
        let result = match self.queue.send(pending_batch).await {
            Ok(()) => response_rx.await.map_err(|_| shutdown_error()).flatten(),
            Err(_) => Err(shutdown_error()),
        };

        result.map_err(|rejection| rejection.for_batch(lane, number))
    }
}
