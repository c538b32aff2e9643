//! A mock control plane that enrols one agent, sends it one assignment set and acknowledges its
//! results.
//!
//! Batches are verified and decoded as in production, but are only kept in memory, because only the
//! agent is being measured.

use crate::clock;
use crate::monitors::Workload;
use crate::tally::AgentResults;
use anyhow::{Context, bail};
use bytes::Bytes;
use ed25519_dalek::{SigningKey, VerifyingKey};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::frame;
use hyperverge_protocol::identity::Fingerprint;
use hyperverge_protocol::token::EnrollmentToken;
use hyperverge_protocol::wire::*;
use hyperverge_test_link as quic;
use prost::Message;
use quinn::{Connection, Endpoint, RecvStream};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;

/// The region that the agent is enrolled in.
pub(crate) const REGION: &str = "bench";
/// Delay between the start of a session and the first scheduled check.
const STARTUP_DELAY: Duration = Duration::from_millis(1_500);
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
struct State {
    /// Wall-clock time at which the first check is due. Set once the agent accepts its assignments.
    accepted_start_ms: Option<i64>,
    offered_start_ms: i64,
    next_batch_by_lane: BTreeMap<i32, u64>,
    session_started: bool,
    session_ended: bool,
    results: AgentResults,
    error: Option<String>,
}

/// A mock control plane that serves one workload to one agent.
#[derive(Debug, Clone)]
pub(crate) struct MockControlPlane {
    address: SocketAddr,
    link_key: SigningKey,
    assignment_key: SigningKey,
    endpoint: Endpoint,
    workload: Arc<Workload>,
    state: Arc<Mutex<State>>,
    state_changed: Arc<Notify>,
}

impl MockControlPlane {
    /// Starts listening on a free port.
    pub(crate) fn start(workload: Workload) -> anyhow::Result<Self> {
        let link_key = SigningKey::from_bytes(&[11; 32]);
        let bind_addr = SocketAddr::from(([127, 0, 0, 1], 0));
        let endpoint = Endpoint::server(quic::server_config(&link_key), bind_addr)?;
        let control_plane = Self {
            address: endpoint.local_addr()?,
            link_key,
            assignment_key: SigningKey::from_bytes(&[12; 32]),
            endpoint,
            workload: Arc::new(workload),
            state: Arc::default(),
            state_changed: Arc::default(),
        };

        let acceptor = control_plane.clone();
        tokio::spawn(async move {
            while let Some(incoming) = acceptor.endpoint.accept().await {
                let handler = acceptor.clone();
                tokio::spawn(async move {
                    if let Ok(connection) = incoming.await
                        && let Err(error) = handler.run_session(connection).await
                    {
                        handler.state().error.get_or_insert(error.to_string());
                    }
                    {
                        let mut state = handler.state();
                        state.session_ended = state.session_started;
                    }
                    handler.state_changed.notify_waiters();
                });
            }
        });
        Ok(control_plane)
    }

    /// Returns an enrolment token for the agent.
    pub(crate) fn token(&self) -> String {
        EnrollmentToken::new(
            vec![self.address.to_string()],
            vec![hex::encode(self.link_key.verifying_key())],
            hex::encode(self.assignment_key.verifying_key()),
            REGION.to_owned(),
            &[77; 32],
        )
        .to_text()
    }

    /// Waits until the agent accepts its assignments. Returns the wall-clock time, in milliseconds,
    /// from which checks are scheduled.
    pub(crate) async fn wait_for_acceptance(&self) -> anyhow::Result<i64> {
        self.wait_until("the set is accepted", |state| state.accepted_start_ms).await
    }

    /// Waits until the agent's session ends. The agent waits for outstanding acknowledgements
    /// before it disconnects.
    pub(crate) async fn wait_for_disconnect(&self) -> anyhow::Result<()> {
        self.wait_until("the session ends", |state| state.session_ended.then_some(())).await
    }

    /// Shuts down the server and returns all reported results.
    pub(crate) fn close(self) -> AgentResults {
        self.endpoint.close(quinn::VarInt::from_u32(0), b"");
        std::mem::take(&mut self.state().results)
    }

