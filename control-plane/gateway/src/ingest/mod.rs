//! Step 4: stores the rows of signed batches, each once.
//!
//! | file | does |
//! |---|---|
//! | `sealed` | opens an envelope and checks signature, agent and limits |
//! | `commit` | locks the lanes, and finds the batches that are new |
//! | `accept` | asks `hyperverge_control_core::results` which rows are accepted |
//! | `write` | stores the new batches together |
//! | `reports` | takes steps 5 and 6 for the results of the group, in the same transaction |
//! | `abilities` | finds the first results of assignments, which give their region a vote |
//! | `lasting` | counts failures that are no news |
//! | `group` | commits waiting batches together, and answers them |
//!
//! A batch is answered only after the commit, which locks the agent's lane:
//!
//! | number of the batch | answer |
//! |---|---|
//! | the next one | stored and acknowledged |
//! | already stored | acknowledged again, and not stored twice |
//! | already stored with other content | refused, and the agent is quarantined |
//! | any, from a session that a newer one has replaced | refused as busy |
//! | too high | refused with the expected number |
//!
//! If a group fails, it is tried again and then batch by batch, so one bad batch does not delay the
//! others. A batch that cannot be stored is refused as busy, and the agent keeps it.

mod abilities;
mod accept;
mod commit;
mod group;
mod lanes;
mod lasting;
mod redact;
mod reports;
mod sealed;
mod write;

use crate::limits::{INGEST_QUEUE_BATCHES, INGEST_RETRY_AFTER};
use ed25519_dalek::VerifyingKey;
use futures_util::future::BoxFuture;
use hyperverge_control_core::results::Boot;
use hyperverge_control_services::shared::Shared;
use hyperverge_protocol::wire::{
    BatchAcknowledged, Envelope, Lane, Refusal, RefusalCode, control_frame::Body,
};
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use hyperverge_control_core::ids::{AgentSessionId, OrganisationId, RegionId};
use sealed::Sealed;

/// The agent that sent a batch. Everything comes from its enrolled key, never from the batch.
#[derive(Debug, Clone)]
pub struct Source {
    pub organisation_id: OrganisationId,
    /// 64 hexadecimal digits.
    pub agent_id: String,
    pub region_id: RegionId,
    pub public_key: VerifyingKey,
    pub boot: Option<Boot>,
    /// The session in which the batch arrived.
    pub session_id: Option<AgentSessionId>,
}

/// A stored batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchOutcome {
    pub lane: Lane,
    pub number: u64,
    /// Rows that were stored.
    pub stored: u32,
    /// Rows whose slot already had a result.
    pub duplicates: u32,
    /// Rows that were not accepted.
    pub refused: u32,
}

impl From<BatchOutcome> for Body {
    fn from(outcome: BatchOutcome) -> Self {
        Self::Acknowledged(BatchAcknowledged {
            lane: outcome.lane.into(),
            number: outcome.number,
            stored: outcome.stored,
            duplicates: outcome.duplicates,
            refused: outcome.refused,
        })
    }
}

/// A refused batch. Nothing of it is stored.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[error("{}", .0.message)]
pub struct IngestRefusal(pub Refusal);

impl IngestRefusal {
    fn new(code: RefusalCode, message: impl Into<String>) -> Self {
        Self(Refusal { code: code.into(), message: message.into(), ..Refusal::default() })
    }

    /// The agent may send the batch again later.
    fn busy(message: &str) -> Self {
        let retry_after_ms = u32::try_from(INGEST_RETRY_AFTER.as_millis()).unwrap_or(u32::MAX);
        Self(Refusal { retry_after_ms, ..Self::new(RefusalCode::Busy, message).0 })
    }

    fn fatal(mut self) -> Self {
        self.0.fatal = true;
        self
    }

    fn of(mut self, lane: Lane, number: u64) -> Self {
        self.0.lane = lane.into();
        self.0.number = number;
        self
    }
}

type Answer = Result<BatchOutcome, IngestRefusal>;

struct Waiting {
    sealed: Sealed,
    answer: oneshot::Sender<Answer>,
}

/// Accepts batches from sessions. Cheap to clone.
#[derive(Debug, Clone)]
pub struct IngestHandle {
    shared: Arc<Shared>,
    queue: mpsc::Sender<Waiting>,
}

/// Creates the handle and its task. The task ends after `stop`, when all queued batches are
/// answered, or when every handle is dropped.
pub fn ingest(
    shared: Arc<Shared>,
    stop: CancellationToken,
) -> (IngestHandle, BoxFuture<'static, ()>) {
    let (queue, waiting) = mpsc::channel(INGEST_QUEUE_BATCHES);
    let handle = IngestHandle { shared: shared.clone(), queue };
    (handle, Box::pin(group::run(shared, waiting, stop)))
}

impl IngestHandle {
    /// Stores a batch and answers after the commit. Submit the batches of a lane in the order in
    /// which they arrived. Waits while the queue is full, which slows the sender down.
    pub async fn submit(&self, source: &Source, envelope: &Envelope) -> Answer {
        match Sealed::open(source, envelope) {
            Ok(sealed) => self.queued(sealed).await,
            Err(refusal) => {
                let word = refusal.0.code().as_str_name();
                self.shared.metrics.ingest_batches_total.with_label_values(&[word]).inc();
                Err(refusal)
            }
        }
    }

    /// Like [`Self::submit`], but returns the frame for the agent.
    pub async fn answer(&self, source: &Source, envelope: &Envelope) -> Body {
        match self.submit(source, envelope).await {
            Ok(outcome) => outcome.into(),
            Err(IngestRefusal(refusal)) => Body::Refusal(refusal),
        }
    }

    async fn queued(&self, sealed: Sealed) -> Answer {
        let (lane, number) = (sealed.lane, sealed.number);
        let stopping = || IngestRefusal::busy("this control plane is stopping").of(lane, number);
        let (answer, answered) = oneshot::channel();
        self.shared.metrics.ingest_queue_batches.inc();
        let sent = self.queue.send(Waiting { sealed, answer }).await;
        let answer = match sent {
            Ok(()) => answered.await.map_err(|_| stopping()).flatten(),
            Err(_) => Err(stopping()),
        };
        self.shared.metrics.ingest_queue_batches.dec();
        answer.map_err(|refusal| refusal.of(lane, number))
    }
}
