//! An agent's session, from the `Welcome` frame until the connection closes.
//!
//! A separate task reads frames. The session task does everything else, so responses are sent in
//! the order in which they were produced. Batches are submitted and acknowledged in arrival order.
//! When too many are in flight, the session stops reading and flow control slows the agent down.

mod answers;
mod end;
mod keys;
mod work;

pub(super) use end::{End, farewell};

use super::admission::Admitted;
use super::endpoint::Gateway;
use super::frames::{self, ReadError, Reader, Writer};
use super::refusal;
use super::registry::Line;
use super::set_delivery::SetDelivery;
use super::{BatchSource, Submit};
use crate::limits::{BACKLOG_CREDIT, BACKLOG_CREDITS, FAREWELL, SESSION_BATCHES, SESSION_SILENCE};
use ed25519_dalek::VerifyingKey;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesOrdered;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{Fingerprints, KeyChanges};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::agents;
use hyperverge_logging::debug;
use hyperverge_protocol::ADDRESSES_CAPABILITY;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::wire::{
    Envelope, Heartbeat, HeartbeatReply, Hello, LeavingReply, agent_frame, control_frame::Body,
};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

/// An established session with an admitted agent.
pub(super) struct Session<'g> {
    gateway: &'g Gateway,
    admitted: &'g Admitted,
    key: VerifyingKey,
    line: Line,
    send: Writer,
    answers: FuturesOrdered<BoxFuture<'static, Body>>,
    sets: SetDelivery,
    settings: watch::Receiver<Arc<Settings>>,
    learns_addresses: bool,
    key_changes: KeyChanges,
    trusted_keys: Fingerprints,
    /// IDs of the open orders sent in this session.
    ///
    /// Delivery isn't acknowledged, so the next session resends them. This is safe because the
    /// agent runs each round only once.
    sent_orders: BTreeSet<Uuid>,
    heard: Instant,
}

type Frame = Result<agent_frame::Body, ReadError>;

impl<'g> Session<'g> {
    pub(super) fn new(
        gateway: &'g Gateway,
        admitted: &'g Admitted,
        key: VerifyingKey,
        line: Line,
        send: Writer,
        hello: &Hello,
    ) -> Self {
        let sets = SetDelivery::new(i64::try_from(hello.set_version).unwrap_or(i64::MAX));
        let learns_addresses = hello.capabilities.iter().any(|it| it == ADDRESSES_CAPABILITY);
        let mut settings = gateway.shared.watch_settings();
        settings.mark_changed();
        let answers = FuturesOrdered::new();
        let heard = clock::monotonic();
        let sent_orders = BTreeSet::new();

        Self {
            gateway,
            admitted,
            key,
            line,
            send,
            answers,
            sets,
            settings,
            learns_addresses,
            key_changes: gateway.shared.keys.subscribe(),
            trusted_keys: admitted.agent.trusted_keys.clone(),
            sent_orders,
            heard,
        }
    }

    /// Runs until the agent disconnects, violates the protocol or is evicted.
    ///
    /// After a `Goodbye` or during shutdown, in-flight batches are acknowledged first. Returns the
    /// writer so that the caller can send the close reason.
    pub(super) async fn run(mut self, recv: Reader, stop: &CancellationToken) -> (End, Writer) {
        let (sender, mut frames) = mpsc::channel(1);
        let reader = tokio::spawn(read(recv, sender));
        let mut ending = self.line.ending.clone();

        let end = loop {
            // Eviction must take effect immediately, even if a write is blocked on an agent that
            // has stopped reading.
            let stepped = tokio::select! {
                biased;
                Ok(ordered) = ending.wait_for(Option::is_some) => match &*ordered {
                    Some(ending) => Err(End::Ordered(ending.clone())),
                    None => Ok(()),
                },
                stepped = self.step(&mut frames, stop) => stepped,
            };
            if let Err(end) = stepped {
                break end;
            }
        };

        reader.abort();
        if matches!(end, End::Stopping | End::Left(_)) {
            self.finish_answers().await;
        }
        (end, self.send)
    }

    async fn step(
        &mut self,
        frames: &mut mpsc::Receiver<Frame>,
        stop: &CancellationToken,
    ) -> Result<(), End> {
        let silent_at = tokio::time::Instant::from_std(self.heard + SESSION_SILENCE);
        tokio::select! {
            biased;
            () = stop.cancelled() => Err(End::Stopping),
            Some(answer) = self.answers.next(), if !self.answers.is_empty() => {
                self.answer(answer).await
            }
            Ok(()) = self.line.newest_set.changed() => {
                let version = *self.line.newest_set.borrow_and_update();
                let is_due = self.sets.handle_announced(version, clock::monotonic());
                if is_due { self.send_newest_set().await } else { Ok(()) }
            }
            () = self.sets.due() => self.send_newest_set().await,
            Ok(()) = self.settings.changed() => self.send_addresses().await,
            () = self.key_changes.changed() => self.follow_keys().await,
            // Send orders after assignment sets, because an order may refer to a monitor in the new
            // set.
            Ok(()) = self.line.orders.changed() => self.send_orders().await,
            frame = frames.recv(), if self.answers.len() < SESSION_BATCHES => match frame {
                Some(Ok(body)) => self.handle(body).await,
                Some(Err(error)) => Err(unreadable(&error)),
                None => Err(End::Left("stream finished".into())),
            },
            () = tokio::time::sleep_until(silent_at) => Err(End::Silent),
        }
    }

