//! Drives the `hyperverge_agent_core::session` state machine over one connection.
//!
//! The loop never blocks on network writes, so heartbeats and acknowledgements are still handled
//! while a batch is being sent.

use super::connect::Link;
use super::frames::LinkIoError;
use super::search::{self, Search};
use super::task::LinkTask;
use super::wires::{Received, Wires};
use crate::engine::Input;
use crate::probe::capabilities;
use crate::spool::Acknowledged;
use crate::{clock, limits};
use bytes::Bytes;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::routes::Stall;
use hyperverge_agent_core::session::{DisconnectReason, Effect};
use hyperverge_protocol::wire::{Goodbye, Heartbeat, Hello, LaneState, Leaving, agent_frame};
use hyperverge_protocol::{
    ADDRESSES_CAPABILITY, BURST_CAPABILITY, FIRST_CHECK_CAPABILITY, REDACTION_CAPABILITY,
    TRACE_CAPABILITY, TRIAL_CAPABILITY,
};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, info};

/// Maximum time that the loop sleeps between iterations.
const TICK_MS: i64 = 1_000;

/// The reason that a connection ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum Ended {
    #[error(transparent)]
    BySession(DisconnectReason),
    #[error(transparent)]
    Io(#[from] LinkIoError),
    #[error("another route has answered")]
    Moved(Box<Link>, Option<Stall>),
    #[error("the engine is gone")]
    EngineGone,
    #[error("stopped")]
    Stopped,
}

enum Woken {
    Frame(Option<Received>),
    Sealed,
    Answer(agent_frame::Body),
    Found(Box<Link>, Option<Stall>),
    Leaving(oneshot::Sender<bool>),
    Stop,
    Time,
}

impl LinkTask {
    /// Runs a session over `link` until it ends.
    pub(super) async fn drive(&mut self, link: Link, stop: &CancellationToken) -> Ended {
        let mut wires = Wires::start(link);
        self.session.handle_connected(clock::boot_ms());
        let Err(ended) = self.converse(&mut wires, stop).await;

        self.session.handle_disconnected();
        self.spool.set_session(false);
        self.status.link().session = None;
        self.metrics.link_up.set(0);
        let closing = tokio::spawn(wires.close());
        if matches!(ended, Ended::Stopped) {
            let _closed = closing.await;
        }
        ended
    }

    async fn converse(
        &mut self,
        wires: &mut Wires,
        stop: &CancellationToken,
    ) -> Result<std::convert::Infallible, Ended> {
        let (mut stopping_ms, mut search) = (None, None);
        loop {
            let blocked = self.do_effects(wires).await?;
            let waiting = self.note_waiting();
            if let Some(until_ms) = stopping_ms {
                if waiting == 0 || clock::boot_ms() >= until_ms || !self.session.is_established() {
                    let goodbye = Goodbye { reason: "stopped".to_owned() };
                    let _full = wires.post(agent_frame::Body::Goodbye(goodbye));
                    return Err(Ended::Stopped);
                }
            } else {
                let stall = wires.stall();
                self.search(&mut search, (&wires.route, wires.carrier.peer()), stall);
            }

            match self.woken(wires, &mut search, stop, stopping_ms, blocked).await {
                Woken::Frame(frame) => {
                    let (frame, at_us) = frame.ok_or(LinkIoError::Closed)?;
                    self.received_us = at_us;
                    self.handle_frame(frame?, wires).await?;
                }
                Woken::Sealed => self.note_sealed(),
                Woken::Answer(answer) => wires.post(answer)?,
                Woken::Found(link, stall) => return Err(Ended::Moved(link, stall)),
                Woken::Leaving(asker) if self.may_leave && self.session.is_established() => {
                    self.leaving = Some(asker);
                    wires.post(agent_frame::Body::Leaving(Leaving {}))?;
                }
                Woken::Stop => {
                    self.note_sealed();
                    let bound = i64::try_from(limits::STOP_LINK.as_millis()).unwrap_or(i64::MAX);
                    stopping_ms = Some(clock::boot_ms().saturating_add(bound));
                    search = None;
                }
                Woken::Leaving(_) | Woken::Time => {}
            }
            self.session.handle_timeout(clock::boot_ms());
        }
    }

    async fn woken(
        &mut self,
        wires: &mut Wires,
        search: &mut Option<Search>,
        stop: &CancellationToken,
        stopping_ms: Option<i64>,
        blocked: bool,
    ) -> Woken {
        let now = clock::boot_ms();
        let wake = self.session.next_wakeup(now).into_iter().chain(stopping_ms).min();
        let wait = wake.map_or(TICK_MS, |at| at.saturating_sub(now)).clamp(0, TICK_MS);
        let wait = Duration::from_millis(wait.unsigned_abs());
        tokio::select! {
            frame = wires.received.recv() => Woken::Frame(frame),
            changed = self.numbers.changed() => {
                if changed.is_err() { Woken::Time } else { Woken::Sealed }
            }
            Some(answer) = self.answers.1.recv(), if self.session.is_established() => {
                Woken::Answer(answer)
            }
            _ = wires.outgoing.reserve_many(limits::FRAMES_RESERVED + 1), if blocked => Woken::Time,
            found = search::found(search) => {
                found.map_or(Woken::Time, |(link, stall)| Woken::Found(Box::new(link), stall))
            }
            Some(asker) = self.leave_requests.recv() => Woken::Leaving(asker),
            () = stop.cancelled(), if stopping_ms.is_none() => Woken::Stop,
            () = tokio::time::sleep(wait) => Woken::Time,
        }
    }

