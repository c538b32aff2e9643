//! An agent's session, from the `Welcome` frame until the connection closes.
//!
//! A separate task reads frames. The session task does everything else, so responses are sent in
//! the order in which they were produced. Batches are submitted and acknowledged in arrival order.
//! When too many are in flight, the session stops reading and flow control slows the agent down.

mod answers;
mod end;
mod fallback;
mod keys;
mod work;

pub(super) use end::{CloseReason, close_details};

use super::admission::AdmittedAgent;
use super::endpoint::Gateway;
use super::frames::{self, ReadError, Reader, Writer};
use super::refusal;
use super::registry::SessionSignals;
use super::set_delivery::AssignmentDelivery;
use super::{BatchSource, SubmitFn};
use crate::limits::{
    BACKLOG_CREDIT_RANGE, CLOSE_TIMEOUT, MAX_IN_FLIGHT_BATCHES, SESSION_IDLE_TIMEOUT,
    TOTAL_BACKLOG_CREDITS,
};
use ed25519_dalek::VerifyingKey;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesOrdered;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{Fingerprints, KeyChanges};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::agents;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::wire::{
    Envelope, Heartbeat, HeartbeatReply, Hello, LeavingReply, agent_frame, control_frame::Body,
};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;
use tracing::debug;
use uuid::Uuid;

/// An established session with an admitted agent.
pub(super) struct Session<'g> {
    gateway: &'g Gateway,
    admitted_agent: &'g AdmittedAgent,
    key: VerifyingKey,
    signals: SessionSignals,
    send: Writer,
    in_flight: FuturesOrdered<BoxFuture<'static, Body>>,
    set_delivery: AssignmentDelivery,
    settings: watch::Receiver<Arc<Settings>>,
    key_changes: KeyChanges,
    trusted_keys: Fingerprints,
    /// IDs of the unfinished requests that this session has sent to the agent.
    ///
    /// Delivery isn't acknowledged, so the next session resends them. This is safe because the
    /// agent runs each request only once.
    sent_orders: BTreeSet<Uuid>,
    last_frame_at: Instant,
    /// The clock skew of a heartbeat that the next batch will store.
    deferred_heartbeat: Option<TimeDelta>,
}

type FrameResult = Result<agent_frame::Body, ReadError>;

impl<'g> Session<'g> {
    pub(super) fn new(
        gateway: &'g Gateway,
        admitted_agent: &'g AdmittedAgent,
        key: VerifyingKey,
        signals: SessionSignals,
        send: Writer,
        hello: &Hello,
    ) -> Self {
        let set_delivery =
            AssignmentDelivery::new(i64::try_from(hello.set_version).unwrap_or(i64::MAX));
        let mut settings = gateway.shared.watch_settings();
        settings.mark_changed();
        let in_flight = FuturesOrdered::new();
        let last_frame_at = clock::monotonic();
        let sent_orders = BTreeSet::new();

        Self {
            gateway,
            admitted_agent,
            key,
            signals,
            send,
            in_flight,
            set_delivery,
            settings,
            key_changes: gateway.shared.keys.subscribe(),
            trusted_keys: admitted_agent.agent.trusted_keys.clone(),
            sent_orders,
            last_frame_at,
            deferred_heartbeat: None,
        }
    }

    /// Runs until the agent disconnects, violates the protocol or is evicted.
    ///
    /// After a `Goodbye` or during shutdown, in-flight batches are acknowledged first. Returns the
    /// writer so that the caller can send the close reason.
    pub(super) async fn run(
        mut self,
        recv: Reader,
        stop: &CancellationToken,
    ) -> (CloseReason, Writer) {
        let (sender, mut frames) = mpsc::channel(1);
        let reader = tokio::spawn(read_frames(recv, sender));
        let mut eviction = self.signals.eviction.clone();

        let close_reason = loop {
            // Eviction must take effect immediately, even if a write is blocked on an agent that
            // has stopped reading.
            let result = tokio::select! {
                biased;
                Ok(signal) = eviction.wait_for(Option::is_some) => match &*signal {
                    Some(reason) => Err(CloseReason::Evicted(reason.clone())),
                    None => Ok(()),
                },
                result = self.step(&mut frames, stop) => result,
            };
            if let Err(close_reason) = result {
                break close_reason;
            }
        };

        reader.abort();
        if matches!(close_reason, CloseReason::Shutdown | CloseReason::Disconnected(_)) {
            self.drain_in_flight().await;
        }
        (close_reason, self.send)
    }

