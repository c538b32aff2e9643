//! A mock control plane that authenticates with raw public keys, exchanges frames on one stream and
//! records everything it receives.
//!
//! It shares only the protobuf message types with the agent. Length prefixes, signatures and SPKI
//! handling are implemented independently.

use bytes::Bytes;
use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use hyperverge_protocol::wire::*;
use hyperverge_test_link::{peer_key, server_config};
use prost::Message;
use quinn::{Connection, Endpoint, RecvStream};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::sync::Notify;

/// The messages that the mock has received, and the settings that control its behaviour.
#[derive(Default)]
pub(crate) struct MockState {
    pub(crate) reject_enroll_with: Option<RefusalCode>,
    pub(crate) reject_hello_with: Option<RefusalCode>,
    pub(crate) enrolled_ids: Vec<Vec<u8>>,
    pub(crate) hellos: Vec<Hello>,
    pub(crate) heartbeat_count: usize,
    pub(crate) goodbye_count: usize,
    pub(crate) test_run_results: Vec<TrialAnswer>,
    pub(crate) trace_results: Vec<TraceAnswer>,
    pub(crate) accepted_versions: Vec<u64>,
    /// The payloads of stored batches, keyed by queue (live or backlog) and sequence number.
    /// Resends don't overwrite them.
    pub(crate) stored_batches: BTreeMap<(i32, u64), Bytes>,
    /// The first payload received for each batch, whether or not it was stored, keyed by queue
    /// (live or backlog) and sequence number.
    pub(crate) received_batches: BTreeMap<(i32, u64), Bytes>,
    /// The queue (live or backlog) and sequence number of each batch in order of arrival, including
    /// resends.
    pub(crate) batch_arrivals: Vec<(i32, u64)>,
    pub(crate) violations: Vec<String>,
    /// If set, batches are neither stored nor acknowledged.
    pub(crate) ignore_batches: bool,
    /// If set, heartbeats get no reply.
    pub(crate) ignore_heartbeats: bool,
    /// Frames to send after `Welcome` in every session.
    pub(crate) initial_frames: Vec<Vec<u8>>,
    /// Overrides, per queue, the next sequence number that `Welcome` reports. By default, it
    /// follows the last stored batch.
    pub(crate) expected_numbers: BTreeMap<i32, u64>,
    pub(crate) heartbeat_interval_ms: u32,
}

impl MockState {
    /// Returns the stored results of a confirmation request, in the order its checks ran.
    pub(crate) fn confirmation_rows(&self, confirmation_id: u128) -> Vec<ResultRow> {
        let rows = self.decoded_batches().into_iter().flat_map(|batch| batch.rows);
        let mut rows: Vec<_> =
            rows.filter(|row| row.burst_id[..] == confirmation_id.to_be_bytes()).collect();
        rows.sort_by_key(|row| row.burst_index);
        rows
    }

    /// Returns the stored results of scheduled checks, keyed by monitor ID and position in the
    /// schedule.
    pub(crate) fn rows(&self) -> BTreeMap<(u128, i64), ResultRow> {
        let mut rows = BTreeMap::new();
        for batch in self.decoded_batches() {
            for row in batch.rows.into_iter().filter(|row| row.burst_id.is_empty()) {
                let monitor = u128::from_be_bytes(row.monitor_id[..].try_into().expect("16 bytes"));
                rows.insert((monitor, row.slot), row);
            }
        }
        rows
    }

    /// Returns the number of stored results for each of the monitor's scheduled checks, and the
    /// checks reported as missed.
    pub(crate) fn slot_coverage(&self, monitor: u128) -> (BTreeMap<i64, usize>, BTreeSet<i64>) {
        let mut rows = BTreeMap::new();
        let mut missed_slots = BTreeSet::new();
        for batch in self.decoded_batches() {
            for row in batch.rows.iter().filter(|row| row.monitor_id[..] == monitor.to_be_bytes()) {
                *rows.entry(row.slot).or_default() += 1;
            }
            for gap in batch.missed.iter().filter(|gap| gap.monitor_id[..] == monitor.to_be_bytes())
            {
                missed_slots.extend(gap.first_slot..=gap.last_slot);
            }
        }
        (rows, missed_slots)
    }

    pub(crate) fn decoded_batches(&self) -> Vec<ResultBatch> {
        self.stored_batches
            .values()
            .map(|payload| ResultBatch::decode(payload.clone()).expect("a batch"))
            .collect()
    }

