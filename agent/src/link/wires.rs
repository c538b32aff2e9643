//! A connection's I/O tasks: one reads and timestamps frames, and the other writes frames from a
//! short queue.

use super::connect::{Carrier, Link};
use super::frames::{self, LinkIoError};
use crate::{clock, limits};
use bytes::Bytes;
use hyperverge_agent_core::routes::{StallDetector, Route, Stall};
use hyperverge_protocol::wire::{ControlFrame, agent_frame};
use tokio::io::AsyncWriteExt;
use tokio::sync::mpsc;
use tokio_util::task::AbortOnDropHandle;

/// A frame and its arrival time, in microseconds on the boot clock.
pub(super) type Received = (Result<ControlFrame, LinkIoError>, i64);

/// An open connection to the control plane.
pub(super) struct Wires {
    pub(super) route: Route,
    pub(super) carrier: Carrier,
    pub(super) received: mpsc::Receiver<Received>,
    pub(super) outgoing: mpsc::Sender<Bytes>,
    pub(super) progress: StallDetector,
    _tasks: [AbortOnDropHandle<()>; 2],
}

impl Wires {
    pub(super) fn start(Link { route, stream, carrier }: Link) -> Self {
        let (mut recv, mut send) = tokio::io::split(stream);
        let (frames_tx, received) = mpsc::channel(limits::FRAMES_RECEIVED);
        let (outgoing, mut to_write) = mpsc::channel::<Bytes>(limits::FRAMES_SENDING);
        let reader = tokio::spawn(async move {
            loop {
                let frame = frames::read(&mut recv).await;
                let last = frame.is_err();
                if frames_tx.send((frame, clock::boot_us())).await.is_err() || last {
                    return;
                }
            }
        });
        let writer = tokio::spawn(async move {
            while let Some(bytes) = to_write.recv().await {
                if frames::write(&mut send, &bytes).await.is_err() {
                    return;
                }
            }
            let _lost = send.shutdown().await;
        });
        let _tasks = [reader, writer].map(AbortOnDropHandle::new);
        Self { route, carrier, received, outgoing, progress: StallDetector::default(), _tasks }
    }

    /// Queues a message.
    pub(super) fn post(&mut self, body: agent_frame::Body) -> Result<(), LinkIoError> {
        self.queue(frames::encode(body)?, false)
    }

    /// Queues a batch from the spool.
    pub(super) fn post_batch(&mut self, envelope: Bytes) -> Result<(), LinkIoError> {
        self.queue(frames::encode_batch(envelope)?, true)
    }

    /// Queues a frame. A full queue is an error, because it means that the connection has been
    /// stuck for several heartbeats.
    fn queue(&mut self, frame: Bytes, is_batch: bool) -> Result<(), LinkIoError> {
        self.progress.handle_packets(self.carrier.packets());
        self.progress.handle_sent(is_batch, clock::boot_ms());
        let full = |_| LinkIoError::Lost("the connection accepts no more data".to_owned());
        self.outgoing.try_send(frame).map_err(full)
    }

    pub(super) fn stall(&mut self) -> Option<Stall> {
        self.progress.handle_packets(self.carrier.packets());
        self.progress.stall(clock::boot_ms())
    }

    /// Closes the connection gracefully. Waits for the peer to end its stream first, because
    /// closing the transport discards unsent data.
    pub(super) async fn close(self) {
        let Self { carrier, mut received, outgoing, _tasks, .. } = self;
        drop(outgoing);
        let ended = async { while received.recv().await.is_some() {} };
        let _late = tokio::time::timeout(limits::FLUSH, ended).await;
        carrier.close().await;
    }
}