    async fn step(
        &mut self,
        frames: &mut mpsc::Receiver<FrameResult>,
        stop: &CancellationToken,
    ) -> Result<(), CloseReason> {
        let idle_deadline =
            tokio::time::Instant::from_std(self.last_frame_at + SESSION_IDLE_TIMEOUT);
        tokio::select! {
            biased;
            () = stop.cancelled() => Err(CloseReason::Shutdown),
            Some(response) = self.in_flight.next(), if !self.in_flight.is_empty() => {
                self.send_batch_response(response).await
            }
            Ok(()) = self.signals.latest_set_version.changed() => {
                let version = *self.signals.latest_set_version.borrow_and_update();
                let is_due = self.set_delivery.handle_announced(version, clock::monotonic());
                if is_due { self.send_latest_set().await } else { Ok(()) }
            }
            () = self.set_delivery.wait_until_due() => self.send_latest_set().await,
            Ok(()) = self.settings.changed() => self.send_addresses().await,
            () = self.key_changes.changed() => self.handle_key_change().await,
            // Send assignments first, because an on-demand request may refer to a newly assigned
            // monitor.
            Ok(()) = self.signals.orders.changed() => self.send_orders().await,
            frame = frames.recv(), if self.in_flight.len() < MAX_IN_FLIGHT_BATCHES => match frame {
                Some(Ok(body)) => self.handle_frame(body).await,
                Some(Err(error)) => Err(close_reason_for(&error)),
                None => Err(CloseReason::Disconnected("stream finished".into())),
            },
            () = tokio::time::sleep_until(idle_deadline) => Err(CloseReason::IdleTimeout),
        }
    }

    async fn handle_frame(&mut self, body: agent_frame::Body) -> Result<(), CloseReason> {
        self.last_frame_at = clock::monotonic();
        match body {
            agent_frame::Body::Heartbeat(heartbeat) => self.handle_heartbeat(&heartbeat).await,
            agent_frame::Body::ResultBatch(envelope) => {
                self.submit_batch(envelope);
                Ok(())
            }
            agent_frame::Body::SetAccepted(accepted) => {
                self.handle_assignments_accepted(i64::try_from(accepted.version).ok())
            }
            agent_frame::Body::Trial(response) => {
                self.handle_trial_result(response).await;
                Ok(())
            }
            agent_frame::Body::Trace(response) => {
                self.handle_trace_result(response).await;
                Ok(())
            }
            agent_frame::Body::Fallback(report) => self.handle_fallback_report(report).await,
            agent_frame::Body::TrustedKeys(keys) => self.handle_trusted_keys(&keys),
            agent_frame::Body::Leaving(_) => {
                let has_successor = self.hand_over_monitors().await;
                Ok(self.send.write(Body::Leaving(LeavingReply { has_successor })).await?)
            }
            agent_frame::Body::Goodbye(goodbye) => {
                self.hand_over_monitors().await;
                Err(CloseReason::Disconnected(goodbye.reason.chars().take(200).collect()))
            }
            agent_frame::Body::Hello(_)
            | agent_frame::Body::Enroll(_)
            | agent_frame::Body::NextKey(_)
            | agent_frame::Body::Standing(_) => {
                let problem = FieldProblem::new("frame", "must not start a session twice");
                Err(CloseReason::Rejected(refusal::malformed(&problem)))
            }
        }
    }

    async fn handle_heartbeat(&mut self, heartbeat: &Heartbeat) -> Result<(), CloseReason> {
        let now = self.gateway.clock.now();
        let skew = Timestamp::from_millis(heartbeat.wall_time_ms).saturating_since(now);
        // An idle agent sends batches as often as heartbeats, and a batch's commit rewrites the
        // agent's row anyway. If no batch took the previous heartbeat, this one doesn't wait.
        if self.deferred_heartbeat.take().is_none() && self.gateway.shared.idle.is_idle() {
            self.deferred_heartbeat = Some(skew);
        } else {
            self.update_report(|report| report.heartbeat_skew = Some(skew));
        }

        let credit = TOTAL_BACKLOG_CREDITS / self.gateway.registry.len().max(1);
        let reply = HeartbeatReply {
            boot_time_ms: heartbeat.boot_time_ms,
            control_time_ms: now.as_millis(),
            backlog_credit: credit.clamp(BACKLOG_CREDIT_RANGE.0, BACKLOG_CREDIT_RANGE.1) as u32,
        };
        Ok(self.send.write(Body::Heartbeat(reply)).await?)
    }

