//! Drives the `hyperverge_agent_core::session` state machine over one connection.
//!
//! The loop never blocks on network writes, so heartbeats and acknowledgements are still handled
//! while a batch is being sent.

use super::connect::Link;
use super::connection::{Connection, ReceivedFrame};
use super::frames::LinkIoError;
use super::search::{self, RouteSearch};
use super::task::LinkTask;
use crate::engine::Input;
use crate::installation::Installation;
use crate::probe::capabilities;
use crate::spool::BatchAcknowledgement;
use crate::{clock, limits};
use bytes::Bytes;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::routes::Stall;
use hyperverge_agent_core::session::{DisconnectReason, Effect};
use hyperverge_protocol::version::BASELINE_AGENT_CAPABILITIES;
use hyperverge_protocol::wire::{Goodbye, Heartbeat, Hello, LaneState, Leaving, agent_frame};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, info};

/// Maximum time that the loop sleeps between iterations.
const MAX_SLEEP_MS: i64 = 1_000;

/// The reason that a connection ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum CloseReason {
    #[error(transparent)]
    Session(DisconnectReason),
    #[error(transparent)]
    Io(#[from] LinkIoError),
    #[error("switching to another connection")]
    Migrated(Box<Link>, Option<Stall>),
    #[error("the check scheduler has stopped")]
    EngineStopped,
    #[error("stopped")]
    Stopped,
}

enum Wakeup {
    Frame(Option<ReceivedFrame>),
    BatchSealed,
    EngineReply(agent_frame::Body),
    RouteFound(Box<Link>, Option<Stall>),
    HandoverRequested(oneshot::Sender<bool>),
    Stop,
    Timer,
}

impl LinkTask {
    /// Runs a session over `link` until it ends.
    pub(super) async fn drive(&mut self, link: Link, stop: &CancellationToken) -> CloseReason {
        let mut conn = Connection::start(link);
        self.session.handle_connected(clock::boot_ms());
        let Err(reason) = self.run_event_loop(&mut conn, stop).await;

        self.session.handle_disconnected();
        self.spool.set_connected(false);
        self.status.link().session = None;
        self.metrics.link_up.set(0);
        let close_task = tokio::spawn(conn.close());
        if matches!(reason, CloseReason::Stopped) {
            let _closed = close_task.await;
        }
        reason
    }

    async fn run_event_loop(
        &mut self,
        conn: &mut Connection,
        stop: &CancellationToken,
    ) -> Result<std::convert::Infallible, CloseReason> {
        let mut shutdown_deadline_ms = None;
        let mut search = None;
        loop {
            let is_send_queue_full = self.drain_effects(conn).await?;
            let unacked_count = self.update_unacked_count();
            self.send_fallback_report(conn)?;
            if let Some(deadline_ms) = shutdown_deadline_ms {
                if unacked_count == 0
                    || clock::boot_ms() >= deadline_ms
                    || !self.session.is_established()
                {
                    let goodbye = Goodbye { reason: "stopped".to_owned() };
                    let _result = conn.send(agent_frame::Body::Goodbye(goodbye));
                    return Err(CloseReason::Stopped);
                }
            } else {
                let stall = conn.detect_stall();
                self.update_route_search(
                    &mut search,
                    &conn.route,
                    conn.transport.peer_addr(),
                    stall,
                );
            }

            match self
                .next_wakeup(conn, &mut search, stop, shutdown_deadline_ms, is_send_queue_full)
                .await
            {
                Wakeup::Frame(frame) => {
                    let (frame, received_us) = frame.ok_or(LinkIoError::Closed)?;
                    self.frame_received_us = received_us;
                    self.handle_frame(frame?, conn).await?;
                }
                Wakeup::BatchSealed => self.queue_new_batches(),
                Wakeup::EngineReply(reply) => conn.send(reply)?,
                Wakeup::RouteFound(link, stall) => return Err(CloseReason::Migrated(link, stall)),
                Wakeup::HandoverRequested(reply_tx) if self.session.is_established() => {
                    self.handover_reply = Some(reply_tx);
                    conn.send(agent_frame::Body::Leaving(Leaving {}))?;
                }
                Wakeup::Stop => {
                    self.queue_new_batches();
                    let grace_ms =
                        i64::try_from(limits::SHUTDOWN_ACK_TIMEOUT.as_millis()).unwrap_or(i64::MAX);
                    shutdown_deadline_ms = Some(clock::boot_ms().saturating_add(grace_ms));
                    search = None;
                }
                Wakeup::HandoverRequested(_) | Wakeup::Timer => {}
            }
            self.session.handle_timeout(clock::boot_ms());
        }
    }