    async fn wait_until<T>(
        &self,
        description: &str,
        condition: impl Fn(&State) -> Option<T>,
    ) -> anyhow::Result<T> {
        let wait_loop = async {
            loop {
                let notified = self.state_changed.notified();
                {
                    let state = self.state();
                    if let Some(value) = condition(&state) {
                        return Ok(value);
                    }
                    if let Some(error) = &state.error {
                        bail!("{error}, before {description}");
                    }
                }
                notified.await;
            }
        };
        tokio::time::timeout(WAIT_TIMEOUT, wait_loop)
            .await
            .with_context(|| format!("never: {description}"))?
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn run_session(&self, connection: Connection) -> anyhow::Result<()> {
        let peer = quic::peer_key(&connection).context("a peer without a key")?;
        let (mut send, mut recv) = connection.accept_bi().await?;
        while let Some(frame) = read_frame(&mut recv).await? {
            for bytes in self.handle_frame(frame, &peer)? {
                // Ignore write errors, because an agent that is shutting down doesn't wait for the
                // last responses.
                let _result = send.write_all(&bytes).await;
            }
            self.state_changed.notify_waiters();
        }
        Ok(())
    }

    fn handle_frame(&self, frame: AgentFrame, peer: &VerifyingKey) -> anyhow::Result<Vec<Bytes>> {
        match frame.body.context("a frame without a body")? {
            agent_frame::Body::Enroll(_) | agent_frame::Body::Standing(_) => {
                let agent_id = Bytes::copy_from_slice(Fingerprint::from_key(peer).as_bytes());
                let enrolled = Enrolled { agent_id, region: REGION.to_owned() };
                Ok(vec![encode(control_frame::Body::Enrolled(enrolled))?])
            }
            agent_frame::Body::Hello(hello) => self.handle_hello(&hello, peer),
            agent_frame::Body::Heartbeat(heartbeat) => {
                let reply = HeartbeatReply {
                    boot_time_ms: heartbeat.boot_time_ms,
                    control_time_ms: clock::unix_time_ms(),
                    backlog_credit: 4,
                };
                Ok(vec![encode(control_frame::Body::Heartbeat(reply))?])
            }
            agent_frame::Body::ResultBatch(envelope) => self.handle_batch(&envelope, peer),
            agent_frame::Body::SetAccepted(_) => {
                let mut state = self.state();
                state.accepted_start_ms = Some(state.offered_start_ms);
                Ok(vec![])
            }
            agent_frame::Body::Goodbye(_)
            | agent_frame::Body::Trial(_)
            | agent_frame::Body::Fallback(_)
            | agent_frame::Body::Trace(_)
            | agent_frame::Body::TrustedKeys(_)
            | agent_frame::Body::NextKey(_) => Ok(vec![]),
            agent_frame::Body::Leaving(_) => {
                Ok(vec![encode(control_frame::Body::Leaving(Default::default()))?])
            }
        }
    }

    fn handle_hello(&self, hello: &Hello, peer: &VerifyingKey) -> anyhow::Result<Vec<Bytes>> {
        let mut state = self.state();
        let lane = |lane: i32| LaneState {
            lane,
            next_number: state.next_batch_by_lane.get(&lane).copied().unwrap_or(1),
            waiting_batches: 0,
        };
        let welcome = Welcome {
            control_time_ms: clock::unix_time_ms(),
            boot_time_ms: hello.boot_time_ms,
            lanes: vec![lane(1), lane(2)],
            region: REGION.to_owned(),
            control_version: "stand-in".to_owned(),
            heartbeat_interval_ms: 10_000,
            capabilities: Vec::new(),
        };
        let mut frames = vec![encode(control_frame::Body::Welcome(welcome))?];

        let startup_delay_ms = i64::try_from(STARTUP_DELAY.as_millis()).unwrap_or(0);
        // Allow extra time for the agent to read and store a large assignment set.
        let load_time_ms = i64::try_from(self.workload.specs.len() / 10).unwrap_or(0);
        state.offered_start_ms = clock::unix_time_ms() + startup_delay_ms + load_time_ms;
        state.session_started = true;
        frames.extend(self.workload.encode_frames(
            &self.assignment_key,
            peer,
            state.offered_start_ms,
        )?);
        Ok(frames)
    }

    fn handle_batch(&self, envelope: &Envelope, peer: &VerifyingKey) -> anyhow::Result<Vec<Bytes>> {
        let payload = envelope::open(Purpose::ResultBatch, envelope, peer)?;
        let batch = ResultBatch::decode(payload.clone())?;

        let mut state = self.state();
        let next_number = state.next_batch_by_lane.entry(batch.lane).or_insert(1);
        let is_new = *next_number == batch.number;
        if is_new {
            *next_number += 1;
            state.results.add_batch(&batch);
        }

        let rows = u32::try_from(batch.rows.len())?;
        Ok(vec![encode(control_frame::Body::Acknowledged(BatchAcknowledged {
            lane: batch.lane,
            number: batch.number,
            stored: if is_new { rows } else { 0 },
            duplicates: if is_new { 0 } else { rows },
            refused: 0,
        }))?])
    }
}

fn encode(body: control_frame::Body) -> anyhow::Result<Bytes> {
    Ok(frame::encode(&ControlFrame { body: Some(body) })?)
}

/// Reads the next frame, or returns `None` if the agent closed the stream or disconnected.
async fn read_frame(recv: &mut RecvStream) -> anyhow::Result<Option<AgentFrame>> {
    let mut prefix = [0; frame::PREFIX_BYTES];
    if recv.read_exact(&mut prefix).await.is_err() {
        return Ok(None);
    }
    let mut body = vec![0; frame::length(prefix)?];
    if recv.read_exact(&mut body).await.is_err() {
        return Ok(None);
    }
    Ok(Some(frame::decode(body.into())?))
}