    fn submit_batch(&mut self, envelope: Envelope) {
        let agent = &self.admitted_agent.agent;
        let source = BatchSource {
            organisation_id: agent.organisation_id,
            agent_id: agent.id.clone(),
            region_id: agent.region_id,
            public_key: self.key,
            boot: self.admitted_agent.boot,
            session_id: Some(self.admitted_agent.session_id),
            heartbeat_skew: self.deferred_heartbeat.take(),
        };
        let submit: &SubmitFn = &self.gateway.submit_batch;
        self.in_flight.push_back(submit(source, envelope));
    }

    async fn send_batch_response(&mut self, body: Body) -> Result<(), CloseReason> {
        if let Body::Refusal(rejection) = body {
            if rejection.fatal {
                // Closing the connection sends and counts the rejection.
                return Err(CloseReason::Rejected(rejection));
            }
            self.gateway.count_rejection(&rejection);
            return Ok(self.send.write(Body::Refusal(rejection)).await?);
        }
        self.gateway.db_health.record_write();
        Ok(self.send.write(body).await?)
    }

    /// Marks the agent as leaving so that its monitors are reassigned. Returns `true` if another
    /// agent can take over.
    ///
    /// If this fails, the monitors are reassigned once the agent has missed its heartbeats.
    async fn hand_over_monitors(&mut self) -> bool {
        let shared = &self.gateway.shared;
        let AdmittedAgent { agent, session_id, .. } = self.admitted_agent;
        let mark_leaving = async {
            let mut tx = shared.store.begin().await?;
            let has_other_agent =
                agents::record_shutdown(&mut tx, agent.organisation_id, &agent.id, *session_id)
                    .await?;
            tx.commit().await.map(|()| has_other_agent)
        };
        let has_successor =
            matches!(tokio::time::timeout(CLOSE_TIMEOUT, mark_leaving).await, Ok(Ok(true)));
        shared.wake_signals.planner.notify_one();
        has_successor
    }

    fn handle_assignments_accepted(&mut self, version: Option<i64>) -> Result<(), CloseReason> {
        let valid_version = version.filter(|version| self.set_delivery.handle_accepted(*version));
        let Some(version) = valid_version else {
            let problem = FieldProblem::new(
                "set_accepted.version",
                "must refer to assignments that were sent to this agent",
            );
            return Err(CloseReason::Rejected(refusal::malformed(&problem)));
        };
        self.update_report(|report| report.accepted_assignments_version = Some(version));
        Ok(())
    }

    fn update_report(&self, update: impl FnOnce(&mut super::registry::Report)) {
        let admitted_agent = self.admitted_agent;
        self.gateway.registry.update_report(
            &admitted_agent.agent.id,
            admitted_agent.session_id,
            update,
        );
    }

    /// Waits for in-flight batches to commit and acknowledges them if the agent is still reading.
    /// The agent resends any unacknowledged batches.
    async fn drain_in_flight(&mut self) {
        let drain = async {
            while let Some(body) = self.in_flight.next().await {
                if self.send.write(body).await.is_err() {
                    break;
                }
            }
        };
        if tokio::time::timeout(CLOSE_TIMEOUT, drain).await.is_err() {
            debug!("agent session ended before all result batches were acknowledged");
        }
    }
}

pub(super) fn close_reason_for(error: &ReadError) -> CloseReason {
    match refusal::for_read_error(error) {
        Some(rejection) => CloseReason::Rejected(rejection),
        None => CloseReason::Disconnected(error.to_string()),
    }
}

/// Forwards frames until the stream or the session closes.
///
/// The channel has a capacity of one, so an agent can make the gateway buffer at most two frames.
async fn read_frames(mut recv: Reader, frames: mpsc::Sender<FrameResult>) {
    loop {
        let frame = frames::read(&mut recv).await;
        let is_last = frame.is_err();
        if frames.send(frame).await.is_err() || is_last {
            return;
        }
    }
}