    fn next_number(&self, lane: i32) -> u64 {
        let next_after_stored = self
            .stored_batches
            .keys()
            .filter(|(batch_lane, _)| *batch_lane == lane)
            .map(|(_, number)| number + 1)
            .max();
        let expected = self.expected_numbers.get(&lane).copied().unwrap_or(1);
        next_after_stored.unwrap_or(1).max(expected)
    }
}

/// A running mock control plane.
#[derive(Clone)]
pub(crate) struct MockControlPlane {
    pub(crate) address: SocketAddr,
    pub(crate) link_key: SigningKey,
    pub(crate) assignment_key: SigningKey,
    endpoint: Endpoint,
    connections: Arc<Mutex<Vec<Connection>>>,
    state: Arc<Mutex<MockState>>,
    state_changed: Arc<Notify>,
}

impl MockControlPlane {
    pub(crate) fn start() -> Self {
        let link_key = SigningKey::from_bytes(&[11; 32]);
        let address = "127.0.0.1:0".parse().expect("an address");
        let endpoint = Endpoint::server(server_config(&link_key), address).expect("binds");
        let server = Self {
            address: endpoint.local_addr().expect("bound"),
            link_key,
            assignment_key: SigningKey::from_bytes(&[12; 32]),
            endpoint,
            connections: Arc::default(),
            state: Arc::default(),
            state_changed: Arc::new(Notify::new()),
        };

        let listener = server.clone();
        tokio::spawn(async move {
            while let Some(incoming) = listener.endpoint.accept().await {
                let server = listener.clone();
                tokio::spawn(async move {
                    if let Ok(connection) = incoming.await {
                        server.serve_connection(connection).await;
                    }
                });
            }
        });
        server
    }

    /// Closes all connections and stops accepting new ones, until `go_online` is called.
    pub(crate) fn go_offline(&self) {
        self.endpoint.set_server_config(None);
        for connection in self.connections.lock().expect("not poisoned").drain(..) {
            connection.close(quinn::VarInt::from_u32(1), b"gone");
        }
    }

