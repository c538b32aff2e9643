//! Maintains a session with the control plane, reconnecting with backoff whenever it ends.

use super::ask::with_remedy;
use super::connect::{ConnectError, Connector, Link};
use super::drive::Ended;
use crate::assignments::{Assembler, store};
use crate::engine::Input;
use crate::identity::Enrolled;
use crate::metrics::Metrics;
use crate::spool::{Found, Numbers, Spool};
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

const BACKOFF: Backoff = Backoff { first: limits::RECONNECT_FIRST, cap: limits::RECONNECT_CAP };

/// The link task's configuration and shared dependencies.
#[derive(Debug)]
pub struct Surroundings {
    pub connector: Connector,
    pub enrolled: Enrolled,
    pub state_dir: PathBuf,
    pub boot_id: [u8; 16],
    pub host_name: String,
    /// Version of the cached assignment set, or 0 if there is none.
    pub set_version: u64,
    pub spool: Spool,
    pub engine: mpsc::Sender<Input>,
    pub metrics: Arc<Metrics>,
    pub status: Arc<Status>,
    /// Requests to announce a shutdown. The reply indicates whether another agent will take over.
    pub leave_requests: mpsc::Receiver<oneshot::Sender<bool>>,
}

/// The task that owns the connection to the control plane.
#[derive(Debug)]
pub struct LinkTask {
    pub(super) connector: Connector,
    pub(super) enrolled: Enrolled,
    pub(super) routes: Routes,
    pub(super) state_dir: PathBuf,
    pub(super) boot_id: [u8; 16],
    pub(super) process_id: [u8; 16],
    pub(super) host_name: String,
    pub(super) spool: Spool,
    pub(super) numbers: watch::Receiver<Numbers>,
    /// Channel for the results of test runs and traceroutes.
    pub(super) answers: (mpsc::Sender<agent_frame::Body>, mpsc::Receiver<agent_frame::Body>),
    /// All batches below these sequence numbers have been queued in the session.
    pub(super) seen: Numbers,
    pub(super) session: Session,
    pub(super) assembler: Assembler,
    pub(super) engine: mpsc::Sender<Input>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) status: Arc<Status>,
    /// Boot clock time at which the frame being handled arrived.
    pub(super) received_us: i64,
    pub(super) reconnects: ReconnectBackoff,
    pub(super) leave_requests: mpsc::Receiver<oneshot::Sender<bool>>,
    /// Whether the control plane accepts reports of the keys that the agent trusts.
    pub(super) may_report_keys: bool,
    /// Whether the control plane responds to shutdown announcements.
    pub(super) may_leave: bool,
    /// Receives the control plane's response to a pending shutdown announcement.
    pub(super) leaving: Option<oneshot::Sender<bool>>,
}

impl LinkTask {
    /// Creates a link task, queueing the unacknowledged batches recovered from the spool.
    pub fn new(around: Surroundings, found: Found) -> Self {
        let mut assembler =
            Assembler::new(around.enrolled.assignment_keys.clone(), around.enrolled.agent_id, 0);
        assembler.handle_held(around.set_version);
        let Enrolled { agent_id, region, addresses, .. } = &around.enrolled;
        around.status.link().agent = agent_id.to_string();
        around.status.link().region.clone_from(region);

        Self {
            routes: addresses.routes(*agent_id, around.connector.settings.transport),
            connector: around.connector,
            enrolled: around.enrolled,
            state_dir: around.state_dir,
            boot_id: around.boot_id,
            process_id: clock::random_id(),
            host_name: around.host_name,
            numbers: around.spool.numbers(),
            spool: around.spool,
            answers: mpsc::channel(limits::TRIALS + limits::TRACES),
            seen: found.numbers,
            session: Session::new(found.live, found.backlog),
            assembler,
            engine: around.engine,
            metrics: around.metrics,
            status: around.status,
            received_us: 0,
            reconnects: ReconnectBackoff::default(),
            leave_requests: around.leave_requests,
            may_report_keys: false,
            may_leave: false,
            leaving: None,
        }
    }