    /// Queues any newly spooled batches in the session.
    pub(super) fn note_sealed(&mut self) {
        let numbers = *self.numbers.borrow_and_update();
        for lane in Lane::ALL {
            for number in self.seen.of(lane)..numbers.of(lane) {
                self.session.handle_sealed(lane, number);
            }
        }
        self.seen.live = self.seen.live.max(numbers.live);
        self.seen.backlog = self.seen.backlog.max(numbers.backlog);
    }

    /// Publishes the number of unacknowledged batches to the agent's status, and returns it.
    pub(super) fn note_waiting(&self) -> usize {
        let waiting = Lane::ALL.into_iter().map(|lane| self.session.unacked_count(lane)).sum();
        self.status.link().waiting_batches = waiting;
        waiting
    }

    /// Performs all of the session's pending effects. Returns `true` if the send queue has no room
    /// for more batches.
    async fn do_effects(&mut self, wires: &mut Wires) -> Result<bool, Ended> {
        loop {
            let room = wires.outgoing.capacity() > limits::FRAMES_RESERVED;
            let Some(effect) = self.session.poll_effect(clock::boot_ms(), room) else {
                return Ok(!room);
            };
            self.do_effect(effect, wires).await?;
        }
    }

    async fn do_effect(&mut self, effect: Effect, wires: &mut Wires) -> Result<(), Ended> {
        match effect {
            Effect::SendHello { boot_ms } => Ok(wires.post(self.hello(boot_ms))?),
            Effect::SendHeartbeat { boot_ms } => Ok(wires.post(self.heartbeat(boot_ms))?),
            Effect::SendBatch { lane, number } => self.send_batch(lane, number, wires).await,
            Effect::ClockSample { sent_boot_ms, control_ms } => {
                let sent_us = sent_boot_ms.saturating_mul(1_000);
                let received_us = self.received_us;
                self.tell(Input::Sample { sent_us, received_us, control_ms }).await
            }
            Effect::Reconcile { live, backlog } => {
                self.reconcile(live, backlog).await;
                Ok(())
            }
            Effect::Established { region } => {
                info!(region, "session established");
                self.reconnects.handle_established(clock::boot_ms());
                self.spool.set_session(true);
                self.status.link().establish(wires.route.clone(), region, clock::boot_ms());
                self.metrics.link_up.set(1);
                self.handle_working(&wires.route).await;
                Ok(())
            }
            Effect::Acknowledged { lane, number, stored, duplicates, rejected: refused } => {
                let stored = Acknowledged { lane, number, stored, duplicates, refused };
                wires.progress.handle_acknowledged(self.note_waiting() > 0, clock::boot_ms());
                self.reconnects.handle_acknowledged();
                self.status.link().acknowledged_ms = Some(clock::boot_ms());
                self.spool.acknowledged(stored).await;
                Ok(())
            }
            Effect::BatchRejected { lane, number, code, message } => {
                error!(
                    lane = lane.as_str(),
                    number,
                    code = code.as_str_name(),
                    message,
                    "batch refused"
                );
                Ok(())
            }
            Effect::Disconnect(why) => Err(Ended::BySession(why)),
        }
    }

    pub(super) async fn tell(&self, input: Input) -> Result<(), Ended> {
        self.engine.send(input).await.map_err(|_| Ended::EngineGone)
    }

    async fn reconcile(&mut self, live: Option<u64>, backlog: Option<u64>) {
        self.note_sealed();
        let outcome = self.spool.reconcile(live, backlog).await;
        for (lane, number) in outcome.begin {
            match lane {
                Lane::Live => self.seen.live = self.seen.live.max(number),
                Lane::Backlog => self.seen.backlog = self.seen.backlog.max(number),
            }
        }
        for (lane, number) in outcome.filled {
            self.session.handle_sealed(lane, number);
        }

        self.note_sealed();
        self.session.handle_reconciled(clock::boot_ms());
    }

    async fn send_batch(
        &mut self,
        lane: Lane,
        number: u64,
        wires: &mut Wires,
    ) -> Result<(), Ended> {
        let Some(envelope) = self.spool.read(lane, number).await else {
            self.session.handle_batch_lost(lane, number);
            return Ok(());
        };
        debug!(lane = lane.as_str(), number, "batch sent");
        Ok(wires.post_batch(self.with_present_key(envelope))?)
    }

    fn hello(&self, boot_ms: i64) -> agent_frame::Body {
        let lanes = Lane::ALL.map(|lane| LaneState {
            lane: lane.to_wire().into(),
            next_number: self.session.first_unacked(lane).unwrap_or(self.seen.of(lane)),
            waiting_batches: self.session.unacked_count(lane) as u64,
        });
        agent_frame::Body::Hello(Hello {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            capabilities: offered(),
            boot_id: Bytes::copy_from_slice(&self.boot_id),
            process_id: Bytes::copy_from_slice(&self.process_id),
            set_version: self.assembler.held(),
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
fn offered() -> Vec<String> {
    let mut words = capabilities();
    let link = [
        ADDRESSES_CAPABILITY,
        BURST_CAPABILITY,
        FIRST_CHECK_CAPABILITY,
        REDACTION_CAPABILITY,
        TRACE_CAPABILITY,
        TRIAL_CAPABILITY,
    ];
    words.extend(link.map(ToOwned::to_owned));
    words.sort_unstable();
    words
}