    /// Resumes accepting connections, keeping the stored state.
    pub(crate) fn go_online(&self) {
        self.endpoint.set_server_config(Some(server_config(&self.link_key)));
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, MockState> {
        self.state.lock().expect("not poisoned")
    }

    /// Waits until `condition` is true. On timeout, panics with `description`.
    pub(crate) async fn wait_until(
        &self,
        description: &str,
        condition: impl Fn(&MockState) -> bool,
    ) {
        let wait = async {
            loop {
                let notified = self.state_changed.notified();
                if condition(&self.state()) {
                    return;
                }
                notified.await;
            }
        };
        if tokio::time::timeout(Duration::from_secs(20), wait).await.is_err() {
            let state = self.state();
            panic!(
                "never: {description}; hellos {}, accepted {:?}, arrivals {:?}, wrong {:?}",
                state.hellos.len(),
                state.accepted_versions,
                state.batch_arrivals,
                state.violations
            );
        }
    }

    /// Returns an enrolment token that tells the agent to trust `pinned_key`, which need not be
    /// this server's key.
    pub(crate) fn token(&self, pinned_key: &SigningKey) -> String {
        hyperverge_protocol::token::EnrollmentToken::new(
            vec![self.address.to_string()],
            vec![hex::encode(pinned_key.verifying_key())],
            hex::encode(self.assignment_key.verifying_key()),
            "eu-test".into(),
            &[77; 32],
        )
        .to_text()
    }

    async fn serve_connection(&self, connection: Connection) {
        self.connections.lock().expect("not poisoned").push(connection.clone());
        let Some(peer) = peer_key(&connection) else { return };
        let Ok((mut send, mut recv)) = connection.accept_bi().await else { return };
        while let Some(frame) = read_frame(&mut recv).await {
            let responses = self.handle_frame(frame, &peer);
            self.state_changed.notify_waiters();
            for bytes in responses {
                if send.write_all(&bytes).await.is_err() {
                    return;
                }
            }
        }
    }

    fn handle_frame(&self, frame: AgentFrame, peer: &VerifyingKey) -> Vec<Vec<u8>> {
        let id = Sha256::digest(peer.as_bytes()).to_vec();
        let mut state = self.state();
        match frame.body.expect("a body") {
            agent_frame::Body::Enroll(request) => {
                if let Some(code) = state.reject_enroll_with {
                    return vec![rejection_frame(code, 0, 0, true)];
                }
                assert_eq!(&request.token_secret[..], &[77; 32]);
                state.enrolled_ids.push(id.clone());
                let enrolled = Enrolled { agent_id: id.into(), region: "eu-test".into() };
                vec![encode_frame(control_frame::Body::Enrolled(enrolled))]
            }
            agent_frame::Body::Standing(_) => match state.reject_hello_with {
                Some(code) => vec![rejection_frame(code, 0, 0, true)],
                None => vec![encode_frame(control_frame::Body::Enrolled(Enrolled::default()))],
            },
            agent_frame::Body::Leaving(_) => {
                vec![encode_frame(control_frame::Body::Leaving(Default::default()))]
            }
            agent_frame::Body::TrustedKeys(_) => vec![],
            agent_frame::Body::NextKey(_) => panic!("no test rotates the agent's key"),
            agent_frame::Body::Hello(hello) => {
                state.hellos.push(hello.clone());
                if let Some(code) = state.reject_hello_with {
                    return vec![rejection_frame(code, 0, 0, true)];
                }
                let welcome = self.welcome(&state, &hello);
                [
                    vec![encode_frame(control_frame::Body::Welcome(welcome))],
                    state.initial_frames.clone(),
                ]
                .concat()
            }
            agent_frame::Body::Heartbeat(heartbeat) => {
                state.heartbeat_count += 1;
                if state.ignore_heartbeats {
                    return vec![];
                }
                vec![encode_frame(control_frame::Body::Heartbeat(HeartbeatReply {
                    boot_time_ms: heartbeat.boot_time_ms,
                    control_time_ms: now_ms(),
                    backlog_credit: 4,
                }))]
            }
            agent_frame::Body::ResultBatch(envelope) => handle_batch(&mut state, &envelope, peer),
            agent_frame::Body::SetAccepted(accepted) => {
                state.accepted_versions.push(accepted.version);
                vec![]
            }
            agent_frame::Body::Goodbye(_) => {
                state.goodbye_count += 1;
                vec![]
            }
            agent_frame::Body::Trial(result) => {
                state.test_run_results.push(result);
                vec![]
            }
            agent_frame::Body::Fallback(_) => vec![],
            agent_frame::Body::Trace(result) => {
                state.trace_results.push(result);
                vec![]
            }
        }
    }

    fn welcome(&self, state: &MockState, hello: &Hello) -> Welcome {
        let lane = |lane: i32| LaneState {
            lane,
            next_number: state.next_number(lane),
            waiting_batches: 0,
        };
        Welcome {
            control_time_ms: now_ms(),
            boot_time_ms: hello.boot_time_ms,
            lanes: vec![lane(1), lane(2)],
            region: "eu-test".into(),
            control_version: "test".into(),
            heartbeat_interval_ms: if state.heartbeat_interval_ms == 0 {
                1_000
            } else {
                state.heartbeat_interval_ms
            },
            capabilities: Vec::new(),
        }
    }

    /// Returns the frames that deliver a signed assignment set to `agent`.
    pub(crate) fn assignment_frames(
        &self,
        agent: &SigningKey,
        version: u64,
        assignments: Vec<Assignment>,
    ) -> Vec<Vec<u8>> {
        self.assignment_frames_signed_by(&self.assignment_key, agent, version, assignments)
    }

    pub(crate) fn assignment_frames_signed_by(
        &self,
        signer: &SigningKey,
        agent: &SigningKey,
        version: u64,
        assignments: Vec<Assignment>,
    ) -> Vec<Vec<u8>> {
        let payload: Bytes = AssignmentPart { assignments }.encode_to_vec().into();
        let set = AssignmentSet {
            agent_id: Sha256::digest(agent.verifying_key().as_bytes()).to_vec().into(),
            version,
            issued_ms: now_ms(),
            lifetime_ms: 86_400_000,
            region: "eu-test".into(),
            part_hashes: vec![Sha256::digest(&payload).to_vec().into()],
            assignment_keys: Vec::new(),
        };
        let envelope = signed_envelope(signer, "assignment-set", set.encode_to_vec());
        vec![
            encode_frame(control_frame::Body::SetManifest(SetManifest {
                envelope: Some(envelope),
            })),
            encode_frame(control_frame::Body::SetPart(SetPart { version, index: 0, payload })),
        ]
    }
}

/// Returns a frame that asks `agent` to run confirmation checks.
pub(crate) fn confirmation_frame(
    signer: &SigningKey,
    agent: &SigningKey,
    request: BurstOrder,
) -> Vec<u8> {
    let agent_id = Sha256::digest(agent.verifying_key().as_bytes()).to_vec().into();
    let request = BurstOrder { agent_id, ..request };
    encode_frame(control_frame::Body::Burst(signed_envelope(
        signer,
        "burst-order",
        request.encode_to_vec(),
    )))
}

/// Returns a frame that requests a test run of an unsaved monitor.
pub(crate) fn test_run_frame(
    signer: &SigningKey,
    agent: &SigningKey,
    request: TrialOrder,
) -> Vec<u8> {
    let agent_id = Sha256::digest(agent.verifying_key().as_bytes()).to_vec().into();
    let request = TrialOrder { agent_id, ..request };
    encode_frame(control_frame::Body::Trial(signed_envelope(
        signer,
        "trial-order",
        request.encode_to_vec(),
    )))
}

/// Returns a frame that requests a traceroute.
pub(crate) fn trace_frame(signer: &SigningKey, agent: &SigningKey, request: TraceOrder) -> Vec<u8> {
    let agent_id = Sha256::digest(agent.verifying_key().as_bytes()).to_vec().into();
    let request = TraceOrder { agent_id, ..request };
    encode_frame(control_frame::Body::Trace(signed_envelope(
        signer,
        "trace-order",
        request.encode_to_vec(),
    )))
}

fn signed_envelope(signer: &SigningKey, kind: &str, payload: Vec<u8>) -> Envelope {
    let message = [b"hyperverge/1/", kind.as_bytes(), b"\0", &payload].concat();
    Envelope {
        payload: payload.into(),
        key_id: Sha256::digest(signer.verifying_key().as_bytes()).to_vec().into(),
        signature: signer.sign(&message).to_bytes().to_vec().into(),
    }
}

/// Returns the mock's current time, which is far ahead of the agent's clocks so that using the
/// wrong clock is detected.
pub(crate) fn now_ms() -> i64 {
    let since_epoch = std::time::SystemTime::UNIX_EPOCH.elapsed().expect("after 1970");
    since_epoch.as_millis() as i64 + 500_000_000
}

fn handle_batch(state: &mut MockState, envelope: &Envelope, peer: &VerifyingKey) -> Vec<Vec<u8>> {
    let message = [b"hyperverge/1/result-batch\0", &envelope.payload[..]].concat();
    let signature = Signature::from_slice(&envelope.signature).expect("64 bytes");
    if peer.verify_strict(&message, &signature).is_err() {
        state.violations.push("signature".into());
    }

    let batch = ResultBatch::decode(envelope.payload.clone()).expect("a batch");
    let key = (batch.lane, batch.number);
    state.batch_arrivals.push(key);
    let first_payload =
        state.received_batches.entry(key).or_insert_with(|| envelope.payload.clone());
    if *first_payload != envelope.payload {
        state.violations.push(format!("{key:?} with other bytes"));
    }

    let expected_number = state.next_number(batch.lane);
    if batch.number > expected_number {
        return vec![sequence_mismatch_frame(batch.lane, batch.number, expected_number)];
    }
    if state.ignore_batches {
        return vec![];
    }

    let is_new = !state.stored_batches.contains_key(&key);
    let rows = batch.rows.len() as u32;
    state.stored_batches.entry(key).or_insert_with(|| envelope.payload.clone());
    vec![encode_frame(control_frame::Body::Acknowledged(BatchAcknowledged {
        lane: batch.lane,
        number: batch.number,
        stored: if is_new { rows } else { 0 },
        duplicates: if is_new { 0 } else { rows },
        refused: 0,
    }))]
}

fn rejection_frame(code: RefusalCode, lane: i32, number: u64, fatal: bool) -> Vec<u8> {
    let message = "no".to_owned();
    let code = code.into();
    encode_frame(control_frame::Body::Refusal(Refusal {
        code,
        message,
        lane,
        number,
        fatal,
        ..Refusal::default()
    }))
}

fn sequence_mismatch_frame(lane: i32, number: u64, expected_number: u64) -> Vec<u8> {
    let code = RefusalCode::WrongNumber.into();
    encode_frame(control_frame::Body::Refusal(Refusal {
        code,
        lane,
        number,
        expected_number,
        ..Refusal::default()
    }))
}

pub(crate) fn encode_frame(body: control_frame::Body) -> Vec<u8> {
    let message = ControlFrame { body: Some(body) }.encode_to_vec();
    [&(message.len() as u32).to_be_bytes()[..], &message[..]].concat()
}

async fn read_frame(recv: &mut RecvStream) -> Option<AgentFrame> {
    let mut prefix = [0; 4];
    recv.read_exact(&mut prefix).await.ok()?;
    let mut body = vec![0; u32::from_be_bytes(prefix) as usize];
    recv.read_exact(&mut body).await.ok()?;
    Some(AgentFrame::decode(&body[..]).expect("a frame"))
}
