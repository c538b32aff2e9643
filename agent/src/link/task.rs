//! Maintains a session with the control plane, reconnecting with backoff whenever it ends.

use super::connect::{ConnectError, Connector, Link};
use super::drive::CloseReason;
use super::request::describe_rejection;
use crate::assignments::{AssignmentAssembler, store};
use crate::engine::Input;
use crate::fallback::FallbackHandle;
use crate::identity::ActiveEnrollment;
use crate::metrics::Metrics;
use crate::spool::{SequenceNumbers, Spool, SpoolContents};
use crate::status::Status;
use crate::{clock, limits};
use hyperverge_agent_core::reconnects::ReconnectBackoff;
use hyperverge_agent_core::routes::{Routes, Stall};
use hyperverge_agent_core::session::{DisconnectReason, Session};
use hyperverge_protocol::backoff::Backoff;
use hyperverge_protocol::wire::{RefusalCode, agent_frame};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Builder;
use tokio::sync::{mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

pub(crate) const BACKOFF: Backoff =
    Backoff { first: limits::INITIAL_RECONNECT_DELAY, cap: limits::MAX_RECONNECT_DELAY };

/// The link task's configuration and shared dependencies.
#[derive(Debug)]
pub struct LinkContext {
    pub connector: Connector,
    pub enrolment: ActiveEnrollment,
    pub state_dir: PathBuf,
    pub boot_id: [u8; 16],
    pub host_name: String,
    /// Version of the cached assignment set, or 0 if there is none.
    pub assignments_version: u64,
    pub spool: Spool,
    pub engine: mpsc::Sender<Input>,
    pub metrics: Arc<Metrics>,
    pub status: Arc<Status>,
    pub fallback: FallbackHandle,
    /// Requests to tell the control plane that this agent is shutting down. The reply says whether
    /// another agent will take over its monitors.
    pub handover_requests: mpsc::Receiver<oneshot::Sender<bool>>,
}

/// The task that owns the connection to the control plane.
#[derive(Debug)]
pub struct LinkTask {
    pub(super) connector: Connector,
    pub(super) enrolment: ActiveEnrollment,
    pub(super) routes: Routes,
    pub(super) state_dir: PathBuf,
    pub(super) boot_id: [u8; 16],
    pub(super) process_id: [u8; 16],
    pub(super) host_name: String,
    pub(super) spool: Spool,
    pub(super) next_batch_numbers: watch::Receiver<SequenceNumbers>,
    /// Channel for the results of test runs and traceroutes.
    pub(super) replies: (mpsc::Sender<agent_frame::Body>, mpsc::Receiver<agent_frame::Body>),
    /// All batches below these sequence numbers have been queued in the session.
    pub(super) next_to_queue: SequenceNumbers,
    pub(super) session: Session,
    pub(super) assembler: AssignmentAssembler,
    pub(super) engine: mpsc::Sender<Input>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) status: Arc<Status>,
    pub(super) fallback: FallbackHandle,
    /// Boot clock time at which the frame being handled arrived.
    pub(super) frame_received_us: i64,
    pub(super) backoff: ReconnectBackoff,
    /// Consecutive failed attempts to connect.
    connect_failures: u64,
    pub(super) handover_requests: mpsc::Receiver<oneshot::Sender<bool>>,
    /// Where to send the control plane's reply after this agent has reported that it is shutting
    /// down.
    pub(super) handover_reply: Option<oneshot::Sender<bool>>,
}

impl LinkTask {
    /// Creates a link task, queueing the unacknowledged batches recovered from the spool.
    pub fn new(context: LinkContext, spool_contents: SpoolContents) -> Self {
        let mut assembler = AssignmentAssembler::new(
            context.enrolment.assignment_keys.clone(),
            context.enrolment.agent_id,
            0,
        );
        assembler.advance_version(context.assignments_version);
        let ActiveEnrollment { agent_id, region, addresses, .. } = &context.enrolment;
        context.status.link().agent = agent_id.to_string();
        context.status.link().region.clone_from(region);

        Self {
            routes: addresses.routes(*agent_id, context.connector.settings.transport),
            connector: context.connector,
            enrolment: context.enrolment,
            state_dir: context.state_dir,
            boot_id: context.boot_id,
            process_id: clock::random_id(),
            host_name: context.host_name,
            next_batch_numbers: context.spool.watch_sequence_numbers(),
            spool: context.spool,
            replies: mpsc::channel(
                limits::MAX_CONCURRENT_TEST_RUNS + limits::MAX_CONCURRENT_TRACEROUTES,
            ),
            next_to_queue: spool_contents.next_numbers,
            session: Session::new(
                spool_contents.pending_live_batches,
                spool_contents.pending_backlog_batches,
            ),
            assembler,
            engine: context.engine,
            metrics: context.metrics,
            status: context.status,
            fallback: context.fallback,
            frame_received_us: 0,
            backoff: ReconnectBackoff::default(),
            connect_failures: 0,
            handover_requests: context.handover_requests,
            handover_reply: None,
        }
    }