    async fn next_wakeup(
        &mut self,
        conn: &mut Connection,
        search: &mut Option<RouteSearch>,
        stop: &CancellationToken,
        shutdown_deadline_ms: Option<i64>,
        is_send_queue_full: bool,
    ) -> Wakeup {
        let now = clock::boot_ms();
        let wakeup_ms = self.session.next_wakeup(now).into_iter().chain(shutdown_deadline_ms).min();
        let wait =
            wakeup_ms.map_or(MAX_SLEEP_MS, |at| at.saturating_sub(now)).clamp(0, MAX_SLEEP_MS);
        let wait = Duration::from_millis(wait.unsigned_abs());
        tokio::select! {
            frame = conn.incoming.recv() => Wakeup::Frame(frame),
            changed = self.next_batch_numbers.changed() => {
                if changed.is_err() { Wakeup::Timer } else { Wakeup::BatchSealed }
            }
            Some(reply) = self.replies.1.recv(), if self.session.is_established() => {
                Wakeup::EngineReply(reply)
            }
            _ = conn.outgoing.reserve_many(limits::SEND_QUEUE_RESERVE + 1), if is_send_queue_full => Wakeup::Timer,
            found = search::wait_for_route(search) => {
                found.map_or(Wakeup::Timer, |(link, stall)| Wakeup::RouteFound(Box::new(link), stall))
            }
            Some(reply_tx) = self.handover_requests.recv() => Wakeup::HandoverRequested(reply_tx),
            () = stop.cancelled(), if shutdown_deadline_ms.is_none() => Wakeup::Stop,
            () = tokio::time::sleep(wait) => Wakeup::Timer,
        }
    }

    fn send_fallback_report(&self, conn: &mut Connection) -> Result<(), CloseReason> {
        if self.session.is_established()
            && conn.outgoing.capacity() > limits::SEND_QUEUE_RESERVE
            && let Some(report) = self.fallback.lock().poll_report(clock::boot_ms())
        {
            conn.send(agent_frame::Body::Fallback(report))?;
        }
        Ok(())
    }

    /// Queues any newly spooled batches in the session.
    pub(super) fn queue_new_batches(&mut self) {
        let numbers = *self.next_batch_numbers.borrow_and_update();
        for lane in Lane::ALL {
            for number in self.next_to_queue.get(lane)..numbers.get(lane) {
                self.session.enqueue_batch(lane, number);
            }
        }
        self.next_to_queue.live = self.next_to_queue.live.max(numbers.live);
        self.next_to_queue.backlog = self.next_to_queue.backlog.max(numbers.backlog);
    }

    /// Publishes the number of unacknowledged batches to the agent's status, and returns it.
    pub(super) fn update_unacked_count(&self) -> usize {
        let unacked_count =
            Lane::ALL.into_iter().map(|lane| self.session.unacked_count(lane)).sum();
        self.status.link().waiting_batches = unacked_count;
        unacked_count
    }

    /// Performs all of the session's pending effects. Returns `true` if the send queue has no room
    /// for more batches.
    async fn drain_effects(&mut self, conn: &mut Connection) -> Result<bool, CloseReason> {
        loop {
            let has_capacity = conn.outgoing.capacity() > limits::SEND_QUEUE_RESERVE;
            let Some(effect) = self.session.poll_effect(clock::boot_ms(), has_capacity) else {
                return Ok(!has_capacity);
            };
            self.apply_effect(effect, conn).await?;
        }
    }

