//! The spool's writer thread, which has exclusive access to the segment files and the index.

mod acknowledge;
mod reconcile;
mod seal;
mod segments;
#[cfg(test)]
mod tests;

use super::meta::{LaneMeta, Meta};
use super::recover::RecoveredState;
use super::{BatchAcknowledgement, Reconciliation, SealReport, SealRequest, SequenceNumbers};
use crate::key::AgentKey;
use crate::limits;
use crate::metrics::Metrics;
use bytes::Bytes;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::spool::Spool;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use tokio::sync::{mpsc, oneshot, watch};
use tracing::warn;

/// A command sent to the writer thread.
#[derive(Debug)]
pub(super) enum Command {
    Seal(SealRequest, oneshot::Sender<SealReport>),
    Acknowledge(BatchAcknowledgement),
    Read(Lane, u64, oneshot::Sender<Option<Bytes>>),
    Reconcile { live: Option<u64>, backlog: Option<u64>, reply: oneshot::Sender<Reconciliation> },
    Shutdown(oneshot::Sender<()>),
}

struct ActiveSegment {
    id: u64,
    file: File,
    bytes: u64,
}

pub(super) struct Writer {
    dir: PathBuf,
    key: AgentKey,
    boot_id: [u8; 16],
    spool: Spool,
    active_segment: Option<ActiveSegment>,
    last_segment: u64,
    has_sequence_numbers: bool,
    poisoned: bool,
    cache: BTreeMap<(Lane, u64), Bytes>,
    cache_bytes: usize,
    meta_saved_at_ms: i64,
    is_connected: Arc<AtomicBool>,
    next_numbers: watch::Sender<SequenceNumbers>,
    metrics: Arc<Metrics>,
}

/// The configuration and shared state needed to create a writer.
pub(super) struct WriterContext {
    pub(super) dir: PathBuf,
    pub(super) key: AgentKey,
    pub(super) boot_id: [u8; 16],
    pub(super) is_connected: Arc<AtomicBool>,
    pub(super) next_numbers: watch::Sender<SequenceNumbers>,
    pub(super) metrics: Arc<Metrics>,
}

impl Writer {
    pub(super) fn new(recovered_state: RecoveredState, context: WriterContext) -> Self {
        let writer = Self {
            dir: context.dir,
            key: context.key,
            boot_id: context.boot_id,
            spool: recovered_state.spool,
            active_segment: None,
            last_segment: recovered_state.last_segment,
            has_sequence_numbers: recovered_state.has_sequence_numbers,
            poisoned: false,
            cache: BTreeMap::new(),
            cache_bytes: 0,
            meta_saved_at_ms: crate::clock::boot_ms(),
            is_connected: context.is_connected,
            next_numbers: context.next_numbers,
            metrics: context.metrics,
        };
        writer.publish_state();
        writer
    }

    /// Processes commands until the writer is shut down.
    pub(super) fn run(mut self, mut commands: mpsc::Receiver<Command>) {
        while let Some(command) = commands.blocking_recv() {
            match command {
                Command::Seal(request, reply) => {
                    let report = self.seal(request);
                    // Sending fails only when the agent is shutting down.
                    let _result = reply.send(report);
                }
                Command::Acknowledge(ack) => self.handle_ack(ack),
                Command::Read(lane, number, reply) => {
                    let _result = reply.send(self.read(lane, number));
                }
                Command::Reconcile { live, backlog, reply } => {
                    let _result = reply.send(self.reconcile(live, backlog));
                }
                Command::Shutdown(reply) => {
                    self.save_meta();
                    let _result = reply.send(());
                    return;
                }
            }

            if crate::clock::boot_ms() - self.meta_saved_at_ms >= limits::SPOOL_META_INTERVAL_MS {
                self.save_meta();
            }
        }
    }

    fn publish_state(&self) {
        let next_number = |lane| self.spool.next_number(lane);
        let live = next_number(Lane::Live);
        let backlog = next_number(Lane::Backlog);
        self.next_numbers.send_if_modified(|numbers| {
            let changed = *numbers != SequenceNumbers { live, backlog };
            *numbers = SequenceNumbers { live, backlog };
            changed
        });

        self.metrics.spool.bytes.set(i64::try_from(self.spool.bytes()).unwrap_or(i64::MAX));
        for lane in Lane::ALL {
            let pending_count = self.spool.unacked_count(lane) as i64;
            self.metrics.spool.batches.with_label_values(&[lane.as_str()]).set(pending_count);
        }
    }

    fn save_meta(&mut self) {
        if let Err(error) = self.try_save_meta() {
            warn!(%error, "cannot write the result buffer's metadata file");
        }
    }

    fn try_save_meta(&mut self) -> io::Result<()> {
        self.meta_saved_at_ms = crate::clock::boot_ms();
        if !self.has_sequence_numbers {
            return Ok(()); // Saving would make unverified sequence numbers look valid.
        }

        let lane = |lane| LaneMeta {
            next: self.spool.next_number(lane),
            acknowledged_below: self.spool.acknowledged_below(lane),
        };
        let meta = Meta {
            live: lane(Lane::Live),
            backlog: lane(Lane::Backlog),
            complete_through_ms: self.spool.complete_through_ms(),
            last_segment: self.last_segment,
        };
        meta.save(&self.dir)
    }
}