    /// Runs the link on a dedicated thread, and returns a receiver that resolves when it exits.
    ///
    /// The separate thread keeps heavy check load from delaying heartbeats and batches, or skewing
    /// clock samples.
    pub fn spawn(self, stop: CancellationToken) -> io::Result<oneshot::Receiver<()>> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (done_tx, done_rx) = oneshot::channel();
        std::thread::Builder::new().name("link".to_owned()).spawn(move || {
            runtime.block_on(self.run(stop));
            // The receiver is only dropped if the agent is shutting down.
            let _result = done_tx.send(());
        })?;
        Ok(done_rx)
    }

    /// Runs until `stop` is cancelled, then spends up to a few seconds sending the remaining
    /// batches.
    async fn run(mut self, stop: CancellationToken) {
        let mut next_link = None;
        loop {
            self.queue_new_batches();
            self.update_unacked_count();
            let attempts = self.routes.attempts(clock::boot_ms());
            let connect_result = match next_link.take() {
                Some(link) => Ok(link),
                None => tokio::select! {
                    connected = self.connector.connect(attempts, None) => connected,
                    () = stop.cancelled() => return,
                },
            };

            self.connect_failures =
                if connect_result.is_ok() { 0 } else { self.connect_failures + 1 };
            let mut min_delay = Duration::ZERO;
            match connect_result {
                Ok(link) => match self.run_session(link, &stop).await {
                    CloseReason::Stopped | CloseReason::EngineStopped => return,
                    CloseReason::Migrated(link, _) => {
                        next_link = Some(*link);
                        continue;
                    }
                    reason => min_delay = self.handle_session_end(&reason).await,
                },
                Err(error) => self.report_connect_error(&error),
            }

            if self.reload_keys() {
                continue;
            }
            let delay =
                BACKOFF.delay(self.backoff.next_attempt(), &mut clock::rng()).max(min_delay);
            tokio::select! {
                () = tokio::time::sleep(delay) => {}
                () = self.fallback.reconnect_requested(min_delay) => {}
                () = stop.cancelled() => return,
            }
            self.reload_keys();
        }
    }

    /// Runs a session to completion, and penalises its route if it stalled.
    async fn run_session(&mut self, link: Link, stop: &CancellationToken) -> CloseReason {
        let route = link.route.clone();
        let peer =
            link.transport.peer_addr().map_or(route.address().to_owned(), |addr| addr.to_string());
        info!(peer, "connected");
        self.metrics.link_connects_total.inc();
        self.routes.handle_connected(clock::boot_ms());
        let reason = self.drive(link, stop).await;
        self.backoff.handle_disconnected(clock::boot_ms());

        let stall = match &reason {
            CloseReason::Migrated(_, stall) => *stall,
            // Treat a gateway that closes the session like an unresponsive gateway.
            CloseReason::Session(
                DisconnectReason::WelcomeTimeout
                | DisconnectReason::HeartbeatTimeout
                | DisconnectReason::ClosedByPeer { .. },
            ) => Some(Stall::Silent),
            _ => None,
        };
        if let Some(stall) = stall {
            self.routes.handle_stalled(&route, stall, clock::boot_ms());
        }
        if let CloseReason::Migrated(link, _) = &reason {
            info!(
                from = route.address(),
                to = link.route.address(),
                ?stall,
                "switching control plane connection"
            );
        }
        reason
    }

    /// Logs why a session ended, and returns the minimum reconnect delay, which is non-zero if an
    /// operator must intervene.
    async fn handle_session_end(&mut self, reason: &CloseReason) -> Duration {
        let CloseReason::Session(DisconnectReason::Rejected { code, message }) = reason else {
            warn!(reason = %reason, "session ended");
            self.status.link().last_error = Some(reason.to_string());
            return Duration::ZERO;
        };

        let why = describe_rejection(*code, message);
        error!(code = code.as_str_name(), why, "the control plane rejected this agent");
        // An unknown agent keeps alerting, because the control plane may have lost its database.
        if matches!(code, RefusalCode::Revoked | RefusalCode::Quarantined) {
            self.fallback.clear();
        }
        if *code == RefusalCode::Revoked {
            let _result = self.engine.send(Input::Revoked).await;
            if let Err(error) = store::wipe(&self.state_dir) {
                error!(%error, "cannot delete the assignments of this revoked agent");
            }
        }

        let mut link = self.status.link();
        (link.last_error, link.is_rejected) = (Some(why), true);
        limits::REJECTED_RETRY_DELAY
    }

    fn report_connect_error(&self, error: &ConnectError) {
        let text = Some(error.to_string());
        let is_new = std::mem::replace(&mut self.status.link().last_error, text.clone()) != text;
        let failures = self.connect_failures;
        let is_due = failures % limits::CONNECT_FAILURES_PER_LOG_LINE == 1;
        if error.has_pin_mismatch() && (is_new || is_due) {
            error!(%error, failures, "the control plane's key does not match this agent's enrolment");
        } else if is_due {
            warn!(%error, failures, "cannot connect to the control plane");
        }
    }
}