    async fn handle(&mut self, body: agent_frame::Body) -> Result<(), End> {
        self.heard = clock::monotonic();
        match body {
            agent_frame::Body::Heartbeat(heartbeat) => self.heartbeat(&heartbeat).await,
            agent_frame::Body::ResultBatch(envelope) => {
                self.submit(envelope);
                Ok(())
            }
            agent_frame::Body::SetAccepted(accepted) => {
                self.accepted(i64::try_from(accepted.version).ok())
            }
            agent_frame::Body::Trial(answer) => {
                self.tried(answer).await;
                Ok(())
            }
            agent_frame::Body::Trace(answer) => {
                self.traced(answer).await;
                Ok(())
            }
            agent_frame::Body::TrustedKeys(keys) => self.trusts(&keys),
            agent_frame::Body::Leaving(_) => {
                let has_successor = self.leave().await;
                Ok(self.send.write(Body::Leaving(LeavingReply { has_successor })).await?)
            }
            agent_frame::Body::Goodbye(goodbye) => {
                self.leave().await;
                Err(End::Left(goodbye.reason.chars().take(200).collect()))
            }
            agent_frame::Body::Hello(_)
            | agent_frame::Body::Enroll(_)
            | agent_frame::Body::NextKey(_)
            | agent_frame::Body::Standing(_) => {
                let problem = FieldProblem::new("frame", "must not begin a session twice");
                Err(End::Refused(refusal::malformed(&problem)))
            }
        }
    }

    async fn heartbeat(&mut self, heartbeat: &Heartbeat) -> Result<(), End> {
        let now = self.gateway.clock.now_ms();
        let skew = Timestamp::from_millis(heartbeat.wall_time_ms).saturating_since(now);
        self.note(|report| report.heartbeat_skew_ms = Some(skew));

        let share = BACKLOG_CREDITS / self.gateway.registry.len().max(1);
        let reply = HeartbeatReply {
            boot_time_ms: heartbeat.boot_time_ms,
            control_time_ms: now.as_millis(),
            backlog_credit: share.clamp(BACKLOG_CREDIT.0, BACKLOG_CREDIT.1) as u32,
        };
        Ok(self.send.write(Body::Heartbeat(reply)).await?)
    }

    fn submit(&mut self, envelope: Envelope) {
        let agent = &self.admitted.agent;
        let source = BatchSource {
            organisation_id: agent.organisation_id,
            agent_id: agent.id.clone(),
            region_id: agent.region_id,
            public_key: self.key,
            boot: self.admitted.boot,
            session_id: Some(self.admitted.session_id),
        };
        let submit: &Submit = &self.gateway.submit;
        self.answers.push_back(submit(source, envelope));
    }

    async fn answer(&mut self, body: Body) -> Result<(), End> {
        if let Body::Refusal(refusal) = body {
            self.gateway.count_refusal(&refusal);
            if refusal.fatal {
                return Err(End::Refused(refusal));
            }
            return Ok(self.send.write(Body::Refusal(refusal)).await?);
        }
        self.gateway.contact.note();
        Ok(self.send.write(body).await?)
    }

    /// Marks the agent as leaving so that its monitors are reassigned. Returns `true` if another
    /// agent can take over.
    ///
    /// If this fails, the monitors are reassigned once the agent has missed its heartbeats.
    async fn leave(&mut self) -> bool {
        let (shared, Admitted { agent, session_id, .. }) = (&self.gateway.shared, self.admitted);
        let leaving = async {
            let mut tx = shared.store.begin().await?;
            let other =
                agents::record_shutdown(&mut tx, agent.organisation_id, &agent.id, *session_id).await?;
            tx.commit().await.map(|()| other)
        };
        let has_successor = matches!(tokio::time::timeout(FAREWELL, leaving).await, Ok(Ok(true)));
        shared.wake.planner.notify_one();
        has_successor
    }

    fn accepted(&mut self, version: Option<i64>) -> Result<(), End> {
        let sent = version.filter(|version| self.sets.handle_accepted(*version));
        let Some(version) = sent else {
            let problem = FieldProblem::new("set_accepted.version", "must be a set that was sent");
            return Err(End::Refused(refusal::malformed(&problem)));
        };
        self.note(|report| report.accepted_set = Some(version));
        Ok(())
    }

    fn note(&self, note: impl FnOnce(&mut super::registry::Report)) {
        let admitted = self.admitted;
        self.gateway.registry.note(&admitted.agent.id, admitted.session_id, note);
    }

    /// Waits for in-flight batches to commit and acknowledges them if the agent is still reading.
    /// The agent resends any unacknowledged batches.
    async fn finish_answers(&mut self) {
        let answers = async {
            while let Some(body) = self.answers.next().await {
                if self.send.write(body).await.is_err() {
                    break;
                }
            }
        };
        if tokio::time::timeout(FAREWELL, answers).await.is_err() {
            debug!("a session ended before all its batches were answered");
        }
    }
}

fn unreadable(error: &ReadError) -> End {
    match refusal::unreadable(error) {
        Some(refusal) => End::Refused(refusal),
        None => End::Left(error.to_string()),
    }
}

/// Forwards frames until the stream or the session closes.
///
/// The channel has a capacity of one, so an agent can make the gateway buffer at most two frames.
async fn read(mut recv: Reader, frames: mpsc::Sender<Frame>) {
    loop {
        let frame = frames::read(&mut recv).await;
        let last = frame.is_err();
        if frames.send(frame).await.is_err() || last {
            return;
        }
    }
}