    /// Runs the link on a dedicated thread, and returns a receiver that resolves when it exits.
    ///
    /// The separate thread keeps heavy check load from delaying heartbeats and batches, or skewing
    /// clock samples.
    pub fn spawn(self, stop: CancellationToken) -> io::Result<oneshot::Receiver<()>> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (ended, answer) = oneshot::channel();
        std::thread::Builder::new().name("link".to_owned()).spawn(move || {
            runtime.block_on(self.run(stop));
            // The receiver is only dropped if the agent is shutting down.
            let _gone = ended.send(());
        })?;
        Ok(answer)
    }

    /// Runs until `stop` is cancelled, then spends up to a few seconds sending the remaining
    /// batches.
    async fn run(mut self, stop: CancellationToken) {
        let mut next = None;
        loop {
            self.note_sealed();
            self.note_waiting();
            let attempts = self.routes.attempts(clock::boot_ms());
            let connected = match next.take() {
                Some(link) => Ok(link),
                None => tokio::select! {
                    connected = self.connector.connect(attempts, None) => connected,
                    () = stop.cancelled() => return,
                },
            };

            let mut least = Duration::ZERO;
            match connected {
                Ok(link) => match self.hold(link, &stop).await {
                    Ended::Stopped | Ended::EngineGone => return,
                    Ended::Moved(link, _) => {
                        next = Some(*link);
                        continue;
                    }
                    ended => least = self.after(&ended).await,
                },
                Err(error) => self.report(&error),
            }

            if self.reload_keys() {
                continue;
            }
            let wait = BACKOFF.delay(self.reconnects.next_attempt(), &mut clock::rng()).max(least);
            tokio::select! {
                () = tokio::time::sleep(wait) => {}
                () = stop.cancelled() => return,
            }
            self.reload_keys();
        }
    }

    /// Runs a session to completion, and penalises its route if it stalled.
    async fn hold(&mut self, link: Link, stop: &CancellationToken) -> Ended {
        let route = link.route.clone();
        let peer = link.carrier.peer().map_or(route.address().to_owned(), |it| it.to_string());
        info!(peer, "connected");
        self.metrics.link_connects_total.inc();
        self.routes.handle_connected(clock::boot_ms());
        let ended = self.drive(link, stop).await;
        self.reconnects.handle_disconnected(clock::boot_ms());

        let stall = match &ended {
            Ended::Moved(_, stall) => *stall,
            // Treat a gateway that closes the session like an unresponsive gateway.
            Ended::BySession(
                DisconnectReason::WelcomeTimeout | DisconnectReason::HeartbeatTimeout | DisconnectReason::ClosedByPeer { .. },
            ) => Some(Stall::Silent),
            _ => None,
        };
        if let Some(stall) = stall {
            self.routes.handle_stalled(&route, stall, clock::boot_ms());
        }
        if let Ended::Moved(link, _) = &ended {
            info!(from = route.address(), to = link.route.address(), ?stall, "the link moves");
        }
        ended
    }

    /// Logs why a session ended, and returns the minimum reconnect delay, which is non-zero if an
    /// operator must intervene.
    async fn after(&mut self, ended: &Ended) -> Duration {
        let Ended::BySession(DisconnectReason::Rejected { code, message }) = ended else {
            warn!(reason = %ended, "session ended");
            self.status.link().error = Some(ended.to_string());
            return Duration::ZERO;
        };

        let why = with_remedy(*code, message);
        error!(code = code.as_str_name(), why, "the control plane refuses this agent");
        if *code == RefusalCode::Revoked {
            let _gone = self.engine.send(Input::Revoked).await;
            if let Err(error) = store::wipe(&self.state_dir) {
                error!(%error, "cannot delete the assignments of this revoked agent");
            }
        }

        let mut link = self.status.link();
        (link.error, link.is_rejected) = (Some(why), true);
        limits::REJECTED_WAIT
    }

    fn report(&self, error: &ConnectError) {
        match error.has_wrong_pin() {
            true => error!(%error, "the control plane's key does not match this agent's enrolment"),
            false => warn!(%error, "cannot connect"),
        }
        self.status.link().error = Some(error.to_string());
    }
}