    async fn apply_effect(
        &mut self,
        effect: Effect,
        conn: &mut Connection,
    ) -> Result<(), CloseReason> {
        match effect {
            Effect::SendHello { boot_ms } => Ok(conn.send(self.hello(boot_ms))?),
            Effect::SendHeartbeat { boot_ms } => Ok(conn.send(self.heartbeat(boot_ms))?),
            Effect::SendBatch { lane, number } => self.send_batch(lane, number, conn).await,
            Effect::ClockSample { sent_boot_ms, control_ms } => {
                let sent_us = sent_boot_ms.saturating_mul(1_000);
                let received_us = self.frame_received_us;
                self.send_to_engine(Input::ClockSample { sent_us, received_us, control_ms }).await
            }
            Effect::Reconcile { next_live_number, next_backlog_number } => {
                self.reconcile(next_live_number, next_backlog_number).await;
                Ok(())
            }
            Effect::Established { region } => {
                info!(region, "session established");
                self.backoff.handle_established(clock::boot_ms());
                self.spool.set_connected(true);
                self.status.link().mark_connected(conn.route.clone(), region, clock::boot_ms());
                self.metrics.link_up.set(1);
                self.record_working_route(&conn.route).await;
                Ok(())
            }
            Effect::Acknowledged {
                lane,
                number,
                stored: stored_rows,
                duplicates: duplicate_rows,
                rejected: rejected_rows,
            } => {
                let ack = BatchAcknowledgement {
                    lane,
                    number,
                    stored_rows,
                    duplicate_rows,
                    rejected_rows,
                };
                conn.stall_detector
                    .handle_acknowledged(self.update_unacked_count() > 0, clock::boot_ms());
                self.backoff.handle_acknowledged();
                self.fallback.lock().handle_committed(clock::boot_ms());
                self.status.link().last_ack_ms = Some(clock::boot_ms());
                self.spool.acknowledge(ack).await;
                Ok(())
            }
            Effect::BatchRejected { lane, number, code, message } => {
                error!(
                    lane = lane.as_str(),
                    number,
                    code = code.as_str_name(),
                    message,
                    "batch rejected"
                );
                Ok(())
            }
            Effect::Disconnect(reason) => Err(CloseReason::Session(reason)),
        }
    }

    pub(super) async fn send_to_engine(&self, input: Input) -> Result<(), CloseReason> {
        self.engine.send(input).await.map_err(|_| CloseReason::EngineStopped)
    }

    async fn reconcile(&mut self, next_live_number: Option<u64>, next_backlog_number: Option<u64>) {
        self.queue_new_batches();
        let outcome = self.spool.reconcile(next_live_number, next_backlog_number).await;
        for (lane, number) in outcome.advanced_sequences {
            match lane {
                Lane::Live => self.next_to_queue.live = self.next_to_queue.live.max(number),
                Lane::Backlog => {
                    self.next_to_queue.backlog = self.next_to_queue.backlog.max(number)
                }
            }
        }
        for (lane, number) in outcome.replacements {
            self.session.enqueue_batch(lane, number);
        }

        self.queue_new_batches();
        self.session.handle_reconciled(clock::boot_ms());
    }

    async fn send_batch(
        &mut self,
        lane: Lane,
        number: u64,
        conn: &mut Connection,
    ) -> Result<(), CloseReason> {
        let Some(envelope) = self.spool.read(lane, number).await else {
            self.session.handle_batch_lost(lane, number);
            return Ok(());
        };
        debug!(lane = lane.as_str(), number, "batch sent");
        Ok(conn.send_batch(self.sign_with_current_key(envelope))?)
    }

    fn hello(&self, boot_ms: i64) -> agent_frame::Body {
        let lanes = Lane::ALL.map(|lane| LaneState {
            lane: lane.to_wire().into(),
            next_number: self.session.first_unacked(lane).unwrap_or(self.next_to_queue.get(lane)),
            waiting_batches: self.session.unacked_count(lane) as u64,
        });
        agent_frame::Body::Hello(Hello {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            capabilities: advertised_capabilities(),
            boot_id: Bytes::copy_from_slice(&self.boot_id),
            process_id: Bytes::copy_from_slice(&self.process_id),
            set_version: self.assembler.current_version(),
            lanes: lanes.to_vec(),
            boot_time_ms: boot_ms,
            wall_time_ms: clock::wall_ms(),
            host_name: self.host_name.clone(),
        })
    }

    fn heartbeat(&self, boot_ms: i64) -> agent_frame::Body {
        agent_frame::Body::Heartbeat(Heartbeat {
            boot_time_ms: boot_ms,
            wall_time_ms: clock::wall_ms(),
            probes_in_flight: self.status.probes_in_flight.load(Relaxed),
            spool_bytes: self.metrics.spool.bytes.get().unsigned_abs(),
        })
    }
}

/// Returns the capabilities that this agent advertises, sorted.
fn advertised_capabilities() -> Vec<String> {
    let mut names = capabilities();
    names.extend(BASELINE_AGENT_CAPABILITIES.map(ToOwned::to_owned));
    names.push(Installation::detect().capability().to_owned());
    names.sort_unstable();
    names
}
